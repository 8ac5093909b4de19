# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Copy the plugins of a configuration snapshot to a host."""

from __future__ import annotations

import posixpath
from collections.abc import Sequence
from typing import Any

from ...module_utils.base.door.marks import on_controller
from ...module_utils.vault.node.server.large_files import identify
from ...module_utils.vault.node.server.saved import Entry
from ...module_utils.vault.streams import open_large
from ..ansible_core import Result
from ..door.task import Task
from ..hosts.uploads import uploaded
from ..terminal.progress import showing_progress


@on_controller
def copy(task: Task, plugins: Sequence[dict[str, Any]]) -> Result:
    """Install the file ``src`` of the controller as ``dest``, for each plugin."""
    if not plugins:
        return {}
    public: Entry = {"owner": "root", "group": "root", "mode": "0755"}
    directories = sorted({posixpath.dirname(plugin["dest"]) for plugin in plugins})
    entries: list[Entry] = [{**public, "kind": "directory", "path": path} for path in directories]
    sources = {}
    for plugin in plugins:
        with open_large(plugin["src"]) as file:
            entry: Entry = {**public, **identify(file), "kind": "large", "path": plugin["dest"]}
        entries.append(entry)
        sources[entry["sha256"]] = plugin["src"]
    with showing_progress(f"Work on {task.host}"), uploaded(task.connection, task.host, sources) as uploads:
        return task.call("vault.node.server_tasks.apply", {"entries": entries, "uploads": uploads})
