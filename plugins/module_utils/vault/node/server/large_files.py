# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Identify a program or a plugin by its checksum and its processor. Source of the header: elf(5)."""

from __future__ import annotations

import os
from typing import IO

from ...streams import hash_chunks, iter_chunks, open_large
from .saved import Entry

ELF = b"\x7fELF"
CAPABILITIES = "security.capability"
CHECKSUMS = "/run/custodes-checksums.json"
"""The known checksums, by `name_version`."""
_MACHINES = {3: "i686", 21: "ppc64le", 22: "s390x", 40: "armv7l", 62: "x86_64", 183: "aarch64", 243: "riscv64"}


def is_compiled(path: str) -> bool:
    """Return whether a file is a program or a library. Raises OSError."""
    with open_large(os.path.realpath(path)) as file:
        return file.read(len(ELF)) == ELF


def identify(file: IO[bytes], known_sha256: str = "") -> Entry:
    """Return the checksum, the size, and the processor as ``uname -m`` names it. Raises OSError."""
    header, machine = file.read(20), ""
    if header.startswith(ELF):
        number = int.from_bytes(header[18:], "big" if header[5:6] == b"\2" else "little")
        machine = _MACHINES.get(number, f"ELF machine {number}")
    sha256 = known_sha256 or hash_chunks(iter_chunks(file))
    return {"sha256": sha256, "size": os.fstat(file.fileno()).st_size, "machine": machine}


def name_version(status: os.stat_result) -> str:
    """Return a text that changes with each change of a file."""
    return f"{status.st_dev} {status.st_ino} {status.st_size} {status.st_ctime_ns}"
