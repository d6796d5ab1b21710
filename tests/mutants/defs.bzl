"""A mutant: the shipped sources with one patch applied, and a hunt for what it plants."""

load("//tools/cc:defs.bzl", "cc_binary")

def mutant(name, sources, in_sample = False):
    """Defines program NAME_hunt, with patches/NAME.patch applied to `sources` and linked before the originals, and its test.

    A unity source would define the patched file's symbols again, and inline the original's code. So the program links
    one object for each file of that package, and the linker keeps the first definition of each symbol.
    A patch that no longer applies fails the build.

    Args:
      name: of the patch, without its ending.
      sources: labels of the files that it changes.
      in_sample: whether it is among those that the complete tier builds.
    """
    patched = ["%s/%s" % (name, source.lstrip("/").replace(":", "/")) for source in sources]
    native.genrule(
        name = name + "_sources",
        srcs = sources + ["patches/%s.patch" % name],
        outs = patched,
        cmd = " && ".join(
            [
                "mkdir -p $(RULEDIR)/%s && cp $(location %s) $(RULEDIR)/%s && chmod u+w $(RULEDIR)/%s" % (out.rpartition("/")[0], source, out, out)
                for source, out in zip(sources, patched)
            ] + [
                "patch -d $(RULEDIR)/%s -p1 --fuzz=0 --no-backup-if-mismatch --quiet <$(location patches/%s.patch)" % (name, name),
            ],
        ),
        tags = ["manual"],
    )
    packages = {source.partition(":")[0]: None for source in sources}
    separate = [package + ":separate_objects" for package in packages]
    cc_binary(
        name = name + "_hunt",
        testonly = True,
        srcs = patched,
        copts = ["-w"],
        linkopts = ["-Wl,--allow-multiple-definition"],
        deps = separate + [
            ":hunt",
            "//tools/cc:allocator",
        ],
        tags = ["manual"],
    )

    # The same bug under the proof's checker: ./run prove --planted.
    cc_binary(
        name = name + "_steps",
        srcs = patched,
        copts = ["-w"],
        linkopts = ["-Wl,--allow-multiple-definition"],
        deps = separate + ["//tests/raft/proof:seed_steps_main"],
        tags = ["manual"],
    )

    # The same bug behind the adapter protocol: extras/adapters/tests/planted.sh.
    cc_binary(
        name = name + "_adapter",
        srcs = patched,
        copts = ["-w"],
        linkopts = ["-Wl,--allow-multiple-definition"],
        deps = separate + ["//examples/adapters:core_adapter_main"],
        tags = ["manual"],
    )
    native.sh_test(
        name = name + "_test",
        size = "large",
        srcs = ["verify.sh"],
        args = ["$(location :%s_hunt)" % name, "$(location patches/%s.patch)" % name],
        data = [name + "_hunt", "patches/%s.patch" % name, "//traces/scenarios"],
        tags = [] if in_sample else ["manual"],
    )
