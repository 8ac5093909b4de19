# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Search the whole host once a day. The sweep only lists suspects; each scan checks them again, and reports them."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import suppress
from itertools import islice
from typing import NamedTuple, Optional

from ..base.disk.files import read_own_json, write_json
from ..base.errors import DetectionError, FileError
from ..proc.procfs import Proc
from .changes.baseline import Baseline
from .changes.inventory import Reader
from .changes.packages import RPM, Database
from .scanners import hiding, privileges

VERSION = 1
MAX_SUSPECTS = 2000
"""Maximum number of paths of each kind, because each scan checks them."""
MAX_AGE_SECONDS = 3 * 86400
MAX_VERIFY_SECONDS = 2 * 3600

_VERIFY = {"dpkg": ["/usr/bin/dpkg", "--verify"], "rpm": [RPM, "--verify", "--all", "--nodeps", "--noscripts"]}


class Sweep(NamedTuple):
    """The result of a sweep.

    Attributes:
        time, baseline: when the sweep ran and when its baseline was written, in seconds since the epoch.
        known: the paths that the first sweep found, and that had not changed since the baseline was written.
        privileged, modified: the other setuid files and files with capabilities, and the other modified packaged files.
        pids: the hidden processes.
        problems: a message for each part that is incomplete.
    """

    time: float = 0
    baseline: float = 0
    known: Optional[list[str]] = None
    privileged: list[str] = []  # noqa: RUF012 - never changed
    modified: list[str] = []  # noqa: RUF012
    pids: list[int] = []  # noqa: RUF012
    problems: list[str] = []  # noqa: RUF012

    def list_blind_spots(self, now: float, uptime: float) -> list[str]:
        """Return the problems. A host that was switched off has a day to catch up."""
        if self.time and now - self.time > MAX_AGE_SECONDS and uptime > 86400:
            return [
                *self.problems,
                "No sweep has finished for three days. Check: systemctl status custodes-sweep.service",
            ]
        return self.problems


def load(path: str, baseline: Optional[Baseline]) -> Sweep:
    """Return the last sweep, or an empty one if none has run since the baseline was written."""
    try:
        return _load(path, baseline)
    except DetectionError as error:
        return Sweep(problems=[str(error)])


def _load(path: str, baseline: Optional[Baseline]) -> Sweep:
    empty = Sweep(baseline.timestamp, baseline.timestamp) if baseline else Sweep()
    try:
        content = read_own_json(path)
        if (version := content.pop("version", 1)) > VERSION:
            raise DetectionError(
                f"{path} has format version {version!r:.20}; this agent reads up to {VERSION}. The file is unchanged. "
                "Install the release that wrote it."
            )
        sweep = Sweep(**content)
        is_valid = all(isinstance(item, str) for item in (*sweep.privileged, *sweep.modified, *sweep.problems))
        if is_valid and sweep.time >= 0 and min(sweep.pids, default=1) > 0:
            return sweep if baseline and sweep.baseline == baseline.timestamp else empty
    except FileNotFoundError:
        return empty
    except (FileError, TypeError):
        pass
    return empty._replace(problems=[f"{path} is damaged. Run: systemctl start custodes-sweep.service"])


def run(path: str, baseline: Baseline, reader: Reader, now: float) -> Sweep:
    """Sweep the host, and write the result to `path`. Raises FileError, DetectionError."""
    known = _load(path, baseline).known
    problems: list[str] = []
    found = privileges.walk(reader, "/"), _list_modified(reader.run_once(Database).kind, problems)
    privileged, modified = ([*islice(paths, MAX_SUSPECTS + 1)] for paths in found)
    if max(len(privileged), len(modified)) > MAX_SUSPECTS:
        problems.append(f"The sweep found more than {MAX_SUSPECTS} privileged or modified files, and stopped.")
    unchanged = {path for path in (*privileged, *modified) if not baseline.is_older_than(reader, path)}
    unchanged &= unchanged if known is None else set(known)
    proc = Proc(f"{reader.root}/proc")
    pids: list[str] = []
    try:
        pids = hiding.find_unlisted(proc, range(1, int(proc.read("sys/kernel/pid_max"))), proc.pids())
    except OSError as error:
        problems.append(f"The sweep cannot read {proc.root}: {error.strerror}.")
    privileged, modified = ([path for path in paths if path not in unchanged] for paths in (privileged, modified))
    sweep = Sweep(now, baseline.timestamp, sorted(unchanged), privileged, modified, list(map(int, pids)), problems)
    write_json(path, {"version": VERSION, **sweep._asdict()})
    return sweep


def _list_modified(kind: str, problems: list[str]) -> Iterator[str]:
    """Yield the packaged files whose content differs. Format reference: rpm(8), VERIFY OPTIONS, which dpkg copies."""
    import subprocess  # noqa: PLC0415 - a scan imports this module too

    if not kind:
        return
    environment = {"LC_ALL": "C", "PATH": "/usr/sbin:/usr/bin:/sbin:/bin"}
    try:
        # pylint: disable-next=ansible-bad-function
        result = subprocess.run(
            _VERIFY[kind], capture_output=True, timeout=MAX_VERIFY_SECONDS, env=environment, check=False
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        problems.append(f"The sweep cannot verify the packages with {kind}: {type(error).__name__}.")
        return
    # The exit code of rpm is the number of differences. dpkg stops at the first package whose checksums are malformed.
    if result.returncode and (not result.stdout or (kind == "dpkg" and result.returncode > 1)):
        problems.append(f"The sweep cannot verify all packages with {kind}: {os.fsdecode(result.stderr)!r:.200}")
    for line in os.fsdecode(result.stdout).split("\n"):
        flags, slash, name = line.partition(" /")
        # A second word marks a configuration file or documentation. The other excluded files change in normal use.
        is_data = name.startswith(("etc/", "var/", "run/")) or name.endswith((".pyc", ".cache", ".ids"))
        if slash and len(flags.split()) == 1 and flags[2:3] == "5" and not is_data:
            with suppress(OSError):
                yield os.path.join(os.path.realpath(f"/{os.path.dirname(name)}"), os.path.basename(name))
