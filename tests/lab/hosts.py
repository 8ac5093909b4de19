# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Hosts with systemd for tests of roles: podman containers of a Debian image, with ssh.

No image registry is needed: debootstrap creates the image once, and the cache directory keeps it.
LAB_SUITE selects the release: bookworm (Debian 12, the default) or trixie (Debian 13). It can also name one of
the other systems in distributions.py, whose image comes from a registry.
"""

from __future__ import annotations

import hashlib
import ipaddress
import itertools
import json
import os
import pwd
import secrets
import shlex
import shutil
import socket
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cache, partial
from pathlib import Path
from types import TracebackType
from typing import Any

from packaging.markers import Marker

from .cache import cache_directory, locked
from .distributions import DISTRIBUTIONS, Distribution
from .processes import LabError, UnavailableError, wait_for
from .routes import keep_local, sweep_routes

USER = "ops"
"""User for ssh, who can use sudo without a password."""
_UID = 59417
"""ID of that user. The hosts share the user IDs of this machine, so a local account with this ID could become root."""

_PACKAGES = {
    "podman": "podman netavark aardvark-dns fuse-overlayfs iptables",
    "runc": "runc",
    "ip": "iproute2",
    "debootstrap": "debootstrap debian-archive-keyring",
    "ssh-keygen": "openssh-client",
    "zstd": "zstd",
}
"""Required programs, and the Debian packages that contain them."""

_INCLUDE = (
    "systemd,systemd-sysv,dbus,python3,python3-apt,python3-packaging,python3-venv,sudo,iproute2,procps,curl,"
    "ca-certificates,cron,openssh-server,unzip,bubblewrap,nftables,logrotate"
)
_PYTHONS = {"bookworm": "3.11", "trixie": "3.13", **{name: one.python for name, one in DISTRIBUTIONS.items()}}
_SUITE = os.environ.get("LAB_SUITE") or "bookworm"
HOST_PYTHON = _PYTHONS.get(_SUITE, "")
_PATH = f"{os.environ.get('PATH', os.defpath)}:/usr/sbin:/sbin"
_DOWNLOAD = """
apt-get update -qq
apt-get install --download-only --yes -qq --no-install-recommends -o Dir::Cache::archives=/debs "$@"
cd /debs
for deb in *.deb; do
    # Debian's xz takes seconds to decompress, on every host in every run.
    dpkg-deb --raw-extract "$deb" /tmp/"$deb"
    dpkg-deb -Zzstd -z3 --build /tmp/"$deb" "$deb" > /dev/null
    dpkg-deb -f "$deb"
    printf 'Filename: ./%s\\nSize: %s\\n' "$deb" "$(stat -c %s "$deb")"
    printf 'SHA256: %s\\n\\n' "$(sha256sum < "$deb" | cut -c1-64)"
