# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let logrotate rotate the audit file of a server, unless the operator's own configuration already does.

Vault refuses every request that it cannot log. After a rename, it keeps writing to the open file, and on SIGHUP it
creates the new one. It can therefore log at every moment, also if the signal is lost.
"""

from __future__ import annotations

import os
import re
import shlex
from typing import Any, NamedTuple

from ....base.disk import owned_files
from ....base.disk.files import explain
from ....base.disk.paths import make_directory
from ....base.errors import ConfigError, FileError
from ....logs.host import logrotate

KEPT_DAYS = 90

_PROGRAMS = ("/usr/sbin/logrotate", "/sbin/logrotate", "/usr/bin/logrotate", "/usr/local/sbin/logrotate")
_PLAIN_PATH = re.compile(r"[^\"'\\*?\[\]{}\n]+")
_STANZA = """\
# Managed by Ansible (role custodes.security_dr.vault_server). If another file of logrotate covers this log, the role
# removes this one.
"{path}" {{
    su {user} {user}
    daily
    rotate {days}
    missingok
    notifempty
    # Only a rename loses no entry, whatever the global options are. The server creates the new file.
    nocopy
    nocopytruncate
    nocreate
    nodateext
    noolddir
    # The server and the log shipper may still have the renamed file open.
    compress
    delaycompress
    postrotate
        if systemctl is-active --quiet {unit}; then systemctl kill --kill-who=main --signal=HUP {unit}; fi
    endscript
}}
"""


class AuditFile(NamedTuple):
    """The audit file at `path`, which the account `user` writes in the systemd unit `service`."""

    path: str
    user: str
    service: str


def render(file: AuditFile) -> str:
    """Return the configuration for logrotate. Raises ConfigError."""
    if not _PLAIN_PATH.fullmatch(file.path):
        raise ConfigError(
            f"Cannot rotate {file.path!r:.200}: logrotate would read its name as a pattern. The rotation was not "
            "changed. Add your own configuration for this file to logrotate."
        )
    unit = shlex.quote(f"{file.service}.service")
    return _STANZA.format(path=file.path, user=file.user, days=KEPT_DAYS, unit=unit)


def set_up(file: AuditFile, *, check_mode: bool, root: str = "") -> dict[str, Any]:
    """Write or remove the configuration, and return a module's result. `root` is used as "/". Raises CustodesError."""
    path = f"{root}{logrotate.DIRECTORY}/custodes-{file.service}-audit"
    others = logrotate.Configuration(root, ignored=path)
    others.include_directory()
    # logrotate refuses a second entry for a file.
    is_covered = any(rule.covers(root + file.path) for rule in others.rules)
    wanted = None if is_covered else owned_files.Content(render(file).encode(), 0o644)
    found = owned_files.read(path, logrotate.MAX_BYTES)
    has_changed = wanted != (found and owned_files.Content(found.data, found.mode))
    if has_changed and not check_mode:
        _write(path, wanted)
    has_program = any(os.path.exists(root + program) for program in _PROGRAMS)
    return {"changed": has_changed, "changes": [path] if has_changed else [], "has_program": has_program}


def _write(path: str, content: owned_files.Content | None) -> None:
    try:
        make_directory(os.path.dirname(path), 0o755)
    except OSError as error:
        raise FileError(f"Cannot write {path}: {explain(error)}. Fix the cause, and run this again.") from error
    owned_files.put(path, content)
