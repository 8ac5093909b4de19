# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the playbooks of the collection in the lab like an operator, with an inventory and variables."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import tempfile
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import datetime, timezone
from functools import cached_property
from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.download import Source
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot import manifest as manifests
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection

from .lab import Lab
from .pki import write_private
from .processes import LabError, spawn, wait_for
from .seed import AppRole, Seed, seed
from .vault import VaultCluster

ROOT = Path(__file__).resolve().parents[2]
RECOVER_VAULT = "playbooks/recover-vault.yml"
TIMEOUT = 1200.0
"""Seconds after which a run counts as hung. Beside the other layers, a run takes several times as long as alone."""
_INHERITED_VARIABLES = ("PYTHONPATH", "TMPDIR")


@dataclass(frozen=True)
class Finished:
    """Result of a run of ansible-playbook. `output` contains stdout and stderr."""

    rc: int
    output: str
    directory: Path

    @property
    def record_file(self) -> Path:
        """The newest record in the directory of the recovery. Raises LabError if there is none."""
        files = sorted(self.directory.glob("recovery-*.json"))
        if not files:
            raise LabError(f"There is no record in {self.directory}. The output was:\n{self.output}")
        return files[-1]

    @property
    def record(self) -> dict[str, Any]:
        """The content of the newest record."""
        record: dict[str, Any] = json.loads(self.record_file.read_text())
        return record

    @property
    def flat_output(self) -> str:
        """The output with single spaces, because Ansible wraps its messages."""
        return " ".join(self.output.split())


class Run:
    """A running ansible-playbook in its own session. It ends when this process ends."""

    def __init__(self, process: subprocess.Popen[bytes], log_file: Path, directory: Path) -> None:
        self.log_file = log_file
        self.directory = directory
        self._process = process

    @property
    def pid(self) -> int:
        """Process ID of ansible-playbook."""
        return self._process.pid

    @property
    def output(self) -> str:
        """The output so far."""
        return self.log_file.read_text(errors="replace")

    @property
    def has_ended(self) -> bool:
        """Whether ansible-playbook has ended."""
        return self._process.poll() is not None

    def wait_for_task(self, name: str, timeout: float = TIMEOUT) -> None:
        """Wait until the task with this name begins. Raises LabError if the run ends first."""

        def has_started() -> bool:
            if f": {name}] *" in self.output:
                return True
            if self._process.poll() is not None:
                raise LabError(f"ansible-playbook ended before the task '{name}' began:\n{self.output}")
            return False

        wait_for(f"the task '{name}' begins", has_started, timeout)

    def finish(self, timeout: float = TIMEOUT) -> Finished:
        """Wait until the run ends. Raises LabError with the output after `timeout` seconds."""
        try:
            rc = self._process.wait(timeout)
        except subprocess.TimeoutExpired:
            self.kill_all()
            raise LabError(f"ansible-playbook was killed after {timeout:g} s:\n{self.output}") from None
        return Finished(rc, self.output, self.directory)

    def kill(self) -> None:
        """Kill ansible-playbook and its process group. A running module has its own session and continues.

        Wait until the module has ended, too, because it could affect the next run.
        """
        child_pids = _descendants(self.pid)
        os.killpg(self.pid, signal.SIGKILL)
        self._process.wait()
        wait_for("the remaining modules to end", lambda: not any(map(_is_running, child_pids)), 120)

    def kill_all(self) -> None:
        """Kill ansible-playbook and all of its child processes simultaneously, like a power failure."""
        stopped: list[int] = []
        pids = [self.pid]
        while pids:
            for pid in pids:
                _signal(pid, signal.SIGSTOP)
            stopped += pids
            pids = [pid for pid in _descendants(self.pid) if pid not in stopped]
        for pid in stopped:
            _signal(pid, signal.SIGKILL)
        self._process.wait()

    def pause(self) -> None:
        """Pause ansible-playbook. A running module continues."""
        os.kill(self.pid, signal.SIGSTOP)

    def resume(self) -> None:
        """Resume ansible-playbook."""
        os.kill(self.pid, signal.SIGCONT)