done > Packages
"""
_BUILD_VENV = """
python3 -m venv /opt/custodes/venv
/opt/custodes/venv/bin/pip install --quiet --no-index /wheels/*.whl
tar -C / -cf /out/venv.tar opt/custodes/venv
"""
# The host waits by itself, because each `podman exec` takes 0.1 s of CPU time.
_FINISH_BOOT = """
until [ -S /run/dbus/system_bus_socket ]; do sleep 0.1; done
systemctl is-system-running --wait
# Outside of containers, systemd does this itself. Without it, the credentials directory of a unit is empty.
mount --make-rshared /
"""
# The removal of a container discards the CPU time of its running processes and their children, which includes every
# module that ran through ssh. If they end first, systemd inherits that time, and `make test` reports it.
_END_SESSIONS = """
pids=$(ps -e -o pid= | grep -vwE "1|$$|$PPID")
kill -KILL $pids
for pid in $pids; do while [ -e /proc/$pid ]; do sleep 0.05; done; done
"""
_FILES = {
    f"etc/sudoers.d/{USER}": f"{USER} ALL=(ALL) NOPASSWD: ALL\n",
    # The key is mounted and belongs to the user who runs the lab.
    "etc/ssh/sshd_config.d/lab.conf": "AuthorizedKeysFile /etc/ssh/lab_keys\nStrictModes no\nUseDNS no\n",
    # Installed packages do not need to survive a power failure here.
    "etc/dpkg/dpkg.cfg.d/lab": "force-unsafe-io\npath-exclude=/usr/share/doc/*\npath-exclude=/usr/share/man/*\n",
    # Without this directory, the module apt of ansible-core 2.22 contacts Debian's mirror.
    "var/lib/apt/lists/lock": "",
}
_AGENT_LOCK = Path(__file__).resolve().parents[2] / "roles/vault_snapshot/files/requirements.lock"
_LABEL = "custodes-lab"
# crun needs CAP_SYS_RESOURCE, which is missing if the lab runs in a container. Limits cannot be raised there either.
_CONTAINERS_CONF = """\
[engine]
runtime = "runc"
[containers]
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
"""


@dataclass(frozen=True)
class Host:
    """One host. Other hosts reach it by name, and the controller reaches it by address."""

    name: str
    container: str
    address: str


class Hosts:
    """Context manager that creates a network with hosts, and removes them when it ends.

    The network is internal: it has neither a default route nor NAT. To install packages, mount `debs` or `wheels`.
    The hosts keep their IP and MAC addresses when they restart.
    If a run is killed, the next run removes the leftover hosts. Each run uses unique container names.

    Args:
        directory: directory for the ssh key.
        names: names of the hosts.
        mounts: maps directories or files on the controller to their read-only mount points on every host.
        options: further options of `podman run`, such as capabilities and devices.
    """

    def __init__(
        self,
        directory: Path,
        names: Sequence[str],
        mounts: Mapping[Path, str] | None = None,
        options: Sequence[str] = (),
    ) -> None:
        self.directory = directory
        self.key_file = directory / "ssh_key"
        self.gateway = self.subnet = self.bridge = ""
        self.hosts: list[Host] = []
        self._names = names
        self._mounts = dict(mounts or {})
        self._options = options
        self._host_numbers = itertools.count(11)
        self._run = f"custodes-{secrets.token_hex(3)}"
        self._owner = f"{os.getpid()}.{_started(os.getpid())}"

    def __enter__(self) -> Hosts:
        try:
            self.start()
        except BaseException:
            self.stop()
            raise
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.stop()

    def start(self) -> None:
        """Create the network and the hosts, and wait for systemd and ssh. Raises LabError."""
        _check_uid_is_unused()
        image = host_image()
        sweep()
        self.directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        if not self.key_file.exists():
            _run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", self._run, "-f", str(self.key_file))
        self._mounts[self.key_file.with_suffix(".pub")] = "/etc/ssh/lab_keys"
        podman("network", "create", "--internal", "--label", f"{_LABEL}={self._owner}", self._run)
        (network,) = json.loads(podman("network", "inspect", self._run))
        self.gateway, self.subnet = network["subnets"][0]["gateway"], network["subnets"][0]["subnet"]
        self.bridge = network["network_interface"]
        keep_local(self.subnet)
        for name in self._names:
            self.hosts.append(self._create(name, image, self._options))
        for host in self.hosts:
            _wait_booted(host)

    def stop(self) -> None:
        """Remove the hosts and their network."""
        self._end_sessions()
        if not missing_hosts():
            _remove(lambda owner: owner == self._owner)
        self.hosts = []

    def delete_hosts(self) -> None:
        """Remove the hosts, and keep their network. Later hosts get other addresses."""
        self._end_sessions()
        while self.hosts:
            self.delete(self.hosts[-1])

    def delete(self, host: Host) -> None:
        """Remove one host without a shutdown."""
        podman("rm", "--force", "--time=0", "--volumes", host.container)
        self.hosts.remove(host)

    def reboot(self, *only: Host, is_clean: bool = False) -> None:
        """Kill or shut down these hosts, by default all, and boot them with their disks and an empty /run."""
        hosts = only or self.hosts
        for verb in ("stop --time=120" if is_clean else "kill", "wait", "start"):
            podman(*verb.split(), *(host.container for host in hosts))
        for host in hosts:
            wait_ssh(host)
            self.run(host.name, "mount", "--make-rshared", "/")

    def keep_gateway(self) -> None:
        """Start an idle container, because the address of the gateway exists only while the network has one."""
        address = ipaddress.ip_network(self.subnet)[2]
        options = (f"--label={_LABEL}={self._owner}", f"--network={self._run}", f"--ip={address}")
        podman("run", "--detach", *options, host_image(), "sleep", "infinity")
        # Otherwise, the bridge can take another MAC address whenever a host comes or goes.
        as_root("ip", "link", "set", "dev", self.bridge, "address", mac_address(self.gateway))

    def host(self, name: str) -> Host:
        """Return the host with this name."""
        return next(host for host in self.hosts if host.name == name)

    def run(self, name: str, *command: str) -> str:
        """Run a program on a host as root, without ssh, and return its output. Raises LabError."""
        return podman("exec", self.host(name).container, *command)

    def add(self, name: str, options: Sequence[str]) -> Host:
        """Start a further host with its own options of `podman run`. Raises LabError."""
        self.hosts.append(host := self._create(name, host_image(), options))
        _wait_booted(host)
        return host

    def connect(self, container: str, address: str) -> None:
        """Give a container of another network an address in this one."""
        podman("network", "connect", f"--ip={address}", self._run, container)

    def connection(self, host: Host) -> dict[str, Any]:
        """Return the variables of this host for an Ansible inventory."""
        return {
            "ansible_host": host.address,
            "ansible_user": USER,
            "ansible_ssh_private_key_file": str(self.key_file),
            # Ansible's default adds compression, which only costs CPU time because the hosts are local.
            "ansible_ssh_args": "-o ControlMaster=auto -o ControlPersist=60s",
            "ansible_ssh_common_args": "-o UserKnownHostsFile=/dev/null -o StrictHostKeyChecking=no -o LogLevel=ERROR",
            "ansible_python_interpreter": "/usr/bin/python3",
        }

    def _end_sessions(self) -> None:
        for host in self.hosts:
            with suppress(LabError):
                podman("exec", host.container, "timeout", "10", "sh", "-c", _END_SESSIONS)

    def _create(self, name: str, image: str, options: Sequence[str]) -> Host:
        volumes = [f"--volume={source}:{target}:ro" for source, target in self._mounts.items()]
        # Without SYS_ADMIN, systemd starts units without their sandbox.
        # Without SYS_PTRACE, root cannot see the programs of other processes, unlike on a real host.
        rights = ["--systemd=always", "--cap-add=SYS_ADMIN,SYS_PTRACE,NET_ADMIN", "--security-opt=seccomp=unconfined"]
        # AppArmor's profile for containers denies all mounts, and SELinux denies the read-only volumes.
        rights += ["--security-opt=apparmor=unconfined", "--security-opt=label=disable"]
        if _SUITE in DISTRIBUTIONS:
            # The sshd of RHEL ends a session with a terminal if it cannot write an audit record.
            rights.append("--cap-add=AUDIT_WRITE")
        network = ["--network", self._run, "--network-alias", name, "--hostname", name]
        address = str(ipaddress.ip_network(self.subnet)[next(self._host_numbers)])
        network += [f"--ip={address}", f"--mac-address={mac_address(address)}"]
        # Without systemd, podman puts all containers into one cgroup. Together, they then get as little CPU time as one
        # session of the other tests, and a scan of 0.3 s takes 10 s.
        cgroup = [] if Path("/run/systemd/system").exists() else ["--cgroup-parent=/"]
        container = podman(
            *("run", "--detach", "--name", f"{self._run}-{name}", "--label", f"{_LABEL}={self._owner}"),
            *(*network, *cgroup, *rights, *options, *volumes, image),
        ).strip()
        return Host(name, container, address)


def podman(*arguments: str) -> str:
    """Run podman as root and return its output. Raises LabError with its error message."""
    return _run("podman", *arguments, root=True)


def as_root(*command: str) -> str:
    """Run a program of the controller as root and return its output. Raises LabError."""
    return _run(*command, root=True)


def mac_address(address: str) -> str:
    """Return the MAC address of the host with this address."""
    return f"02:00:{ipaddress.ip_address(address).packed.hex(':')}"


def _wait_booted(host: Host) -> None:
    """Wait for systemd and ssh on a host that has just started. Raises LabError."""
    wait_for(f"systemd has started {host.name}", partial(_finish_boot, host), 180)
    wait_ssh(host)


def wait_ssh(host: Host) -> None:
    """Wait until the host accepts ssh connections. Raises LabError."""
    wait_for(f"{host.name} answers ssh", partial(_answers, host.address, 22))


def wheels(*locks: Path) -> Path:
    """Return a directory of pinned wheels, by default the agent's, because the hosts have no package index.

    The wheels are downloaded on first use. Raises LabError.
    """
    locks = locks or (_AGENT_LOCK, _AGENT_LOCK.with_name("log.lock"))
    requirements = "\n".join(sorted({line for lock in locks for line in _select_requirements(lock)}))
    wanted = hashlib.sha256((requirements + HOST_PYTHON).encode()).hexdigest()[:16]
    directory = cache_directory() / f"wheels-{wanted}"
    with locked("hosts-wheels"):
        if not directory.exists():
            unfinished = Path(tempfile.mkdtemp(prefix="wheels-", dir=cache_directory()))
            pip = (sys.executable, "-m", "pip", "download", "--quiet", "--disable-pip-version-check")
            target = (f"--python-version={HOST_PYTHON}", "--only-binary=:all:", "--no-deps")
            _run(*pip, *target, "--dest", str(unfinished), "--requirement=/dev/stdin", given=requirements)
            unfinished.rename(directory)
    return directory


def _select_requirements(lock: Path) -> Iterator[str]:
    """Yield the lines of a lock that apply to the hosts. pip would apply the markers to its own Python."""
    for line in lock.read_text().replace("\\\n", "").splitlines():
        text, option, hashes = line.partition("--hash=")
        pin, _separator, marker = text.partition(";")
        if not marker or Marker(marker).evaluate(
            {"python_version": HOST_PYTHON, "python_full_version": f"{HOST_PYTHON}.0"}
        ):
            yield f"{pin} {option}{hashes}"


def agent_venv() -> Path:
    """Return a tar archive of the snapshot agent's virtual environment, to unpack in the root directory of a host.

    The archive is created on first use. Raises LabError.
    """
    image, index = host_image(), wheels()
    wanted = hashlib.sha256(json.dumps([image, index.name, _BUILD_VENV]).encode()).hexdigest()[:16]
    directory = cache_directory() / f"venv-{wanted}"
    with locked("hosts-venv"):
        if not directory.exists():
            unfinished = Path(tempfile.mkdtemp(prefix="venv-", dir=cache_directory()))
            volumes = (f"--volume={index}:/wheels:ro", f"--volume={unfinished}:/out", "--security-opt=label=disable")
            podman("run", "--rm", "--network=none", *volumes, image, "sh", "-ec", _BUILD_VENV)
            unfinished.rename(directory)
    return directory / "venv.tar"


def debs(*packages: str) -> Path:
    """Return a flat repository of Debian packages and their missing dependencies. Download them on first use.

    A host uses it with ``deb [trusted=yes] file:/MOUNT/POINT ./``. Raises LabError.
    """
    image = host_image()
    wanted = hashlib.sha256(json.dumps([image, _DOWNLOAD, *packages]).encode()).hexdigest()[:16]
    directory = cache_directory() / f"debs-{wanted}"
    with locked("hosts-debs"):
        if not directory.exists():
            unfinished = Path(tempfile.mkdtemp(prefix="debs-", dir=cache_directory()))
            # apt downloads as its own user, who needs access to this directory.
            unfinished.chmod(0o755)
            run = ("run", "--rm", "--network=host", f"--volume={unfinished}:/debs", image, "sh", "-ec", _DOWNLOAD)
            podman(*run, "sh", *packages)
            unfinished.rename(directory)
    return directory


def sweep() -> None:
    """Remove the hosts, networks and routes of processes that have ended."""
    if shutil.which("podman", path=_PATH) is None:
        return  # Without podman, there are no hosts.
    with locked("hosts-sweep"):
        _remove(lambda owner: not _is_alive(owner))
    sweep_routes()


def host_image() -> str:
    """Return the name of the image for hosts. Create it on first use (1.5 minutes). Raises LabError."""
    if not HOST_PYTHON:
        raise LabError(f"LAB_SUITE is {_SUITE!r}. Set it to {' or '.join(_PYTHONS)}.")
    _install_programs()
    if _SUITE in DISTRIBUTIONS:
        return _build_image(DISTRIBUTIONS[_SUITE])
    recipe = json.dumps([_SUITE, _INCLUDE, USER, _UID, _FILES])
    wanted = hashlib.sha256(recipe.encode()).hexdigest()[:16]
    name, archive = f"localhost/custodes-lab-host:{wanted}", cache_directory() / f"host-{wanted}.tar.zst"
    with locked("hosts-image"):
        if not podman("images", "--quiet", name):
            if not archive.exists():
                _bootstrap(archive)
            podman("import", "--quiet", "--change", 'CMD ["/sbin/init"]', str(archive), name)
    return name


def missing_apt() -> str:
    """Return why the hosts cannot install the packages of `debs`, or an empty string."""
    return f"{_SUITE} has no apt" if _SUITE in DISTRIBUTIONS and not DISTRIBUTIONS[_SUITE].has_apt else ""


def _build_image(distribution: Distribution) -> str:
    """Return the name of the image for hosts of another system than Debian. Build it on first use."""
    lines = [distribution.script, f"useradd --create-home --shell=/bin/bash --uid={_UID} {USER}"]
    for path, content in _FILES.items():
        if distribution.has_apt or not ("dpkg" in path or "apt" in path):
            lines.append(f"mkdir -p /{Path(path).parent}; printf %s {shlex.quote(content)} > /{path}")
    command = json.dumps(["sh", "-ec", "\n".join(lines)])
    recipe = f'FROM {distribution.image}\nRUN {command}\nCMD ["/sbin/init"]\n'
    name = f"localhost/custodes-lab-host:{hashlib.sha256(recipe.encode()).hexdigest()[:16]}"
    with locked("hosts-image"), tempfile.TemporaryDirectory(prefix="custodes-host-") as context:
        if not podman("images", "--quiet", name):
            Path(context, "Containerfile").write_text(recipe)
            podman("build", "--quiet", "--network=host", f"--tag={name}", context)
    return name


def _check_uid_is_unused() -> None:
    """Raise LabError if an account of this machine has the ID of the hosts' sudo user."""
    try:
        account = pwd.getpwuid(_UID)
    except KeyError:
        return
    raise LabError(
        f"Cannot start the test hosts: the account {account.pw_name} has the user ID {_UID}, and could become root "
        f"through the hosts. Set _UID in {__file__} to an ID that no account has."
    )


def missing_hosts() -> str:
    """Return what this account needs to run hosts, or an empty string."""
    needs = []
    is_root = os.geteuid() == 0
    if not is_root and not _has_sudo():
        needs.append("root, or sudo without a password")
    if (packages := _list_missing_packages()) and not (is_root and shutil.which("apt-get")):
        needs.append(f"these packages of Debian or Ubuntu: {' '.join(packages)}")
    return f"Hosts with systemd need {', and '.join(needs)}" if needs else ""


@cache
def _has_sudo() -> bool:
    command = ["sudo", "--non-interactive", "true"]
    return bool(shutil.which("sudo")) and not subprocess.run(command, capture_output=True, check=False).returncode


def _list_missing_packages() -> list[str]:
    return [
        package for name, names in _PACKAGES.items() if not shutil.which(name, path=_PATH) for package in names.split()
    ]


def _install_programs() -> None:
    """As root, install missing programs from Debian. Raises UnavailableError if this account cannot run hosts."""
    if missing := missing_hosts():
        raise UnavailableError(missing)
    if not (packages := _list_missing_packages()):
        return
    with locked("apt"):
        _run("apt-get", "update", "-qq")
        _run("apt-get", "install", "--yes", "-qq", "--no-install-recommends", *packages)


def _bootstrap(archive: Path) -> None:
    """Install Debian into a directory and create an archive of it."""
    unfinished = archive.with_suffix(".unfinished")
    # debootstrap refuses a file system with the option nodev, which TMPDIR often has.
    with tempfile.TemporaryDirectory(prefix="custodes-host-", dir="/var/tmp") as name:
        root = Path(name, "root")
        try:
            _run("debootstrap", "--variant=minbase", f"--include={_INCLUDE}", _SUITE, str(root), root=True)
            account = ("--create-home", "--shell=/bin/bash", f"--uid={_UID}", USER)
            _run("chroot", str(root), "useradd", *account, root=True)
            _run("rm", "-rf", *(str(root / path) for path in ("var/cache/apt", "var/lib/apt/lists")), root=True)
            for path, content in _FILES.items():
                _run("mkdir", "-p", str((root / path).parent), root=True)
                _run("tee", str(root / path), root=True, given=content)
            _run("tar", "-C", str(root), "-c", "--zstd", "-f", str(unfinished), ".", root=True)
        finally:
            _run("rm", "-rf", str(root), root=True)
    unfinished.rename(archive)


def _remove(whose: Callable[[str], bool]) -> None:
    """Remove the containers and then the networks of the selected processes, each by its ID."""
    for listing, removal in (("ps", "rm --force --ignore --time 0 --volumes"), ("network ls", "network rm")):
        output = podman(*listing.split(), *(["--all"] if listing == "ps" else []), "--format", "json")
        for thing in json.loads(output or "[]"):
            owner = (thing.get("Labels") or thing.get("labels") or {}).get(_LABEL)
            if owner and whose(owner):
                podman(*removal.split(), thing.get("Id") or thing["id"])


def _is_alive(owner: str) -> bool:
    pid, _dot, started = owner.partition(".")
    return _started(int(pid)) == started


def _started(pid: int) -> str:
    """Return the start time of a process in ticks since boot, or "". Start time and PID together are unique."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[19]
    except OSError:
        return ""


def _finish_boot(host: Host) -> bool:
    """Wait for the end of the boot, and share the mounts. Return whether systemd has started all units."""
    try:
        podman("exec", host.container, "timeout", "60", "sh", "-ec", _FINISH_BOOT)
    except LabError:
        return False
    return True


def _answers(address: str, port: int) -> bool:
    try:
        with socket.create_connection((address, port), timeout=2):
            return True
    except OSError:
        return False


def _run(*command: str, root: bool = False, given: str = "") -> str:
    conf = cache_directory() / "containers.conf"
    if not conf.exists() or conf.read_text() != _CONTAINERS_CONF:
        conf.write_text(_CONTAINERS_CONF)
    settings = {"CONTAINERS_CONF": str(conf), "PATH": _PATH, "DEBIAN_FRONTEND": "noninteractive"}
    if root and os.geteuid() != 0:
        command = ("sudo", "--non-interactive", "env", *(f"{key}={value}" for key, value in settings.items()), *command)
    result = subprocess.run(
        command,
        input=given,
        capture_output=True,
        text=True,
        errors="replace",
        env={**os.environ, **settings},
        check=False,
    )
    if result.returncode != 0:
        raise LabError(
            f"{' '.join(command[:6])} … exited with {result.returncode}: "
            f"{result.stderr.strip()[-1500:] or result.stdout.strip()[-1500:]}"
        )
    return result.stdout
