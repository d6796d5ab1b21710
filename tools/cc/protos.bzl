"""This cc_proto_library generates code that clashes with nothing else in a process; see runtime/protos/README.md."""

load(":defs.bzl", "cc_library")

def _generate_impl(ctx):
    protos = ctx.attr.protos[ProtoInfo]
    root = ctx.label.workspace_root or "."
    ctx.actions.run(
        executable = ctx.executable._generator,
        arguments = [ctx.file._protoc.path, root, ctx.bin_dir.path + "/" + root] +
                    [source.path for source in protos.direct_sources],
        inputs = depset([ctx.file._protoc], transitive = [protos.transitive_sources]),
        outputs = ctx.outputs.outs,
        mnemonic = "GenerateProtos",
        use_default_shell_env = True,
    )

_generate = rule(
    implementation = _generate_impl,
    attrs = {
        "outs": attr.output_list(),
        "protos": attr.label(providers = [ProtoInfo]),
        "_generator": attr.label(default = "//tools/cc:protos", executable = True, cfg = "exec"),
        "_protoc": attr.label(default = "//third_party:protoc", allow_single_file = True, cfg = "exec"),
    },
)

def cc_proto_library(name, deps, **arguments):
    """Declares the C++ library of a proto_library.

    Args:
      name: The target's name. The library of X_proto must be called X_cc_proto.
      deps: The label of one proto_library, which the same package has declared before.
      **arguments: Other attributes of cc_library.
    """
    (label,) = deps
    protos = native.existing_rule(label.lstrip(":"))
    stems = [source.lstrip(":")[:-len(".proto")] for source in protos["srcs"]]
    sources = [stem + ".pb.cc" for stem in stems]
    headers = [stem + ".pb.h" for stem in stems]
    _generate(name = name + ".generate", protos = label, outs = sources + headers)
    if len(sources) > 1:
        native.genrule(
            name = name + ".join",
            srcs = sources,
            outs = [name + ".pb.cc"],
            cmd = "$(location //tools/cc:unity) protos $(SRCS) --parts $@",
            tools = ["//tools/cc:unity"],
        )
        sources = [name + ".pb.cc"]
    cc_library(
        name = name,
        srcs = sources,
        hdrs = headers,
        deps = [dep[:-len("proto")] + "cc_proto" for dep in protos["deps"]] + ["//runtime/protos"],
        **arguments
    )
