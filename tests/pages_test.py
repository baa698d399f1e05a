#!/usr/bin/env python3
"""The pages say what the code does: names, defaults, ranges, and files that are there.

What the operator types, tests/system/manual_test.py runs."""

import pathlib
import re
import shutil
import subprocess
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent
UNITS = {"KIB": 1 << 10, "MIB": 1 << 20, "GIB": 1 << 30, "TIB": 1 << 40, "INT32_MAX": (1 << 31) - 1}


def read(name):
    return (ROOT / name).read_text(encoding="utf-8")


def section(page, heading):
    """What stands below the heading, up to the next one like it."""
    return re.search(rf"^## {re.escape(heading)}\n(.*?)(?=^## |\Z)", read(page), re.M | re.S)[1]


def rows(text):
    """The cells of each table row, heads and rules excepted."""
    lines = [line for line in text.splitlines() if line.startswith("|")]
    return [[cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:-1]] for line in lines
            if not re.match(r"\|[-| ]+$", line)]


def troubles():
    """The rows of the table, with its macros put in: [when, name, sentence, advice, command]."""
    source = read("server/node/troubles.c").replace("\\\n", "")
    macros = dict(re.findall(r"^#define (\w+) +(.*)", source, re.M))
    table = re.search(r"troubles\[\] = \{(.*)\{ 0 \}", source, re.S)[1]

    def put_in(text):
        """Strings stay as they are, and comments go."""
        return re.sub(r'("(?:[^"\\]|\\.)*")|/\*.*?\*/|(\w+)',
                      lambda found: found[1] or put_in(macros.get(found[2], "")) or found[2] or "", text, flags=re.S)
    return eval("[" + put_in(table).replace("{ ", "[").replace(" }", "]") + "]", {"NULL": None})


def codes(text):
    return re.findall(r"`([^`]+)`", re.sub(r"```.*?```", "", text, flags=re.S))


def number(text):
    """1048576, 2^40, 60 GiB, or 16 * MIB as in the sources."""
    text = re.sub(r"(\w+)iB", lambda unit: f"* {unit[1].upper()}IB", text).replace("^", "**")
    return eval(text, {"__builtins__": {}}, UNITS)


class Configuration(unittest.TestCase):
    def test_keys_defaults_and_ranges(self):
        source = read("server/config/keys.c")
        values = r"([^,]+), ([^,]+), ([^,)}]+)"
        found = re.findall(rf'\{{ "(\w+)", (read_\w+), \w+, FIELD\([^)]*\),\s+{values} \}}', source)
        found += [(name, "read_number", *rest) for name, *rest in
                  re.findall(rf'LIMIT\("(\w+)", \w+, {values}\)', source)]
        told = {}
        for cells in rows(read("docs/configuration.md")):
            told.update({name: cells[1:-1] for name in codes(cells[0])})
        self.assertEqual({name for name, *_ in found}, set(told))
        for name, reader, default, low, high in found:
            if reader != "read_number":
                continue
            with self.subTest(key=name):
                *given, limits = told[name]
                ends = re.match(r"([\d^]+) to ([\d^]+(?: .iB)?)", limits)
                self.assertEqual([number(end) for end in ends.groups()], [number(low), number(high)])
                if given:
                    self.assertEqual(number(given[0]), number(default))


    def test_keys_that_change_at_once(self):
        source = read("server/config/keys.c")
        live = set(re.findall(r'\{ "(\w+)", read_\w+, LIVE,', source))
        fixed = set(re.findall(r'START_LIMIT\("(\w+)"', source))
        told = re.search(r"reads the file again\. (.*?) change at once", read("docs/configuration.md"))[1]
        now, later = (set(codes(part)) for part in told.split(" all `Limits` but "))
        self.assertEqual((now, later), (live, fixed))


def status_rows():
    return rows(read("docs/status.md") + read("docs/status-load.md"))


class Status(unittest.TestCase):
    def test_names(self):
        source = read("server/node/report/status.c")
        found = re.findall(r'put_\w+\(to, "(\w+)"', source)
        told = [name for cells in status_rows() for name in codes(cells[0])]
        self.assertEqual(sorted(set(found)), sorted(told))


class Metrics(unittest.TestCase):
    def test_names(self):
        """What they mean, tests/system/admin_test.py compares."""
        found = re.findall(r'"(raftkv_\w+)', read("server/node/report/metrics.c"))
        told = [cells[0] for cells in rows(read("docs/metrics.md"))]
        told += [cells[1] for cells in status_rows()]
        self.assertEqual(set(found), set(re.findall(r"`(raftkv_\w+)", " ".join(told))))


