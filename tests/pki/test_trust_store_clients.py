# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the role trust_store with real clients from Debian's packages, on a host with systemd.

The clients are Python's requests, Node.js, Docker, containerd and Java. They connect to a small registry on that host.
"""

from __future__ import annotations

import base64
import json
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timezone
from typing import Any

import pytest
from lab.hosts import Hosts, debs
from lab.pki import Authority
from lab.playbook import Finished, Playbook
from lab.processes import wait_for

PACKAGES = ("containerd", "default-jre-headless", "docker.io", "nodejs", "python3-requests")
PORTS = {"old": 5001, "new": 5002, "public": 5003}
"""Port of the registry with a certificate from each CA. The system trusts "public" from the start."""
CACERTS = "/etc/ssl/certs/java/cacerts"

# The registry has one image with one empty layer.
_REGISTRY = """
import gzip, hashlib, http.server, json, ssl, sys
blobs = {}
def add(kind, data):
    digest = "sha256:" + hashlib.sha256(data).hexdigest()
    blobs[digest] = ("application/vnd.docker." + kind, data)
    return {"mediaType": blobs[digest][0], "digest": digest, "size": len(data)}
layer = bytes(1024)
rootfs = {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(layer).hexdigest()]}
config = json.dumps({"architecture": sys.argv[3], "os": "linux", "rootfs": rootfs}).encode()
manifest = {
    "schemaVersion": 2,
    "mediaType": "application/vnd.docker.distribution.manifest.v2+json",
    "config": add("container.image.v1+json", config),
    "layers": [add("image.rootfs.diff.tar.gzip", gzip.compress(layer))],
}
blobs["latest"] = blobs[add("distribution.manifest.v2+json", json.dumps(manifest).encode())["digest"]]
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        kind, data = blobs.get(self.path.split("/")[-1], ("application/json", b"{}"))
        self.send_response(200)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(data)))
        self.send_header("Docker-Content-Digest", "sha256:" + hashlib.sha256(data).hexdigest())
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(data)
    do_HEAD = do_GET
server = http.server.ThreadingHTTPServer(("", int(sys.argv[2])), Handler)
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(f"/lab/{sys.argv[1]}/registry.pem", f"/lab/{sys.argv[1]}/registry.key")
server.socket = context.wrap_socket(server.socket, server_side=True)
server.serve_forever()
"""
# Each service connects to the port in the path of a request, and answers with the result.
_PYTHON_SERVICE = """
import http.server, requests
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        try:
            result = requests.get(f"https://registry.test:{self.path[1:]}/v2/").reason
        except OSError as error:
            result = str(error)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(result.encode())
http.server.HTTPServer(("127.0.0.1", 8001), Handler).serve_forever()
"""
_NODE_SERVICE = """
require("http").createServer((request, response) => {
  require("https").get(`https://registry.test:${request.url.slice(1)}/v2/`, {agent: false}, answer => {
    answer.resume();
    response.end(answer.statusMessage);
  }).on("error", error => response.end(error.message));
}).listen(8002, "127.0.0.1");
"""
_JAVA_CLIENT = """
class Client {
    public static void main(String[] arguments) throws Exception {
        new java.net.URL("https://registry.test:" + arguments[0] + "/v2/").openStream().close();
    }
}
"""
_SET_UP = r"""
echo 'deb [trusted=yes] file:/debs ./' > /etc/apt/sources.list
printf '#!/bin/sh\nexit 101\n' > /usr/sbin/policy-rc.d
chmod +x /usr/sbin/policy-rc.d
apt-get update -qq
DEBIAN_FRONTEND=noninteractive apt-get install --yes -qq --no-install-recommends "$@"
cp /lab/public/ca.pem /usr/local/share/ca-certificates/public.crt
update-ca-certificates
echo changeit > /etc/java.password
# Installers create such directories on any distribution.
mkdir -p /etc/pki/ca-trust/source/anchors /etc/pki/trust/anchors
# Docker does not verify a registry in 127.0.0.0/8. The kernel also routes the host's own address through loopback.
echo "$(hostname -i | awk '{print $NF}') registry.test" >> /etc/hosts
echo '{"bridge": "none", "iptables": false, "ip-forward": false, "storage-driver": "vfs"}' > /etc/docker/daemon.json
cat > /etc/containerd/config.toml <<END
version = 2
[plugins."io.containerd.grpc.v1.cri".containerd]
snapshotter = "native"
[plugins."io.containerd.grpc.v1.cri".registry]
config_path = "/etc/containerd/certs.d"
END
cd /etc/systemd/system
unit() {
    printf '[Service]\nExecStart=%s\nExecReload=/bin/true\nDynamicUser=%s\n' "$2" "$3" > "$1.service"
    systemctl start "$1"
}
install -D -t /opt/app /lab/service.py /lab/service.js
unit python-app '/usr/bin/python3 /opt/app/service.py' yes
unit node-app '/usr/bin/node /opt/app/service.js' yes
for registry in old:5001 new:5002 public:5003; do
    arguments="${registry%:*} ${registry#*:} $(dpkg --print-architecture)"
    unit "registry-${registry%:*}" "/usr/bin/python3 /lab/registry.py $arguments" no
