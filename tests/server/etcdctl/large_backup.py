#!/usr/bin/env python3
"""Writes a compacted backup in lockstepd's own format, much faster than a member could be filled.

Usage: large_backup.py FILE KEYS VALUE_BYTES
"""
import hashlib
import os
import random
import struct
import sys
from typing import Iterator


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def sized(data: bytes) -> bytes:
    return varint(len(data)) + data


def image(keys: int, value_bytes: int) -> Iterator[bytes]:
    """Yields the records of an image (kvsm/image.h) whose keys were created in random order, from revision 2 on."""
    revision = varint(keys + 2)
    yield b'lockstep.kv 1\n' + sized(b'\x08' + revision + b'\x10' + revision)
    for i, created in enumerate(random.Random(1).sample(range(2, keys + 2), keys)):
        key = b'/registry/pods/default/%07d' % i
        yield b'B' + sized(key) + sized(os.urandom(value_bytes)) + 2 * varint(created) + b'\1\0\0'
    yield b'E'


def main() -> None:
    digest = hashlib.sha256()
    with open(sys.argv[1], 'wb') as file:
        for record in image(int(sys.argv[2]), int(sys.argv[3])):
            digest.update(record)
            file.write(record)
        size = file.tell()
        trailer = bytes(-(size + 8) % 512) + struct.pack('<Q', size)
        digest.update(trailer)
        file.write(trailer + digest.digest())


if __name__ == '__main__':
    main()