class Protocol(unittest.TestCase):
    def test_codes_of_errors(self):
        found = re.findall(r'"(ERR_\w+)"', read("server/client/text/print.c"))
        told = [codes(cells[0])[0].split()[0] for cells in rows(section("docs/text-protocol.md", "Errors"))
                if codes(cells[0])]
        self.assertEqual(sorted(found), sorted(told))

    def test_requests(self):
        sources = read("server/client/text/parse.c") + read("server/client/text/admin.c")
        forms = set(re.findall(r'"expected: (\w+(?: \w+)?(?: [<\[][^",]*)?)[",]', sources))
        page = read("docs/text-protocol.md")
        self.assertGreater(len(forms), 10)
        self.assertEqual([form for form in sorted(forms) if f"| `{form}`" not in page], [])


def command_rows():
    """The tables at the ends of server/client/redis/commands/*.c."""
    sources = "".join(path.read_text() for path in sorted(ROOT.glob("server/client/redis/commands/*.c")))
    return "".join(re.findall(r"^const struct command \w+\[\] = \{$(.*?)^\};", sources, re.M | re.S))


class Clients(unittest.TestCase):
    def test_commands(self):
        source = command_rows()
        found = re.findall(r'^    \{ "([a-z0-9._]+)",.*?\s"([\w-]+)",\s+"\d[\d.]+",', source, re.M | re.S)
        self.assertEqual(len(found), len(re.findall(r'^    \{ "', source, re.M)))
        told = [(name, cells[0]) for cells in rows(read("docs/redis/commands.md"))
                for name in codes(cells[1]) if name.isupper() and len(cells) == 2 and cells[0].islower()]
        self.assertEqual(sorted((name.upper(), group) for name, group in found), sorted(told))

    def test_summaries_stand_alone(self):
        """COMMAND DOCS shows one at a time: it begins with a verb, and leans on no neighbour."""
        source = command_rows()
        found = re.findall(r'^    \{ "([a-z0-9._]+)",.*?\s"\d[\d.]+",\s+"([^"]*)"', source, re.M | re.S)
        self.assertEqual(len(found), len(re.findall(r'^    \{ "', source, re.M)))
        self.assertEqual([row for row in found if re.match(r"[^a-z]|(the|this|what) |\w+ them\b", row[1])], [])


class CommandLine(unittest.TestCase):
    def test_options(self):
        for program, source in (("raftkv-server", "server/options.c"),
                                ("server-spawner", "spawner/arguments.c")):
            with self.subTest(program=program):
                found = re.findall(r'^    "  (--[\w-]+)', read(source), re.M)
                usage = section("docs/server.md", f"`{program}`").split("```")[1]
                self.assertEqual(sorted(found), sorted(re.findall(r"--[\w-]+", usage)))


class Tool(unittest.TestCase):
    """The command line `raftkv`."""

    def test_commands(self):
        found = re.findall(r'^    \{ "([\w ]+)",\s+"([^"]*)",\s+GROUP_', read("cli/commands.c"), re.M)
        self.assertGreater(len(found), 0)
        told = [code for cells in rows(section("docs/cli.md", "Commands")) for code in codes(cells[0])]
        self.assertEqual(sorted(f"{name} {arguments}".strip() for name, arguments in found), sorted(told))

    def test_troubles(self):
        told = [codes(cells[0])[0] for cells in rows(read("docs/troubleshooting.md")) if codes(cells[0])]
        self.assertEqual(sorted({name for _, name, *_ in troubles()}), sorted(told))

    def test_each_reason_has_words(self):
        returned = re.findall(r"return ([^;]*);", read("server/node/members/leaderless.c"))
        reasons = re.findall(r'"([\w-]+)"', " ".join(returned))
        self.assertGreater(len(reasons), 10)
        self.assertEqual({f"reason {reason}" for reason in reasons} - {when for when, *_ in troubles()}, set())


class Alerts(unittest.TestCase):
    def test_words(self):
        """Those about a trouble have its name and its words; Prometheus has other facts to put in."""
        alerts = re.findall(r'trouble: (.*)\n +summary: "(.*)"\n +description: "(.*)"', read("monitoring/alerts.yml"))
        self.assertGreater(len(alerts), 5)
        for name, summary, description in alerts:
            with self.subTest(trouble=name):
                forms = [re.sub(r"\\{.*?\\}", ".*", re.escape(re.sub("^Node ", "", sentence)))
                         for _, known, sentence, advice, _ in troubles() if (known, advice) == (name, description)]
                self.assertTrue([form for form in forms if re.fullmatch(form, summary)], forms)


