# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Save the server of a host, or build a saved server on a blank host.

A recovery must not wait for the code that it does not need before Vault serves, so two functions import theirs late.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Any, cast

from ...base.door.marks import Private, on_host
from ...base.door.tasks import HostTask
from ...base.errors import CustodesError, RecoveryError
from ...net.deadline import start_in_thread
from ...vault_api.products import parse_version_output
from .agent.environment import SYSTEM_PYTHON, describe_python
from .firewall import has_own_firewall
from .lock import lock_node
from .new_host import blank_host, isolation
from .origin_query import query_nodes
from .server.install import Installer
from .server.saved import Account, Entry, InstalledProgram
from .server.tree import Tree
from .server_jobs import InstallJob, StartJob, SurveyJob
from .tls import files as tls_files

Result = dict[str, Any]

_ORIGIN_SECONDS = 2.0
_MIN_SECRET_LENGTH = 4


@on_host
def capture(task: HostTask, port: int, audit_logs: Sequence[str], service: str = "", agent_name: str = "") -> Result:
    """Describe the running server."""
    from .server.capture import capture as capture_server  # noqa: PLC0415
    from .server.upload import identify_buckets  # noqa: PLC0415

    server = capture_server(task.run_program, service, port, audit_logs, check_mode=task.check_mode)
    return {"server": server, "buckets": identify_buckets(agent_name)}


@on_host
def upload(task: HostTask, files: dict[str, str], reads_back: bool, agent_name: str = "") -> Result:
    """Let the snapshot agent store the server's large files. `files` has their paths by checksum."""
    from .server.upload import upload as upload_files  # noqa: PLC0415

    result = upload_files(task.run_program, agent_name, files, reads_back=reads_back, check_mode=task.check_mode)
    task.report(*result.pop("remarks"))
    return result


@on_host
def describe_program(task: HostTask, path: str, unit_file: str) -> Result:
    """Return the ``program`` that the role vault_server has installed, with the operator's drop-ins of its unit."""
    if not Path(path).exists():
        raise RecoveryError(
            f"Cannot rebuild a host that has Raft data, but no {path}. The host was not changed. Use a blank host, or "
            "move its data directory away."
        )
    found = parse_version_output(task.run_program([path, "version"]).stdout)
    if not found:
        raise RecoveryError(f"Cannot use {path}: it prints no version of Vault or OpenBao. Set vault_binary.")
    tree = Tree(Account(name="root", groups=["root"], home="", shell=""), {})
    entry = tree.add_large(path)
    for drop_in in sorted(Path(f"{unit_file}.d").glob("*.conf")):
        if drop_in.name != "custodes-standby.conf":
            tree.add("secret", str(drop_in))
    program = InstalledProgram(product=found[0], version=found[1], path=entry["path"], entries=[*tree.entries.values()])
    return {"program": program}


@on_host
def survey(job: SurveyJob) -> Result:
    """Report whether the host is blank, and which of the original nodes answer it."""
    found = blank_host.survey(job.footprint, job.recovery_id, job.address, job.names)
    return {"survey": found, "origin_responses": query_nodes(job.origin_urls, None, _ORIGIN_SECONDS)}


@on_host
def check_firewall(task: HostTask) -> Result:
    """Report whether the host filters incoming packets."""
    return {"has_firewall": has_own_firewall(task.run_program)}


@on_host
def install(task: HostTask, job: Private[InstallJob]) -> Result:
    """Lock a blank host, and install the server. Check mode only reports a change, because `survey` is the check."""
    _mask_secrets(task, job.installation["secrets"])
    if task.check_mode:
        return {"changed": True}
    data_path = Path(job.server["data_path"])
    lock = lock_node(job.lock_path, job.holder, job.force_unlock, data_path, writes=True)
    if lock["other_holder"]:
        return {"lock": lock}
    try:
        return {"lock": lock, **_build(task, job)}
    except CustodesError as error:
        # The playbook must know the lock to release it.
        error.fields = {"lock": lock}
        raise


def _build(task: HostTask, job: InstallJob) -> Result:
    installer = Installer(task.run_program, check_mode=False)
    blank_host.claim(task.run_program, job.installation, job.server, job.holder["id"])
    blank_host.install(installer, job.installation, job.uploads)
    blank_host.keep_checksums(job.installation)
    if job.reachable:
        isolation.isolate(task.run_program, job.installation, job.reachable)
    else:
        isolation.lift(task.run_program, job.server["service"])
    requests = []
    if key := job.key:
        files = blank_host.locate_tls(job.server, job.join_ca_file)
        tls_files.ensure_key(files, key["type"])
        requests = tls_files.create_requests(files, key["names"], key["optional_names"])
    changes, plain_copies = installer.changes, installer.plain_copies
    return {"changed": bool(changes), "changes": changes, "requests": requests, "plain_copies": plain_copies}


@on_host
def start(task: HostTask, job: Private[StartJob]) -> Result:
    """Give the installed server its certificate, and start it. Check mode only reports a change."""
    _mask_secrets(task, job.secrets)
    if task.check_mode:
        return {"changed": True}
    origin = start_in_thread(query_nodes, job.origin_urls, job.origin_ca, _ORIGIN_SECONDS)
    server = job.server
    if server["tls"]:
        files = blank_host.locate_tls(server, job.join_ca_file)
        tls_files.write_certificate(files, job.chain, job.ca, job.private_key)
    blank_host.start(task.run_program, server["service"], server["port"])
    python = describe_python(SYSTEM_PYTHON, task.run_program)
    return {"changed": True, "python": python, "origin_responses": origin.result()}


@on_host
def apply(
    task: HostTask,
    account: dict[str, Any] | None = None,
    entries: Private[Sequence[dict[str, Any]]] = (),
) -> Result:
    """Create an account, directories and files on any host. server/saved.py has their formats."""
    # Masking each path would garble the result.
    task.mask_only(())
    installer = Installer(task.run_program, check_mode=task.check_mode)
    if account:
        installer.add_account(cast(Account, account), corrects=True)
    installer.add_entries(cast(Sequence[Entry], entries), {})
    return {"changed": bool(installer.changes), "changes": installer.changes}


def _mask_secrets(task: HostTask, values: Sequence[str]) -> None:
    """Masking each path, or a very short value, would garble the result."""
    secrets = [secret.strip() for secret in values]
    task.mask_only(secret for secret in secrets if len(secret) >= _MIN_SECRET_LENGTH)
