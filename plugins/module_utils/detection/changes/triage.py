# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tell the changes that packages and ordinary administration make from the changes that need attention."""

from __future__ import annotations

import os
import re
import stat
from collections.abc import Collection, Sequence
from contextlib import suppress
from typing import Optional

from ..findings import POSTPONED
from ..scanners import accounts
from ..scanners.signs import get_kind
from . import snap_units
from .inventory import MAX_FILE_BYTES, Inventory, Reader
from .items import Change
from .packages import INFO, Database, Verdict, list_names

SYSTEM_DIRECTORIES = ("/etc/", "/usr/", "/lib", "/bin/", "/sbin/", "/opt/", "/var/lib/polkit-1/")
_NEVER_HARMLESS_RULES = ("persistence.ld_preload", "persistence.uid0", "log.history")
_DEFENSE = (
    r"/(?:custodes|audit|r?syslog|systemd-journal|fluent|apparmor|fail2ban|firewalld|nftables|ufw|falco|osquery|wazuh)"
    r"[^/]*\.(?:service|timer|socket)\b|/(?:cron|at)\.allow\Z|/debug-shell|/pam\.d/(?:common-|system-auth)"
)
"""Paths whose loss or change weakens the host."""
_LEFTOVERS = {
    "dpkg": r"\.(?:dpkg-(?:new|old|dist|bak|tmp|remove|backup)|ucf-(?:new|old|dist))\Z",
    "rpm": r"\.rpm(?:new|save|orig)\Z",
}
_SYSTEMD_HELPERS = ("helper-enabled", "user-helper-enabled", "helper-masked", "user-helper-masked")
"""Directories in /var/lib/systemd in which deb-systemd-helper(1p) records the links that package scripts created."""

_OTHER_LINE = r"^[ \t]*(?![#;\s]|$|{})"
ACTIVE_CONTENT = {
    r"/logrotate\.": r"(?:pre|post)rotate|action|preremove|compresscmd|"
    r"include +(?!/etc/logrotate\.d$)|/bin|/etc/(?!logrotate)|/root",
    r"/apt/apt\.conf": r"invoke|pre-install|auto-?detect|::bin|#include|dir\b|hooks|"
    r"unauthenticated|insecure|\bdpkg\s*(?:{|::\s*options)|%[0-9a-f]{2}|/\*|[\w:-]\"+[\w:-]",
    r"/dpkg/dpkg\.cfg": r"invoke|status-logger|admindir|root|instdir",
    r"/udev/rules\.d/": r"\b(?:run|program|import|systemd_\w*wants)\b|\bmode\b.*[67]\"",
    r"/modprobe\.d/": r"^[ \t]*(?:(?:install|remove)\b(?![ \t]+\S+[ \t]+/(?:usr/)?bin/(?:true|false)$)|softdep|alias)",
    r"/sysctl\.": r"^[ \t-]*kernel[./](?:core_pattern|modprobe|hotplug|poweroff_cmd)|"
    r"^(?!-?net\.)[^#;=\n]*[*?\[]",
    r"/nsswitch\.conf\Z": _OTHER_LINE.format(
        r"\w+:(?:[ \t]+(?:files|systemd|db|dns|nis|compat|sss|resolve|my\w+|mdns\w*|\[[^]]*\]))*[ \t]*$"
    ),
    r"/pam\.d/common-session": _OTHER_LINE.format(
        r"session[ \t]+(?:\w+|\[[^]]*\])[ \t]+pam_(?:permit|deny|unix|umask|systemd|wtmpdb|lastlog2|sss|mkhomedir)\.so"
    ),
    r"/systemd/.*\.d/[^/]*\.conf\Z": _OTHER_LINE.format(
        r"\[|(?:Default)?(?:Limit|Timeout|Restart|Memory|CPU|IO|Tasks|Nice|OOM|After|Before|Description|StartLimit)\w*="
    ),
    r"/ssh/sshd_config": _OTHER_LINE.format(
        r"(?:Port|ListenAddress|AddressFamily|ClientAlive\w+|Max\w+|LoginGraceTime|Print\w+|X11\w+|Ciphers|MACs|"
        r"KexAlgorithms|UseDNS|UsePAM)\b|\w+[ \t]+(?:no|prohibit-password)$|Include /etc/ssh/sshd_config\.d/\*\.conf$|"
        r"Banner /etc/issue(?:\.net)?$|"
        r"AcceptEnv LANG LC_\*(?: COLORTERM NO_COLOR)?$|Subsystem\s+sftp\s+/usr/lib(?:exec)?/(?:open)?ssh/sftp-server$"
    ),
}
"""By path, the content that can run code or grant access. Administrators often edit the rest of these files."""


