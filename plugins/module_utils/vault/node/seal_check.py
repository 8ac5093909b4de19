# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that a server can use its seal key at its next start, without starting or disturbing the server.

``operator diagnose`` creates the seal with the unit's user, environment and configuration. Its storage is in memory and
it opens no listener, so it works beside a running server and leaves a stopped server's data alone.
"""

from __future__ import annotations

import os
import re
import time
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

from ...base.disk.files import read_regular
from ...base.disk.owned_files import Content, put
from ...base.disk.paths import set_up_directory
from ...base.errors import CustodesError, RecoveryError, VaultConfigError
from ...base.hiding.redaction import Redactor, hide_in_file, list_values, mask_values
from ...base.host.commands import Runner
from ...base.host.staging import staging_directory
from ...base.host.systemd import Systemd
from ...base.host.units import Unit
from ...base.untrusted import MAX_BYTES, load_json
from ...vault_api.configuration import Configuration, list_config_paths, parse_environment
from ...vault_api.seal import Seal
from .check_results import FAILED, NOT_CHECKED, PASSED
from .checks import check_kms
from .server.config import ServerConfig, has_key, read_own_configuration, summarize
from .server.process import ServerProcess

TIMEOUT = 5
"""Seconds that the server gets to create its seal."""

_CREATE, _ENCRYPT = "Create Vault Server Configuration Seals", "Check Autounseal Encryption"
_SKIPPED = ("Check Operating System", "Check Service Discovery", "HA Storage", "Start Listeners")
_COPIED = ("User", "Group", "SupplementaryGroups", "WorkingDirectory", "ProtectHome")
# These settings may provide a key or a route that the check lacks. The role vault_server only touches a file.
_NOT_COPIED = re.compile(
    r"(?m)^\s*(\w+Credential\w*|Bind\w*Paths|RootDirectory|RootImage|DynamicUser|NetworkNamespacePath|"
    r"ExecStartPre(?!=\+/usr/bin/touch ))\s*="
)


class _Unit(NamedTuple):
    """The next start of a unit. `variables` are those of ``Environment=``; `server` also has those of the files."""

    server: ServerProcess
    variables: dict[str, str]
    properties: list[str]
    config: Configuration
    config_problem: str = ""

    @property
    def seals(self) -> list[Seal]:
        return self.config.list_seals(self.server.environment)

    @property
    def seal_type(self) -> str:
        return next((seal.type for seal in self.seals), "")

    @property
    def settings(self) -> ServerConfig:
        return summarize(self.config, self.server.environment, self.seal_type)


def check_seal(run: Runner, service: str, server: ServerProcess | None, key_ids: Sequence[str]) -> dict[str, str]:
    """Return `result` (PASSED, FAILED or NOT_CHECKED) and `detail`, which has no secrets. Needs root; raises nothing.

    Args:
        run: runs a program.
        service: the server's systemd unit.
        server: the server's process, or None if it is stopped.
        key_ids: IDs of the keys that sealed the snapshot to restore, if there is one.
    """
    systemd = Systemd(run, RecoveryError)
    try:
        unit = _read_unit(systemd, service, server)
        result, detail = _check_access(systemd, unit) if unit.seals or unit.config_problem else (PASSED, "")
    except (CustodesError, OSError, ValueError) as error:
        return {"result": NOT_CHECKED, "detail": f"Cannot check the seal of {service}: {str(error).rstrip('.')}"}
    if result == FAILED and (setting := _NOT_COPIED.search(systemd.attempt("cat", service).stdout)):
        result, detail = NOT_CHECKED, f"The check lacks the setting {setting[1]} of {service}. {detail}"
    if result == PASSED and any(key_ids):
        result, detail = _compare_keys(unit, [*filter(None, key_ids)], detail)
    detail = detail or "The seal is Shamir, so the server needs key shares and no seal key"
    if unit.config_problem:
        detail += f". {unit.config_problem.rstrip('.')}"
    return {"result": result, "detail": detail}


def _read_unit(systemd: Systemd, service: str, server: ServerProcess | None) -> _Unit:
    shown = systemd.find(service)
    command = re.search(r"path=(\S+) ; argv\[\]=\S+ server (.*?) ;", shown.get("ExecStart"))
    if not command:
        raise RecoveryError("systemd knows no such unit whose ExecStart runs the server directly")
    variables = shown.parse_environment()
    properties = [f"{name}={shown.get(name).lstrip('!')}" for name in _COPIED if shown.get(name)]
    environment = dict(variables)
    for path, is_optional in shown.list_environment_files():
        properties.append(f"EnvironmentFile={'-' if is_optional else ''}{path}")
        # systemd reads the file for the check. These values only serve to compare key IDs and to hide secrets.
        with suppress(FileNotFoundError):
            content = read_regular(Path(path).resolve(), MAX_BYTES).decode(errors="replace")
            environment.update(parse_environment(content))
    # A running server shows its arguments with the unit's variables expanded.
    arguments = [command[1], *(server.arguments[1:] if server else ["server", *command[2].split()])]
    process = ServerProcess(0, 0, [], arguments, environment, _get_directory(shown))
    try:
        return _Unit(process, variables, properties, read_own_configuration(process))
    except VaultConfigError as error:
        # The server's program may still read the files, for example through a link that root does not follow.
        return _Unit(process, variables, properties, Configuration([]), str(error))


def _get_directory(shown: Unit) -> str:
    directory = shown.get("WorkingDirectory").lstrip("!-")
    if directory == "~":
        return os.path.expanduser(f"~{shown.get('User') or 'root'}")
    return directory or "/"


def _check_access(systemd: Systemd, unit: _Unit) -> tuple[str, str]:
    """Return the result and its detail, which is empty for a Shamir seal. Raises CustodesError."""
    output = _diagnose(systemd, unit)
    if output is None:
        return _explain_timeout(unit)
    checks: dict[str, dict[str, Any]] = {}
    with suppress(ValueError):
        # The report is indented, and log lines surround it.
        start = output.index('{\n  "time"')
        report = load_json(output[start : output.index("\n}", start) + 2], dict)
        checks = {check["name"]: check for check in report.get("children", ())}
        output = " ".join(_list_failures(report))
    if failures := [message for name in (_CREATE, _ENCRYPT) for message in _list_failures(checks.get(name, {}))]:
        return FAILED, f"The server cannot use its seal: {_quote(failures[0], unit)}"
    if _CREATE not in checks:
        raise RecoveryError(f"operator diagnose did not reach the seal: {_quote(output, unit) or 'no output'}")
    encryption = checks.get(_ENCRYPT, {})
    if encryption.get("status") == "ok":
        return PASSED, "The server encrypted and decrypted a value with its seal key"
    if "auto-unseal" in encryption.get("message", ""):
        return PASSED, ""
    return PASSED, "The server loaded its seal key, as it does at a start. OpenBao cannot test more"


def _diagnose(systemd: Systemd, unit: _Unit) -> str | None:
    """Return the output of ``operator diagnose``, or None if it took too long. Raises CustodesError."""
    configs = list_config_paths(unit.server.arguments)
    if not configs:
        raise RecoveryError("its command line has no -config")
    with staging_directory("seal-check", RecoveryError) as stage:
        set_up_directory(stage, 0o711)
        put(f"{stage}/storage.hcl", Content(b'storage "inmem" {}\ndisable_mlock = true\n', 0o644))
        # With its retries, a transit seal needs 8 s to report that its cluster is sealed.
        variables = {**unit.variables, "VAULT_MAX_RETRIES": "0"}
        escaped = {name: re.sub(r'(["\\])', r"\\\1", value) for name, value in variables.items()}
        put(f"{stage}/env", Content("".join(f'{name}="{value}"\n' for name, value in escaped.items()).encode(), 0o600))
        properties = [
            f"EnvironmentFile={stage}/env",
            *unit.properties,
            f"RuntimeMaxSec={TIMEOUT}",
            "KillSignal=SIGKILL",
        ]
        command = [unit.server.arguments[0], "operator", "diagnose", "-format=json"]
        command += [f"-skip={name}" for name in _SKIPPED]
        # The storage of the last file replaces the server's own.
        command += [f"-config={path}" for path in (*configs, f"{stage}/storage.hcl")]
        # OpenBao 2.6.2 and 2.7.2 crash in the encryption check, and print no result.
        for skip in ([], [f"-skip={_ENCRYPT}"]):
            started = time.monotonic()
            output = systemd.run_transient(properties, [*command, *skip]).output
            if _CREATE not in output and time.monotonic() - started >= TIMEOUT:
                return None
            if "panic: " not in output:
                break
    return output


def _explain_timeout(unit: _Unit) -> tuple[str, str]:
    """Return FAILED if the KMS does not answer this process either. A slow host alone proves nothing."""
    detail = f"The server did not load its seal within {TIMEOUT} s"
    url = unit.settings.kms_url
    uses_proxy = any(name.lower() in ("https_proxy", "http_proxy") for name in unit.server.environment)
    if url and not uses_proxy and (problem := check_kms(url).get("problem")):
        return FAILED, f"{detail}, and its KMS does not answer: {_quote(f'{url}: {problem}', unit)}"
    return NOT_CHECKED, detail


def _compare_keys(unit: _Unit, key_ids: Sequence[str], detail: str) -> tuple[str, str]:
    if not detail:
        return FAILED, f"The snapshot was sealed with the key {key_ids[0]}, but the server has a Shamir seal"
    seal_type, keys = unit.seal_type, unit.settings.key_ids
    matches = {key_id: has_key(keys, key_id, seal_type) for key_id in key_ids}
    for key_id in (key_id for key_id, match in matches.items() if match is False):
        difference = f"The snapshot was sealed with the key {key_id}, but the server has the key {', '.join(keys)}"
        if seal_type == "static":
            return FAILED, difference
        return NOT_CHECKED, f"{difference}. The restore works only if the server may decrypt with the snapshot's key"
    return PASSED, detail if all(matches.values()) else f"{detail}. Its key ID cannot be compared with the snapshot's"


def _list_failures(check: dict[str, Any]) -> Iterator[str]:
    if check.get("status") == "fail" and check.get("message"):
        yield check["message"]
    for child in check.get("children", ()):
        yield from _list_failures(child)


def _quote(text: str, unit: _Unit) -> str:
    hidden = [value for name, value in unit.server.environment.items() if not re.search("REGION|ENDPOINT|_ADDR$", name)]
    options = {str(number): dict(seal.options) for number, seal in enumerate(unit.seals)}
    text = Redactor(options).text(mask_values(text, list_values(hidden)))
    return " ".join(hide_in_file(text, is_message=True).split())[:600].rstrip(".")
