# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the derivation needs from a host: what is installed there, which servers it reaches, and the CA files."""

from __future__ import annotations

import os
import tempfile
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, Optional

from ..base.disk import owned_files
from ..base.disk.files import read_own_json
from ..base.disk.paths import set_up_directory
from ..base.door.marks import on_host
from ..base.door.tasks import HostTask
from ..base.errors import FileError
from ..base.host.receipts import DETECTION_CONFIG
from ..base.untrusted import MAX_BYTES
from ..detection.scanners import infrastructure
from ..logs.host.installed import read_config_text

CA_DIRECTORY = "/etc/custodes/ca"

Json = dict[str, Any]
Check = Mapping[str, str]
FindProblem = Callable[[Json], str]
"""Returns why a host fails the checks of an ``infrastructure`` section, or ""."""


def get_ca_path(name: str) -> str:
    """Return the path of a CA file that the derivation provides."""
    return f"{CA_DIRECTORY}/{name}.pem"


@on_host
def inspect(rule_file: str = "") -> Json:
    """Return the paths of the CA files, and the text of a file without secrets. Raises FileError."""
    ca_files = sorted(map(str, Path(CA_DIRECTORY).glob("*.pem")))
    return {"ca_files": ca_files, "rules": _read_text(rule_file) if rule_file else ""}


def _read_text(path: str) -> str:
    content = owned_files.read(path, MAX_BYTES)
    return content.data.decode(errors="replace") if content else ""


@on_host
def write_certificates(task: HostTask, certificates: Mapping[str, str]) -> Json:
    """Write the CA files by path. Return whether one differs, and those that check mode lacks. Raises FileError."""
    changed = {path: pem for path, pem in certificates.items() if _read_text(path) != pem}
    if changed and not task.check_mode:
        set_up_directory(CA_DIRECTORY, 0o755)
        for path, pem in changed.items():
            owned_files.put(path, owned_files.Content(pem.encode(), 0o644))
    return {"changed": bool(changed), "missing": [path for path in changed if not os.path.lexists(path)]}


@on_host
def set_up_checks(
    task: HostTask,
    checks: Json,
    certificates: Mapping[str, str],
    pipeline_directory: str,
    log_directory: str,
    will_ship_findings: bool,
) -> Json:
    """Choose the checks of host detection, and write their CA files. Raises CustodesError."""
    proposed = dict(checks)
    pipeline = read_config_text(pipeline_directory)
    ships_findings = log_directory in pipeline if pipeline else will_ship_findings
    if "log_store" in proposed and not ships_findings:
        del proposed["log_store"]
    chosen, left_out = choose_checks(proposed, _read_checks(), lambda section: _find_problem(section, certificates))
    used = {path: pem for path, pem in certificates.items() if path in str(chosen)}
    return {**write_certificates(task, used), "checks": chosen, "notes": left_out}


def _read_checks() -> Json:
    with suppress(FileNotFoundError):
        return dict(read_own_json(DETECTION_CONFIG).get("infrastructure") or {})
    return {}


def choose_checks(proposed: Json, installed: Json, find_problem: FindProblem) -> tuple[Json, list[str]]:
    """Return the checks, and a sentence for each one that is left out.

    A firewall may keep a host from a server on purpose, so a new check must pass once. An installed one stays during
    an outage.
    """
    present = {check["url"]: check for check in _list_checks(installed)}
    notes = []

    def choose(check: Check, section: Json) -> Optional[Check]:
        if check["url"] in present:
            return {**present[check["url"]], **check}
        if problem := find_problem(section):
            notes.append(f"Host detection does not check {check['url']} until a run finds it healthy. {problem}")
            return None
        return check

    checks: Json = {"vault": list(filter(None, (choose(node, {"vault": [node]}) for node in proposed["vault"])))}
    if (store := proposed.get("log_store")) and (chosen := choose(store, {"log_store": store})):
        checks["log_store"] = chosen
    return checks, notes


def _list_checks(section: Json) -> list[Check]:
    return [*section.get("vault", ()), *filter(None, [section.get("log_store")])]


def _find_problem(section: Json, certificates: Mapping[str, str]) -> str:
    options = infrastructure.Options.from_config({**section, "attempts": 1, "timeout": 3})
    (probe,) = options.probes
    try:
        # Not through base/: check mode must leave nothing, and the file has only public certificates.
        with tempfile.NamedTemporaryFile("w", suffix=".pem") as copy:
            copy.write(certificates.get(probe.ca_cert or "", ""))
            copy.flush()
            trusting = probe._replace(ca_cert=copy.name) if probe.ca_cert in certificates else probe
            scan, _state = infrastructure.scan(options._replace(probes=(trusting,)), time.time())
    except OSError as error:
        raise FileError(f"Cannot write a temporary CA file: {error.strerror}. Nothing was changed.") from error
    return " ".join([*(finding.summary for finding in scan.findings), *scan.blind_spots])
