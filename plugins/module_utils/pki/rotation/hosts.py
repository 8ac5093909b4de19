# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide the work of each host, and check its answers."""

from __future__ import annotations

import base64
import hashlib
from collections.abc import Container, Sequence
from typing import Any

from ...base.errors import CaError
from ...formats.pem import to_der
from ..chain import verify_chain
from .ca_files import name_old_root
from .family import is_expired, parse
from .roots import read_text, write_text
from .servers import bundle_of_host, list_broken
from .settings import HostSettings
from .state import Host, Rotation, select_port_patterns
from .users import Handling, Kind, list_host_users

WATCH_SECONDS = 2.0


def build_search(rotation: Rotation, name: str, settings: HostSettings) -> dict[str, Any]:
    """Return the arguments of `users.tasks.search_host`."""
    subjects = [parse(root).subject.public_bytes() for root in (*rotation.old_roots, rotation.new_root) if root]
    patterns = [*rotation.settings.files, *settings.files]
    listed_paths = [pattern[pattern.index("/") :] for pattern in patterns if "/" in pattern]
    return {
        "directories": settings.directories,
        "paths": list(filter(None, [settings.bundle, *settings.managed_paths, *listed_paths])),
        "subjects": [base64.b64encode(subject).decode() for subject in subjects],
        "left_out": select_port_patterns(name, [*rotation.settings.leave_out, *settings.leave_out]),
        "watch_seconds": WATCH_SECONDS,
    }


def check_host(host: Host, *, has_openssl: bool) -> None:
    """Raise CaError if the roots of a host cannot be changed or verified."""
    if not has_openssl and not host.settings.has_own_role:
        raise CaError(
            f"Cannot run openssl on {host.name} to verify the roots. Nothing was changed. Check that openssl is "
            "installed and on PATH."
        )
    if not host.bundle:
        raise CaError(
            "Cannot find a system trust store of Debian, RHEL or SUSE on this host. Its roots were not changed. "
            "Install ca-certificates, or set ca_rotation_bundle to the file that contains all trusted roots."
        )


def require_answers(rotation: Rotation, answered: Container[str], work: str, state: str) -> None:
    """Raise CaError unless every host has done a step. Ansible goes on with the controller after a host has failed."""
    if missing := [host for host in rotation.hosts if host not in answered]:
        raise CaError(
            f"The playbook could not {work}: {', '.join(missing)}. {state} Fix the errors of these hosts, which are "
            "shown above, and run the playbook again, without --limit."
        )


def needs_old_root(rotation: Rotation) -> bool:
    """Return whether every host must get the old root. One that is being removed, or has expired, is not added."""
    return not (rotation.is_recovery or rotation.is_retiring or is_expired(rotation.old_roots[0]))


def plan_trust(rotation: Rotation, host: Host) -> dict[str, Any]:
    """Return the input of a host's trust role.

    `roots` and `final_roots` are those before and after the retirement. They replace the inventory's roots in `names`.
    """
    trusted = [pem for file in host.found.files if file.path == host.bundle for pem in file.certificates]
    new = {"name": host.settings.root_names.get(rotation.new_root, rotation.settings.new), "content": rotation.new_root}
    roots, final_roots, names = [new], [new], [new["name"], rotation.settings.new]
    if not rotation.is_recovery:
        old = {"name": name_old_root(rotation, host), "content": rotation.old_roots[0]}
        roots = [old, new] if needs_old_root(rotation) or old["content"] in trusted else [new]
        final_roots, names = [{**old, "state": "absent"}, new], [*names, old["name"], rotation.old_name]
    # During the retirement, only a host that was added later needs a change before the removal.
    is_needed = not (rotation.is_retiring and rotation.new_root in trusted)
    return {"is_needed": is_needed, "roots": roots, "final_roots": final_roots, "names": names}


def verify_trust(rotation: Rotation, host: str, bundle_text: str, required: Sequence[str]) -> None:
    """Keep a copy of a host's trust store. Raise CaError unless it has the required roots."""
    write_text(rotation.locate(f"{host}.bundle.pem"), bundle_text)
    bundle = bundle_of_host(rotation, host)
    reasons = [verify_chain([parse(root)], bundle).reason for root in required]
    if problems := [*filter(None, reasons), *bundle.problems]:
        raise CaError(f"The trust store of {host} lacks a root of the rotation. {' '.join(problems)}")


def needs_reissue(rotation: Rotation, host: Host) -> bool:
    """Return whether a host renews its certificates. A host may have certificates that no search sees."""
    is_recorded = read_text(rotation.locate(f"{host.name}.reissued")).strip() == _identify_new_root(rotation)
    if rotation.has_old_endpoints or not is_recorded or list_broken(rotation, host, host.found.listeners):
        return True
    users = list_host_users(rotation, host)
    return any(user.kind in (Kind.CERTIFICATE, Kind.LISTENER) and user.handling is Handling.HANDLED for user in users)


def record_reissue(rotation: Rotation, host: str, *, is_done: bool) -> None:
    """Let later runs skip or repeat the renewal of a host. Raises FileError."""
    write_text(rotation.locate(f"{host}.reissued"), f"{_identify_new_root(rotation)}\n" if is_done else "")


def _identify_new_root(rotation: Rotation) -> str:
    return hashlib.sha256(to_der(rotation.new_root)).hexdigest()
