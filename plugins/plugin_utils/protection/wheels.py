# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Download the agent's locked Python packages on the controller, for hosts that reach no package index."""

from __future__ import annotations

import hashlib
import os
import shutil
import sys
import tempfile
import zipfile
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from importlib.util import find_spec
from pathlib import Path
from typing import cast

from ...module_utils.base.disk.files import explain, new_file
from ...module_utils.base.disk.paths import make_directory
from ...module_utils.base.errors import FileError
from ...module_utils.base.hiding.command_output import hide_in_output
from ...module_utils.base.host.commands import run_program
from ...module_utils.report.model import Note
from ...module_utils.vault.node.agent.environment import Python, normalize_name
from ...module_utils.vault.protection.settings import DEFAULT_LOCK, PackageSettings
from ...module_utils.vault.protection.work import HostPlan, Packages

_LOCKS = Path(__file__).parents[3] / "roles" / "vault_snapshot" / "files"
_PIP_OPTIONS = ("--quiet", "--disable-pip-version-check", "--no-input", "--retries=1", "--no-deps", "--require-hashes")


@dataclass
class Source:
    """Chooses where the hosts get their packages. If the controller cannot download them, pip on the host does."""

    uses_controller: bool
    check_mode: bool
    report: Callable[[Note], object]

    def plan(self, host: HostPlan, python: Python | None, settings: PackageSettings) -> Packages:
        """Return the part of a host's plan that installs the packages for the rest of that plan."""
        stores = host.list_stores()
        if not stores:
            return Packages()
        needs_optional = any(store.needs_optional_packages for store in stores)
        needs_log = bool(host.agent and host.agent.data_directory)
        with_pip = Packages(uses_pip=True, needs_optional=needs_optional, needs_log=needs_log)
        if settings.requirements != DEFAULT_LOCK or settings.wheels or python is None:
            return with_pip
        missing = list_missing(python, needs_optional=needs_optional, needs_log=needs_log)
        if not missing:
            return Packages()
        if not self.uses_controller:
            return with_pip
        if self.check_mode:
            return Packages(are_missing=True)
        try:
            return Packages(wheels=download(missing, python))
        except FileError as error:
            self.report(Note(f"{error} The hosts use their own package index instead."))
            self.uses_controller = False
            return with_pip


def list_missing(python: Python, *, needs_optional: bool, needs_log: bool = False) -> list[str]:
    """Return a requirement with its hashes for each package that a host lacks in the locked version."""
    locks = [DEFAULT_LOCK, "optional.lock"] if needs_optional else [DEFAULT_LOCK]
    if needs_log:
        locks.append("log.lock")
    pins = {name: pin for lock in locks for name, *pin in _read_lock(_LOCKS / lock, python)}
    return [
        f"{name}=={version} {hashes}"
        for name, (version, hashes) in sorted(pins.items())
        if python["packages"].get(name) != version
    ]


def _read_lock(file: Path, python: Python) -> Iterator[tuple[str, str, str]]:
    """Yield the name, the version and the hashes of each package. pip would apply the markers to the controller."""
    from packaging.requirements import Requirement  # noqa: PLC0415 - ansible-test lacks this dependency of Ansible

    host = {
        "python_full_version": python["version"],
        "python_version": ".".join(python["version"].split(".")[:2]),
        "implementation_name": "cpython",
        "platform_python_implementation": "CPython",
        "platform_machine": python["machine"],
        "sys_platform": "linux",
    }
    for line in file.read_text(encoding="utf-8").replace("\\\n", "").splitlines():
        text, option, hashes = line.partition("--hash=")
        if not option:
            continue
        requirement = Requirement(text)
        if requirement.marker is None or requirement.marker.evaluate(host):
            yield normalize_name(requirement.name), str(requirement.specifier).removeprefix("=="), option + hashes


def download(requirements: Sequence[str], python: Python) -> str:
    """Return the path of a ZIP file with the wheels for a host. Later runs reuse it. Raises FileError."""
    target = [f"--python-version={python['version']}", "--implementation=cp", "--only-binary=:all:"]
    target += [f"--platform={name}_{python['machine']}" for name in _list_platforms(python["glibc"])]
    return _download(requirements, target)


def advise_download(requirements: Sequence[str], python: Python) -> str:
    """Return the steps that let `download` succeed on a controller without a package index."""
    platforms = _list_platforms(python["glibc"])
    target = " ".join(f"--platform={name}_{python['machine']}" for name in (platforms[0], platforms[-1]))
    pins = " ".join(requirement.split()[0] for requirement in requirements)
    return (
        "On a machine with a package index, run `pip download -d wheels --no-deps --only-binary=:all: "
        f"--python-version={python['version']} {target} {pins}`. Copy that directory to the controller, which needs "
        "pip. Then run this again with PIP_NO_INDEX=1, and with the directory's full path in PIP_FIND_LINKS."
    )


def download_pure(version: str, directory: str = "") -> str:
    """Like `download`, for any machine with this version of Python. A `directory` of wheels replaces the index."""
    python = cast(Python, {"version": f"{version}.0", "machine": "", "packages": {}})
    requirements = list_missing(python, needs_optional=False)
    target = [f"--python-version={version}", "--implementation=py", "--platform=any", "--only-binary=:all:"]
    if directory:
        target += ["--no-index", f"--find-links={directory}"]
    return _download(requirements, target)


def _download(requirements: Sequence[str], target: Sequence[str]) -> str:
    cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "custodes", "wheels")
    bundle = cache / f"{hashlib.sha256(' '.join([*requirements, *target]).encode()).hexdigest()}.zip"
    if bundle.exists():
        return str(bundle)
    try:
        make_directory(cache)
        # Not through base/: pip writes to this private directory.
        with tempfile.TemporaryDirectory(prefix="custodes-") as directory:
            _run_pip(requirements, target, Path(directory))
            with new_file(bundle) as file, zipfile.ZipFile(file, "w") as archive:
                for wheel in sorted(Path(directory).glob("*.whl")):
                    archive.write(wheel, wheel.name)
    except OSError as error:
        raise FileError(f"Cannot keep the Python packages in {cache}: {explain(error)}.") from error
    return str(bundle)


def _list_platforms(glibc: str) -> list[str]:
    """Source: PEP 600 and PEP 656."""
    if not glibc:
        return ["musllinux_1_2", "musllinux_1_1"]
    newest = int(glibc.split(".")[1])
    return [*(f"manylinux_2_{minor}" for minor in range(newest, 16, -1)), "manylinux2014"]


def _run_pip(requirements: Sequence[str], target: Sequence[str], directory: Path) -> None:
    # pipx and uv install Ansible without pip.
    pip = [sys.executable, "-m", "pip"] if find_spec("pip") else [shutil.which("pip3") or ""]
    if not pip[0]:
        raise FileError("Cannot download the Python packages: the controller has no pip.")
    with new_file(directory / "requirements.txt", sync=False) as file:
        file.write("\n".join(requirements).encode())
    command = [*pip, "download", *_PIP_OPTIONS, *target, f"--dest={directory}", f"-r{directory}/requirements.txt"]
    finished = run_program(command)
    if finished.status:
        last_line = hide_in_output(finished.stderr).strip().rpartition("\n")[2]
        raise FileError(f"Cannot download the Python packages on the controller: {last_line}")
