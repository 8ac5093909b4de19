# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Create and destroy the hosts of a Molecule scenario, which run systemd, and the servers that they need.

    python -m lab.molecule up SCENARIO      # start all, and write build/molecule-SCENARIO/inventory.json
    python -m lab.molecule down SCENARIO    # stop all
    python -m lab.molecule test SCENARIO    # run the scenario, and clean up even if it is interrupted

With LAB_EXTRA=1, a scenario runs in its long form.

Between `up` and `down`, a background process holds the hosts and servers. It stops them when it gets SIGTERM.
"""

from __future__ import annotations

import json
import os
import secrets
import shlex
import shutil
import signal
import stat
import subprocess
import sys
import threading
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from types import FrameType
from typing import Any

from . import estate
from .binaries import missing_vault, vault_binary
from .fluent_bit import WHERE_FROM, fluent_bit_binary, portable_fluent_bit
from .hosts import Hosts, agent_venv, debs, missing_apt, missing_hosts, sweep, wheels
from .lab import Lab
from .loki import SIMULATION, loki_config, loki_description, real_loki
from .pki import Authority, write_private
from .processes import LabError, tail, wait_for
from .search import SearchServer, distribution

_ROOT = Path(__file__).resolve().parents[2]
_BUILD = _ROOT / "build"
_PROGRAM = "/srv/vault"
"""Path of the lab's Vault program on the hosts."""
LAUNCHER = "/srv/vault-launcher"
"""Path of a script that runs that program. Only the last node installs the program itself, which is slow to hash."""
_STORE_DATA, _STORE_PORT = Path("/var/lib/log-store"), 3100
"""Data directory and port of a log store on its host."""
_IS_LONG = os.environ.get("LAB_EXTRA") == "1"

Inventory = dict[str, Any]


@dataclass(frozen=True)
class Scenario:
    """The environment of a scenario.

    Attributes:
        names: names of the hosts.
        mounts: function that returns the files of the controller to mount on every host, and their paths there.
        inventory: function that starts the servers and returns the Ansible inventory, with variables named ``lab_…``.
        missing: function that returns the reason why the scenario cannot run here, empty if it can.
    """

    names: tuple[str, ...]
    mounts: Callable[[Path], Mapping[Path, str]]
    inventory: Callable[[Hosts, Lab, Path], Inventory]
    missing: Callable[[], str] = str


def _agent_mounts(directory: Path) -> Mapping[Path, str]:
    """Mount the agent's virtual environment, and wheels that pip uses instead of a package index."""
    config = directory / "pip.conf"
    config.write_text("[global]\nno-index = true\nfind-links = /srv/wheels\n")
    return {agent_venv(): "/srv/venv.tar", wheels(): "/srv/wheels", config: "/etc/pip.conf"}


def vault_mounts(directory: Path) -> Mapping[Path, str]:
    """Mount Vault and the agent's packages."""
    launcher = directory / "vault-launcher"
    # With one thread and fewer garbage collections, Vault uses less CPU time.
    launcher.write_text(f'#!/bin/sh\nexport GOMAXPROCS=1 GOGC=300\nexec {_PROGRAM} "$@"\n')
    return {vault_binary(): _PROGRAM, launcher: LAUNCHER, **_agent_mounts(directory)}


def vault_inventory(hosts: Hosts, lab: Lab, directory: Path) -> Inventory:
    """Return an inventory with the hosts in the group `vault`. Start S3 and KMS."""
    sums = hosts.run(
        hosts.hosts[0].name, "find", "/srv", "-maxdepth", "1", "-type", "f", "-exec", "sha256sum", "{}", "+"
    )
    backends = {
        "lab_checksums": {path: f"sha256:{digest}" for digest, path in map(str.split, sums.splitlines())},
        "lab_directory": str(directory),
        "lab_ca_file": str(lab.authority.ca_file),
        "lab_aws": lab.moto.environment,
        "lab_kms_key_id": lab.moto.key_id,
        "lab_bucket": lab.moto.expire_versions(lab.moto.create_bucket("vault-snapshots", versioned=True)),
    }
    # The launcher runs the mounted program as the service user.
    is_private = not vault_binary().stat().st_mode & stat.S_IXOTH
    nodes = {}
    for host in hosts.hosts:
        cert_file, key_file = lab.authority.issue(host.name, [host.name, host.address, "localhost", "127.0.0.1"])
        nodes[host.name] = {
            **hosts.connection(host),
            "vault_api_addr": f"https://{host.address}:8200",
            "lab_vault_program": _PROGRAM if is_private or host == hosts.hosts[-1] else LAUNCHER,
            "lab_cert_file": str(cert_file),
            "lab_key_file": str(key_file),
        }
    return {"all": {"vars": backends}, "vault": {"hosts": nodes}}


