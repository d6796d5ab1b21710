#!/usr/bin/env python3
"""Tests that tools/core_to_coq.py refuses what it cannot express, and names the line. It needs clang 22."""
import pathlib
import subprocess
import sys
import tempfile
import unittest

TRANSLATOR = pathlib.Path(__file__).resolve().parents[3] / "tools/core_to_coq.py"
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
namespace other { void BrokenInvariant() {} }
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
    "Item i = std::move(s.items[0]); s.a = i.n;": "a move from an element",
    "State t = s; for (Item& i : t.items) s.items.push_back(std::move(i));": "a move from an element",
    "#ifdef NDEBUG\n#endif": "conditional compilation",
    "#define kLimit 2": "a macro",
    "struct Item { unsigned long n = 1; }; s.a = Item().n;": "not an initialized local variable",
    "if consteval { s.a = 1; } else { s.a = 2; }": "if consteval",
    "[[assume(s.a > 0)]];": "an assumption",
    "[[gnu::assume(s.a > 0)]];": "an assumption",
    "auto f = [](this auto, unsigned long n) { return n; }; s.a = f(s.b);": "an explicit object parameter",
    "auto f = [](unsigned long n) static { return n; }; s.a = f(s.b);": "a static operator()",
    "s.items.push_back(Item(s.a, s.b));": "CXXParenListInitExpr",
    "std::unreachable();": "the library function unreachable",
}
# These declarations are refused even if nothing uses them.
REFUSED_DECLARATIONS = {
    "struct A { long n = 0; void Clear(this A& self) { self.n = 0; } };": "an explicit object parameter",
    "struct A { long operator[](long x, long y) const { return x + y; } };": "exactly one index",
    "struct A { static long operator[](long x) { return x; } };": "a static operator[]",
    "struct A { static long operator()(long x) { return x; } };": "a static operator()",
    "struct A {}; namespace inner { struct A {}; struct B { A a; }; }": "inner::A without its scope",
    "struct A {}; namespace inner { struct A {}; void F(); } void inner::F() { A a; }": "inner::A without its scope",
    "struct Status {};": "the name of absl::Status",
    "namespace inner {} namespace alias = inner;": "a namespace alias",
}


def translate(body, before="", files=None):
    with tempfile.TemporaryDirectory() as directory:
        root = pathlib.Path(directory)
        (root / "core").mkdir()
        (root / "core/step.cc").write_text(before + SOURCE % body)
        for name, text in (files or {}).items():
            (root / "core" / name).write_text(text)
        result = subprocess.run([sys.executable, "-B", TRANSLATOR, root, root], text=True, capture_output=True)
        result.text = (root / "Core.v").read_text() if result.returncode == 0 else ""
        return result


