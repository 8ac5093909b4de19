# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Save the server of a host, or copy saved plugins to it."""

from __future__ import annotations

import posixpath
from collections.abc import Mapping
from typing import Any

from ansible.errors import AnsibleError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note, OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.large_files import identify
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.saved import Entry, select
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.streams import open_large
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.bundle import BundleAction
from ansible_collections.custodes.security_dr.plugins.plugin_utils.hosts.uploads import uploaded
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import to_plain

Result = dict[str, Any]

SPEC: dict[str, dict[str, Any]] = {
    "step": {"type": "str", "required": True, "choices": ["capture", "upload", "copy_plugins"]},
    "options": {"type": "dict", "required": True},
}


class ActionModule(BundleAction):
    """See the module of the same name for documentation."""

    _variables: dict[str, Any]

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> Result:
        """Run the task."""
        super().run(tmp, task_vars)
        args = self.validate_argument_spec(argument_spec=SPEC)[1]
        self._variables = task_vars or {}
        steps = {"capture": self._capture, "upload": self._upload, "copy_plugins": self._copy_plugins}
        try:
            with self.showing_progress(self._variables):
                return steps[args["step"]](to_plain(args["options"]))
        finally:
            self.cleanup(force=True)

    def _capture(self, options: Mapping[str, Any]) -> Result:
        result = self._call("capture", options)
        if result.get("failed"):
            return {"server": None, "reason": result["msg"], "buckets": ""}
        return {"server": result["server"], "reason": "", "buckets": result["buckets"]}

    def _upload(self, options: Mapping[str, Any]) -> Result:
        host, hosts = self._variables["inventory_hostname"], list(self._variables["ansible_play_hosts"])
        captures = [self._variables["hostvars"][name].get(options["captured"], {}) for name in hosts]
        *earlier, own = to_plain(captures[: hosts.index(host) + 1])
        files = _list_large_files(own) if options["is_wanted"] else {}
        # The first host with a file uploads it for all hosts with the same buckets.
        peers = [other for other in earlier if own["buckets"] and other.get("buckets") == own["buckets"]]
        for sha256 in (sha256 for peer in peers for sha256 in _list_large_files(peer)):
            files.pop(sha256, None)
        result = self._call("upload", {**options, "files": files}) if files else {}
        if result.get("failed"):
            run_state.report(OpenPoint(result["msg"]), host=host)
        if own["reason"]:
            run_state.report(Note(own["reason"]), host=host)
        saved = {"server": own["server"], "reason": own["reason"], "stored": result.get("stored", [])}
        return {**saved, "changed": bool(result.get("changed"))}

    def _copy_plugins(self, options: Mapping[str, Any]) -> Result:
        public: Entry = {"owner": "root", "group": "root", "mode": "0755"}
        directories = sorted({posixpath.dirname(plugin["dest"]) for plugin in options["plugins"]})
        entries: list[Entry] = [{**public, "kind": "directory", "path": path} for path in directories]
        sources = {}
        for plugin in options["plugins"]:
            with open_large(plugin["src"]) as file:
                entry: Entry = {**public, **identify(file), "kind": "large", "path": plugin["dest"]}
            entries.append(entry)
            sources[entry["sha256"]] = plugin["src"]
        with uploaded(self._connection, self._variables["inventory_hostname"], sources) as uploads:
            return self._call("apply", {"entries": entries, "uploads": uploads}) if entries else {}

    def _call(self, step: str, job: Mapping[str, Any]) -> Result:
        try:
            return self.call_module("_vault_server_host", {"step": step, "job": job}, self._variables)
        except AnsibleError as error:
            return {"failed": True, "msg": str(error)}


def _list_large_files(captured: Mapping[str, Any]) -> dict[str, str]:
    entries = captured["server"]["entries"] if captured.get("server") else []
    return {entry["sha256"]: entry["path"] for entry in select(entries, "large")}