@dataclass
class Playbook:
    """One playbook with its variables, which can run repeatedly.

    Attributes:
        variables: extra variables. They are passed in a file with mode 0600, not on the command line.
        directory: directory for the records of the recovery.
        inventory: path of the inventory; None for a run without one.
        prefix: a command that runs ansible-playbook.
    """

    variables: Mapping[str, Any]
    directory: Path
    inventory: Path | None = None
    name: str = RECOVER_VAULT
    env: Mapping[str, str] = field(default_factory=dict)
    prefix: Sequence[str] = ()

    def run(self, *arguments: str, timeout: float = TIMEOUT, **overrides: Any) -> Finished:
        """Run the playbook to completion, with additional arguments and changed variables."""
        return self.start(*arguments, **overrides).finish(timeout)

    def start(self, *arguments: str, **overrides: Any) -> Run:
        """Start the playbook and return immediately."""
        directory = Path(tempfile.mkdtemp(prefix="run-", dir=self._home))
        variables_file, log_file = directory / "variables.json", directory / "output"
        write_private(variables_file, json.dumps({**self.variables, **overrides}).encode())
        command = [*self.prefix, *ansible_playbook(), "-e", f"@{variables_file}"]
        if self.inventory is not None:
            command += ["-i", str(self.inventory)]
        command += [str(ROOT / word) if word.startswith("playbooks/") else word for word in (*arguments, self.name)]
        with log_file.open("wb") as log:
            return Run(spawn(command, log, env=self.environment, cwd=self.cwd), log_file, self.directory)

    @cached_property
    def _home(self) -> Path:
        """Home directory of the run, for all files outside of the recovery directory."""
        home = self.directory.with_name(f"{self.directory.name}-home")
        home.mkdir(mode=0o700, parents=True, exist_ok=True)
        return home

    @property
    def cwd(self) -> Path:
        """Working directory of the run. The playbooks resolve relative paths against it."""
        return Path(self.env.get("PWD") or self._home)

    @property
    def environment(self) -> dict[str, str]:
        """Environment of ansible-playbook, without variables of the caller (VAULT_*, ANSIBLE_*, proxies)."""
        inherited_env = {name: os.environ[name] for name in _INHERITED_VARIABLES if name in os.environ}
        return {
            "PATH": os.pathsep.join([str(Path(sys.executable).parent), os.environ.get("PATH", os.defpath)]),
            "HOME": str(self._home),
            "PWD": str(self._home),
            "LANG": "C.UTF-8",
            "ANSIBLE_CONFIG": str(ROOT / "ansible.cfg"),
            "ANSIBLE_HOME": str(self._home / ".ansible"),
            **inherited_env,
            **self.env,
        }


@dataclass(frozen=True)
class Origin:
    """The source cluster before its loss: the data to recover, and the inputs that the recovery needs.

    Attributes:
        cluster: the nodes that the recovery reuses. Their data may have changed since.
        root_token: valid again once the cluster is restored.
        keys: unseal or recovery key shares, of which `threshold` are enough.
        accessors: accessors of all tokens before the loss.
        snapshots: directory with one snapshot, `snapshot`, which has a manifest.
    """

    cluster: VaultCluster
    seed: Seed
    root_token: str
    keys: Sequence[str]
    threshold: int
    accessors: Sequence[str]
    inventory: Path
    snapshot: Path

    @property
    def snapshots(self) -> Path:
        """The directory of its snapshots."""
        return self.snapshot.parent

    def playbook(self, directory: Path, *, login: AppRole | None = None, **variables: Any) -> Playbook:
        """Return the recovery playbook, which logs in with the AppRole or generates a root token from key shares."""
        defaults: dict[str, Any] = {
            "vault_recovery_snapshot": str(self.snapshots),
            # This directory has no evidence of a restore test.
            "vault_recovery_method": "write",
            "vault_recovery_directory": str(directory / "recovery"),
            "vault_key_shares": list(self.keys[: self.threshold]),
            "vault_recovery_canaries": [self.seed.canary, self.seed.canary_v1],
            "vault_recovery_dynamic_canaries": list(self.seed.dynamic_canaries),
        }
        if login is not None:
            defaults["vault_recovery_auth"] = {
                "auth_method": "approle",
                "role_id": login.role_id,
                "secret_id": login.secret_id,
            }
        return Playbook({**defaults, **variables}, directory / "recovery", self.inventory)


