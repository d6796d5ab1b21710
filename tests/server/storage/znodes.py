"""Opens ZooKeeper sessions on the members of members.py."""
import contextlib
import pathlib
import sys

from members import HOST, wait_for

sys.path.append(str(pathlib.Path(__file__).resolve().parents[3] / 'server/zookeeper/tests'))
from wire import EPHEMERAL, Connection, Op, Request, four_letter_word  # noqa: E402

__all__ = ['EPHEMERAL', 'Op', 'NO_SPACE', 'Request', 'connect', 'resume', 'srvr', 'try_connect', 'tree',
           'with_zookeeper']

NO_SPACE = -1


def address(member):
    return HOST, member.port + 2


def with_zookeeper(member):
    member.flags += [f'--zookeeper-client-address={HOST}', f'--zookeeper-client-port={address(member)[1]}']
    return member


def srvr(member):
    return four_letter_word(address(member), 'srvr')


def try_connect(member, **fields):
    """Returns a connection whose connect request has been answered, or None."""
    with contextlib.suppress(ConnectionRefusedError):
        connection = Connection(address(member))
        if connection.connect(**fields) is not None:
            return connection
        connection.close()
    return None


def connect(member, **fields):
    return wait_for(lambda: try_connect(member, **fields), f'm{member.number} to accept a ZooKeeper client')


def resume(member, handshake, **fields):
    connection = connect(member, session=handshake.session, password=handshake.password, **fields)
    assert connection.handshake.session == handshake.session, 'the session has ended'
    return connection


def tree(connection):
    """Returns the data and the Stat of each child of the root, except for /zookeeper."""
    connection.call(Op.SYNC, '/')
    paths = ['/' + name for name in connection.call(Op.GET_CHILDREN, '/').value if name != 'zookeeper']
    return {reply.request.path: reply.value for reply in connection.exchange(*(Request(Op.GET_DATA, p) for p in paths))}
