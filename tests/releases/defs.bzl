"""Declares the program of each release, on the headers and labels of that release and the earlier ones."""

load("//tools/cc:defs.bzl", "cc_test")
load(":offers.bzl", "OFFERS")

def _words(text):
    return [word for word in text.replace("\n", " ").split(" ") if word]

def release_tests():
    """Declares release_COMMIT_test, and the header headers_COMMIT.h that it includes, for each release."""
    headers = []
    libraries = []
    for commit, offer in OFFERS.items():
        headers += _words(offer["headers"])
        libraries += _words(offer["libraries"])
        native.genrule(
            name = "headers_" + commit,
            outs = ["headers_%s.h" % commit],
            cmd = "printf '#include \"%s\"\\n' " + " ".join(headers) + " >$@",
        )
        cc_test(
            name = "release_%s_test" % commit,
            size = "small",
            srcs = ["release_%s_test.cc" % commit, "headers_%s.h" % commit],
            data = _words(offer["programs"]),
            deps = libraries + ["@com_google_googletest//:gtest_main"],
        )
