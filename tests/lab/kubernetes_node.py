# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real Kubernetes node: kubelet, containerd, kube-proxy and CoreDNS. It needs root.

The node has its own network, mount and process namespaces, so it changes nothing on this machine except for one veth
device and the routes of routes.py. As with a real cluster, this machine can reach neither the pods nor the cluster DNS.
The node has no default route, so its pods reach nothing beyond this machine.
"""

from __future__ import annotations

import hashlib
import io
import ipaddress
import json
import os
import re
import subprocess
import tarfile
import tempfile
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import BinaryIO

from .binaries import Downloaded, binary, conda_python
from .debian import debian_program
from .pki import Authority
from .processes import LabError, Server, free_port, wait_for
from .routes import keep_local

NAME = "lab-node"
SERVICES = "198.19.0.0/24"
"""All addresses are in the range that RFC 2544 reserves for tests."""
PODS, _DNS = "198.19.128.0/20", "198.19.128.1"
_PACKAGE = "kubernetes-node=1.34.3=h6950dcc_0"
KUBELET = Downloaded("kubelet", "kubelet", _PACKAGE, "2ad870ad8534b0060053fae12b24bd7983ca093ab445e1f8effb52b5cf0690d7")
PROXY = Downloaded(
    "kube-proxy", "kube-proxy", _PACKAGE, "0ce1b5dd2ecfbd9f83086f74545a3d4289d636254c23969f3ca88b5b7fe48558"
)
COREDNS = Downloaded(
    "coredns", "CoreDNS", "coredns=1.8.4=ha8f183a_0", "c14c6f4a6aeabacd6fd5e4c29fd0047b008a87aa81bab68f952d202e0ba04ea7"
)

_INIT = f"""
for directory in /run /var/lib /var/log; do mount -t tmpfs tmpfs "$directory"; done
# The kubelet sets these kernel parameters, which would apply to the whole machine.
for name in vm/overcommit_memory vm/panic_on_oom kernel/panic kernel/panic_on_oops kernel/keys/root_max{{keys,bytes}}
do
    cat /proc/sys/$name > /run/${{name##*/}}
    mount --bind /run/${{name##*/}} /proc/sys/$name
done
mount --make-rshared /
until ip link set eth0 up 2>/dev/null; do sleep 0.1; done
ip link set lo up
ip address add "$NODE_ADDRESS/30" dev eth0
# A connection from the node needs a route before kube-proxy's rules translate its address.
ip route add {SERVICES} via "$HOST_ADDRESS"
containerd --config containerd.toml > containerd.log 2>&1 &
until [ -e started ]; do sleep 0.1; done
"$COREDNS" -conf Corefile > coredns.log 2>&1 &
"$PROXY" --kubeconfig admin.kubeconfig --hostname-override {NAME} --cluster-cidr {PODS} --conntrack-max-per-core 0 \\
    --oom-score-adj 0 > kube-proxy.log 2>&1 &
"$KUBELET" --config kubelet.json --kubeconfig admin.kubeconfig --hostname-override {NAME} --node-ip "$NODE_ADDRESS"
"""
_CONTAINERD = """
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
grpc.address = "{directory}/containerd.sock"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "lab/busybox:latest"
# Without CAP_SYS_RESOURCE, a container cannot have a lower value than containerd.
restrict_oom_score_adj = true
disable_apparmor = true
cni = {{ bin_dir = "{plugins}", conf_dir = "{directory}" }}
"""


class NodeClient:
    """The images of a node, which another process may have started.

    Attributes:
        host_address: address of this machine, as the node and its pods reach it.
    """

    def __init__(self, directory: Path, host_address: str) -> None:
        self.directory, self.host_address = directory, host_address
        ctr = debian_program("containerd", "containerd").with_name("ctr")
        self._ctr = [str(ctr), f"--address={directory}/containerd.sock", "--namespace=k8s.io"]

    def import_programs(self, name: str, programs: Mapping[str, Path], entrypoint: str = "") -> None:
        """Create an image with BusyBox, like Alpine Linux, and these programs (relative to /bin), unless it exists."""
        if self._has_image(name):
            return
        busybox = debian_program("busybox-static", "busybox", "bin")
        with tempfile.TemporaryFile() as layer:
            with tarfile.open(fileobj=layer, mode="w", dereference=True) as archive:
                temp = tarfile.TarInfo("tmp")
                temp.type, temp.mode = tarfile.DIRTYPE, 0o1777
                archive.addfile(temp)
                # A position-independent program needs the loader even if it has no libraries.
                archive.add("/lib64/ld-linux-x86-64.so.2")
                for program, path in {"busybox": busybox, **programs}.items():
                    archive.add(path, Path("/bin", program))
                    libraries = subprocess.run(["ldd", path], capture_output=True, text=True, check=False).stdout
                    for library in re.findall(r"=> (/\S+)", libraries):
                        # The image has no ld.so.cache, so its loader searches only the standard directories.
                        archive.add(library, Path("/lib", Path(library).name))
                for applet in set(run(str(busybox), "--list").split()) - {"busybox"}:
                    link = tarfile.TarInfo(f"bin/{applet}")
                    link.type, link.linkname = tarfile.SYMTYPE, "busybox"
                    archive.addfile(link)
            self.import_image(name, layer, entrypoint)

    def import_official_python(self, name: str) -> None:
        """Simulate an official image, such as ``python:3.13-slim``: that Python with only its standard library."""
        if self._has_image(name):
            return
        [version] = re.findall(r":(3\.\d+)", name)
        prefix = conda_python(version)
        python, stdlib = prefix / "bin/python3", prefix / f"lib/python{version}"
        linked = run("ldd", str(python), *map(str, stdlib.glob("lib-dynload/*.so")))
        libraries = {os.path.normpath(path) for path in re.findall(r"(/\S+) \(0x", linked)}
        with tempfile.TemporaryFile() as layer:
            with tarfile.open(fileobj=layer, mode="w", dereference=True) as archive:
                for path in (str(python), str(stdlib), *libraries):
                    archive.add(path, path.replace(str(prefix), "/usr/local"), filter=_without_packages)
            self.import_image(name, layer)

    def import_image(self, name: str, layer: BinaryIO, entrypoint: str = "") -> None:
        """Create an image from an uncompressed tar archive of its file system. Pods must not try to pull it."""
        layer.seek(0)
        digest = hashlib.sha256(layer.read()).hexdigest()
        command = {"Entrypoint": [entrypoint]} if entrypoint else {"Cmd": ["sleep", "86400"]}
        config = {
            "architecture": "amd64",
            "os": "linux",
            "config": {**command, "Env": ["PATH=/usr/local/bin:/usr/bin:/bin"]},
            "rootfs": {"type": "layers", "diff_ids": [f"sha256:{digest}"]},
        }
        manifest = [{"Config": "config.json", "RepoTags": [_tagged(name)], "Layers": ["layer.tar"]}]
        with tempfile.NamedTemporaryFile() as file:
            # The format of `docker save`.
            with tarfile.open(fileobj=file, mode="w") as archive:
                documents = {"config.json": config, "manifest.json": manifest}
                members = {key: io.BytesIO(json.dumps(value).encode()) for key, value in documents.items()}
                for member, content in {**members, "layer.tar": layer}.items():
                    info = tarfile.TarInfo(member)
                    info.size = content.seek(0, os.SEEK_END)
                    content.seek(0)
                    archive.addfile(info, content)
            file.flush()
            run(*self._ctr, "images", "import", file.name)

    def _has_image(self, name: str) -> bool:
        images = run(*self._ctr, "images", "list", "--quiet").split()
        return any(f"/{image}".endswith(f"/{_tagged(name)}") for image in images)


class Node(NodeClient):
    """One node. `connect` creates its network, and `join` starts the kubelet."""

    def __init__(self, directory: Path, authority: Authority) -> None:
        if os.geteuid() != 0:
            raise LabError("Cannot start a Kubernetes node: a kubelet needs root. Run the tests with sudo.")
        # No other lab has this number.
        number = free_port() % 16384
        self._device = f"custodes{number}"
        first = ipaddress.ip_address("198.18.0.0") + 4 * number
        self._link = f"{first}/30"
        super().__init__(directory, str(first + 1))
        address = str(first + 2)
        containerd = debian_program("containerd", "containerd")
        runc = debian_program("runc", "runc", "usr/sbin")
        plugins = debian_program("containernetworking-plugins", "bridge", "usr/lib/cni").parent
        certificate, key = authority.issue("kubelet", [address])
        kubelet = {
            "apiVersion": "kubelet.config.k8s.io/v1beta1",
            "kind": "KubeletConfiguration",
            "containerRuntimeEndpoint": f"unix://{directory}/containerd.sock",
            "authentication": {"x509": {"clientCAFile": str(authority.ca_file)}},
            "authorization": {"mode": "AlwaysAllow"},
            "tlsCertFile": str(certificate),
            "tlsPrivateKeyFile": str(key),
            "clusterDNS": [_DNS],
            "clusterDomain": "cluster.local",
            "resolvConf": "",
            "cgroupsPerQOS": False,
            "enforceNodeAllocatable": [],
            # No registry could replace an image that the kubelet deletes.
            "imageGCHighThresholdPercent": 100,
            "failSwapOn": False,
            "oomScoreAdj": 0,
            "volumePluginDir": "/var/lib/volume-plugins",
            # Log the errors of kernel parameters and resource limits, instead of exiting.
            "featureGates": {"KubeletInUserNamespace": True},
        }
        addresses = {"type": "host-local", "subnet": PODS, "routes": [{"dst": "0.0.0.0/0"}]}
        bridge = {"type": "bridge", "isGateway": True, "ipMasq": True, "hairpinMode": True, "ipam": addresses}
        files = {
            "kubelet.json": json.dumps(kubelet),
            "10-lab.conflist": json.dumps({"cniVersion": "1.0.0", "name": "lab", "plugins": [bridge]}),
            "containerd.toml": _CONTAINERD.format(directory=directory, plugins=plugins),
            "Corefile": ".:53 {\n kubernetes cluster.local {\n  kubeconfig admin.kubeconfig lab\n  ttl 0\n }\n}\n",
        }
        for name, content in files.items():
            (directory / name).write_text(content)
        environment = {
            "PATH": f"{containerd.parent}:{runc.parent}:/usr/sbin:/usr/bin:/sbin:/bin",
            "NODE_ADDRESS": address,
            "HOST_ADDRESS": self.host_address,
            **{
                name: str(binary(tool)) for name, tool in (("KUBELET", KUBELET), ("PROXY", PROXY), ("COREDNS", COREDNS))
            },
        }
        unshare = ["unshare", "--net", "--mount", "--uts", "--pid", "--kill-child", "--mount-proc"]
        self.server = Server(
            "kubelet", [*unshare, "bash", "-ec", _INIT], directory, ready=self._has_network_namespace, env=environment
        )

    def connect(self) -> None:
        """Start containerd, and connect the node to this machine."""
        keep_local(self._link, PODS, SERVICES)
        self.server.start()
        run("ip", "link", "add", self._device, "type", "veth", "peer", "name", "eth0", "netns", str(self.server.pid))
        run("ip", "address", "add", f"{self.host_address}/30", "dev", self._device)
        run("ip", "link", "set", self._device, "up")

    def join(self) -> None:
        """Import the image ``lab/busybox``, and start the kubelet."""
        wait_for("containerd listens", (self.directory / "containerd.sock").exists)
        self.import_programs("lab/busybox", {})
        (self.directory / "started").touch()

    def stop(self) -> None:
        """Kill the node and its pods, and remove their control groups."""
        containers = []
        with suppress(LabError):
            containers = run(*self._ctr, "--timeout=5s", "containers", "list", "--quiet").split()
        self.server.kill()
        root = Path("/sys/fs/cgroup")
        groups = [parent / name for parent in (root / "k8s.io", *root.glob("*/k8s.io")) for name in containers]

        def remove_groups() -> bool:
            for group in groups:
                # A group is busy until the kernel has ended its processes.
                with suppress(OSError):
                    group.rmdir()
            return not any(group.exists() for group in groups)

        wait_for("the processes of the pods have ended", remove_groups)

    def _has_network_namespace(self) -> bool:
        return Path(f"/proc/{self.server.pid}/ns/net").readlink() != Path("/proc/self/ns/net").readlink()


def _tagged(image: str) -> str:
    return image if ":" in image else f"{image}:latest"


def _without_packages(entry: tarfile.TarInfo) -> tarfile.TarInfo | None:
    return None if entry.name.endswith("/site-packages") else entry


def run(*command: str, stdin: str | None = None) -> str:
    """Return the output of a program. Raises LabError if it fails."""
    result = subprocess.run(command, input=stdin, capture_output=True, text=True, check=False)
    if result.returncode != 0:
        raise LabError(f"{' '.join(command)} exited with {result.returncode}: {result.stderr.strip()}")
    return result.stdout