def _detection(hosts: Hosts, lab: Lab, directory: Path) -> Inventory:
    """Return an inventory with the hosts in the group `fleet`. Start Loki and a receiver that controls Loki."""
    lab.receiver.switches["loki"] = lab.loki.become
    servers = {
        "lab_directory": str(directory),
        "lab_ca_file": str(lab.authority.ca_file),
        "lab_log_store": lab.loki.url,
        "lab_webhooks": lab.receiver.https,
        "lab_control": f"{lab.receiver.http}/control",
        "lab_token": secrets.token_urlsafe(24),
    }
    return {
        "all": {"vars": servers},
        "fleet": {"hosts": {host.name: hosts.connection(host) for host in hosts.hosts}},
    }


def _log_mounts(directory: Path) -> Mapping[Path, str]:
    """Mount Fluent Bit, OpenSearch with the controller's Java, and Loki or its simulation."""
    opensearch, java = distribution("opensearch"), directory / "java"
    # The copy replaces the links to /etc with their targets.
    home = Path(shutil.which("java") or "java").resolve().parents[1]
    for name in ("bin", "conf", "lib"):
        shutil.copytree(home / name, java / name, ignore_dangling_symlinks=True)
    config = directory / "loki.json"
    config.write_text(json.dumps(loki_config(_STORE_DATA, "127.0.0.1", _STORE_PORT, 9095)))
    return {
        portable_fluent_bit(directory / "fluent-bit"): "/srv/fluent-bit",
        opensearch: str(opensearch),
        java: "/srv/java",
        real_loki() or SIMULATION: "/srv/loki",
        config: "/srv/loki.json",
    }


def _log_stores() -> dict[str, dict[str, str]]:
    """Return the log store of each host, with the command that starts it there."""
    search = SearchServer(_STORE_DATA, settings=(f"http.port={_STORE_PORT}",))
    simulation = f"/usr/bin/python3 /srv/loki --address 127.0.0.1 --port {_STORE_PORT} --data {_STORE_DATA}"
    return {
        "opensearch": {
            "description": "real OpenSearch",
            "command": shlex.join(["/srv/java/bin/java", *search.command[1:]]),
            "ready_path": "/_cluster/health?wait_for_status=yellow",
        },
        "loki": {
            "description": loki_description(),
            "command": "/srv/loki -config.file=/srv/loki.json" if real_loki() else simulation,
            "ready_path": "/ready",
        },
    }


def _log_pipeline(hosts: Hosts, lab: Lab, directory: Path) -> Inventory:
    """Return an inventory with the logging hosts in the group `apps`, and OpenSearch and Loki in `log_stores`."""
    stores = _log_stores()
    tokens = {name: secrets.token_urlsafe(24) for name in ("first", "second")}
    variables = {
        "lab_directory": str(directory),
        "lab_ca_file": str(lab.authority.ca_file),
        "lab_read_token": secrets.token_urlsafe(24),
        "lab_tokens": tokens,
    }
    groups: dict[str, dict[str, Any]] = {"apps": {}, "log_stores": {}}
    for host in hosts.hosts:
        connection = hosts.connection(host)
        if host.name in stores:
            cert_file, key_file = lab.authority.issue(host.name, [host.name, host.address])
            groups["log_stores"][host.name] = {
                **connection,
                "lab_store": stores[host.name],
                "lab_cert_file": str(cert_file),
                "lab_key_file": str(key_file),
            }
        else:
            groups["apps"][host.name] = connection
    return {"all": {"vars": variables}, **{name: {"hosts": members} for name, members in groups.items()}}


def _monitoring(hosts: Hosts, lab: Lab, directory: Path) -> Inventory:
    """Return an inventory with the groups `prometheus`, `alertmanager` and `watchdog`. Start a webhook receiver."""
    servers = {
        "lab_directory": str(directory),
        "lab_ca_file": str(lab.authority.ca_file),
        "lab_webhooks": lab.receiver.https,
        "lab_control": f"{lab.receiver.http}/control",
        "lab_token": secrets.token_urlsafe(24),
    }
    members = {host.name: hosts.connection(host) for host in hosts.hosts}
    monitors: dict[str, dict[str, Any]] = {name: {} for name in members if name.startswith("mon")}
    return {
        "all": {"vars": servers, "hosts": members},
        "prometheus": {"hosts": monitors},
        "alertmanager": {"hosts": monitors},
        "watchdog": {"hosts": {"bastion": {}}},
    }


def _trust_store(hosts: Hosts, _lab: Lab, directory: Path) -> Inventory:
    """Return an inventory with the hosts in the group `apps`, each with certificates of an old and a new root."""
    roots = {name: Authority(directory / name, f"{name} root") for name in ("old", "new")}
    members = {}
    for host in hosts.hosts:
        members[host.name] = hosts.connection(host)
        for name in ("old", "new"):
            cert_file, key_file = roots[name].issue(host.name, [host.name, host.address])
            members[host.name] |= {f"lab_{name}_cert_file": str(cert_file), f"lab_{name}_key_file": str(key_file)}
    variables = {
        "lab_directory": str(directory),
        "lab_roots": {name: str(authority.ca_file) for name, authority in roots.items()},
    }
    return {"all": {"vars": variables}, "apps": {"hosts": members}}


