"""Logs in to $LOCKSTEPD with DIGEST-MD5, and with Kerberos tickets from Debian's KDC on loopback."""

import ctypes
import fcntl
import os
import select
import socket
import subprocess
from pathlib import Path

import pytest
from kazoo.exceptions import NoAuthError
from puresasl.client import SASLClient

import ensemble
from ensemble import DEADLINE_SECONDS, JARS, JVM_OPTIONS, wait_until
from wire import AUTH_REQUIRED, Op, Request

HERE = Path(__file__).resolve().parent
# The packages krb5-kdc and krb5-admin-server are unpacked below this directory.
KDC = Path(os.environ.get("KDC", "/"))
DIGEST = "org.apache.zookeeper.server.auth.DigestLoginModule required"
KERBEROS = "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true"
REFUSED = ["AuthFailed", "refused"]


def serve(directory, module, **flags):
    (directory / "server.conf").write_text(f"Server {{ {module}; }};", encoding="utf-8")
    return ensemble.lockstep(flags={"zookeeper-jaas-file": f"{directory}/server.conf",
                                    "zookeeper-enforce-auth-schemes": "sasl", **flags})


def log_in(cluster, module, *properties):
    jaas = cluster.directory / "client.conf"
    jaas.write_text(f"Client {{ {module}; }};", encoding="utf-8")
    command = ["java", *JVM_OPTIONS, f"-Djava.security.auth.login.config={jaas}", *properties,
               "-Djdk.net.hosts.file=/etc/hosts",
               "-cp", f"{JARS}/zookeeper.jar:{JARS}/slf4j-nop.jar", HERE / "SaslClient.java", cluster.hosts()]
    return list(dict.fromkeys(subprocess.check_output(command, text=True, timeout=DEADLINE_SECONDS).split()))


def test_digest_md5(tmp_path):
    users = f'{DIGEST} user_ann="s\u00e9cret" user_bob="b" user_admin="a"'
    with serve(tmp_path, users, **{"zookeeper-sasl-super-users": "admin"}) as cluster:
        assert log_in(cluster, f'{DIGEST} username="ann" password="s\u00e9cret"') == ["SaslAuthenticated", "sasl:ann"]
        assert log_in(cluster, f'{DIGEST} username="ann" password="b"') == REFUSED

        def connect(user):
            return ensemble.kazoo(cluster.hosts(),
                                  sasl_options={"mechanism": "DIGEST-MD5", "username": user, "password": user[0]})

        with connect("bob") as bob, connect("admin") as admin:
            def read():
                admin.retry(admin.get, "/own0000000000")
                with pytest.raises(NoAuthError):
                    bob.retry(bob.get, "/own0000000000")

            cluster.run_through_leader_kills(read)


@pytest.mark.parametrize("setting, flags", [
    ("allowSaslFailedClients=false", {}),
    ("allowSaslFailedClients=true", {"zookeeper-allow-failed-sasl": "true"}),
    ("sessionRequireClientSASLAuth=true", {"zookeeper-enforce-auth-schemes": "sasl"})])
def test_logins_end_as_in_zookeeper(tmp_path, setting, flags):
    def observe(address, password, op):
        with ensemble.open_session(address) as connection:
            requests = [Request(op), Request(Op.WHO_AM_I)]
            if password:
                client = SASLClient("zk-sasl-md5", "zookeeper", "DIGEST-MD5", username="ann", password=password)
                requests.insert(0, Request(Op.SASL, data=client.process(connection.call(Op.SASL).value)))
            replies = [connection.exchange(request)[-1] for request in requests]
            return [reply and reply.error for reply in replies], replies[-1] and replies[-1].value

    jaas, properties = tmp_path / "server.conf", tmp_path / "properties"
    jaas.write_text("Zk { " + DIGEST + r' user_ann="\101\t${pw}${/}"; };')
    properties.write_text("pw=b")
    flags = {"zookeeper-jaas-file": str(jaas), "zookeeper-jaas-properties-file": str(properties),
             "zookeeper-jaas-section": "Zk", **flags}
    with ensemble.lockstep(["memory"], flags) as cluster, ensemble.zookeeper(
            f"java.security.auth.login.config={jaas}", "pw=b", "zookeeper.sasl.serverconfig=Zk", f"zookeeper.{setting}",
            "zookeeper.authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider") as reference:
        assert ("sasl", "ann") in observe(reference, "A\tb/", Op.PING)[1]
        for case in ("A\tb/", Op.PING), ("A\tb/", Op.SASL), ("wrong", Op.PING), (None, Op.CLOSE):
            assert observe(cluster.addresses[0], *case) == observe(reference, *case), case