class Triage:
    """Explains the changes of one scan. If `trusts_packages` is false, the package database explains nothing."""

    def __init__(
        self,
        changes: Sequence[Change],
        inventory: Inventory,
        reader: Reader,
        packaged: Collection[str] = (),
        *,
        trusts_packages: bool,
    ) -> None:
        self._inventory, self._reader, self._packaged = inventory, reader, frozenset(packaged)
        self._database = reader.run_once(Database) if trusts_packages else None
        self._changes = {change.path: change for change in changes}
        self._files = {}
        for change in changes:
            if change.path.startswith(SYSTEM_DIRECTORIES) and change.item.kind in ("file", "link"):
                with suppress(OSError):
                    self._files[change.path] = reader.resolve_path(change.path) if change.after else change.path
        self._verdicts = self._database.look_up(set(self._files.values())) if self._database else {}

    def _get_verdict(self, change: Change) -> Verdict:
        return self._verdicts.get(self._files.get(change.path, ""), Verdict())

    def find_package(self, change: Change) -> str:
        """Return the package that made the change, or "". The checksums of dpkg do not cover the owner and the mode."""
        after, verdict = change.after, self._get_verdict(change)
        if after is None or after.rule in _NEVER_HARMLESS_RULES or not verdict.is_intact:
            return ""
        if after.rule == "persistence.setuid" and change.differences != ("content",):
            is_shipped = verdict.grants_privileges and not get_kind(change.path)
        elif change.before is not None:
            is_shipped = change.differences == ("content",)
        elif after.kind == "link":
            is_shipped = self._is_package_link(change.path, verdict.package)
        else:
            is_shipped = not (after.uid or after.mode & 0o7022)
        with suppress(OSError):
            # The file may have been replaced since the scan. A note means that the item has no hash of the whole file.
            if is_shipped and (after.note or self._reader.hash_whole_file(change.path, "sha256") == after.sha256):
                return verdict.package
        return ""

    def _is_package_link(self, link: str, package: str) -> bool:
        """Return whether the package contains the link, or one of its scripts created the link to enable a unit."""
        listed = self._list_package_files(package)
        return self._is_recorded_link(link) or any(os.fsencode(name) in listed for name in list_names(link))

    def _list_package_files(self, package: str) -> list[bytes]:
        if self._database is None:
            return []
        if content := self._database.read(f"{INFO}/{package}.list"):
            return content.split(b"\n")
        # The list of a package such as libpython3.11-minimal has the architecture in its name.
        with suppress(OSError):
            for name in os.listdir(self._reader.root + INFO):
                if name.startswith(f"{package}:") and name.endswith(".list"):
                    content += self._database.read(f"{INFO}/{name}")
        return content.split(b"\n")

    def _is_recorded_link(self, link: str) -> bool:
        name = link.removeprefix("/etc/systemd/system/").removeprefix("/etc/systemd/user/")
        records = (f"{self._reader.root}/var/lib/systemd/deb-systemd-{helper}/{name}" for helper in _SYSTEMD_HELPERS)
        return name != link and any(map(os.path.lexists, records))

    def explain(self, change: Change) -> str:
        """Return why a change is probably ordinary administration, or ""."""
        path, after = change.path, change.after
        if change.item.rule in _NEVER_HARMLESS_RULES:
            return ""
        if change.item.kind == "account":
            may_be_harmless = not change.before or path.endswith(accounts.ADMINISTRATOR)
            return "No password allows a login." if may_be_harmless and "password locked" in change.item.note else ""
        is_system = not self._reader.find_users(os.path.dirname(path)) and path.startswith(SYSTEM_DIRECTORIES)
        is_root_only = is_system and not self._reader.find_users(path)
        if is_system and self._database and self._database.is_busy():
            return POSTPONED
        if is_root_only and self._is_snap_refresh(change):
            return "snapd writes and removes such units when it refreshes a snap."
        if after is None:
            return self._explain_deletion(change)
        if change.before and change.differences == ("mode",) and not re.search(_DEFENSE, path):
            is_stricter = not (after.mode & ~change.before.mode or (after.mode ^ change.before.mode) & stat.S_ISVTX)
            return "The new mode only removes permissions." if is_stricter else ""
        if {"owner", "mode"} & set(change.differences) or after.rule == "persistence.setuid":
            return ""
        leftover = _LEFTOVERS.get(self._database.kind if self._database else "")
        if is_root_only and leftover and re.search(leftover, path):
            return "The package manager keeps such copies, and the system ignores them."
        if is_root_only and re.search(r"/\.[^/]+\.sw[m-p]\Z", path):
            return "It is the swap file of an editor, and the system ignores hidden files."
        if after.kind == "link":
            return self._explain_link(change) if is_root_only else ""
        template = self._inventory.items.get(f"/etc/skel/{os.path.basename(path)}")
        is_copy = template and (template.rule, template.sha256) == (after.rule, after.sha256)
        changed_template = self._changes.get(f"/etc/skel/{os.path.basename(path)}")
        if is_copy and (not changed_template or self.find_package(changed_template)):
            return "The file is a copy from /etc/skel."
        return (
            "The file has no setting that runs code or grants access."
            if is_root_only and self._is_passive(path)
            else ""
        )

    def _is_snap_refresh(self, change: Change) -> bool:
        """A new service of a snap runs new code as root, so only a change to an existing one counts."""
        path, before, after, differences = change
        if after is None:
            return snap_units.is_mount(path)
        if after.kind == "link":
            # snapd links each mount into the directories of its targets.
            unit = f"/etc/systemd/system/{os.path.basename(path)}"
            return after.note == unit and snap_units.has_mount_content(unit, self._read_snap_unit(unit))
        content = self._read_snap_unit(path)
        if before is None:
            return snap_units.has_mount_content(path, content)
        has_known_form = snap_units.has_mount_content(path, content) or snap_units.has_application_content(
            path, content
        )
        return differences == ("content",) and has_known_form

    def _read_snap_unit(self, path: str) -> Optional[bytes]:
        item = self._inventory.items.get(path)
        is_candidate = "snap" in path and item is not None and not item.uid and not item.mode & 0o022
        return self._reader.read_evidence(path) if is_candidate else None

    def _explain_deletion(self, change: Change) -> str:
        path = change.path
        if path.startswith(SYSTEM_DIRECTORIES):
            if re.search(_DEFENSE, path) or self._get_verdict(change).package:
                return ""
            if change.item.kind == "link" and "/systemd/" in path:
                return "The unit was unmasked." if change.item.note == "/dev/null" else "The unit was disabled."
            return "Its package was removed or no longer has it." if path in self._packaged and self._database else ""
        known = self._reader.run_once(accounts.read).accounts
        if path.startswith("/var/spool/cron/") and change.item.uid not in {account.uid for account in known}:
            return "The account no longer exists."
        is_home_gone = path.startswith("/home/") and not os.path.lexists(
            "/".join([self._reader.root, *path.split("/")[1:3]])
        )
        return "The home directory no longer exists." if is_home_gone else ""

    def _explain_link(self, change: Change) -> str:
        if not change.path.startswith(("/etc/systemd/", "/usr/lib/systemd/")):
            return ""
        if change.item.note == "/dev/null":
            return "" if re.search(_DEFENSE, change.path) else "The unit is masked."
        is_packaged = re.fullmatch(r"(?:/usr)?/lib/systemd/(?:system|user)/[^/]+", change.item.note)
        if is_packaged and not os.path.lexists(self._reader.root + change.item.note):
            return "The unit no longer exists, for example because its package was removed."
        name = re.sub(r"@.*\.", "@.", os.path.basename(change.path))
        is_same_unit = name in (os.path.basename(change.item.note), "default.target")
        is_enabled = is_same_unit and self._get_verdict(change).is_intact
        return "A unit of a package was enabled." if is_enabled and "debug-shell" not in name else ""

    def _is_passive(self, path: str) -> bool:
        pattern = next((content for place, content in ACTIVE_CONTENT.items() if re.search(place, path)), None)
        content = self._reader.read_evidence(path) if pattern and not re.search(r"/custodes", path) else None
        # An empty file replaces a file of the same name in /usr.
        if not pattern or not content or len(content) >= MAX_FILE_BYTES:
            return False
        # The programs differ in whether a backslash continues a comment, and in which characters end a line.
        text = os.fsdecode(content)
        return not re.search(f"(?im){pattern}|[\0-\x08\x0b-\x1f]", text + "\n" + text.replace("\\\n", ""))
