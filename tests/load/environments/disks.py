"""Slows or hangs the syncs of a process in the kernel. A preloaded library would miss the system calls of Go.

Without io_uring, lockstepd syncs through system calls, so both methods deny it. It uses pwritev2 only for synced
writes. As a program, this file is the command prefix that `hangable` returns.
"""

import contextlib
import ctypes
import fcntl
import os
import pathlib
import platform
import signal
import struct
import sys
import time
from typing import NoReturn

# These are the numbers of seccomp, and of fsync, fdatasync and pwritev2.
SYSTEM_CALLS = {'x86_64': (317, [74, 75, 328]), 'aarch64': (277, [82, 83, 287])}
IO_URING_SETUP = 425


def slow(sync_seconds: float) -> list[str]:
    """Returns a command prefix that delays every sync."""
    calls = 'fsync,fdatasync,pwritev2'
    return ['strace', '-D', '-f', '-qq', '--seccomp-bpf', '-o', '/dev/null', '-e', f'trace=io_uring_setup,{calls}',
            '-e', 'inject=io_uring_setup:error=ENOSYS', '-e', f'inject={calls}:delay_exit={round(sync_seconds * 1e6)}']


def hangable(directory: pathlib.Path) -> list[str]:
    """Returns a command prefix under which each sync first waits for a lock on a file in `directory`."""
    return [sys.executable, '-B', __file__, str(directory)]


def gate_of(directory: pathlib.Path, pid: int) -> pathlib.Path:
    return directory / f'{pid}.gate'


def hang(directory: pathlib.Path, pid: int, seconds: float) -> None:
    """Lets no sync of a hangable process proceed for `seconds`. Its other system calls keep their speed."""
    with gate_of(directory, pid).open() as gate:
        fcntl.flock(gate, fcntl.LOCK_EX)
        time.sleep(seconds)


def call_libc(name: str, *arguments: int) -> int:
    result = int(ctypes.CDLL(None, use_errno=True)[name](*map(ctypes.c_ulong, arguments)))
    if result < 0:
        raise OSError(ctypes.get_errno(), f'{name} has failed; a hung disk needs the seccomp of Linux 5.5 or later')
    return result


def intercept_syncs() -> int:
    """Installs a seccomp filter, and returns the descriptor that is notified of each sync."""
    load_word, jump_if_equal, finish = 0x20, 0x15, 0x06
    fail_with_enosys, notify, allow = 0x50026, 0x7fc00000, 0x7fff0000
    set_no_new_privileges, set_filter, new_listener = 38, 1, 8
    seccomp, syncs = SYSTEM_CALLS[platform.machine()]
    steps = [(load_word, 0, 0, 0)]
    for number, action in {IO_URING_SETUP: fail_with_enosys, **dict.fromkeys(syncs, notify)}.items():
        steps += [(jump_if_equal, 0, 1, number), (finish, 0, 0, action)]
    steps.append((finish, 0, 0, allow))
    code = ctypes.create_string_buffer(b''.join(struct.pack('HBBI', *step) for step in steps))
    program = ctypes.create_string_buffer(struct.pack('HP', len(steps), ctypes.addressof(code)))
    call_libc('prctl', set_no_new_privileges, 1, 0, 0, 0)
    return call_libc('syscall', seccomp, set_filter, new_listener, ctypes.addressof(program))


def pass_syncs(listener: int, gate: int, parent: int) -> NoReturn:
    """Lets each sync continue once `gate` is not locked. This process ends with its parent."""
    set_death_signal, receive, send, notification_bytes, proceed = 1, 0xc0502100, 0xc0182101, 80, 1
    call_libc('prctl', set_death_signal, signal.SIGKILL, 0, 0, 0)
    while os.getppid() == parent:
        # A notification vanishes if a signal interrupts the sync, which is then repeated.
        with contextlib.suppress(FileNotFoundError, InterruptedError):
            notification = fcntl.ioctl(listener, receive, bytes(notification_bytes))
            fcntl.flock(gate, fcntl.LOCK_SH)
            fcntl.flock(gate, fcntl.LOCK_UN)
            fcntl.ioctl(listener, send, notification[:8] + struct.pack('qiI', 0, 0, proceed))
    sys.exit()


def main() -> None:
    pid = os.getpid()
    gate = os.open(gate_of(pathlib.Path(sys.argv[1]), pid), os.O_CREAT | os.O_RDONLY, 0o600)
    listener = intercept_syncs()
    if os.fork() == 0:
        pass_syncs(listener, gate, pid)
    os.execvp(sys.argv[2], sys.argv[2:])


if __name__ == '__main__':
    main()
