#!/usr/bin/env python3
"""A command lives with its type: descriptors are complete, and other files ask them instead of testing opcodes."""

import os
import pathlib
import re
import subprocess
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent
OPCODE_TESTS_MAX = 20
FILES_OF_A_COMMAND_MAX = 4


def sources():
    return {path.relative_to(ROOT).as_posix(): path.read_text(encoding="utf-8")
            for folder in ("kv", "server") for path in (ROOT / folder).rglob("*.[ch]")}


def compiles(fields):
    code = f'#include "kv/op/descriptor.h"\nOP_DEFINE(GET, {fields}, .name = "get", .types = OP_TYPE_STRING);\n'
    command = [*os.environ.get("CC", "cc").split(), "-std=c11", "-fsyntax-only", f"-I{ROOT}", "-xc", "-"]
    return subprocess.run(command, input=code, text=True, capture_output=True, check=False).returncode == 0


class Descriptors(unittest.TestCase):
    def test_an_op_needs_its_level_and_its_acl(self):
        self.assertTrue(compiles("LEVEL(3), ACL(OP_READS)"))
        for fields in ("LEVEL(3)", "ACL(OP_READS)", "LEVEL(0), ACL(OP_READS)", "LEVEL(3), ACL(0)", "LEVEL(3), ACL()"):
            with self.subTest(fields):
                self.assertFalse(compiles(fields))

    def test_no_descriptor_bypasses_the_macro(self):
        self.assertEqual([name for name, text in sources().items() if re.search(r"struct kv_op_def kv_op_def_\w+ =", text)], [])

    def test_few_files_test_opcodes(self):
        files = sources()
        opcode = r"KV_OP_(?:%s)\b" % "|".join(re.findall(r"X\((\w+), \d+\)", files["kv/op/opcodes.h"]))
        # A call of a function that only compares the opcode, such as kv_op_is_multi(), is a test too.
        predicates = re.findall(rf"bool (\w+)\([^)]*\)\s*{{\s*return [\w.>-]+ [=!]= {opcode};", "".join(files.values()))
        self.assertIn("kv_op_is_multi", predicates)
        test = re.compile(rf"(?:[=!<>]=|[<>]|case)\s*{opcode}|{opcode}\s*(?:[=!<>]=|[<>])"
                          rf"|(?<!bool )\b(?:{'|'.join(predicates)})\b(?!\(\))")
        types = [name.removeprefix("kv/types/") for name in files if name.startswith("kv/types/")]
        homes = {folder + name for name in types for folder in ("kv/types/", "server/client/redis/commands/")}
        homes.add("kv/multi.c")
        found = [f"{name}: {match}" for name in sorted(files.keys() - homes) for match in test.findall(files[name])]
        print(len(found), "tests of an opcode outside the files of the types")
        self.assertTrue(0 < len(found) <= OPCODE_TESTS_MAX, "\n".join(found))

    def test_few_files_name_a_command(self):
        for command in ("zadd", "pfadd"):
            found = [name for name, text in sources().items() if command in text.lower()]
            self.assertLessEqual(len(found), FILES_OF_A_COMMAND_MAX, found)


if __name__ == "__main__":
    unittest.main()
