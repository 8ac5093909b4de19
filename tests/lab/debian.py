# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Programs from Debian packages. The lab only unpacks them, because installing a package starts its server."""

from __future__ import annotations

import os
import shutil
import subprocess
import tempfile
from collections.abc import Mapping
from functools import cache
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.bubblewrap import find_obstacle

from .cache import cache_directory, locked
from .processes import LabError, UnavailableError


def debian_program(package: str, program: str, location: str = "usr/bin") -> Path:
    """Return the path of a program in this package, which is unpacked into the cache. In usr/bin, PATH comes first.

    Raises LabError with the installation command if both fail.
    """
    on_path = shutil.which(program) if location == "usr/bin" else None
    if on_path:
        return Path(on_path)
    directory = cache_directory() / f"debian-{package}"
    path = directory / location / program
    with locked("apt"):
        if not path.exists():
            _unpack(package, directory)
    if not path.exists():
        raise LabError(f"The Debian package {package} does not contain {location}/{program}.")
    return path


def install_programs(packages: Mapping[str, str], users: str) -> None:
    """As root, install the missing programs with their dependencies. Only use this for packages without a server.

    Args:
        packages: the packages of each program, separated by spaces.
        users: the parts of the lab that need the programs, for the error message.

    Raises LabError with the installation command.
    """
    missing = [name for program, names in packages.items() if not shutil.which(program) for name in names.split()]
    if not missing:
        return
    install = ["apt-get", "install", "--yes", "--no-install-recommends", *missing]
    with locked("apt"):
        problem = "this account is not root" if os.geteuid() else _run(["apt-get", "update"], "/") or _run(install, "/")
    if problem:
        raise (UnavailableError if os.geteuid() else LabError)(
            f"{users} need {', '.join(missing)}, and the lab cannot install them: {problem}. On Debian or Ubuntu: "
            f"sudo apt-get update && sudo {' '.join(install)}"
        )


@cache
def missing_sandbox() -> str:
    """Put bubblewrap on PATH. Return what this account needs for a restored node, or an empty string."""
    if os.geteuid() == 0:
        install_programs({"bwrap": "bubblewrap"}, "Restored nodes")
        return ""
    try:
        directory = debian_program("bubblewrap", "bwrap").parent
    except UnavailableError as error:
        return str(error)
    os.environ["PATH"] += f"{os.pathsep}{directory}"
    obstacle = find_obstacle()
    return obstacle and f"Restored nodes need a sandbox, but {obstacle}"


def _download(package: str, directory: str) -> str:
    """Return the error message, if any. The system's lists may be missing or outdated, and only root updates them."""
    if not _run(["apt-get", "download", package], directory):
        return ""
    lists = cache_directory() / "apt"
    (lists / "partial").mkdir(parents=True, exist_ok=True)
    apt = ["apt-get", "-o", f"Dir::State::Lists={lists}", "-o", f"Dir::Cache={lists}"]
    return _run([*apt, "update", "-qq"], directory) or _run([*apt, "download", package], directory)


def _unpack(package: str, directory: Path) -> None:
    if not shutil.which("apt-get"):
        raise UnavailableError(f"Without apt-get, install the programs of Debian's package {package} on PATH.")
    with tempfile.TemporaryDirectory(prefix="custodes-debian-") as name:
        # apt may download as its own user.
        Path(name).chmod(0o755)
        problem = _download(package, name)
        files = [str(file) for file in Path(name).glob("*.deb")]
        temp_path = Path(name, "unpacked")
        problem = problem or _run(["dpkg-deb", "-x", *files, str(temp_path)], name)
        if problem:
            raise LabError(
                f"Cannot download {package} from Debian: {problem}\nOn Debian or Ubuntu, install it with: "
                f"sudo apt-get update && sudo apt-get install --yes --no-install-recommends {package}"
            )
        shutil.rmtree(directory, ignore_errors=True)
        shutil.move(temp_path, directory)


def _run(command: list[str], directory: str) -> str:
    """Run a command. Return its error message if it fails, else an empty string."""
    try:
        result = subprocess.run(command, cwd=directory, capture_output=True, text=True, check=False)
    except OSError as error:
        return f"{command[0]}: {error.strerror}"
    return result.stderr.strip() or f"status {result.returncode}" if result.returncode else ""
