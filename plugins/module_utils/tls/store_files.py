# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Bundle files: their options, owner, permissions and diff."""

from __future__ import annotations

import grp
import os
import pwd
from collections.abc import Mapping
from typing import Any, NamedTuple, Optional

from ..host.owned_files import Change, Content
from .errors import TlsError
from .roots import split_bundle

MAX_STORE_BYTES = 64 * 1024 * 1024
"""Maximum size of a bundle or keystore in bytes."""

HEADER = b"# Written by custodes.security_dr.trust_store, which replaces it whole.\n"


class BundleFile(NamedTuple):
    """A PEM file that contains the roots.

    Attributes:
        path: path of the file.
        system: whether the file also contains the system roots.
        mode: permissions.
        uid, gid: owner and group; if None, the existing owner or group is kept.
    """

    path: str
    system: bool = False
    mode: int = 0o644
    uid: Optional[int] = None
    gid: Optional[int] = None

    @classmethod
    def from_options(cls, options: Mapping[str, Any]) -> BundleFile:
        """Create a BundleFile from the options `path`, `system`, `mode`, `owner` and `group`. Raises TlsError."""
        path, owner, group, mode = (options[name] for name in ("path", "owner", "group", "mode"))
        try:
            # YAML parses 0644 as a number.
            permissions = mode if isinstance(mode, int) else int(str(mode), 8)
            uid = None if owner is None else pwd.getpwnam(owner).pw_uid
            gid = None if group is None else grp.getgrnam(group).gr_gid
        except ValueError as error:
            raise TlsError(
                f"The mode {mode!r:.40} of {path} is not an octal number. Use a mode such as '0644'."
            ) from error
        except KeyError as error:
            raise TlsError(f"The owner or group of {path} does not exist on this host: {error.args[0]}.") from error
        return cls(path, options["system"], permissions, uid, gid)


def inherit_permissions(data: bytes, before: Optional[Content]) -> Content:
    """Return the data with the owner and mode of the existing file. A new file is readable by all users."""
    if before:
        return before._replace(data=data)
    return Content(data, 0o644, os.geteuid(), os.getegid())


def format_for_diff(change: Change) -> tuple[str, str]:
    """Return the text of a PEM file before and after the change.

    The existing file may contain a private key or any other secret. Therefore, the diff shows only its certificates
    and the lines that the new file also contains.
    """
    before, after = (content.data if content else b"" for content in (change.before, change.after))
    certificates = b"".join(split_bundle(before, change.path).values())
    public_lines = {b"", *(HEADER + certificates + after).splitlines()}
    lines = before.splitlines()
    shown = [line + b"\n" for line in lines if line in public_lines]
    if len(shown) < len(lines):
        shown.append(b"# Lines that are not shown: %d\n" % (len(lines) - len(shown)))
    return b"".join(shown).decode(), after.decode()
