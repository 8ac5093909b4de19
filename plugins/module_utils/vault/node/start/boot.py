# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find what a reboot takes from a server, although a restart would work. Sources: fstab(5) and tmpfiles.d(5)."""

from __future__ import annotations

import glob
import os
import re
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from ....base.host.commands import Runner, require
from ....base.host.systemd import Systemd
from ....base.untrusted import load_json
from ..server.saved import is_within
from ..server.surroundings import list_other_units
from .on_disk import UNIT_DIRECTORIES, NextStart

_SEAL_VARIABLE = re.compile(r"(?im)^((?:VAULT|BAO|AWS|AZURE|GOOGLE|GCP|OCI|ALICLOUD)\w+|\w+_PROXY)=")
_REQUIRING = ("Requires", "Requisite", "BindsTo")
_MOUNTS = {"filesystems": [{"target": str, "source": str, "fstype": str, "options": str}]}


class Problem(NamedTuple):
    """A sentence about the next boot. Unless it `is_certain`, something that the check cannot see may solve it."""

    text: str
    is_certain: bool = True


def iter_boot_problems(run: Runner, start: NextStart) -> Iterator[Problem]:
    """Yield the problems of the unit, of the needed files and of the data's mount. Raises as `NextStart`."""
    systemd, unit = Systemd(run), f"{start.service}.service"
    state = systemd.attempt("is-enabled", unit).stdout.strip()
    if state not in ("enabled", "alias") and not start.is_held:
        # Only another unit can start a static one.
        yield Problem(f"{unit} is {state or 'not enabled'}, so a boot does not start it.", state != "static")
    yield from _iter_target_problems(systemd, unit)
    yield from _iter_forgotten_variables(systemd, start)
    links = [path for directory in UNIT_DIRECTORIES for path in glob.glob(f"{directory}/{unit}.requires/*")]
    yield from _iter_unit_problems(systemd, start, [*start.list_words(*_REQUIRING), *map(os.path.basename, links)])
    helpers = list_other_units(systemd.find(unit))
    if start.has_preparation:
        helpers.append("ExecStartPre")
    needed = dict.fromkeys(start.list_needed_files(), True)
    # The server may be able to create the directory of a log.
    logs = [
        start.config.get_text("log_file"),
        *(one.get("file_path", "") for one in start.config.audit_devices.values()),
    ]
    for files, is_certain in ((logs, False), ([*start.list_runtime_files(), *start.list_stream_files()], True)):
        needed.update(dict.fromkeys(_iter_own_directories(start, files), is_certain))
    for path, is_certain in needed.items():
        if is_in_memory(run, path) and not _has_boot_rule(path):
            advice = f" Only {' or '.join(helpers)} could create it again." if helpers else ""
            yield Problem(f"A reboot deletes {path}, which is on a tmpfs.{advice}", is_certain and not helpers)
    if data := start.identity.data_path:
        yield from _iter_mount_problems(run, start, os.path.realpath(data))


def _iter_target_problems(systemd: Systemd, unit: str) -> Iterator[Problem]:
    """systemctl enables a unit also for a misspelled target."""
    links = [path for directory in UNIT_DIRECTORIES for path in glob.glob(f"{directory}/*.*.*/{unit}")]
    targets = sorted({Path(link).parent.stem for link in links})
    if targets and all(systemd.find(target).load_state == "not-found" for target in targets):
        yield Problem(f"{unit} is enabled only for {', '.join(targets)}, which does not exist.")


def _iter_forgotten_variables(systemd: Systemd, start: NextStart) -> Iterator[Problem]:
    """The second server gets the variables of systemctl set-environment, but a reboot forgets them."""
    names = _SEAL_VARIABLE.findall(systemd.read_environment())
    files = [*glob.glob("/etc/systemd/system.conf"), *glob.glob("/etc/systemd/system.conf.d/*.conf")] if names else []
    lasting = "".join(Path(file).read_text(errors="replace") for file in files)
    if lost := [name for name in names if name not in start.process.environment and f"{name}=" not in lasting]:
        yield Problem(f"A reboot forgets {', '.join(lost)}, from systemctl set-environment.", is_certain=False)


def _iter_own_directories(start: NextStart, files: list[str]) -> Iterator[str]:
    """Yield the directories of these files, unless a mount or the unit provides them."""
    for path in (os.path.dirname(file) for file in files if os.path.isabs(file)):
        real = os.path.realpath(path)
        is_managed = any(is_within(managed, real) for managed in start.managed_directories)
        if not (is_managed or os.path.ismount(real) or path.startswith(("/dev/", "/proc/")) or _has_boot_rule(real)):
            yield path


