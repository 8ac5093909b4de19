# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide whether rebuild_vault may install a configuration snapshot, and show what it would run as root."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator, Sequence
from pathlib import Path

from ....base.hiding.redaction import hide_in_file
from ....base.text import shorten_output
from ....report.commands import format_variable
from ....report.model import Fix, RepeatedFix
from ....report.risks import Risk
from ...streams import hash_chunks, iter_chunks
from .configuration_snapshots import Fetched, SavedHost

MAX_LINES, MAX_LINE_LENGTH = 60, 240

_PROGRAM_OPTIONS = ("install_method", "package", "archive", "binary", "checksum", "kms_plugin", "service", "user")
"""The options with which the role vault_server chooses the server's program, and writes its unit."""
_UNITS = "etc/systemd/system"
_MAX_UNIT_BYTES = 2**16
_COMMAND = re.compile(r"^[ \t]*(Exec\w+[ \t]*=.*)", re.MULTILINE)


def find_risks(fetched: Fetched, hosts: Sequence[str]) -> list[Risk]:
    """Return the risks of a rebuild of these hosts. Raises OSError."""
    name, skipped = fetched["name"], fetched["newer"]
    if not fetched["authentic"]:
        text = (
            f"No log_key of this run authenticates the configuration snapshot {name}. A writer of the store can have "
            "forged it, and this run installs it as root."
        )
        advice = (
            "If you have the kit, run this there. Otherwise, check what configuration_snapshot_fetch unpacks, such as:"
        )
        # The store could replace a snapshot after the operator has checked it, so its name must not accept the risk.
        risk = f"unauthentic_configuration:{fetched['sha256']}"
        return [Risk(risk, text, RepeatedFix(advice, object_commands=_list_programs(fetched, hosts)))]
    if skipped:
        text = (
            f"The store has a newer configuration snapshot than {name} that is not authentic: {skipped[0]}. Either it "
            "is forged, or the rebuild loses its changes."
        )
        option = shlex.join(["-e", format_variable("configuration_snapshot", skipped[0])])
        return [Risk(f"older_configuration:{name}", text, Fix("To see its units and programs, add:", option))]
    return []


def _list_programs(fetched: Fetched, hosts: Sequence[str]) -> tuple[str, ...]:
    """Return each line once, with its hosts. What the rebuild installs comes first, and the saved units last."""
    found: dict[str, list[str]] = {}
    for describe in (_describe_options, _describe_plugins, _describe_units):
        for host in hosts:
            for line in describe(fetched["hosts"][host], Path(fetched["path"], host, "files")):
                found.setdefault(line, []).append(host)
    lines = []
    for line, owners in list(found.items())[:MAX_LINES]:
        place = "all hosts" if set(owners) == set(hosts) else ", ".join(dict.fromkeys(owners))
        shown = hide_in_file(shorten_output(line, 10 * MAX_LINE_LENGTH))
        lines.append(f"{place}: {shorten_output(shown, MAX_LINE_LENGTH)}")
    if len(found) > MAX_LINES:
        lines.append(f"{len(found) - MAX_LINES} MORE LINES ARE NOT SHOWN. Check the files.")
    return tuple(lines)


def _describe_options(saved: SavedHost, _files: Path) -> Iterator[str]:
    for name in (f"vault_server_{option}" for option in _PROGRAM_OPTIONS):
        if value := saved["variables"].get(name):
            yield f"{name} is {value}"


def _describe_plugins(saved: SavedHost, _files: Path) -> Iterator[str]:
    for plugin in saved["plugins"]:
        with open(plugin["src"], "rb") as file:
            sha256 = hash_chunks(iter_chunks(file))
        yield f"program {plugin['dest']} has the SHA-256 {sha256}"


def _describe_units(_saved: SavedHost, files: Path) -> Iterator[str]:
    for path in filter(Path.is_file, sorted((files / _UNITS).rglob("*"))):
        unit = f"unit {path.relative_to(files / _UNITS)}"
        if path.stat().st_size > _MAX_UNIT_BYTES:
            yield f"{unit} is too large to show"
            continue
        text = path.read_text(encoding="utf-8", errors="replace").replace("\\\n", " ")
        yield from [f"{unit} has {command}" for command in _COMMAND.findall(text)] or [unit]