done
systemctl start containerd docker || { journalctl --no-pager -n 40 >&2; exit 1; }
"""
_REJECTIONS = ("unknown authority", "CERTIFICATE_VERIFY_FAILED", "unable to verify the first", "PKIX path building")


@dataclass
class Site:
    hosts: Hosts
    authorities: dict[str, Authority]
    playbook: Playbook

    def shell(self, script: str) -> str:
        return self.hosts.run("app", "sh", "-ec", script)

    def run(self, states: dict[str, str], **options: Any) -> Finished:
        """Run the role with the roots in these states. The options are variables without the role's prefix."""
        roots = [
            {"name": name, "content": self.authorities[name].ca_file.read_text(), "state": state}
            for name, state in states.items()
        ]
        now = datetime.now(timezone.utc).isoformat()
        scan = [{"name": "www:443", "anchor": {"fingerprint_sha256": "another root"}, "checked_at": now}]
        variables = {"roots": roots, "endpoint_scan": scan, "system": False, **options}
        return self.playbook.run(timeout=600, **{f"trust_store_{key}": value for key, value in variables.items()})

    def converge(self, states: dict[str, str], **options: Any) -> str:
        result = self.run(states, **options)
        assert result.rc == 0, result.output
        return result.output

    def accepted(self, client: str) -> set[str]:
        """Return the CAs whose registry the client accepts. Any failure other than a rejection fails the test."""
        accepted = set()
        for name, port in PORTS.items():
            output = self.shell(
                f"if {_command(client, port)} > /tmp/output 2>&1; then echo OK; else cat /tmp/output; fi"
            )
            if output == "OK\n":
                accepted.add(name)
            else:
                assert any(text in output for text in _REJECTIONS), f"{client}, {name}: {output}"
        return accepted

    def aliases(self, path: str = CACERTS) -> set[str]:
        """Return the aliases of the test's roots in a keystore."""
        lines = self.shell(f"keytool -list -keystore {path} -storepass changeit").splitlines()
        aliases = {line.partition(",")[0] for line in lines}
        return {
            alias for alias in aliases if alias.removeprefix("debian:").removesuffix(".pem") in ("old", "new", "late")
        }


def _command(client: str, port: int) -> str:
    image = f"registry.test:{port}/app:latest"
    ask = "curl --silent --retry 60 --retry-delay 1 --retry-connrefused http://127.0.0.1"
    # A gRPC frame with the PullImageRequest that the kubelet sends.
    request = base64.b64encode(bytes([0, 0, 0, 0, len(image) + 4, 10, len(image) + 2, 10, len(image)]) + image.encode())
    return {
        "requests": f"{{ {ask}:8001/{port} | tee /tmp/answer; grep -qx OK /tmp/answer; }}",
        "node": f"{{ {ask}:8002/{port} | tee /tmp/answer; grep -qx OK /tmp/answer; }}",
        "java": f"java -XX:TieredStopAtLevel=1 /lab/Client.java {port}",
        "docker": f"docker pull {image}",
        "ctr": f"ctr images pull --snapshotter native --hosts-dir /etc/containerd/certs.d {image}",
        "cri": (
            f"{{ echo {request.decode()} | base64 -d | curl --silent --http2-prior-knowledge --data-binary @- "
            "--unix-socket /run/containerd/containerd.sock -H 'Content-Type: application/grpc' -o /dev/null -D - "
            "http://localhost/runtime.v1.ImageService/PullImage | tee /tmp/answer; "
            "grep -q 'grpc-status: 0' /tmp/answer; }"
        ),
    }[client]


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    directory = tmp_path_factory.mktemp("trust-store")
    files = directory / "lab"
    authorities = {name: Authority(files / name, f"{name} root") for name in (*PORTS, "late")}
    for authority in authorities.values():
        authority.issue("registry", ["registry.test"])
    programs = {"registry.py": _REGISTRY, "service.py": _PYTHON_SERVICE, "service.js": _NODE_SERVICE}
    for name, text in {**programs, "Client.java": _JAVA_CLIENT}.items():
        (files / name).write_text(text)
    play = {"hosts": "all", "gather_facts": False, "become": True, "roles": ["custodes.security_dr.trust_store"]}
    (directory / "play.json").write_text(json.dumps([play]))
    # The path of a socket in pytest's directory can be too long for ssh.
    with (
        tempfile.TemporaryDirectory() as sockets,
        Hosts(directory / "hosts", ["app"], {debs(*PACKAGES): "/debs", files: "/lab"}) as hosts,
    ):
        hosts.run("app", "sh", "-ec", _SET_UP, "sh", *PACKAGES)
        for port in PORTS.values():
            wait_for("the registry", lambda port=port: f":{port}" in hosts.run("app", "ss", "-ltn"))  # type: ignore[misc]
        inventory = directory / "inventory.json"
        inventory.write_text(json.dumps({"all": {"hosts": {"app": hosts.connection(hosts.host("app"))}}}))
        env = {"ANSIBLE_SSH_CONTROL_PATH_DIR": sockets}
        yield Site(hosts, authorities, Playbook({}, directory / "run", inventory, str(directory / "play.json"), env))


