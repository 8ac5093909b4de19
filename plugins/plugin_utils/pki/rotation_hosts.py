# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a root rotation on one host."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import asdict
from enum import Enum
from typing import Any, NoReturn

from ...module_utils.base.errors import CaError
from ...module_utils.pki.rotation import hosts
from ...module_utils.pki.rotation.ca_files import CaFiles
from ...module_utils.pki.rotation.scopes import build_scope
from ...module_utils.pki.rotation.settings import HostSettings
from ...module_utils.pki.rotation.state import Host, Rotation
from ...module_utils.pki.users.found import Found
from ...module_utils.report.model import Note
from .. import run_state
from ..ansible_core import to_plain

Result = dict[str, Any]


class Step(Enum):
    """A change to a host, by its name in the plays."""

    TRUST = "trust"
    UPDATE = "update_files"
    RENEW = "reissue"
    REMOVE = "remove_root"


_RETRY = "The remaining hosts were not changed. Fix the cause, and run the playbook again."
_ADVICE = {
    Step.TRUST: _RETRY,
    Step.UPDATE: f"The CA signs with the new root, so pause automatic renewals. {_RETRY}",
    Step.RENEW: (
        "The remaining hosts keep their certificates. The CA signs with the new root, so pause automatic renewals. "
        "Let the renewal install the new chain, and keep each certificate's names, usages, key type and readers. "
        "Then run the playbook again."
    ),
    Step.REMOVE: f"The old root can no longer sign. {_RETRY}",
}


def load_host(name: str, registered: Mapping[str, Any]) -> Host:
    """Return a host from the registered result of its search."""
    return Host(name, HostSettings(**to_plain(registered["settings"])), Found.from_dict(to_plain(registered["found"])))


class HostSteps:
    """`call` runs a function on the host with its arguments. Each method raises CustodesError."""

    def __init__(self, rotation: Rotation, name: str, call: Callable[[str, Mapping[str, Any]], Result]) -> None:
        self._rotation, self._name, self._call = rotation, name, call

    def search(self, settings: HostSettings) -> Result:
        """Find the files and the listeners."""
        answer = self._call("pki.users.tasks.search_host", hosts.build_search(self._rotation, self._name, settings))
        try:
            found = Found.from_dict(answer["found"])
        except (ValueError, LookupError, TypeError) as error:
            raise CaError(f"The search of {self._name} returned an invalid answer: {error!s:.200}.") from error
        hosts.check_host(Host(self._name, settings, found), has_openssl=bool(answer.get("has_openssl")))
        return {"found": found.to_dict(), "settings": asdict(settings)}

    def record(self, host: Host, step: Step) -> Result:
        """Record what works on the host, and save its files."""
        self._call("pki.users.tasks.record_host", {"scope": self._build_scope(host, step)})
        return {}

    def follow(self, host: Host, step: Step, *, check_mode: bool) -> Result:
        """Update the host's other CA files, reload their services, compare, and verify its trust store."""
        rotation, removes_old = self._rotation, step is Step.REMOVE
        changes = CaFiles(rotation, host).build_request(removes_old=removes_old)
        request = {"changes": changes, "scope": self._build_scope(host, step), "bundle": host.bundle}
        answer = self._call("pki.users.tasks.update_ca_files", {**request, "wait": rotation.settings.wait})
        if check_mode:
            return {"changed": bool(answer.get("changed"))}
        if step is Step.RENEW and answer.get("edited"):
            paths = ", ".join(map(str, answer["edited"]))
            note = Note(f"The renewal has dropped CAs from {paths}. The run has put them back.")
            run_state.report(note, host=self._name)
        old = rotation.old_roots if hosts.needs_old_root(rotation) and not removes_old else []
        hosts.verify_trust(rotation, self._name, str(answer.get("bundle_text")), [*old, rotation.new_root])
        return {"changed": bool(answer.get("changed")), "is_removed" if removes_old else "is_verified": True}

    def keep(self, host: Host, step: Step) -> Result:
        """Delete the saved files of a step that has passed."""
        self._call("pki.users.tasks.discard_record", {"scope": self._build_scope(host, step)})
        if step is Step.RENEW:
            hosts.record_reissue(self._rotation, self._name, is_done=True)
        return {}

    def undo(self, host: Host, step: Step, cause: str) -> NoReturn:
        """Undo a step that has failed, and stop the run."""
        if step is Step.RENEW:
            hosts.record_reissue(self._rotation, self._name, is_done=False)
        request = {"scope": self._build_scope(host, step), "wait": self._rotation.settings.wait}
        outcome = self._call("pki.users.tasks.undo_step", request)["outcome"]
        sentences = [f"The run has stopped at {self._name}.", cause, outcome, _ADVICE[step]]
        raise CaError(" ".join(filter(None, sentences)))

    def _build_scope(self, host: Host, step: Step) -> dict[str, Any]:
        return asdict(build_scope(self._rotation, host, renews=step is Step.RENEW))
