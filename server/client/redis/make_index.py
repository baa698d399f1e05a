#!/usr/bin/env python3
"""make_index.py OUTPUT SOURCE...: writes the index by which lookup.c finds the rows of commands/*.c.

The rows stand with their types, and the server has no writable globals in which to sort them at its start."""

import pathlib
import re
import string
import sys

TABLE = re.compile(r"^const struct command (\w+)\[\] = \{$(.*?)^\};", re.MULTILINE | re.DOTALL)
ROW = re.compile(r'^    \{ "([a-z][a-z0-9._]*)",', re.MULTILINE)


def main(output: str, *sources: str) -> None:
    lines = ['#include "server/client/redis/index.h"']
    rows = {}
    for source in sources:
        for table, text in TABLE.findall(pathlib.Path(source).read_text(encoding="utf-8")):
            names = ROW.findall(text)
            if len(names) != len(re.findall(r"^    \{", text, re.MULTILINE)):
                sys.exit(f"{source}: a row does not begin with a name in lower case")
            lines.append(f"extern const struct command {table}[];")
            for number, name in enumerate(names):
                if name in rows:
                    sys.exit(f"{source}: {name} has another row")
                rows[name] = f"&{table}[{number}]"
    lines.append("const struct command_entry command_index[] = {")
    lines += [f'    {{ "{name}", {rows[name]} }},' for name in sorted(rows)]
    starts = [sum(name < letter for name in rows) for letter in string.ascii_lowercase] + [len(rows)]
    lines += ["};", f"const uint16_t command_letter_starts[] = {{ {', '.join(map(str, starts))} }};"]
    pathlib.Path(output).write_text("\n".join(lines) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main(*sys.argv[1:])
