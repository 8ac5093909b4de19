# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build Fluent Bit's inputs, and the parsers and filters that belong to them.

Fluent Bit 5.1.1 creates a chunk file before it counts a record. If it cannot create the file, it discards the record,
and no record counter changes. The counter of this input then stops too, which fires LogPipelineInputStalled.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterable, Mapping
from typing import Any

from ...base.errors import LogsError
from . import listeners
from .formats import Section
from .lua import build_lua_filter

INPUT: Section = {
    "name": "dummy", "alias": "heartbeat", "tag": "heartbeat", "dummy": '{"heartbeat": "x"}', "interval_sec": 5,
    "storage.type": "filesystem", "mem_buf_limit": 1,
}  # fmt: skip
FILTER: Section = {"name": "grep", "match": "heartbeat", "exclude": "heartbeat ."}
"""Drops the records, so that they neither reach an output nor add chunks to a queue."""
_DEPLOYMENT = re.compile(r"(?m)^ +alias:? +'?deployment\.(\d{1,9})'?$")

STORAGE = "/var/lib/fluent-bit/storage"
UNIT = "fluent-bit.service"
CONTAINERS = "/var/log/containers/*.log"
INPUTS = ("containers", "journal", "files", *listeners.PORTS)
TAILED = ("containers", "files")
VAULT_AUDIT, DETECTION_ALERTS = CONTENTS = ("vault_audit", "detection_alerts")
"""The values of a files input's `content`. Each replaces the type in the input's alias."""
UNREADABLE = ("*.bz2", "*.lz4", "*.xz", "*.zip", "*.zst")
"""Fluent Bit decompresses only gzip. It would ship these files as binary data."""
ROTATE_WAIT = 600
"""Seconds for which Fluent Bit keeps reading a renamed file. It then closes the file, even if lines are unread."""
MAX_LINE = "192K"
"""Fluent Bit truncates longer lines. Loki rejects lines of more than 256 KiB."""

_CONTAINER = {
    "name": "custodes-container",
    "format": "regex",
    # Parse the kubelet link names in /var/log/containers instead of querying the API server, which may be down.
    "regex": r"^.*/(?<pod>[^_/]+)_(?<namespace>[^_/]+)_(?<container>.+)-(?<container_id>[0-9a-f]{64})\.log$",
}

# Only journald can set a field that starts with an underscore. Fluent Bit's strip_underscores would mix these fields
# with those of the program. The list covers trusted fields that an entry lacks; see systemd.journal-fields(7).
_JOURNAL_CODE = """
local reserved = {}
for name in ([[PID UID GID COMM EXE CMDLINE CAP_EFFECTIVE SELINUX_CONTEXT BOOT_ID MACHINE_ID HOSTNAME TRANSPORT
  AUDIT_SESSION AUDIT_LOGINUID AUDIT_TYPE AUDIT_TYPE_NAME AUDIT_ID STREAM_ID LINE_BREAK NAMESPACE RUNTIME_SCOPE
  SOURCE_REALTIME_TIMESTAMP SOURCE_MONOTONIC_TIMESTAMP SOURCE_BOOTTIME_TIMESTAMP
  KERNEL_DEVICE KERNEL_SUBSYSTEM UDEV_SYSNAME UDEV_DEVNODE UDEV_DEVLINK]]):gmatch("%S+") do reserved[name] = true end
function filter(tag, time, record)
  local result = {}
  for key, value in pairs(record) do
    if key:sub(1, 1) == "_" then
      result[key:sub(2)] = value
    elseif reserved[key] or key:sub(1, 8) == "SYSTEMD_" or record["_" .. key] then
      result["UNTRUSTED_" .. key] = value
    else
      result[key] = value
    end
  end
  return 2, time, result
end
"""


def build_heartbeat_filter(deployment: int | None) -> Section:
    """Return FILTER. Its alias shows the number of the deployment in the metrics.

    With that number, MonitoringTargetFlapping tells a restart by the role from a crash.
    """
    return {**FILTER, "alias": f"deployment.{deployment}"} if deployment else dict(FILTER)


def read_deployment(config: str) -> int:
    """Return the number of the deployment in the text of a configuration, or 0."""
    match = _DEPLOYMENT.search(config)
    return int(match[1]) if match else 0


def get_storage_path(options: Mapping[str, Any]) -> str:
    """Return the directory of the queues and the read positions."""
    return str(options.get("storage_path") or STORAGE)


def get_state_path(path: Any, options: Mapping[str, Any]) -> str:
    """Return the common start of the paths of a tail input's state files."""
    # Name the files after the path. The input's number would change if another input were added before it.
    return f"{get_storage_path(options)}/tail-{hashlib.sha256(str(path).encode()).hexdigest()[:12]}"


