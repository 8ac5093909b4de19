# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Send the metrics of a service to the directory that its host's node_exporter reads, unless the user chose another.

The host decides in each installation. The settings and the kit keep the default, so a new host finds its own directory.
"""

from __future__ import annotations

import os
import re
from pathlib import Path

from ..base.host import exporter
from ..report.model import Note, OpenPoint, Remark
from .desired_state import UNITS_DIRECTORY, DesiredState, Host
from .service_files import find_hidden

_NO_DIRECTORY = (
    "On at least one host, node_exporter reads no textfile directory, so Prometheus gets no metrics of the agent. "
    f"Start node_exporter with --collector.textfile.directory={exporter.DEFAULT_DIRECTORY}."
)
_SETTING = f"{exporter.UNIT_OPTION}={exporter.DEFAULT_DIRECTORY}\n"
_DEFAULT_MOUNT = rf'(?m)^((?:ReadWrite|Bind)Paths="?-){os.path.dirname(exporter.DEFAULT_DIRECTORY)}(?="?$)'


def follow_exporter(desired: DesiredState, host: Host) -> tuple[DesiredState, list[Remark]]:
    """Return the state with the exporter's directory in place of the default, and remarks. Raises ServiceError."""
    if not desired.config.get("metrics_file"):
        return desired, []
    proc = str(host.path("/proc"))
    directories = exporter.find_directories(proc)
    is_unread = not directories and bool(exporter.list_exporters(proc))
    # Host detection reports this itself, and also considers its webhooks.
    notes: list[Remark] = [Note(_NO_DIRECTORY)] if is_unread and desired.command != "detect" else []
    if os.path.dirname(desired.config["metrics_file"]) != exporter.DEFAULT_DIRECTORY:
        return desired, notes
    directory = exporter.choose_directory(directories, _read_earlier_choice(desired, host))
    if directory == exporter.DEFAULT_DIRECTORY:
        return desired, notes
    if obstacle := _find_obstacle(directory, desired.units[desired.service]):
        problem = f"Prometheus gets no metrics of {desired.service}: node_exporter reads {directory}, {obstacle}."
        return desired, [OpenPoint(problem)]
    return _redirect(desired, directory), notes


def _read_earlier_choice(desired: DesiredState, host: Host) -> str:
    was_redirected = _SETTING.encode() in host.read(f"{UNITS_DIRECTORY}/{desired.service}")
    config = host.read_config(desired.config_file)
    if not was_redirected and desired.command == "detect" and config.get("state_directory"):
        # Release 1.3 records its choice in this file instead of the unit.
        record = host.read_config(f"{config['state_directory']}/installed.json")
        was_redirected = bool(record.get("other_directory"))
    metrics_file = config.get("metrics_file")
    return os.path.dirname(metrics_file) if was_redirected and metrics_file else exporter.DEFAULT_DIRECTORY


def _find_obstacle(directory: str, unit: str) -> str:
    settings = dict(re.findall(r"(?m)^(\w+)=(.*)$", unit))
    if hidden := find_hidden(directory, settings):
        return f"but {hidden}. Give node_exporter another directory, such as {exporter.DEFAULT_DIRECTORY}"
    # Root lets this user write to the directory. The exporter's account must not obtain that for a directory like /etc.
    if "User" in settings and not re.search("exporter|textfile|metric", directory):
        return "which may have other uses. To let the agent write there, set vault_snapshot_metrics_directory"
    return ""


def _redirect(desired: DesiredState, directory: str) -> DesiredState:
    metrics_file = os.path.join(directory, os.path.basename(desired.config["metrics_file"]))
    writable = _find_fixed_part(directory)
    units = {name: re.sub(_DEFAULT_MOUNT, rf"\g<1>{writable}", text) for name, text in desired.units.items()}
    service, added = units[desired.service], _SETTING
    if service == desired.units[desired.service]:
        # The restore test may write to all of /var, so its unit names no directory.
        added += f"ReadWritePaths=-{writable}\n"
    units[desired.service] = service.replace("[Service]\n", f"[Service]\n{added}", 1)
    return desired._replace(config={**desired.config, "metrics_file": metrics_file}, units=units)


def _find_fixed_part(directory: str) -> str:
    """Return the longest part that only root can replace. A link in ReadWritePaths keeps a service from starting."""
    for parent in reversed(Path(directory).parents):
        if parent.exists() and (parent.stat().st_uid or parent.stat().st_mode & 0o022):
            return str(parent)
    return directory