class TranslatorTest(unittest.TestCase):
    def test_accepts_a_reference_that_is_not_used_after_a_resize(self):
        result = translate("Item& i = s.items[0]; if (s.a == 0) { Grow(s); return; } i.n = Next(s);")
        self.assertEqual(result.returncode, 0, result.stderr)

    def test_refuses_a_move_that_the_caller_would_see(self):
        result = translate("auto items = std::move(s.items); s.a = items.size();")
        self.assertRegex(result.stderr, r"^core/step.cc:18: cannot translate a move from a reference parameter")

    def test_refuses_a_function_that_only_has_the_name_of_a_library_function(self):
        result = translate("s.a = min(s.a, s.b);", before="unsigned long min(unsigned long a, unsigned long b);\n")
        self.assertRegex(result.stderr, r"^core/step.cc:1: cannot translate code outside the namespace lockstep")

    def test_refuses_a_library_function_of_another_scope(self):
        result = translate("s.b = std::chrono::duration_values<long>::max();", before="#include <chrono>\n")
        self.assertRegex(result.stderr, r"^core/step.cc:20: cannot translate the function std::chrono::duration_values")

    def test_refuses_an_overload_that_the_calling_file_does_not_see(self):
        files = {"wide.h": "#pragma once\nnamespace lockstep { inline bool Pick(long) { return true; } }\n",
                 "narrow.h": "#pragma once\nnamespace lockstep { inline bool Pick(int) { return false; } }\n",
                 "user.cc": '#include "core/wide.h"\nnamespace lockstep { bool Use() { return Pick(1); } }\n'}
        before = '#include "core/narrow.h"\nnamespace lockstep { bool Use(); }\n'
        result = translate("if (Use()) s.a = 1;", before, files)
        self.assertRegex(result.stderr, r"^core/user.cc:2: cannot translate a use of Pick from core/narrow.h")

    def test_refuses_a_private_constant_of_another_file(self):
        files = {"limit.h": "#pragma once\nnamespace lockstep { const long kLimit = 1; }\n",
                 "user.cc": '#include "core/limit.h"\n'
                            "namespace lockstep { namespace { bool Low() { return kLimit < 2; } }\n"
                            "bool Use() { return Low(); } }\n"}
        before = "namespace lockstep { bool Use(); namespace { const long kLimit = 2; } }\n"
        result = translate("if (Use()) s.a = 1;", before, files)
        self.assertRegex(result.stderr, r"^core/user.cc:2: cannot translate a use of kLimit from core/step.cc")

    def test_refuses_two_types_with_one_name(self):
        files = {"user.cc": "namespace lockstep { namespace { struct Item { unsigned long n = 1; }; } }\n"}
        result = translate("s.a = Item().n;", files=files)
        self.assertRegex(result.stderr, r"^core/user.cc:1: cannot translate a second type that is called Item")

    def test_refuses_a_using_directive_that_later_files_would_see(self):
        result = translate("s.a = 1;", before="namespace lockstep { namespace other {} using namespace other; }\n")
        self.assertRegex(result.stderr, r"^core/step.cc:1: cannot translate a using-declaration")

    def test_refuses_a_second_function_with_the_name_of_an_entry_point(self):
        result = translate("s.a = 1;", before="namespace lockstep { struct Other { void Step() {} }; }\n")
        self.assertRegex(result.stderr, r"^core/step.cc:19: cannot translate a second function that is called Step")

    def test_calls_a_function_that_only_has_the_name_of_a_failed_check(self):
        result = translate("other::BrokenInvariant();")
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertNotIn("Undefined", result.text)

    def test_skips_only_an_error_message_without_a_side_effect(self):
        files = {"../status.h": "namespace absl { struct Status { bool ok() const; };\n"
                                "Status InvalidArgumentError(unsigned long text); }\n"}
        before = ('#include "status.h"\n'
                  'namespace lockstep { using N = unsigned long; struct T { N n = 0; explicit T(N& m) { ++m; }\n'
                  'T() = default; static N Raise(N& m) { return ++m; } N operator()() { return ++n; }\n'
                  'N Set(N& m) const { return m = n; } N Get(const N& m) const { return m + n; } };\n'
                  'N Take(N&& m) { return ++m; } }\n')
        body = ('T t; auto f = [&s] { return ++s.a; };\n'
                'if (absl::InvalidArgumentError(%s).ok()) s.b = 1;')
        result = translate(body % "t.Get(s.a)", before, files)
        self.assertEqual(result.returncode, 0, result.stderr)
        for call in "Next(s)", "T::Raise(s.a)", "f()", "t()", "t.Set(s.a)", "T(s.a).n", "Take(static_cast<N&&>(s.a))":
            with self.subTest(call):
                self.assertIn("an error message with a side effect", translate(body % call, before, files).stderr)

    def test_finds_the_scope_that_a_type_omits(self):
        before = ("namespace lockstep { struct A { long n = 1; }; namespace inner { struct A { long n = 2; };\n"
                  "struct B {}; struct C { B b; inner::A near; lockstep::A far; }; } }\n")
        result = translate("inner::C c;", before)
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertIn("inner_C_b : inner_B;\n  inner_C_near : inner_A;\n  inner_C_far : A }", result.text)

    def test_refuses_a_declaration_with_the_line(self):
        for declaration, reason in REFUSED_DECLARATIONS.items():
            with self.subTest(declaration):
                result = translate("s.a = 1;", before=f"namespace lockstep {{ {declaration} }}\n")
                self.assertEqual(result.returncode, 1)
                self.assertRegex(result.stderr, r"^core/step.cc:1: cannot translate ")
                self.assertIn(reason, result.stderr)

    def test_refuses_with_the_line(self):
        for body, reason in REFUSED.items():
            with self.subTest(body):
                result = translate(body)
                self.assertEqual(result.returncode, 1)
                self.assertRegex(result.stderr, r"^core/step.cc:19: cannot translate ")
                self.assertIn(reason, result.stderr)


if __name__ == "__main__":
    unittest.main()
