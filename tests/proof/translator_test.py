#!/usr/bin/env python3
"""Tests that tools/core_to_coq.py refuses what it cannot express, and names the line. It needs clang."""
import pathlib
import subprocess
import sys
import tempfile
import unittest

TRANSLATOR = pathlib.Path(__file__).resolve().parents[2] / "tools/core_to_coq.py"
SOURCE = """#include <algorithm>
#include <utility>
#include <vector>
namespace lockstep {
struct Item { unsigned long n = 0; unsigned long m = 0; };
struct State { std::vector<Item> items; unsigned long a = 0; unsigned long b = 0; };
unsigned long Next(State& s) { return ++s.a; }
void Grow(State& s) { s.items.push_back({1}); }
void Set(Item& a, Item& b) { a.n = 1; b.n = 2; }
const Item& Last(const State& s) { return s.items.back(); }
void Elsewhere(State& s);
unsigned long counter = 0;
unsigned long Late(State& s, const unsigned long& x) { s.a = 9; return x; }
void Two(Item& a, Item& b) { a.n = 1; b.m = 2; }
void Start() {}
void Founding() {}
void Step(State& s) {
%s
}
}
"""
REFUSED = {
    "Item& i = s.items[0]; Grow(s); i.n = 1;": "may have been resized",
    "Item& i = s.items[0]; while (s.a < 3) { i.n = 1; Grow(s); }": "may have been resized",
    "auto i = s.items.begin(); if (s.a == 0) Grow(s); s.b = i->n;": "may have been resized",
    "const Item& i = Last(s); s.items[0].n = 1; s.b = i.n;": "used after a change",
    "for (const Item& i : s.items) if (i.n == 0) Grow(s);": "s.items",
    "s.b = Next(s) + s.a;": "order of evaluation",
    "Set(s.items[s.a], s.items[s.b]);": "two arguments",
    "State t = std::move(s); t.a = s.a; s = t;": "after it was moved",
    "counter = 1;": "neither local nor a constant",
    "static unsigned long n = 0; s.a = n;": "not an initialized local variable",
    "unsigned long n; n = 1; s.a = n;": "not an initialized local variable",
    "Elsewhere(s);": "no definition",
    "s.a = s.a ^ s.b;": "the operator ^",
    "s.items.shrink_to_fit();": "shrink_to_fit",
    "goto out; out: return;": "GotoStmt",
    "Two(s.items[s.a], s.items[s.b]);": "two arguments",
    "s.b = Late(s, std::max(s.a, s.b));": "the result of ?:, min or max",
    "s.b = Late(s, s.b == 0 ? s.a : s.b);": "the result of ?:, min or max",
    "#ifdef NDEBUG\n#endif": "conditional compilation",
}


def translate(body):
    with tempfile.TemporaryDirectory() as directory:
        root = pathlib.Path(directory)
        (root / "core").mkdir()
        (root / "core/step.cc").write_text(SOURCE % body)
        return subprocess.run([sys.executable, "-B", TRANSLATOR, root, root], text=True, capture_output=True)


class TranslatorTest(unittest.TestCase):
    def test_accepts_a_reference_that_is_not_used_after_a_resize(self):
        result = translate("Item& i = s.items[0]; if (s.a == 0) { Grow(s); return; } i.n = Next(s);")
        self.assertEqual(result.returncode, 0, result.stderr)

    def test_refuses_a_move_that_the_caller_would_see(self):
        result = translate("auto items = std::move(s.items); s.a = items.size();")
        self.assertRegex(result.stderr, r"^core/step.cc:17: cannot translate a move from a reference parameter")

    def test_refuses_with_the_line(self):
        for body, reason in REFUSED.items():
            with self.subTest(body):
                result = translate(body)
                self.assertEqual(result.returncode, 1)
                self.assertRegex(result.stderr, r"^core/step.cc:18: cannot translate ")
                self.assertIn(reason, result.stderr)


if __name__ == "__main__":
    unittest.main()