def _iter_unit_problems(systemd: Systemd, start: NextStart, names: list[str]) -> Iterator[Problem]:
    """The list of `names` grows by the services that they require."""
    for name in names:
        unit, subject = systemd.find(name), f"{start.service}.service requires {name}"
        if unit.load_state in ("not-found", "masked"):
            yield Problem(f"{subject}, which is missing or masked.")
        elif unit.result not in ("", "success") or unit.load_state in ("bad-setting", "error"):
            yield Problem(f"{subject}, which has failed.", is_certain=False)
        elif name.endswith(".service") and (unit.is_stale or unit.file_state == "transient"):
            yield Problem(f"{subject}, which is not on the disk as systemd has loaded it.", is_certain=False)
        if name in start.list_words("After") and f"{start.service}.service" in unit.list_words("After"):
            yield Problem(f"{subject}, and each of the two waits for the other.")
        commands = "\n".join(map(unit.get, ("ExecStartPre", "ExecStart", "ExecStartPost")))
        programs = re.findall(r"path=(/\S+) ; .* ; ignore_errors=no", commands)
        missing = [path for path in programs if not os.access(path, os.X_OK)]
        missing += [one.path for one in unit.list_environment_files() if not (one.is_optional or glob.glob(one.path))]
        if missing:
            # Otherwise the server's start does not wait for the result, or the unit has other files than this process.
            is_certain = unit.get("Type") in ("oneshot", "notify", "forking") and name in start.list_words("After")
            has_own_root = bool(unit.get("RootDirectory") or unit.get("RootImage"))
            yield Problem(f"{subject}, which cannot use {', '.join(missing)}.", is_certain and not has_own_root)
        names += [one for one in unit.list_words(*_REQUIRING) if one.endswith(".service") and one not in names]


def is_in_memory(run: Runner, path: str) -> bool:
    """Return whether a reboot deletes a file, which need not exist yet, or the link to it."""
    places = (
        {find_existing(os.path.dirname(path)), find_existing(path)} if os.path.islink(path) else {find_existing(path)}
    )
    return not {"tmpfs", "ramfs"}.isdisjoint(run(["stat", "-f", "-c", "%T", "--", *places]).stdout.split())


def find_existing(path: str) -> str:
    """Return the path, or its nearest parent that exists."""
    while path and not os.path.exists(path):
        path = os.path.dirname(path)
    return path or "."


def _has_boot_rule(path: str) -> bool:
    rules = [*glob.glob("/etc/tmpfiles.d/*.conf"), *glob.glob("/usr/lib/tmpfiles.d/*.conf")]
    words = {word.strip('"') for rule in rules for word in Path(rule).read_text(errors="replace").split()}
    return path in words


def _iter_mount_problems(run: Runner, start: NextStart, data: str) -> Iterator[Problem]:
    if is_in_memory(run, data):
        yield Problem(f"A reboot erases the data in {data}, which is on a tmpfs.")
        return
    findmnt = ["findmnt", "--json", "--list", "--output=TARGET,SOURCE,FSTYPE,OPTIONS"]
    mount = load_json(require(run, [*findmnt, "--target", find_existing(data)]), _MOUNTS)["filesystems"][-1]
    point = mount["target"]
    # Without a device for its UUID or label, an entry has no source.
    table = load_json(run([*findmnt, "--fstab", "--evaluate"]).stdout or "{}", _MOUNTS).get("filesystems") or []
    is_required = bool(start.list_words("RequiresMountsFor"))
    entries = {
        os.path.realpath(entry["target"]): entry.get("source") or ""
        for entry in table
        if "noauto" not in (options := entry.get("options") or "") or "automount" in options or is_required
    }
    for target in entries:
        if is_within(data, target) and not is_within(point, target):
            yield Problem(f"A boot mounts {target} over the data in {data}.")
    if point == "/":
        return
    if point in entries:
        source = entries[point].partition("[")[0]
        if not source or (source.startswith("/dev/") and not os.path.exists(source)):
            yield Problem(f"The device that /etc/fstab names for {point} does not exist, and the data is there.")
    elif not _has_mount_unit(run, start, point):
        # ZFS and the runtime of a container have their own lists of mounts.
        is_certain = mount["fstype"] != "zfs" and not os.path.exists("/run/systemd/container")
        yield Problem(f"The data is on {point}, which neither /etc/fstab nor a unit mounts at a boot.", is_certain)


def _has_mount_unit(run: Runner, start: NextStart, point: str) -> bool:
    name = require(run, ["systemd-escape", "--path", "--suffix=mount", point]).strip()
    # The generators' directory still has the unit of a line that was removed from /etc/fstab.
    if not any(os.path.isfile(f"{one}/{name}") for one in UNIT_DIRECTORIES if not one.startswith("/run/")):
        return False
    is_pulled_in = start.list_words("RequiresMountsFor") or name in " ".join(start.list_values("Requires"))
    return bool(is_pulled_in) or Systemd(run).attempt("is-enabled", name).stdout.strip() == "enabled"
