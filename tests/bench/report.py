"""What was measured, as Markdown: for the terminal, for docs/performance.md, and for results.md beside this file, which has
the special cases."""

import os
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGE, README = ROOT / "docs" / "performance.md", ROOT / "README.md"
RESULTS = ROOT / "tests" / "bench" / "results.md"

Row = dict[str, str]  # by the heads of the columns; the first names the row


def aligned(rows: list[Row]) -> str:
    """For the terminal."""
    lines = [[field.replace("`", "") for field in line] for line in [*rows[:1], *map(dict.values, rows)]]
    widths = [max(map(len, column)) for column in zip(*lines)]
    return "\n".join("  ".join(field.rjust(width) if i else field.ljust(width)
                               for i, (field, width) in enumerate(zip(line, widths))) for line in lines)


def table(head, rows):
    def line(fields):
        return "| " + " | ".join(map(str, fields)) + " |\n"

    return line(head) + "|---" * len(head) + "|\n" + "".join(map(line, rows))


def number(value):
    """With three digits that mean something."""
    if value >= 1000:
        return f"{value:,.0f}"
    return f"{value:.3g}" if value >= 0.01 else "0"


def command(name, words):
    """What to type to measure it again. `./dev` adds the build directory."""
    words = [word for word in words if word not in ("--write", "--check")]
    if "--build" in words:
        place = words.index("--build")
        del words[place:place + 2]
    return " ".join(["./dev", *name.split(), *words])


def _write(file, text):
    """As a whole, or not at all, if it is interrupted."""
    new = file.with_name(f".{file.name}.new")
    new.write_text(text, encoding="utf-8")
    os.replace(new, file)


def replace_figures(file, sentence, *figures):
    """The file has these words, with older figures in the place of each {}."""
    before = file.read_text(encoding="utf-8")
    words = re.escape(sentence).replace(r"\{\}", r"[\d.]+")
    after, count = re.subn(words, lambda _: sentence.format(*figures), before)
    if count != 1:
        print(f"{file.name} does not say: {sentence.format(*figures)}")
    _write(file, after)


def replace_rows(file: pathlib.Path, heading: str, rows: list[Row], caption: str) -> None:
    """In the first table under this heading, each row takes the place of the one with its name, or is added. The
    caption takes that of the next line that begins with "Measured"."""
    text = file.read_text(encoding="utf-8")
    found = re.search(rf"^## {re.escape(heading)}\n(?:[^|#].*\n|\n)*((?:\|.*\n)+)\nMeasured .*\n", text, re.M)
    if found is None:
        raise SystemExit(f"{file} has no table with a caption under '{heading}'")
    lines = {line.split("|")[1].strip(): line for line in found[1].splitlines()}
    lines.update({next(iter(row.values())): f"| {' | '.join(row.values())} |" for row in rows})
    _write(file, text[:found.start(1)] + "\n".join(lines.values()) + f"\n\n{caption}\n" + text[found.end():])


def replace_section(file, heading, text):
    """What stands between this heading and the next one of its kind is `text` from now on."""
    before = file.read_text(encoding="utf-8")
    section = re.compile(rf"^## {re.escape(heading)}\n.*?(?=^## |\Z)", re.S | re.M)
    if section.search(before) is None:
        raise SystemExit(f"{file} has no section '{heading}'")
    after = section.sub(lambda _: f"## {heading}\n\n{text.strip()}\n\n", before)
    _write(file, after.rstrip("\n") + "\n")
