"""Lists unusual values for each field of a request, and combines them to find out which error takes precedence."""

import dataclasses
import itertools
import re
from collections.abc import Iterator

from wire import (ANY_WATCH, CREATES, EPHEMERAL, FRAME_BYTES_MAX, LAYOUTS, OPEN_ACL, SEQUENTIAL, WITH_TTL, Op, Request,
                  digest)

# In these znode names, a Unicode surrogate stands for a byte that is not valid UTF-8.
ODD_NAMES = ["", ".", "..", "...", ".x", "x.", " ", "x y", "x\0", "\1", "\x1f", "~", "\x7f", "\x9f", "\xa0", "é", "名",
             "\ud7ff", "\ue000", "\uf8ff", "\uf900", "\uffef", "\ufff0", "\uffff", "\U0001f600", "\udcff", "\udcc3",
             "\udcc0\udcaf", "\udced\udca0\udc80", "n" * 300]
# ZooKeeper garbles these characters when it echoes a path. No node can have them in its name.
GARBLED = re.compile("[\ud800-\udfff\ufffd\U00010000-\U0010ffff]+")
ODD_PATHS = ["", " ", "/", " / ", "//", "a", "a/b", "//a", "/a/", "/a//", "/a//b", "/a/./b", "/a/../a", "/\0/b",
             "/zookeeper", "/zookeeper/", "/zookeeper/quota", "/zookeeper/config", "/zookeeper/config/x", "/zookeeper2",
             *(f"/a/{name}" for name in ODD_NAMES)]
ODD_ACLS = [
    None, [], [*OPEN_ACL, *OPEN_ACL], [(1, "world", "anyone"), (30, "world", "anyone"), (1, "world", "anyone")],
    [*OPEN_ACL, (31, "nothing", "x")], [(31, "auth", ""), (31, "auth", "x"), (31, "digest", digest("ann:1"))],
    *([(permissions, "world", "anyone")] for permissions in (0, 32, 63, -1)),
    *([(31, scheme, name)] for scheme, names in {
        None: ["anyone", None],
        "": ["", "anyone"],
        "world": [None, "", "everyone", "Anyone"],
        "WORLD": ["anyone"],
        "auth": [None, "", "ann"],
        "super": [""],
        "digest": [None, "", "ann", "ann:", ":x", ":", "ann:x", "ann:x:", "ann:x::", "ann::x", "ann:x:y"],
        "ip": [None, "", "localhost", "127.0.0", "127.0.0.1.", "127.0.0.256", "127.0.0.01", "+127.0.0.1", "127.-0.0.1",
               " 127.0.0.1", "127.0.0.1/", "127.0.0.1/32", "127.0.0.1/33", "127.0.0.1/-1", "127.0.0.1/+8", "1.2.3.4/0",
               "127.0.0.0/31", "127.0.0.2/31", "127.9.9.9/8", "127.0.0.1/8/8", "127.0.0.1/x"],
        "x509": [None, "", "ann", "CN=ann", "CN=ann,O=example", "CN=ann, O=example", "CN=ann,", "=ann"],
    }.items() for name in names),
]
TTL_MAX = (1 << 40) - 1
LONG_TTL = 86_400_000
MODES = [-1, *range(8), 256]
# NODES has one node of each kind that `fixture` creates, and two paths that do not exist.
NODES = ["/a", "/a/b", "/ephemeral", "/locked", "/locked/b", "/missing", "/missing/b"]
LOCKED_ACL = [(31, "digest", digest("nobody:0"))]


def fixture() -> list[Request]:
    return [Request(Op.CREATE, "/a"), Request(Op.CREATE, "/a/b", data=None), Request(Op.CREATE, "/locked"),
            Request(Op.CREATE, "/locked/b"), Request(Op.SET_ACL, "/locked", acl=LOCKED_ACL),
            Request(Op.CREATE, "/ephemeral", mode=EPHEMERAL)]


def stops_zookeeper(request: Request) -> bool:
    """Returns true for a createTTL without a TTL, which ZooKeeper logs and then fails to apply."""
    return request.op == Op.CREATE_TTL and request.mode in range(WITH_TTL) and request.ttl < 0


def remove_watches(path: str, mode: int = ANY_WATCH) -> list[Request]:
    return [Request(Op.CHECK_WATCHES, path, mode=mode), Request(Op.REMOVE_WATCHES, path, mode=mode)]


