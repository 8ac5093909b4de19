# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the steps of prove_log_pipeline through the connection of a task. See `logs.proof.steps.Hosts`."""

from __future__ import annotations

import os
import tempfile
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError

from ...module_utils.base.errors import LogsError
from ...module_utils.base.hiding.redaction import Redactor
from ...module_utils.logs.backends.options import BACKEND_SPEC
from ...module_utils.logs.proof import host as proof_host
from ..ansible_core import to_plain
from ..door.in_process import validate_options
from ..hosts import transfers
from ..hosts.uploads import uploaded
from .searches import search_marker_here

Json = dict[str, Any]


@dataclass
class TaskHosts:
    """The host of the task, or the one that it is delegated to.

    Attributes:
        call: runs a function there, as `Task.call` does.
        name: the host of the pipeline, for messages.
        searches_here: whether the controller searches the backends itself.
    """

    call: Callable[[str, Json], Mapping[str, Any]]
    connection: Any
    name: str
    marker_options: Json
    searches_here: bool

    def log_marker(self) -> Json:
        """See `Hosts`."""
        result = self._call("logs.tasks.write_marker", self.marker_options)
        return {name: result[name] for name in ("marker", "time", "lossy_outputs", "inputs") if name in result}

    def find_marker(self, options: Json) -> Json:
        """See `Hosts`."""
        given = {name: value for name, value in options.items() if value is not None}
        return search_marker_here(given) if self.searches_here else self._attempt("logs.tasks.find_marker", given)

    def count(self, request: Json) -> Json:
        """See `Hosts`."""
        return self._call("logs.proof.host.count", request)

    def compare(self, request: Json, files: Mapping[str, str]) -> Json:
        """See `Hosts`. The files are deleted."""
        try:
            with uploaded(self.connection, self.name, files) as paths:
                return dict(self._call("logs.proof.host.compare", {**request, "files": paths})["accounts"])
        except AnsibleError as error:
            raise LogsError(f"Cannot copy the list of a backend's lines to the host: {error}") from error
        finally:
            for path in files.values():
                # Not through base/: these are the temporary files of this run.
                Path(path).unlink()

    def discard(self, request: Json) -> None:
        """Run `host.discard`. If that fails, a later account deletes the notes."""
        self._attempt("logs.proof.host.discard", request)

    def search(self, backend: Json, request: Json) -> Json:
        """See `Hosts`."""
        checked = validate_options("the search", BACKEND_SPEC, backend)
        # Not through base/: this creates a private file with a random name.
        handle, keys = tempfile.mkstemp(prefix="custodes-account-")
        os.close(handle)
        try:
            if self.searches_here:
                return {**proof_host.write_keys(checked, request, keys), "keys": keys}
            answer = self.fetch_result("logs.proof.host.search", {"backend": checked, "request": request}, keys)
            return {**answer, "keys": keys}
        except LogsError as error:
            # Not through base/: this is the temporary file of this run.
            Path(keys).unlink()
            raise LogsError(Redactor(checked).text(str(error))) from None

    def fetch_result(self, function: str, arguments: Json, dest: str) -> Json:
        """Return the answer of a function in proof/host.py, and fill the empty file `dest`. Raises LogsError."""
        try:
            with uploaded(self.connection, self.name, {"result": dest}) as paths:
                result = self._call(function, {**arguments, "result_file": paths["result"]})
                transfers.fetch(self.connection, self.name, paths["result"], dest)
        except AnsibleError as error:
            raise LogsError(f"Cannot get the result from the host: {error}") from error
        return dict(result["answer"])

    def _attempt(self, function: str, arguments: Json) -> Json:
        try:
            return dict(to_plain(self.call(function, arguments)))
        except AnsibleError as error:
            return {"failed": True, "msg": f"Cannot run a module on the host: {error}"}

    def _call(self, function: str, arguments: Json) -> Json:
        result = self._attempt(function, arguments)
        if result.get("failed"):
            output = str(result.get("module_stderr") or result.get("module_stdout") or "").strip()[-1000:]
            raise LogsError(f"{result.get('msg')} {output}".strip())
        return result
