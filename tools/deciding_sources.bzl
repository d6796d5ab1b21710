"""Which sources decide how a run goes: a recorded run can be played again only by a program built of the same."""

def deciding_sources(subdirectories = []):
    """The package's target `sources`: all but what tests, fuzzes or measures it."""
    prefixes = [""] + subdirectories
    native.filegroup(
        name = "sources",
        srcs = native.glob(
            [prefix + name for prefix in prefixes for name in ["*.cc", "*.h", "*.proto"]],
            exclude = [prefix + name for prefix in prefixes for name in ["*_test.cc", "*_fuzzer.cc", "*_benchmark.cc"]],
            allow_empty = True,
        ),
    )