@pytest.fixture
def realm(tmp_path, monkeypatch):
    """Runs a KDC, and returns the directory that has krb5.conf and a keytab for each principal."""
    addresses = ensemble.Addresses()
    host, port = addresses.host, addresses.next_port()
    (tmp_path / "krb5.conf").write_text(f"""
[libdefaults]
default_realm = LOCKSTEP.TEST
dns_lookup_kdc = false
dns_lookup_realm = false
dns_canonicalize_hostname = false
udp_preference_limit = 1
[realms]
LOCKSTEP.TEST = {{
  kdc = {host}:{port}
  kdc_listen = {host}:{port}
  kdc_tcp_listen = {host}:{port}
  database_name = {tmp_path}/principals
  key_stash_file = {tmp_path}/stash
}}
[dbmodules]
db_module_dir = {next(KDC.glob("usr/lib/*/krb5/plugins/kdb"))}
[logging]
default = FILE:{tmp_path}/kdc.log
""")
    for name in "KRB5_CONFIG", "KRB5_KDC_PROFILE":
        monkeypatch.setenv(name, f"{tmp_path}/krb5.conf")
    # The library's own directory for the replay cache is read-only in many containers.
    monkeypatch.setenv("KRB5RCACHEDIR", f"{tmp_path}/krb5.conf/unwritable")
    subprocess.run([KDC / "usr/sbin/kdb5_util", "create", "-s", "-P", "master"], check=True)
    for name in "zookeeper", "kafka", "other":
        for query in ["addprinc", "-randkey"], ["ktadd", "-k", f"{tmp_path}/{name}.keytab"]:
            subprocess.run([KDC / "usr/sbin/kadmin.local", *query, f"{name}/localhost"], check=True)

    def is_listening():
        with socket.socket() as probe:
            return probe.connect_ex((host, port)) == 0

    with ensemble.process([KDC / "usr/sbin/krb5kdc", "-n"]):
        wait_until("the KDC listens", is_listening)
        yield tmp_path


@pytest.mark.parametrize("removed, rules, identity", [
    ([], "DEFAULT", "kafka/localhost@LOCKSTEP.TEST"),
    (["host", "realm"], "DEFAULT", "kafka"),
    (["realm"], r"RULE:[2:$1@$0](.*@\QLOCKSTEP.TEST\E)s/@.*/-broker/", "kafka-broker/localhost")])
def test_kerberos(realm, removed, rules, identity):
    def module(name):
        return f'{KERBEROS} keyTab="file:{realm}/{name}.keytab" principal="{name}/localhost@LOCKSTEP.TEST"'

    flags = {f"zookeeper-kerberos-remove-{part}": "true" for part in removed}
    flags["zookeeper-kerberos-auth-to-local"] = rules
    with serve(realm, module("zookeeper"), **flags) as cluster:
        for service, expected in ("zookeeper", ["SaslAuthenticated", f"sasl:{identity}"]), ("other", REFUSED):
            assert log_in(cluster, module("kafka"), f"-Djava.security.krb5.conf={realm}/krb5.conf",
                          f"-Dzookeeper.server.principal={service}/localhost") == expected


