# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The changes of which a defect consists. Each has the methods `hide` and `repair`, which take the estate."""

from __future__ import annotations

import shlex
from dataclasses import dataclass, field

_SAVED = "/root/saved"


@dataclass(frozen=True)
class Scripts:
    """Two shell scripts on one host. `@HOST@` in a script stands for the address of that host."""

    host: str
    hiding: str
    repairing: str

    def hide(self, estate):
        self._run(estate, self.hiding)

    def repair(self, estate):
        self._run(estate, self.repairing)

    def _run(self, estate, script):
        for host, address in estate.addresses.items():
            script = script.replace(f"@{host}@", address)
        estate.machines.shell(self.host, script)


def stop(host, unit):
    return Scripts(host, f"systemctl stop {unit}", f"systemctl start {unit}")


def disable(host, unit):
    return Scripts(host, f"systemctl disable --now {unit}", f"systemctl enable --now {unit}")


def create(host, path, text="", *, then="true"):
    """Create a file. `then` is a script that runs after the change, and after the repair."""
    writing = f"mkdir -p $(dirname {path}); printf %s {shlex.quote(text)} > {path}"
    return Scripts(host, f"{writing}; {then}", f"rm -f {path}; {then}")


def alter(host, path, script, *, then="true"):
    """Save a file, and run a script that changes or deletes it."""
    saving = f"mkdir -p {_SAVED}; cp --archive --parents {path} {_SAVED}"
    restoring = f"cp --archive {_SAVED}{path} {path}"
    return Scripts(host, f"{saving}; {script}; {then}", f"{restoring}; {then}")


def edit(host, path, expression, *, then="true"):
    """Edit a file with sed. The change fails if the expression matches nothing."""
    editing = f"sed -i -E {shlex.quote(expression)} {path}"
    check = f"if cmp -s {path} {_SAVED}{path}; then echo {path} is unchanged >&2; exit 1; fi"
    return alter(host, path, f"{editing}; {check}", then=then)


@dataclass
class DamagedSnapshots:
    """The second half of each snapshot is overwritten with zeros."""

    _originals: dict[str, bytes] = field(default_factory=dict)

    def hide(self, estate):
        objects = estate.bucket.read_all()
        self._originals = {key: content for key, content in objects.items() if key.endswith(".snap")}
        for key, content in self._originals.items():
            first_half = content[: len(content) // 2]
            estate.bucket.write({key: first_half.ljust(len(content), b"\0")})

    def repair(self, estate):
        estate.bucket.write(self._originals)


@dataclass
class DeletedBucket:
    _originals: dict[str, bytes] = field(default_factory=dict)

    def hide(self, estate):
        self._originals = estate.bucket.read_all()
        estate.bucket.delete()

    def repair(self, estate):
        estate.bucket.create()
        estate.bucket.write(self._originals)