def exclude_gzip(path: Any) -> list[str]:
    """Return exclusions for the .gz files that a final wildcard matches, unless a path asks for such files.

    Fluent Bit reads a file under one name only. If that is a link named x.gz, it ships no line of the file.
    """
    paths = [pattern.strip() for pattern in str(path or "").split(",")]
    if any(pattern.lower().endswith(".gz") for pattern in paths):
        return []
    # Name the directory, so that the links of rotation.render_script() are still read.
    return [f"{pattern.rpartition('/')[0]}/*.[gG][zZ]" for pattern in paths if pattern.endswith(("*", "?", "]"))]


def build_parsers(kinds: Iterable[Any]) -> list[Section]:
    """Return the parsers that inputs of these types need."""
    return [dict(_CONTAINER)] if "containers" in kinds else []


def build_inputs(options: Mapping[str, Any]) -> list[Section]:
    """Return one section per input. See fluent_bit.build_sections() for `options`. Raises LogsError."""
    sections = [_build_input(number, spec, options) for number, spec in enumerate(options["inputs"])]
    if not sections:
        raise LogsError(f"The inputs option is empty. Add at least one input. Valid types: {', '.join(INPUTS)}.")
    databases = [section.get("db") for section in sections]
    for number, database in enumerate(databases):
        if database and database in databases[:number]:
            raise LogsError(f"Input {number} reads the same source as another input, which would duplicate every line.")
    return sections


def get_content(section: Section) -> str:
    """Return the `content` of an input's section, or ""."""
    name = str(section.get("alias")).partition(".")[0]
    return name if name in CONTENTS else ""


def check_type(number: int, kind: Any) -> None:
    """Raise LogsError if no input has this type."""
    if kind not in INPUTS:
        raise LogsError(f"Input {number} has the unknown type {kind!r:.40}. Valid types: {', '.join(INPUTS)}.")


def _build_input(number: int, spec: Mapping[str, Any], options: Mapping[str, Any]) -> Section:
    kind = spec.get("type")
    # If mem_buf_limit is set to any value, Fluent Bit moves waiting chunks to disk. The limit does not pause an input
    # that uses filesystem storage.
    common = {"alias": f"{spec.get('content') or kind}.{number}", "storage.type": "filesystem", "mem_buf_limit": 1}
    if kind in listeners.PORTS:
        return {**listeners.build_input(number, spec), **common}
    if kind == "journal":
        return {
            # Applies to the first start only. After that, the database stores the position.
            "name": "systemd", "tag": "journal", "db": f"{get_storage_path(options)}/journal.db",
            "read_from_tail": "on" if spec.get("read_from_tail") else "off", **common,
        }  # fmt: skip
    check_type(number, kind)
    path = spec.get("path") or (CONTAINERS if kind == "containers" else "")
    if not path:
        raise LogsError(f"Input {number} has type files, which requires the path option.")
    # rotation.keep_positions() sets `state`.
    state = spec.get("state") or get_state_path(path, options)
    # Do not ship Fluent Bit's own messages: in an outage, they would fill the queue.
    exclude = [f"{options['local_file']['path']}/*", *(["*_*_fluent-bit-*.log"] if kind == "containers" else [])]
    exclude += [str(spec["exclude"])] if spec.get("exclude") else []
    exclude += [*UNREADABLE, *exclude_gzip(path), *spec.get("rotated", [])] if kind == "files" else []
    # rotation.render_script() creates these links.
    path = f"{path},{state}.rotated.*" if "rotated" in spec else path
    cri = {"multiline.parser": "cri"} if kind == "containers" else {}
    return {
        "name": "tail", "tag": kind, "path": path, "exclude_path": ",".join(exclude), "path_key": "file", **cri,
        "db": f"{state}.db", "buffer_max_size": MAX_LINE, "truncate_long_lines": "on",
        "refresh_interval": 1, "rotate_wait": ROTATE_WAIT, "read_from_head": "true", **common,
    }  # fmt: skip


def build_filters(kinds: Iterable[Any]) -> list[Section]:
    """Return the filters that inputs of these types need."""
    filters: list[Section] = []
    if "containers" in kinds:
        parser_options = {"key_name": "file", "parser": _CONTAINER["name"], "reserve_data": "on", "preserve_key": "on"}
        filters.append({"name": "parser", "match": "containers", **parser_options})
    if "journal" in kinds:
        filters.append(build_lua_filter("journal-fields", "journal", _JOURNAL_CODE))
        # Do not ship Fluent Bit's own messages: in an outage, they would fill the queue.
        unit = re.escape(UNIT)
        filters.append({"name": "grep", "match": "journal", "exclude": f"SYSTEMD_UNIT ^{unit}$"})
    return filters
