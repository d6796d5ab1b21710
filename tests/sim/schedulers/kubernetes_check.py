"""Validates the manifests of tools/cluster against a real kube-apiserver that stores its objects in lockstepd.

The Job and StatefulSet controllers create the pods. There is no kubelet, so this script runs each pod's command as a
local process, with the pod's variables expanded and its volume replaced by a directory.
"""

import base64
import json
import os
import pathlib
import re
import secrets
import urllib.request

from harness import (JOB_FILES, LOCKSTEP, attempt, passed, require, require_equal_to_single_run, run, start, wait_for,
                     work_directory)

BIN = pathlib.Path(os.environ["KUBERNETES_DIR"]).resolve() / "bin"
LOCKSTEPD = os.path.abspath(os.environ["LOCKSTEPD"])
KUBECTL = [BIN / "kubectl", "--kubeconfig=kubeconfig", "--cache-dir=cache", "--namespace=check"]
APPLY = [*KUBECTL, "apply", "--validate=strict", "--warnings-as-errors"]
STORE = "http://127.0.0.1:12379"
SEEDS = "--seeds=40"
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def is_ok(url):
    try:
        with HTTP.open(url, timeout=5):
            return True
    except OSError:
        return False


def call(url, method, **fields):
    """Calls a method of the key-value service through the JSON gateway."""
    body = {name: base64.b64encode(value.encode()).decode() for name, value in fields.items()}
    with HTTP.open(f"{url}/v3/kv/{method}", json.dumps(body).encode(), timeout=30) as response:
        return json.load(response)


def start_control_plane():
    start("store", LOCKSTEPD, "--data-dir=store", f"--listen-client-urls={STORE}",
          "--listen-peer-urls=http://127.0.0.1:12380", "--initial-advertise-peer-urls=http://127.0.0.1:12380")
    wait_for("lockstepd", lambda: is_ok(f"{STORE}/readyz"))
    token = secrets.token_hex()
    pathlib.Path("tokens.csv").write_text(f"{token},admin,1,system:masters\n")
    run("openssl", "genrsa", "-out", "accounts.key", "2048")
    start("apiserver", BIN / "kube-apiserver", f"--etcd-servers={STORE}", "--bind-address=127.0.0.1",
          "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", "--cert-dir=certificates",
          "--token-auth-file=tokens.csv", "--authorization-mode=RBAC", "--service-cluster-ip-range=10.96.0.0/24",
          "--service-account-issuer=https://localhost", "--service-account-key-file=accounts.key",
          "--service-account-signing-key-file=accounts.key")
    server = {"server": "https://127.0.0.1:6443", "certificate-authority": "certificates/apiserver.crt"}
    pathlib.Path("kubeconfig").write_text(json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "check",
        "clusters": [{"name": "check", "cluster": server}],
        "users": [{"name": "admin", "user": {"token": token}}],
        "contexts": [{"name": "check", "context": {"cluster": "check", "user": "admin"}}]}))
    wait_for("kube-apiserver", lambda: attempt(*KUBECTL, "get", "--raw=/readyz").returncode == 0)
    start("controllers", BIN / "kube-controller-manager", "--kubeconfig=kubeconfig", "--leader-elect=false",
          "--secure-port=0", "--controllers=job,statefulset,serviceaccount")
    run(*KUBECTL, "create", "namespace", "check")
    run(*KUBECTL, "label", "namespace", "check", "pod-security.kubernetes.io/enforce=restricted",
        "pod-security.kubernetes.io/warn=restricted")
    wait_for("the controllers", lambda: attempt(*KUBECTL, "get", "serviceaccount", "default").returncode == 0)
    passed(f"kube-apiserver of {run(BIN / 'kube-apiserver', '--version').strip()} is running on lockstepd")


def apply_manifests():
    job = (JOB_FILES / "fuzz-job.yaml").read_text()
    for right, wrong, error in [("parallelism:", "paralelism:", "unknown field"),
                                ("completionMode: Indexed", "completionMode: NonIndexed", "requires indexed"),
                                ("runAsNonRoot: true", "runAsNonRoot: false", "PodSecurity")]:
        result = attempt(*APPLY, "--dry-run=server", "--filename=-", stdin=job.replace(right, wrong))
        require(result.returncode != 0 and error in result.stderr, f"'{wrong}' was not rejected: {result}")
    passed("three planted mistakes are rejected")
    for manifest in sorted(JOB_FILES.glob("*.yaml")):
        run(*APPLY, f"--filename={manifest}")
        passed(f"{manifest.name} is accepted with strict validation and the restricted pod security standard")
    require(call(STORE, "range", key="/registry/statefulsets/check/lockstepd").get("kvs"), "lockstepd lacks the object")


def pods(selector, count):
    def created():
        items = json.loads(run(*KUBECTL, "get", "pods", f"--selector={selector}", "--output=json"))["items"]
        return items if len(items) == count else None
    return wait_for(f"{count} pods with {selector}", created)


