"""A component is a part of Lockstep that users link: a public header, a library and their dependencies.

Packages and Bazel offer the same headers: lockstep/NAME.h and what it includes. public_headers.py copies them below
lockstep/, so they cannot collide with a directory such as `core` in the user's tree.
"""

_NO_PIE_IN_PROGRAMS = "$<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-no-pie>"

def link_inputs(info):
    """Returns this repository's static libraries that `info` links, in order, and the linker flags for all others."""
    libraries = []
    flags = []
    for part in info.linking_context.linker_inputs.to_list():
        flags += part.user_link_flags
        for library in part.libraries:
            libraries.append(library.static_library or library.pic_static_library)
    return libraries, flags

def _component_impl(ctx):
    name = ctx.label.name
    needs = [need[CcInfo] for need in ctx.attr.needs]
    info = cc_common.merge_cc_infos(cc_infos = needs + [dep[CcInfo] for dep in ctx.attr.deps])

    folder = ctx.actions.declare_directory("packaged/%s/include" % name)
    ctx.actions.run(
        executable = ctx.executable._public_headers,
        arguments = [ctx.label.workspace_root or ".", ctx.file.header.path, folder.path],
        inputs = depset([ctx.file.header], transitive = [info.compilation_context.headers]),
        outputs = [folder],
        mnemonic = "PublicHeaders",
    )

    # A package has one archive for each component, without the objects of the components that it depends on.
    below, below_flags = link_inputs(cc_common.merge_cc_infos(cc_infos = needs))
    libraries, flags = link_inputs(info)
    libraries = [library for library in libraries if library not in below]
    flags = [flag for i, flag in enumerate(flags) if flag not in below_flags and flag not in flags[:i]]
    archive = ctx.actions.declare_file("packaged/%s/liblockstep_%s.a" % (name, name))
    ctx.actions.run_shell(
        command = "rm -f $1 && { echo create $1; printf 'addlib %s\\n' ${@:2}; echo save; echo end; } | ar -M",
        arguments = [ctx.actions.args().add(archive).add_all(libraries)],
        inputs = libraries,
        outputs = [archive],
        mnemonic = "JoinLibraries",
    )
    needed = [need.label.name for need in ctx.attr.needs]
    values = {
        "@NAME@": name,
        "@SUMMARY@": ctx.attr.summary,
        "@PC_NEEDS@": " ".join(["lockstep-" + need for need in needed]),
        "@PC_FLAGS@": " ".join(flags),
        "@CMAKE_NEEDS@": ";".join(["Lockstep::" + need for need in needed] + flags).replace("-no-pie", _NO_PIE_IN_PROGRAMS),
    }
    described = []
    for template, path in {
        ctx.file._pkg_config: "packaged/%s/lockstep-%s.pc",
        ctx.file._cmake: "packaged/%s/Lockstep-%s.cmake",
    }.items():
        described.append(ctx.actions.declare_file(path % (name, name)))
        ctx.actions.expand_template(template = template, output = described[-1], substitutions = values)

    headers = cc_common.create_compilation_context(
        headers = depset([folder]),
        system_includes = depset([folder.path]),
    )
    return [
        DefaultInfo(files = depset([folder])),
        cc_common.merge_cc_infos(cc_infos = [CcInfo(compilation_context = headers), info]),
        OutputGroupInfo(packaged = depset([folder, archive] + described)),
    ]

component = rule(
    implementation = _component_impl,
    attrs = {
        "header": attr.label(allow_single_file = [".h"], mandatory = True),
        "summary": attr.string(mandatory = True),
        "deps": attr.label_list(providers = [CcInfo]),
        "needs": attr.label_list(providers = [CcInfo], doc = "The components that this one depends on."),
        "_cmake": attr.label(default = "//tools/package:component.cmake.in", allow_single_file = True),
        "_pkg_config": attr.label(default = "//tools/package:component.pc.in", allow_single_file = True),
        "_public_headers": attr.label(default = "//tools/package:public_headers", executable = True, cfg = "exec"),
    },
)
