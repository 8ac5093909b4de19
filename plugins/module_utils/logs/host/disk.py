# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that the host's file systems have room for everything that Fluent Bit may write.

On a full file system, Fluent Bit 5.1.1 discards new lines for every output, and counts none of them.

Outputs that wait for the same chunk share its file. Their limits still add up, because they can wait for different
chunks, such as the chunks that only one backend refuses.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from fnmatch import fnmatchcase
from typing import Any, NamedTuple, Optional

from ...base.errors import LogsError
from ...report.risks import Risk
from ..config import fluent_bit, local_file
from ..config.queues import CHUNK_BYTES, MAX_WAITING_CHUNKS, parse_size

MAX_RESERVE_BYTES = 1_000_000_000
"""A tenth of a file system stays free for the read positions and for other programs, but at most this many bytes."""
RESERVE_INODES = 100
MIN_CHUNK_BYTES = 4096


class Claim(NamedTuple):
    """The most that Fluent Bit writes for one purpose. `pattern` matches the names of those files in `directory`."""

    purpose: str
    directory: str
    pattern: str
    size: int
    inodes: int


def list_claims(sections: Mapping[str, Any]) -> Iterator[Claim]:
    """Return the limits in the result of fluent_bit.build_sections(). Raises LogsError."""
    storage = str(sections["service"]["storage.path"])
    if "storage.rejected.limit" in sections["service"]:
        rejected = f"{storage}/{sections['service']['storage.rejected.path']}"
        yield _claim_chunks("the dead letters", rejected, "*", sections["service"]["storage.rejected.limit"])
    for output in sections["outputs"]:
        name = output.get("alias", output["name"])
        if "storage.total_limit_size" in output:
            yield _claim_chunks(f"the {name} queue", storage, "*.flb", output["storage.total_limit_size"])
        if "store_dir" in output and "store_dir_limit_size" in output:
            yield _claim_chunks(f"the {name} uploads", output["store_dir"], "*", output["store_dir_limit_size"])
        if "rotate_max_size" in output:
            # Fluent Bit rotates the file after the chunk that exceeds the limit.
            file_bytes = _parse_size(output["rotate_max_size"]) + CHUNK_BYTES
            size = local_file.count_full_files(output) * file_bytes
            inodes = int(output["rotate_max_files"]) + 1
            yield Claim(f"the {name} files", output["path"], f"{output['file']}*", size, inodes)


def _claim_chunks(purpose: str, directory: str, pattern: str, limit: Any) -> Claim:
    size = _parse_size(limit)
    inodes = min(size // MIN_CHUNK_BYTES, MAX_WAITING_CHUNKS + size // CHUNK_BYTES)
    return Claim(purpose, directory, pattern, size, inodes)


def _parse_size(value: Any) -> int:
    if (size := parse_size(str(value).lstrip("-"))) is None:
        raise LogsError(f"Cannot check the free disk space: {value!r:.40} is not a size. Nothing was changed.")
    return size


def problems(sections: Mapping[str, Any], root: str) -> list[str]:
    """Return one message for each shortage of space or inodes. `root` is used as "/". Raises LogsError."""
    claims_by_device: dict[int, list[Claim]] = {}
    try:
        for claim in list_claims(sections):
            directory = os.path.abspath(os.path.join(root, claim.directory.lstrip("/")))
            device = os.stat(_find_existing(directory)).st_dev
            claims_by_device.setdefault(device, []).append(claim._replace(directory=directory))
        return [message for device, claims in claims_by_device.items() for message in _check(device, claims)]
    except OSError as error:
        return [f"Cannot check the free disk space of {error.filename}: {error.strerror}."]


def fit_local_copy(options: Mapping[str, Any], root: Optional[str]) -> tuple[dict[str, Any], list[Risk]]:
    """Return the options with a smaller local copy and its risk, if only that copy fits the disk. Raises LogsError.

    Args:
        options: as for fluent_bit.build_sections().
        root: the directory that is used as "/". None if the files are on other hosts.
    """
    spec = options["local_file"]
    if root is None or not problems(fluent_bit.build_sections(options), root):
        return dict(options), []
    for smaller in ({"archives": local_file.MIN_ARCHIVES}, {"is_plain": True}):
        fitted = {**options, "local_file": {**spec, **smaller}}
        if not problems(fluent_bit.build_sections(fitted), root):
            text = f"{spec['path']} has no room for a full local copy, so it may lack lines that a full queue drops."
            return fitted, [Risk("small_local_copy", text)]
    return dict(options), []


def _find_existing(directory: str) -> str:
    while not os.path.isdir(directory):
        directory = os.path.dirname(directory)
    return directory


def _check(device: int, claims: Sequence[Claim]) -> Iterator[str]:
    directory = _find_existing(claims[0].directory)
    # Count Fluent Bit's own files as available. Otherwise, the queue of an outage would block every change.
    used = _measure_files(device, claims)
    status = os.statvfs(directory)
    free, reserve = status.f_bavail * status.f_frsize, min(status.f_blocks * status.f_frsize // 10, MAX_RESERVE_BYTES)
    needed = sum(claim.size for claim in claims)
    if needed > free + sum(used) - reserve:
        parts = ", ".join(f"{claim.size} for {claim.purpose}" for claim in claims)
        yield (
            f"Fluent Bit may write {needed} bytes ({parts}), but the file system of {directory} has room for "
            f"{max(free + sum(used) - reserve, 0)} ({free} free, plus {sum(used)} that Fluent Bit already uses, minus "
            f"a reserve of {reserve}). On a full disk, Fluent Bit loses lines. Free some space, use another file "
            "system, or lower queue_max_bytes, dead_letter_max_bytes, or max_bytes of the local file."
        )
    needed = sum(claim.inodes for claim in claims) + RESERVE_INODES
    # A file system without an inode limit, such as Btrfs, reports 0 inodes.
    if status.f_files and needed > status.f_favail + len(used):
        yield (
            f"Fluent Bit may create {needed} files, but the file system of {directory} has inodes for "
            f"{status.f_favail + len(used)}. Without free inodes, Fluent Bit loses lines. Remove unused files, or use "
            "another file system."
        )


def _measure_files(device: int, claims: Sequence[Claim]) -> list[int]:
    """Return the allocated bytes of each existing file that belongs to one of the claims."""
    sizes = {}
    for top, pattern in {(claim.directory, claim.pattern) for claim in claims}:
        for directory, _subdirectories, names in os.walk(top):
            for name in (name for name in names if fnmatchcase(name, pattern)):
                # Fluent Bit removes chunks while this runs.
                with suppress(FileNotFoundError):
                    status = os.lstat(os.path.join(directory, name))
                    if status.st_dev == device:
                        sizes[status.st_ino] = status.st_blocks * 512
    return list(sizes.values())
