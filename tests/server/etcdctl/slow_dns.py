"""A DNS server for the names m1.test, m2.test and m3.test, all of them 127.0.0.1, on port 53 of 127.0.0.1.

Every answer comes 2.5 s late, and those about m3.test no more once the file exists whose path is the argument.
"""
import os
import socket
import struct
import sys
import threading

DELAY_SECONDS = 2.5
A_RECORD = 1


def answer(query: bytes) -> bytes:
    """Returns the response to a query: an address, or no record if the query is for another address family."""
    end = query.index(0, 12) + 5
    question = query[12:end]
    kind = struct.unpack("!H", question[-4:-2])[0]
    records = b""
    if kind == A_RECORD:
        # The fields are a pointer to the queried name, and the type, class, TTL in seconds, length and address.
        records = struct.pack("!HHHIH4B", 0xC00C, A_RECORD, 1, 1, 4, 127, 0, 0, 1)
    head = query[:2] + struct.pack("!HHHHH", 0x8180, 1, 1 if records else 0, 0, 0)
    return head + question + records


def main() -> None:
    """Answers until the process is ended."""
    server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    server.bind(("127.0.0.1", 53))
    while True:
        query, client = server.recvfrom(512)
        if b"\x02m3" not in query or not os.path.exists(sys.argv[1]):
            threading.Timer(DELAY_SECONDS, server.sendto, (answer(query), client)).start()


if __name__ == "__main__":
    main()