def _no_fluent_bit() -> str:
    return "" if fluent_bit_binary() else f"Fluent Bit is not installed. {WHERE_FROM}"


SCENARIOS = {
    "default": Scenario(("vault-1", "vault-2", "vault-3"), vault_mounts, vault_inventory, missing_vault),
    "protect": Scenario(
        (*estate.NODES, estate.TESTER) if _IS_LONG else estate.NODES,
        lambda _directory: {vault_binary(): estate.MOUNTED_PROGRAM},
        estate.create,
        missing_vault,
    ),
    "host_detection": Scenario(
        ("app-1", "app-2") if _IS_LONG else ("app-1",),
        lambda _directory: {_ROOT / "molecule" / "host_detection" / "files": "/srv/lab"},
        _detection,
    ),
    "monitoring": Scenario(
        ("mon-1", "mon-2", "bastion"),
        lambda _directory: {debs("prometheus", "prometheus-alertmanager"): "/srv/debs"},
        _monitoring,
        missing_apt,
    ),
    "trust_store": Scenario(("app-1",), lambda _directory: {}, _trust_store),
    "log_pipeline": Scenario(("app-1", "app-2", "opensearch", "loki"), _log_mounts, _log_pipeline, _no_fluent_bit),
}


def _directory(scenario: str) -> Path:
    return _BUILD / f"molecule-{scenario}"


def _hold(name: str) -> None:
    """Start everything, write the inventory, and wait for SIGTERM."""
    stop_event = threading.Event()

    def handle_signal(_number: int, _frame: FrameType | None) -> None:
        stop_event.set()

    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, handle_signal)
    scenario, directory = SCENARIOS[name], _directory(name)
    with Hosts(directory, scenario.names, scenario.mounts(directory)) as hosts, Lab(address=hosts.gateway) as lab:
        temp_file = directory / "inventory.unfinished"
        write_private(temp_file, json.dumps(scenario.inventory(hosts, lab, directory), indent=2).encode())
        temp_file.rename(directory / "inventory.json")
        stop_event.wait()


def _up(name: str) -> None:
    if missing := missing_hosts() or SCENARIOS[name].missing():
        raise LabError(missing)
    directory = _directory(name)
    directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    log_file, inventory = directory / "hosts.log", directory / "inventory.json"
    if inventory.exists():
        raise LabError(f"Hosts of {directory} are already running. Stop them with `down` first")
    with log_file.open("wb") as log:
        holder = subprocess.Popen(
            [sys.executable, "-m", "lab.molecule", "hold", name],
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            start_new_session=True,
        )
    (directory / "pid").write_text(str(holder.pid))

    def ready() -> bool:
        if holder.poll() is not None:
            raise LabError(f"The hosts did not start:\n{tail(log_file)}")
        return inventory.exists()

    # The first run also builds the servers and the image.
    wait_for("the hosts to start", ready, timeout=1200)


def _down(name: str) -> None:
    directory = _directory(name)
    pid_file = directory / "pid"
    if pid_file.exists():
        pid = int(pid_file.read_text())
        if _is_holder(pid):
            os.kill(pid, signal.SIGTERM)
            wait_for("the hosts to stop", lambda: not _is_holder(pid))
    shutil.rmtree(directory, ignore_errors=True)
    sweep()


def _is_holder(pid: int) -> bool:
    """Return whether the PID belongs to a running `_hold` process, and not to a zombie or a reused PID."""
    try:
        return b"lab.molecule\0hold" in Path(f"/proc/{pid}/cmdline").read_bytes()
    except OSError:
        return False


def _test(name: str) -> None:
    missing = SCENARIOS[name].missing()
    if missing:
        # tests/runner counts these lines.
        print(f"Skipping scenario {name}: {missing}")
        return
    directory = _directory(name)
    _down(name)
    # Only `molecule test` has the steps check and idempotence. `_down` replaces its two `destroy` steps.
    commands = [["test", "--destroy=never"]] if _IS_LONG else [["converge"], ["verify"]]
    # With its own state directory, Molecule does not skip steps that an earlier run completed.
    environment = {**os.environ, "MOLECULE_EPHEMERAL_DIRECTORY": str(directory / "molecule")}
    try:
        for command in commands:
            arguments = ["molecule", *command, f"--scenario-name={name}"]
            status = subprocess.run(arguments, env=environment, check=False).returncode
            if status != 0:
                raise LabError(f"molecule {command[0]} of {name} exited with {status}")
    finally:
        _down(name)


def main(arguments: list[str]) -> int:
    """Run the command line; return its exit status."""
    verbs = {"up": _up, "down": _down, "hold": _hold, "test": _test}
    if len(arguments) != 2 or arguments[0] not in verbs or arguments[1] not in SCENARIOS:
        sys.stderr.write(f"usage: python -m lab.molecule up|down|test {'|'.join(SCENARIOS)}\n")
        return 2
    try:
        verbs[arguments[0]](arguments[1])
    except LabError as error:
        sys.stderr.write(f"{error}\n")
        return 1
    except KeyboardInterrupt:
        return 130
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
