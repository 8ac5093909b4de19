# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let the snapshot agent upload the large files of a server. Only the agent may have access to the stores."""

from __future__ import annotations

import hashlib
import json
import os
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from ....base.disk.files import read_json
from ....base.errors import FileError
from ....base.host.commands import Completed, Runner
from ....base.text import shorten_output
from ....base.untrusted import load_json
from ....report.model import Note, OpenPoint, load_remark
from ....services.program import AGENT
from ...stores.installed import read_destinations


def identify_buckets(agent_name: str) -> str:
    """Return a text that is equal on hosts with the same buckets, or "" if a store may be only this host's."""
    with suppress(FileNotFoundError, FileError):
        stores = read_destinations(read_json(_locate_config(agent_name)))
        if not any(store.is_directory for store in stores):
            return hashlib.sha256(json.dumps([store.identity for store in stores]).encode()).hexdigest()
    return ""


def upload(
    run: Runner,
    agent_name: str,
    files: Mapping[str, str],
    *,
    reads_back: bool,
    check_mode: bool,
) -> dict[str, Any]:
    """Return the result of agent/server_files.py, with `Remark` objects. `files` has the paths by checksum."""
    command = [AGENT, "server-files", "--config", _locate_config(agent_name)]
    has_agent = os.path.exists(command[-1])
    command += [flag for flag, is_set in (("--read-back", reads_back), ("--check", check_mode)) if is_set]
    command += [f"{sha256}={path}" for sha256, path in files.items()]
    ended = run(command) if has_agent else Completed(1, "this host has no snapshot agent.")
    if ended.status and check_mode:
        # A real run installs or upgrades the agent first.
        return {"changed": True, "stored": sorted(files), "remarks": []}
    if ended.status:
        # Without an agent, the operator has chosen that this host has no access to the stores.
        remark_type = OpenPoint if has_agent else Note
        text = f"Cannot upload {', '.join(files.values())}: {shorten_output(ended.output)}"
        return {"changed": False, "stored": [], "remarks": [remark_type(text)]}
    result = load_json(ended.stdout.splitlines()[0], dict)
    # In check mode, the agent may be that of an earlier release.
    return {**result, "remarks": list(map(load_remark, result.get("remarks", ())))}


def _locate_config(agent_name: str) -> str:
    return f"/etc/custodes/snapshot-{agent_name}/snapshot.json" if agent_name else "/etc/custodes/snapshot.json"