class Manuals(unittest.TestCase):
    PAGES = (("server/raftkv-server.1", "server/options.c"), ("spawner/server-spawner.1", "spawner/arguments.c"))

    def test_options(self):
        for page, source in self.PAGES:
            with self.subTest(page=page):
                found = re.findall(r'^    "  --([\w-]+)', read(source), re.M)
                self.assertEqual(sorted(found), sorted(set(re.findall(r"^\.It Fl -([\w-]+)", read(page), re.M))))

    @unittest.skipUnless(shutil.which("mandoc"), "there is no mandoc")
    def test_form(self):
        """Whether the pages that they name are installed here says nothing."""
        said = subprocess.run(["mandoc", "-T", "lint", *(page for page, _ in self.PAGES)], cwd=ROOT,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True).stdout
        self.assertEqual([line for line in said.splitlines()
                          if "referenced manual not found" not in line and "mandoc.db" not in line], [])


class Scenarios(unittest.TestCase):
    def test_words(self):
        sources = [path for path in (ROOT / "tests/sim/stories").glob("script*.c") if path.stem != "script_test"]
        found = {word for path in sources
                 for word in re.findall(r'\{ "([\w-]+)", (?:\w*[a-z]\w*|NULL)[, ]', path.read_text("utf-8"))}
        told = set(re.findall(r"[\w-]+", " ".join(codes(read("tests/sim/scenarios/README.md")))))
        self.assertGreater(len(found), 60)
        self.assertEqual(found - told, set())


def pages():
    return [path.relative_to(ROOT) for pattern in ("*.md", "docs/**/*.md", "tests/**/*.md")
            for path in sorted(ROOT.glob(pattern)) if "node_modules" not in path.parts]


def anchors(text):
    headings = re.findall(r"^#+ (.*)$", text, re.M)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


class Shape(unittest.TestCase):
    MANUAL = [name for name in pages() if name.parts[0] != "tests"]

    def test_no_page_is_long(self):
        """One that grows beyond this has a second topic."""
        self.assertEqual([str(name) for name in self.MANUAL if (ROOT / name).stat().st_size > 12_000], [])

    def test_the_readme_lists_every_page(self):
        listed = re.findall(r"^\| \[.*?\]\((.*?)\)", section("README.md", "Manual"), re.M)
        self.assertEqual(sorted(listed), sorted({*map(str, self.MANUAL), "tests/README.md"} - {"README.md"}))

    def test_the_words_of_the_field_have_headings(self):
        headings = " ".join(line for name in self.MANUAL for line in re.findall(r"^#+ .*", read(name), re.M))
        words = "pub/sub", "consumer group", "pipelining", "keyspace notification", "acl"
        self.assertEqual([word for word in words if word not in headings.lower()], [])

    def test_files_in_the_map_of_the_store_are_there(self):
        told = [code for code in codes(section("ARCHITECTURE.md", "The store: `kv/`")) if code.endswith(".c")]
        self.assertGreater(len(told), 40)
        self.assertEqual([name for name in told if not any((ROOT / "kv").rglob(name))], [])

    def test_pages_that_sources_name_are_there(self):
        sources = [ROOT / "dev", *(path for folder in ("cli", "kv", "monitoring", "raft", "server", "spawner", "tests")
                                   for path in (ROOT / folder).rglob("*")
                                   if path.suffix in (".c", ".h", ".py", ".txt", ".yml")
                                   and "node_modules" not in path.parts)]
        named = {name.decode() for path in sources for name in re.findall(rb"docs/[\w/-]+\.md", path.read_bytes())}
        self.assertEqual({name for name in named if not (ROOT / name).exists()}, set())


class Files(unittest.TestCase):
    def test_links_lead_somewhere(self):
        for name in pages():
            for target in re.findall(r"\]\(([^):]+)\)", read(name)):
                path, _, anchor = target.partition("#")
                file = (ROOT / name).parent / path if path else ROOT / name
                with self.subTest(page=name, link=target):
                    self.assertTrue(file.exists())
                    if anchor:
                        self.assertIn(anchor, anchors(file.read_text(encoding="utf-8")))

    def test_files_that_are_named_are_there(self):
        for name in pages():
            folders = [ROOT, (ROOT / name).parent, ROOT / "server"]
            for path in re.findall(r"`((?:[\w.-]+/)+[\w-]+\.(?:c|h|py|txt|md|json))`", read(name)):
                with self.subTest(page=name, file=path):
                    is_there = any((folder / path).exists() for folder in folders)
                    self.assertTrue(is_there or "NAME" in path)


if __name__ == "__main__":
    unittest.main()