def alone_and_in_multi(request: Request) -> Iterator[list[Request]]:
    if request.op != Op.CHECK and not stops_zookeeper(request):
        yield [request]
    yield [Request(Op.MULTI, steps=[Request(Op.CHECK, "/a"), request, Request(Op.SET_DATA, "/a")])]


def paths() -> Iterator[list[Request]]:
    for path in [*NODES, *ODD_PATHS, "/missing/.", "/locked/.", "/ephemeral/."]:
        for op in (Op.EXISTS, Op.GET_DATA, Op.GET_CHILDREN, Op.GET_CHILDREN2):
            yield [Request(op, path, watch=True), *remove_watches(path)]
        for op in (Op.GET_ACL, Op.SYNC, Op.GET_EPHEMERALS, Op.COUNT_CHILDREN):
            yield [Request(op, path)]
        for mode in (-1, 0, 1, 2):
            yield [Request(Op.ADD_WATCH, path, mode=mode), *remove_watches(path)]
        yield [Request(Op.MULTI_READ, steps=[Request(Op.GET_DATA, path, watch=True), Request(Op.GET_CHILDREN, path)]),
               *remove_watches(path)]
        for index in range(5):
            lists = [[path] if index == other else [] for other in range(5)]
            yield [Request(Op.SET_WATCHES2, lists=lists, zxid=-1), *remove_watches(path)]
        for version, acl in itertools.product((-1, 77), (OPEN_ACL, [])):
            if path not in ("/zookeeper/config", "/locked/b"):
                yield [Request(Op.SET_ACL, path, acl=acl, version=version)]
        for mode, acl in itertools.product((0, SEQUENTIAL, 7), (OPEN_ACL, [])):
            yield from alone_and_in_multi(Request(Op.CREATE, path, mode=mode, acl=acl))
        for op, version in itertools.product((Op.CHECK, Op.SET_DATA, Op.DELETE), (-2, 77, -1)):
            yield from alone_and_in_multi(Request(op, path, version=version))
            yield [Request(Op.CREATE, "/a/b")]


def null_paths() -> Iterator[list[Request]]:
    for op in (Op.EXISTS, Op.GET_DATA, Op.GET_CHILDREN, Op.GET_CHILDREN2, Op.GET_ACL, Op.SET_ACL, Op.GET_EPHEMERALS,
               Op.COUNT_CHILDREN):
        yield [Request(op, None)]
    for op in (*CREATES, Op.CHECK, Op.SET_DATA, Op.DELETE):
        yield from alone_and_in_multi(Request(op, None))
    yield [Request(Op.MULTI_READ, steps=[Request(Op.GET_DATA, None)])]


def creates() -> Iterator[list[Request]]:
    for op, mode, parent in itertools.product(CREATES, MODES, ("/a", "/ephemeral", "/locked", "/missing")):
        for ttl in (-1, 0, LONG_TTL, TTL_MAX, TTL_MAX + 1) if op == Op.CREATE_TTL else (-1,):
            for requests in alone_and_in_multi(Request(op, f"{parent}/new", mode=mode, ttl=ttl)):
                yield [*requests, Request(Op.EXISTS, f"{parent}/new"), Request(Op.DELETE, f"{parent}/new")]
    yield [Request(Op.GET_EPHEMERALS, "/"), Request(Op.GET_CHILDREN2, "/a")]


def acls() -> Iterator[list[Request]]:
    for number, acl in enumerate(ODD_ACLS * 3):
        if number and number % len(ODD_ACLS) == 0:
            yield [Request(Op.AUTH, data=b"ann:1" if number == len(ODD_ACLS) else b"bob:2")]
        for parent in ("/a", "/locked", "/missing"):
            path = f"{parent}/acl"
            inspect = [Request(Op.GET_ACL, path), Request(Op.GET_DATA, path), Request(Op.DELETE, path)]
            for requests in alone_and_in_multi(Request(Op.CREATE, path, acl=acl)):
                yield [*requests, *inspect]
            yield [Request(Op.CREATE, path), Request(Op.SET_ACL, path, acl=acl), *inspect]


