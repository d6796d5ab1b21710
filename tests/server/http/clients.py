"""Minimal HTTP/2 and WebSocket clients that, unlike real ones, can be told to misbehave."""
import base64
import json
import os
import struct

DATA, HEADERS, RST_STREAM, SETTINGS, PING, WINDOW_UPDATE = 0, 1, 3, 4, 6, 8
END_STREAM, END_HEADERS = 1, 4
FRAME_BYTES = 16384
WINDOW_MAX = 2**31 - 1


def varint(number):
    return bytes([number]) if number < 128 else bytes([number % 128 + 128]) + varint(number // 128)


def proto(**fields):
    """Serializes bytes fields that are named by their numbers: proto(f1=b'key')."""
    return b''.join(varint(int(name[1:]) << 3 | 2) + varint(len(value)) + value for name, value in fields.items())


def grpc_message(message):
    return struct.pack('>BI', 0, len(message)) + message


def post(path, request, head=''):
    body = json.dumps(request)
    return f'POST {path} HTTP/1.1\r\nHost: localhost\r\n{head}Content-Length: {len(body)}\r\n\r\n{body}'.encode()


def read_response(file):
    """Returns the status and body of an HTTP/1 response with a Content-Length."""
    status, length = int(file.readline().split()[1]), 0
    while (line := file.readline().strip()):
        if line.lower().startswith(b'content-length:'):
            length = int(line.split()[1])
    return status, file.read(length)


def frame(kind, flags, stream, payload=b''):
    return struct.pack('>I', len(payload))[1:] + struct.pack('>BBI', kind, flags, stream) + payload


def hpack_string(text):
    size = bytes([len(text)]) if len(text) < 127 else b'\x7f' + varint(len(text) - 127)
    return size + text.encode()


class Http2:
    """Methods that return bytes only build frames. `window` is what the server may send on each stream."""

    def __init__(self, connection, window=WINDOW_MAX):
        self.socket, self.file, self.stream = connection, connection.makefile('rb'), -1
        connection.sendall(b'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n' + frame(SETTINGS, 0, 0, struct.pack('>HI', 4, window)) +
                           self.grant(0, WINDOW_MAX - 65535))
        self.read()
        connection.sendall(frame(SETTINGS, 1, 0))

    def close(self):
        self.file.close()
        self.socket.close()

    def grant(self, stream, size):
        return frame(WINDOW_UPDATE, 0, stream, struct.pack('>I', size))

    def open(self, path, method='POST', content_type='application/grpc', more=b''):
        self.stream += 2
        headers = {':method': method, ':scheme': 'http', ':path': path, ':authority': 'localhost',
                   'content-type': content_type}
        block = b''.join(b'\0' + hpack_string(name) + hpack_string(value) for name, value in headers.items())
        return frame(HEADERS, END_HEADERS | (END_STREAM if method == 'GET' else 0), self.stream, block + more)

    def data(self, payload, end=False):
        starts = range(0, len(payload), FRAME_BYTES)
        return b''.join(frame(DATA, END_STREAM if end and at == starts[-1] else 0, self.stream,
                              payload[at:at + FRAME_BYTES]) for at in starts)

    def call(self, method, request, end=True):
        return self.open(method) + self.data(grpc_message(request), end)

    def read_to_end(self):
        """Reads until a call ends, and returns the number of bytes that have come in DATA frames."""
        size = 0
        while (frame := self.read())[0] != HEADERS or not frame[1] & END_STREAM:
            size += len(frame[3]) if frame[0] == DATA else 0
        return size

    def read(self):
        """Returns the next frame's kind, flags, stream and payload."""
        head = self.file.read(9)
        if len(head) < 9:
            raise ConnectionError('the server closed the connection')
        return (*struct.unpack('>BBI', head[3:]), self.file.read(int.from_bytes(head[:3], 'big')))


class WebSocket:
    TEXT, CLOSE, PING, PONG = 1, 8, 9, 10

    def __init__(self, connection, path, head=''):
        self.socket, self.file = connection, connection.makefile('rb')
        # This Sec-WebSocket-Key is the example from RFC 6455, section 1.3.
        key = base64.b64encode(b'the sample nonce').decode()
        connection.sendall(f'GET {path} HTTP/1.1\r\nHost: localhost\r\nConnection: keep-alive, Upgrade\r\n'
                           'Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n'
                           f'Sec-WebSocket-Key: {key}\r\n{head}\r\n'.encode())
        self.status, self.headers = int(self.file.readline().split()[1]), {}
        while (line := self.file.readline().decode().strip()):
            name, value = line.split(': ', 1)
            self.headers[name.lower()] = value

    def close(self):
        self.file.close()
        self.socket.close()

    @staticmethod
    def frame(payload, opcode=TEXT, final=True):
        size, mask = len(payload), os.urandom(4)
        length = (bytes([128 | size]) if size < 126 else struct.pack('>BH', 254, size) if size < 65536
                  else struct.pack('>BQ', 255, size))
        masked = int.from_bytes(payload, 'big') ^ int.from_bytes((mask * (size // 4 + 1))[:size], 'big')
        return bytes([(128 if final else 0) | opcode]) + length + mask + masked.to_bytes(size, 'big')

    def send(self, **request):
        self.socket.sendall(self.frame(json.dumps(request).encode()))

    def read(self):
        """Returns the next message's opcode and payload."""
        opcode, payload = 0, b''
        while True:
            first, size = self.file.read(2)
            if size >= 126:
                size = int.from_bytes(self.file.read(2 if size == 126 else 8), 'big')
            opcode, payload = opcode or first & 15, payload + self.file.read(size)
            if first & 128:
                return opcode, payload

    def receive(self):
        opcode, payload = self.read()
        assert opcode == self.TEXT, (opcode, payload)
        return json.loads(payload)
