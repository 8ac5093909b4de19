# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a root rotation on one host."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict
from typing import Any

from ...module_utils.base.errors import CaError
from ...module_utils.base.waiting import attempts
from ...module_utils.pki.rotation import hosts
from ...module_utils.pki.rotation.ca_files import CaFiles
from ...module_utils.pki.rotation.servers import POLL_SECONDS
from ...module_utils.pki.rotation.state import Host, HostSettings, Rotation
from ...module_utils.pki.users.found import Found
from ...module_utils.report.model import Note
from .. import run_state
from ..ansible_core import to_plain

Result = dict[str, Any]

_SEARCH, _UPDATE = "pki.users.tasks.search_host", "pki.users.tasks.update_ca_files"


def load_host(name: str, registered: Mapping[str, Any]) -> Host:
    """Return a host from the registered result of its search."""
    return Host(name, HostSettings(**to_plain(registered["settings"])), Found.from_dict(to_plain(registered["found"])))


class HostSteps:
    """`call` runs a function on the host with its arguments. Each method raises CustodesError."""

    def __init__(self, rotation: Rotation, name: str, call: Callable[[str, Mapping[str, Any]], Result]) -> None:
        self._rotation, self._name, self._call = rotation, name, call

    def search(self, settings: HostSettings, directories: Sequence[str]) -> Result:
        """Find the files and the listeners."""
        answer = self._call(_SEARCH, hosts.build_search(self._rotation, self._name, settings, directories))
        try:
            found = Found.from_dict(answer["found"])
        except (ValueError, LookupError, TypeError) as error:
            raise CaError(f"The search of {self._name} returned an invalid answer: {error!s:.200}.") from error
        hosts.check_host(Host(self._name, settings, found), has_openssl=bool(answer.get("has_openssl")))
        return {"found": found.to_dict(), "settings": asdict(settings)}

    def follow(self, host: Host, *, removes_old: bool, check_mode: bool) -> Result:
        """Update the host's other CA files, reload their services, and verify its trust store."""
        rotation = self._rotation
        answer = self._call(_UPDATE, CaFiles(rotation, host).build_request(removes_old=removes_old))
        if check_mode:
            return {"changed": bool(answer.get("changed"))}
        old = rotation.old_roots if hosts.needs_old_root(rotation) and not removes_old else []
        hosts.verify_trust(rotation, self._name, str(answer.get("bundle_text")), [*old, rotation.new_root])
        return {"changed": bool(answer.get("changed")), "is_verified": True}

    def confirm(self, host: Host) -> Result:
        """After the renewal, repair the CA files that it has replaced, and wait until the listeners serve again."""
        rotation = self._rotation
        request = CaFiles(rotation, host).build_request(removes_old=False)
        answer = self._call(_UPDATE, request) if request["edits"] else {}
        if answer.get("edited"):
            paths = ", ".join(map(str, answer["edited"]))
            note = Note(f"The renewal has dropped CAs from {paths}. The run has put them back.")
            run_state.report(note, host=self._name)
        found = Found()
        if hosts.list_pending_ports(rotation, host, found.listeners):
            for _attempt in attempts(rotation.settings.wait, POLL_SECONDS):
                found = Found.from_dict(self.search(host.settings, [])["found"])
                if not hosts.list_pending_ports(rotation, host, found.listeners):
                    break
        return {"changed": bool(answer.get("changed")), "listeners": found.to_dict()["listeners"]}