def permissions() -> Iterator[list[Request]]:
    for bits in range(32):
        path = f"/a/p{bits}"
        yield [Request(Op.CREATE, path), Request(Op.CREATE, f"{path}/old"),
               Request(Op.SET_ACL, path, acl=[(bits, "world", "anyone"), *LOCKED_ACL])]
        for op in (Op.EXISTS, Op.GET_DATA, Op.GET_ACL, Op.GET_CHILDREN, Op.GET_CHILDREN2, Op.COUNT_CHILDREN):
            yield [Request(op, path)]
        yield [Request(Op.MULTI, steps=[Request(Op.CHECK, path)]), Request(Op.ADD_WATCH, path),
               Request(Op.SET_DATA, path), Request(Op.CREATE, f"{path}/new"), Request(Op.DELETE, f"{path}/old"),
               Request(Op.DELETE, f"{path}/new"), Request(Op.SET_ACL, path, version=1), Request(Op.DELETE, path)]


def logins() -> Iterator[list[Request]]:
    secrets = [b"ann:1", b"ann:1", b"ann:2", b"ann", b"ann:", b":1", b"a:b:c", "é:é".encode(), b"super:wrong",
               b"super:test", b"", b":", None]
    for scheme, data in [*(("digest", data) for data in secrets),
                         ("ip", b""), ("ip", None), ("ip", b"10.0.0.1"), ("world", b"anyone"), ("auth", b""),
                         ("super", b""), ("x509", b""), ("sasl", b""), ("", b""), (None, b""), ("Digest", b"ann:1")]:
        yield [Request(Op.AUTH, scheme=scheme, data=data)]
        yield [Request(Op.WHO_AM_I), Request(Op.GET_DATA, "/locked"),
               Request(Op.CREATE, "/a/l", acl=[(31, "auth", "")]), Request(Op.GET_ACL, "/a/l"),
               Request(Op.DELETE, "/a/l")]


def frames() -> Iterator[list[Request]]:
    write, read = Request(Op.SET_DATA, "/a"), Request(Op.GET_DATA, "/a")
    for op in Op:
        if op in LAYOUTS and op not in (Op.CHECK, Op.SASL, Op.RECONFIG):
            whole = Request(op, "/a/b", data=b"a:b", ttl=LONG_TTL, steps=[write if op == Op.MULTI else read],
                            lists=[["/x"]] * (3 if op == Op.SET_WATCHES else 5))
            for cut in range(1, len(whole.body()) + 1):
                yield [dataclasses.replace(whole, cut=cut)]
            yield [dataclasses.replace(whole, extra=b"more", lists=[[]] * 5)]
            yield remove_watches("/a/b")
    for op in (Op.PING, Op.WHO_AM_I, Op.CLOSE):
        yield [Request(op, extra=b"more")]
    for length in (b"\xff\xff\xff\xfe", b"\x7f\xff\xff\xff", b"\x80\0\0\0", b"\0\x20\0\0"):
        for op in (Op.GET_DATA, Op.SET_DATA):
            yield [Request(op, cut=100, extra=length + bytes(20))]
    yield [Request(Op.SET_ACL, "/a", acl=[], cut=8, extra=b"\x7f\xff\xff\xff" + bytes(4))]
    yield [Request(Op.EXISTS, "/a", watch=2), *remove_watches("/a")]
    for mode in (-1, 0, 6):
        yield [Request(Op.EXISTS, "/a", watch=True), *remove_watches("/a", mode), *remove_watches("/a")]
    for op, steps in itertools.product((Op.MULTI, Op.MULTI_READ), (
            [], [write], [read], [write, read], [read, write], [Request(Op.EXISTS, "/a")], [Request(Op.SET_ACL, "/a")],
            [Request(Op.GET_CHILDREN2, "/a")], [Request(Op.MULTI)], [Request(Op.CLOSE)], [Request(77)])):
        yield [Request(op, steps=steps), read]
    yield [Request(Op.RECONFIG, None, zxid=-1)]
    for op in (0, 10, 23, 99, 108, -1, -2, -12, 1 << 30):
        yield [Request(op)]
    overhead = 8 + len(write.body())
    for size in (FRAME_BYTES_MAX, FRAME_BYTES_MAX + 1):
        yield [dataclasses.replace(write, data=b"x" * (size - overhead))]
        yield [read, Request(Op.MULTI_READ, steps=[read] * 3), write]


# Each function is a group of test cases that runs on a new session, after `fixture` has created its znodes. It yields
# lists of requests, and the requests of one list are sent together.
GROUPS = [paths, null_paths, creates, acls, permissions, logins, frames]