def test_without_a_principal_only_tickets_for_zookeeper_count(realm):
    # A keytab has a header of two bytes.
    (realm / "both").write_bytes((realm / "zookeeper.keytab").read_bytes() + (realm / "other.keytab").read_bytes()[2:])
    client = f'{KERBEROS} keyTab="{realm}/kafka.keytab" principal="kafka/localhost"'
    with serve(realm, f'{KERBEROS} keyTab="{realm}/both"') as cluster:
        for service, state in ("zookeeper", "sasl:kafka/localhost@LOCKSTEP.TEST"), ("other", "refused"):
            assert log_in(cluster, client, f"-Djava.security.krb5.conf={realm}/krb5.conf",
                          f"-Dzookeeper.server.principal={service}/localhost")[-1] == state


def first_token():
    """Returns a new ticket for the server, as the client in $KRB5_CLIENT_KTNAME sends it."""
    class Buffer(ctypes.Structure):
        _fields_ = [("size", ctypes.c_size_t), ("data", ctypes.POINTER(ctypes.c_char))]

    library, minor = ctypes.CDLL("libgssapi_krb5.so.2"), ctypes.pointer(ctypes.c_uint32())
    text, name, token = b"zookeeper/localhost", ctypes.c_void_p(), Buffer()
    library.gss_import_name(minor, ctypes.byref(Buffer(len(text), ctypes.create_string_buffer(text))), None,
                            ctypes.byref(name))
    assert library.gss_init_sec_context(minor, None, ctypes.byref(ctypes.c_void_p()), name, None, 0, 0, None, None,
                                        None, ctypes.byref(token), None, None) == 0
    return token.data[:token.size]


def test_a_ticket_counts_once_and_a_keytab_that_hangs_stops_only_logins(realm, monkeypatch):
    monkeypatch.setenv("KRB5_CLIENT_KTNAME", f"{realm}/kafka.keytab")
    monkeypatch.setenv("KRB5CCNAME", f"FILE:{realm}/tickets")
    with serve(realm, f'{KERBEROS} keyTab="{realm}/zookeeper.keytab"') as cluster:
        token, address = first_token(), cluster.addresses[0]
        with ensemble.open_session(address) as first:
            with open(realm / "zookeeper.keytab", "r+b") as keytab:
                fcntl.lockf(keytab, fcntl.LOCK_EX)
                first.send(Request(Op.SASL, data=token))
                second = ensemble.open_session(address)
                assert select.select([first.socket], [], [], 0)[0] == []
            assert first.receive().error == 0
        with second:
            assert second.call(Op.SASL, data=token).error == AUTH_REQUIRED


def test_digest_names_follow_the_rules_as_in_zookeeper(realm):
    users = ["ann", "ann/host", "ann@LOCKSTEP.TEST", "ann/host@LOCKSTEP.TEST", "ann@FRIEND", "ann@STRANGER"]
    rules = "RULE:[1:$1@$0](.*@FRIEND)s/@.*/-friend/ DEFAULT"

    def identity(address, user):
        with ensemble.open_session(address) as connection:
            client = SASLClient("zk-sasl-md5", "zookeeper", "DIGEST-MD5", username=user, password="p")
            connection.call(Op.SASL, data=client.process(connection.call(Op.SASL).value))
            return dict(connection.call(Op.WHO_AM_I).value)["sasl"]

    flags = {"zookeeper-kerberos-remove-realm": "true", "zookeeper-kerberos-auth-to-local": rules}
    module = DIGEST + "".join(f' "user_{user}"="p"' for user in users)
    with serve(realm, module, **flags) as cluster, ensemble.zookeeper(
            f"java.security.auth.login.config={realm}/server.conf", f"java.security.krb5.conf={realm}/krb5.conf",
            "zookeeper.kerberos.removeRealmFromPrincipal=true", f"zookeeper.security.auth_to_local={rules}",
            "zookeeper.authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider") as reference:
        assert identity(reference, "ann@FRIEND") == "ann-friend"
        for user in users:
            assert identity(cluster.addresses[0], user) == identity(reference, user), user