def command_of(pod, volume):
    """Returns the command that a kubelet would run for `pod`, with `volume` in place of its mount."""
    (container,) = pod["spec"]["containers"]
    variables = {}

    def expand(text):
        return re.sub(r"\$\((\w+)\)", lambda match: variables[match[1]], text)

    for variable in container.get("env", []):
        source = variable.get("valueFrom", {})
        if "fieldRef" in source:
            field, key = re.fullmatch(r"metadata\.(\w+)(?:\['(.*)'\])?", source["fieldRef"]["fieldPath"]).groups()
            value = pod["metadata"][field][key] if key else pod["metadata"][field]
        elif "resourceFieldRef" in source:
            kind, resource = source["resourceFieldRef"]["resource"].split(".")
            value = container["resources"][kind][resource]
        else:
            value = expand(variable["value"])
        variables[variable["name"]] = value
    (mount,) = container["volumeMounts"]
    (program,) = container["command"]
    volume.mkdir(exist_ok=True)
    return [{"lockstep": LOCKSTEP, "lockstepd": LOCKSTEPD}[program],
            *(expand(argument).replace(mount["mountPath"], str(volume)) for argument in container["args"])]


def run_jobs(results):
    completions = int(run(*KUBECTL, "get", "job", "lockstep-fuzz", "--output=jsonpath={.spec.completions}"))
    for pod in pods("job-name=lockstep-fuzz", completions):
        command = [SEEDS if word.startswith("--seeds=") else word for word in command_of(pod, results)]
        run(*command)
    (pod,) = pods("job-name=lockstep-merge", 1)
    run(*command_of(pod, results))
    require((results / "report.html").exists() and (results / "report.xml").exists(), "the reports are missing")
    require_equal_to_single_run(results, [word for word in command[2:] if not word.startswith("--shard=")])


def run_members(directory):
    members = {f"127.0.0.{10 + i}": pod for i, pod in enumerate(pods("app.kubernetes.io/name=lockstepd", 3))}
    # This file stands in for the DNS records of the headless service. The mount is private to the check.
    pathlib.Path("hosts").write_text("127.0.0.1 localhost\n" + "".join(
        f"{address} {pod['spec']['hostname']}.{pod['spec']['subdomain']}.check.svc\n"
        for address, pod in members.items()))
    run("mount", "--bind", "hosts", "/etc/hosts")
    for address, pod in members.items():
        name = pod["metadata"]["name"]
        start(name, *(word.replace("0.0.0.0", address) for word in command_of(pod, directory / name)))
    for address, pod in members.items():
        (container,) = pod["spec"]["containers"]
        ports = {port["name"]: port["containerPort"] for port in container["ports"]}
        for probe in ("startupProbe", "livenessProbe", "readinessProbe"):
            request = container[probe]["httpGet"]
            url = f"http://{address}:{ports[request['port']]}{request['path']}"
            wait_for(url, lambda url=url: is_ok(url))
    first, _, last = (f"http://{address}:2379" for address in members)
    call(first, "put", key="color", value="red")
    require(base64.b64decode(call(last, "range", key="color")["kvs"][0]["value"]) == b"red", "the write is missing")
    passed("the commands of the StatefulSet's pods form a cluster, pass their probes and replicate a write")


def check_network_policy():
    """Reads the policy as the API server has stored it. No network plugin runs here."""
    policy = json.loads(run(*KUBECTL, "get", "networkpolicy", "lockstepd", "--output=json"))["spec"]
    members = json.loads(run(*KUBECTL, "get", "statefulset", "lockstepd", "--output=json"))["spec"]
    require(policy["podSelector"] == members["selector"], "the policy does not select the members")
    (container,) = members["template"]["spec"]["containers"]
    for port in container["ports"]:
        sources = [rule.get("from") for rule in policy["ingress"]
                   if "ports" not in rule or port["containerPort"] in [allowed["port"] for allowed in rule["ports"]]]
        expected = [{"podSelector": members["selector"]}] if port["name"] == "peer" else None
        require(sources == [expected], f"the {port['name']} port is open to {sources}")
    passed("the network policy opens the peer port only to the members")


def edit_template_while_a_member_is_down():
    def uids():
        items = json.loads(run(*KUBECTL, "get", "pods", f"--selector={selector}", "--output=json"))["items"]
        return {pod["metadata"]["name"]: pod["metadata"]["uid"] for pod in items}

    def status(field):
        return run(*KUBECTL, "get", "statefulset", "lockstepd", f"--output=jsonpath={{.status.{field}}}")

    selector = "app.kubernetes.io/name=lockstepd"
    before = uids()
    for name in before:
        ready = {"type": "Ready", "status": str(name != "lockstepd-0"), "lastTransitionTime": "2020-01-01T00:00:00Z"}
        run(*KUBECTL, "patch", "pod", name, "--subresource=status", "--type=merge",
            "--patch=" + json.dumps({"status": {"phase": "Running", "conditions": [ready]}}))
    wait_for("two ready pods", lambda: status("readyReplicas") == "2")
    manifest = (JOB_FILES / "lockstepd-statefulset.yaml").read_text()
    result = attempt(*APPLY, "--filename=-", stdin=manifest.replace("cluster-state=new", "cluster-state=existing"))
    require(result.returncode == 0, f"the edit was rejected: {result}")
    # The controller reports a generation after it has acted on it.
    wait_for("the controller", lambda: status("observedGeneration") == "2")
    require(uids() == before, "the edit has deleted a pod")
    run(*KUBECTL, "delete", "pod", "lockstepd-0")
    arguments = pods(selector, 3)[0]["spec"]["containers"][0]["args"]
    require("--initial-cluster-state=existing" in arguments, "the replaced pod has the old template")
    passed("an edit of the template deletes no pod, and reaches a pod that is replaced")


def main():
    with work_directory("kubernetes") as directory:
        start_control_plane()
        apply_manifests()
        check_network_policy()
        run_jobs(directory / "results")
        run_members(directory)
        edit_template_while_a_member_is_down()


if __name__ == "__main__":
    main()