def make_origin(
    lab: Lab,
    name: str = "prod",
    *,
    nodes: int = 3,
    awskms: bool = True,
    wait_voters: bool = False,
    database: bool = True,
    stabilization: str = "1s",
    seal: Mapping[str, Any] | None = None,
    shares: int = 3,
) -> Origin:
    """Start a cluster, seed it and take its snapshot. The caller stops it.

    If `database` is false, the cluster needs neither PostgreSQL nor the database engine. Autopilot promotes a node to
    voter after `stabilization` (Vault's default is 10 s). The restored cluster inherits this setting. `seal` replaces
    the seal stanza.
    """
    cluster = lab.cluster(name, nodes=nodes, awskms=awskms and not seal)
    if seal:
        cluster.seal, cluster.auto_unseal = dict(seal), True
        cluster.configure(seal=seal)
        cluster.wipe_and_start()
    cluster.initialize(shares=shares, threshold=min(shares, 2), wait_voters=False)
    cluster.client().write("sys/storage/raft/autopilot/configuration", server_stabilization_time=stabilization)
    if wait_voters:
        cluster.wait_voters()
    seeded = seed(cluster, lab if database else None)
    return Origin(
        cluster=cluster,
        seed=seeded,
        root_token=cluster.root_token,
        keys=tuple(cluster.keys),
        threshold=cluster.threshold,
        accessors=tuple(accessors(cluster, cluster.root_token)),
        inventory=lab.inventory(cluster),
        snapshot=take_snapshot(cluster, cluster.directory / "snapshots"),
    )


def accessors(cluster: VaultCluster, token: str) -> list[str]:
    """Return the sorted accessors of all tokens in the cluster."""
    return sorted(cluster.client(token=token).list("auth/token/accessors")["data"]["keys"])


def take_snapshot(cluster: VaultCluster, directory: Path, *, manifest: bool = True) -> Path:
    """Save a snapshot to `directory` with the root token. Return the file, named after the cluster and the time."""
    directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    leader, now = cluster.leader(), datetime.now(timezone.utc)
    response = leader.request("GET", "sys/storage/raft/snapshot", token=cluster.root_token, timeout=600)
    if not response.ok:
        raise LabError(f"{leader.address} returned no snapshot: {response.status_code} {response.text[:300]}")
    file = directory / f"{cluster.name}-{now:%Y%m%dT%H%M%SZ}.snap"
    write_private(file, response.content)
    info = verify_file(str(file))
    if manifest:
        client = VaultClient(Connection(leader.address, str(cluster.ca_file), proxies={}), cluster.root_token)
        origin = Source(client).complete_origin()
        manifests.write_manifest(file, info, origin, now)
    return file


def ansible_playbook() -> list[str]:
    """Return the command of ansible-playbook in the environment of this Python."""
    venv_program = Path(sys.executable).with_name("ansible-playbook")
    return [str(venv_program) if venv_program.exists() else "ansible-playbook"]


def _descendants(pid: int) -> list[int]:
    """Return the IDs of all descendants of a process, from /proc."""
    parents: dict[int, int] = {}
    for stat in Path("/proc").glob("[0-9]*/stat"):
        with suppress(OSError):
            parents[int(stat.parent.name)] = int(stat.read_text().rpartition(")")[2].split()[1])
    pids: list[int] = []
    layer = {pid}
    while layer:
        layer = {child for child, parent in parents.items() if parent in layer}
        pids += layer
    return pids


def _is_running(pid: int) -> bool:
    """Return whether the process exists and is not a zombie."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except OSError:
        return False


def _signal(pid: int, number: signal.Signals) -> None:
    with suppress(ProcessLookupError):
        os.kill(pid, number)
