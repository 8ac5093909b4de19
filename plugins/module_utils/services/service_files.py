# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that a service can read the files that its configuration names. Source: systemd.exec(5).

Root can read files that the service cannot, so a child process takes the service's user and capabilities.
"""

from __future__ import annotations

import ctypes
import os
import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, Optional

from ..base.errors import ServiceError
from ..base.host.user import find_user

_FILE_OPTIONS = ("ca_cert", "cert_auth_public_key", "cert_auth_private_key", "token_file")
_HIDDEN = {"ProtectHome": ("/home", "/root", "/run/user"), "PrivateTmp": ("/tmp", "/var/tmp")}  # noqa: S108
_NOBODY = 65534
_CAPABILITY_VERSION_3 = 0x20080522


def check_service_files(unit_file: Path, unit: str, config: Mapping[str, Any]) -> str:
    """Return the service's user. Raise ServiceError if the service would be denied a file that exists.

    Args:
        unit_file: path of the service's unit. If the unit has a drop-in, which can grant access, nothing is checked.
        unit: the new content of the unit.
    """
    settings = dict(re.findall(r"(?m)^(\w+)=(.*)$", unit))
    user = settings.get("User") or "root"
    if any(Path(f"{unit_file}.d").glob("*.conf")) or os.geteuid() != 0:
        return user
    is_restricted = user != "root" or not re.search("CAP_DAC_|~", settings.get("CapabilityBoundingSet", "~"))
    problems = []
    for option, path in dict.fromkeys(find_paths(config)):
        start = f"{unit_file.name} cannot read {path} (option {option}):"
        if hidden := find_hidden(path, settings):
            problems.append(f"{start} {hidden}. Use another directory, such as /etc/custodes.")
        elif is_restricted and (denied := _find_denied_as(user, path)):
            problems.append(f"{start} {_explain(user, denied)}")
    if problems:
        raise ServiceError(f"{' '.join(problems)} Nothing was changed.")
    return user


def find_paths(config: Any) -> Iterator[tuple[str, str]]:
    """Yield each option that names a file or the directory of a store, with its absolute path."""
    if isinstance(config, Mapping):
        paths = {name: config.get(name) for name in _FILE_OPTIONS}
        if config.get("token_path"):
            paths["token_file"] = os.path.join(str(config["token_path"]), str(paths["token_file"] or ".vault-token"))
        if config.get("type") == "filesystem" and isinstance(config.get("path"), str):
            # The role gives the directory to the service, but does not change its parents.
            paths["path"] = os.path.join(os.path.dirname(config["path"].rstrip("/")), "")
        yield from ((name, path) for name, path in paths.items() if isinstance(path, str) and os.path.isabs(path))
        config = list(config.values())
    for item in config if isinstance(config, list) else ():
        yield from find_paths(item)


def find_hidden(path: str, settings: Mapping[str, str]) -> Optional[str]:
    """Return which of a unit's settings hides a path, as a clause, or None."""
    for name, directories in _HIDDEN.items():
        for directory in directories if settings.get(name) in ("yes", "true") else ():
            if any(Path(one).is_relative_to(directory) for one in (path, os.path.realpath(path))):
                return f"{name}=yes hides {directory} from the service"
    return None


def _find_denied_as(user: str, path: str) -> str:
    """Return the file or directory that denies this user the path, or an empty string."""
    # Root resolves the links, because the user may be unable to.
    steps = [(str(parent), os.X_OK) for one in (path, os.path.realpath(path)) for parent in reversed(Path(one).parents)]
    steps.append((path, os.X_OK if os.path.isdir(path) else os.R_OK))
    steps = [(name, mode) for name, mode in steps if os.path.exists(name)]
    child = os.fork()
    if child == 0:
        number = 0
        try:
            _become(user)
            number = next((number for number, step in enumerate(steps[:255], 1) if not os.access(*step)), 0)
        finally:
            os._exit(number)
    number = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    return steps[number - 1][0] if number > 0 else ""


def _become(user: str) -> None:
    """Take the user's IDs, without capabilities. A user that does not exist yet will own nothing and have no groups."""
    account = find_user(user)
    uid, gid = (account.pw_uid, account.pw_gid) if account else (_NOBODY, _NOBODY)
    os.setgroups(os.getgrouplist(user, gid) if account else [])
    os.setgid(gid)
    os.setuid(uid)
    ctypes.CDLL(None).capset((ctypes.c_uint32 * 2)(_CAPABILITY_VERSION_3, 0), (ctypes.c_uint32 * 6)())


def _explain(user: str, denied: str) -> str:
    status = os.stat(denied)
    who = "root without capabilities" if user == "root" else user
    create = "" if find_user(user) else f" Create the user first: useradd --system --user-group {user}."
    return (
        f"Permission denied for the user {who} at {denied} (owner {status.st_uid}, group {status.st_gid}, mode "
        f"{status.st_mode & 0o7777:04o}). Give that user access, or use a copy in another directory.{create}"
    )