BOTH = {"old": "present", "new": "present"}
WITHOUT_OLD = {"old": "absent", "new": "present"}
NONE = {"old": "absent", "new": "absent"}


def test_services_follow_a_rotation(site: Site) -> None:
    options = {"environment_services": ["python-app", "node-app.service"]}
    # Node.js does not read the system trust store.
    assert (site.accepted("requests"), site.accepted("node") - {"public"}) == ({"public"}, set())
    for states, expected in ((BOTH, {"old", "new"}), (WITHOUT_OLD, {"new"})):
        site.converge(states, **options)
        assert site.accepted("requests") == site.accepted("node") == {"public", *expected}
    assert "changed=0" in site.converge(WITHOUT_OLD, **options)
    site.converge(NONE, **options)
    assert site.accepted("requests") == site.accepted("node") == {"public"}

    site.shell(
        "echo NODE_EXTRA_CA_CERTS=/theirs.pem > /etc/default/node-app\n"
        "echo EnvironmentFile=/etc/default/node-app >> /etc/systemd/system/node-app.service; systemctl daemon-reload"
    )
    assert "already configures it in /etc/default/node-app" in site.run(BOTH, **options).output


def test_container_runtimes_follow_a_rotation(site: Site) -> None:
    names = [f"registry.test:{port}" for port in PORTS.values()]
    registries = [{"name": name, "runtime": runtime} for name in names for runtime in ("docker", "containerd")]

    def check(*expected: str) -> None:
        for client in ("docker", "ctr", "cri"):
            assert site.accepted(client) == {"public", *expected}, client

    check()
    site.converge(BOTH, registries=registries)
    check("old", "new")
    site.converge(WITHOUT_OLD, registries=registries)
    check("new")

    # With a hosts.toml, containerd ignores the file until `ca` names it.
    hosts_file = f"/etc/containerd/certs.d/{names[1]}/hosts.toml"
    site.shell(f"""echo '[host."https://{names[1]}"]' > {hosts_file}""")
    assert site.accepted("cri") == {"public"}
    assert "containerd would ignore" in site.run(WITHOUT_OLD, registries=registries).output
    site.shell(f"""echo 'ca = "custodes.crt"' >> {hosts_file}""")
    assert "changed=0" in site.converge(WITHOUT_OLD, registries=registries)
    check("new")
    site.shell(f"rm {hosts_file}")
    site.converge(NONE, registries=registries)
    check()


def test_clients_follow_the_system_trust_store(site: Site) -> None:
    assert site.accepted("java") == {"public"}
    site.converge(BOTH, system=True)
    assert site.accepted("java") == {"public", "old", "new"}
    site.shell(f"cp {CACERTS} /etc/copy.jks; systemctl restart containerd docker")
    assert site.accepted("docker") == site.accepted("cri") == {"public", "old", "new"}

    # The write fails after the update, so the rollback must reach Java's keystore.
    broken = [{"path": "/missing/ca.pem"}]
    result = site.run({**WITHOUT_OLD, "late": "present"}, system=True, bundles=broken)
    assert "All changes were rolled back" in result.output
    assert site.aliases() == {"debian:old.pem", "debian:new.pem"}

    site.converge(WITHOUT_OLD, system=True)
    assert site.accepted("java") == {"public", "new"}
    # The container runtimes read the system roots only once.
    assert site.accepted("docker") == site.accepted("cri") == {"public", "old", "new"}
    site.shell("systemctl restart containerd docker")
    assert site.accepted("docker") == site.accepted("cri") == {"public", "new"}

    # The next update adds another program's root. Both keystores are listed for the first time, one of them twice.
    site.shell("cp /lab/late/ca.pem /usr/local/share/ca-certificates/late.crt")
    paths = (CACERTS, "/usr/lib/jvm/default-java/lib/security/cacerts", "/etc/copy.jks")
    options = {"java_keystores": [{"path": path, "password_file": "/etc/java.password"} for path in paths]}
    site.converge({"old": "present", "new": "absent"}, system=True, **options)
    assert site.aliases() == {"old", "debian:old.pem", "debian:late.pem"}
    assert site.aliases("/etc/copy.jks") == {"old", "debian:old.pem"}
    site.converge(NONE, system=True, **options)
    assert (site.aliases(), site.aliases("/etc/copy.jks")) == ({"debian:late.pem"}, set())
    assert site.accepted("java") == {"public"}
    site.shell("systemctl restart containerd docker")
