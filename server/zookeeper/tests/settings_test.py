"""Starts Debian's ZooKeeper with generated zoo.cfg files, and $LOCKSTEPD with the flags that its dry run prints.

Both must admit the same clients, with the same identities. $SEED and $ROUNDS vary the files. The servers listen on all
interfaces, so suites.py gives this test a private network.
"""

import ipaddress
import itertools
import os
import random
import shlex
import socket
import ssl
import subprocess

import pytest

import ensemble
import migration_source as source
from import_test import DATA
from wire import Connection, Op

FIRST_SEED = int(os.environ.get("SEED", 1))
PLAIN, SECURE, ADMIN = 2181, 2281, 8080
HOSTS = ["127.0.0.1", "127.0.0.2", "::1"]


@pytest.fixture(scope="module")
def certificates(tmp_path_factory):
    """Returns a directory with the certificates of the server and of ann, and in other/ that of bob."""
    assert [name for _, name in socket.if_nameindex() if name.startswith(("e", "w"))] == [], "use a private network"
    directory = tmp_path_factory.mktemp("tls")
    script = 'source "$0"; make_authority .; make_certificate . server; make_certificate . ann; make_authority other;' \
             'make_certificate other bob; cat server.pem server.key >store.pem; cat ca.pem other/bob.pem >pinned.pem'
    subprocess.run(["bash", "-ec", script, ensemble.TESTS / "server/etcdctl/certificates.sh"], cwd=directory,
                   check=True)
    return directory


def draw_settings(draw, certificates):
    """Returns the settings. Those with the value None are left out."""
    def address():
        return draw.choice([None, None, "0.0.0.0", "::", *HOSTS])

    settings = {
        "serverCnxnFactory": "org.apache.zookeeper.server.NettyServerCnxnFactory",
        # ZooKeeper 3.8.0 may miss this default if only a unified port has TLS.
        "authProvider.x509": "org.apache.zookeeper.server.auth.X509AuthenticationProvider",
        "ssl.keyStore.location": certificates / "store.pem", "ssl.hostnameVerification": "false",
        "ssl.trustStore.location": certificates / draw.choice(["ca.pem", "pinned.pem"]),
        "ssl.clientAuth": draw.choice([None, "need", "want", "WANT", "none"]),
        "client.portUnification": draw.choice([None, "false", "true", "True"]),
        "tickTime": draw.choice([None, 1000]), "maxSessionTimeout": draw.choice([None, 90_000]),
        "admin.enableServer": draw.choice([None, "false", "false"]), "admin.serverAddress": address()}
    plain = draw.choice(["setting", "setting", "server", "absent", "zero"])
    if plain == "setting":
        settings.update(clientPort=PLAIN, clientPortAddress=address())
    elif plain == "server":
        own, client = draw.choice(["0.0.0.0", "127.0.0.1"]), draw.choice(["", "0.0.0.0:", "127.0.0.2:", "[::1]:"])
        settings.update({"standaloneEnabled": "false", "server.1": f"{own}:2888:3888;{client}{PLAIN}"})
    elif plain == "zero":
        settings.update(clientPort=0)
    if plain in ("absent", "zero") or draw.randrange(2):
        settings.update(secureClientPort=SECURE, secureClientPortAddress=address())
        if settings["ssl.clientAuth"] != "none" and draw.randrange(4) == 0:
            settings.update({"enforce.auth.enabled": "true", "enforce.auth.schemes": "x509"})
    return settings


def admitted_clients(certificates):
    """Returns the session timeout and the identities of each kind of client that is served."""
    admitted = {}
    for host, port, client in itertools.product(HOSTS, (PLAIN, SECURE), ("plain", "anonymous", "ann", "other/bob")):
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        tls.check_hostname = False
        tls.load_verify_locations(certificates / "ca.pem")
        if client not in ("plain", "anonymous"):
            tls.load_cert_chain(certificates / f"{client}.pem", certificates / f"{client}.key")
        try:
            with Connection((host, port), None if client == "plain" else tls) as connection:
                if connection.connect(timeout=1_000_000) and (reply := connection.call(Op.WHO_AM_I)).error == 0:
                    admitted[host, port, client] = connection.handshake.timeout, [
                        ipaddress.ip_address(name) if scheme == "ip" else name for scheme, name in reply.value]
        except OSError:
            continue
    for host in HOSTS:
        try:
            admitted[host, ADMIN] = ensemble.admin_command((host, ADMIN), "ruok")
        except ConnectionRefusedError:
            continue
    return admitted


@pytest.mark.parametrize("seed", range(FIRST_SEED, FIRST_SEED + int(os.environ.get("ROUNDS", 24))))
def test_the_flags_admit_the_same_clients(tmp_path, certificates, seed):
    settings = {**draw_settings(random.Random(seed), certificates), "dataDir": tmp_path / "data", "initLimit": 30,
                "syncLimit": 30}
    reference, config = source.Server(tmp_path, None, 1), tmp_path / "zoo.cfg"
    config.write_text("".join(f"{name}={value}\n" for name, value in settings.items() if value is not None))
    print(config.read_text())
    reference.start()
    try:
        # ZooKeeper starts this manager when all its ports are open.
        ensemble.wait_until("ZooKeeper has started", lambda: "ContainerManager" in (tmp_path / "output").read_text())
        ensemble.wait_until("ZooKeeper serves", lambda: any(len(key) == 3 for key in admitted_clients(certificates)))
        theirs = admitted_clients(certificates)
    finally:
        reference.kill()

    printed = subprocess.check_output([os.environ["LOCKSTEPD"], "restore", DATA / "standalone/data", "--dry-run",
                                       f"--zookeeper-config={config}"], text=True)
    print(printed)
    flags = dict(word[2:].split("=", 1) for word in shlex.split(printed.replace("# On m1 only: ", ""), comments=True))
    assert "0.0.0.0" not in flags.pop("initial-cluster", "")
    member = ensemble.Server(os.environ["LOCKSTEPD"], "m1", tmp_path, ensemble.Addresses())
    member.flags.update(flags)
    try:
        member.start()
        assert admitted_clients(certificates) == theirs
    finally:
        member.kill()
