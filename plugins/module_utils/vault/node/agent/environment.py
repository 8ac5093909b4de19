# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The agent's virtual environment on a host that has only the standard library, and reaches no package index.

Source of the layout: the Python Packaging User Guide, "Binary distribution format".
"""

from __future__ import annotations

import csv
import fcntl
import io
import os
import re
import zipfile
from contextlib import suppress
from pathlib import Path
from typing import TypedDict

from ....base.disk.directories import open_directory
from ....base.disk.files import explain
from ....base.disk.paths import remove_file, remove_tree, set_up_directory
from ....base.errors import ServiceError
from ....base.host.commands import Runner, require
from ....base.untrusted import load_json
from ....services.program import HOME

INTERPRETER = f"{HOME}/venv/bin/python"
SYSTEM_PYTHON = "/usr/bin/python3"
_DESCRIBE = """
import json, platform
print(json.dumps({"version": platform.python_version(), "machine": platform.machine(), "libc": platform.libc_ver()}))
"""


class Python(TypedDict):
    """The interpreter of the agent. `glibc` is empty for another C library. `packages` has the installed versions."""

    version: str
    machine: str
    glibc: str
    packages: dict[str, str]


def describe_python(python: str, run: Runner, home: str = HOME) -> Python | None:
    """Return the facts of the virtual environment, or of `python` if there is none. None if Python does not run."""
    installed = f"{home}/venv/bin/python"
    status, output, _errors = run([installed if os.path.exists(installed) else python, "-I", "-S", "-c", _DESCRIBE])
    if status:
        return None
    found = load_json(output.splitlines()[0])
    library, library_version = found["libc"]
    packages = dict(map(_split_name, _list_records(_get_site_packages(home, found["version"]))))
    glibc = library_version if library == "glibc" else ""
    return {"version": found["version"], "machine": found["machine"], "glibc": glibc, "packages": packages}


def install_wheels(bundle: str, python: str, run: Runner, home: str = HOME) -> list[str]:
    """Install the wheels of a ZIP file that the controller has verified. Return their names. Raises ServiceError."""
    interpreter, previous_umask = f"{home}/venv/bin/python", os.umask(0o022)
    try:
        if not os.path.exists(interpreter):
            set_up_directory(home, 0o755)
        with open_directory(home) as directory:
            # An installation of a killed run can still be in progress.
            fcntl.flock(directory.handle, fcntl.LOCK_EX)
            if not os.path.exists(interpreter):
                # Debian has the part of venv that installs pip in a separate package.
                require(run, [python, "-I", "-m", "venv", "--without-pip", f"{home}/venv"])
            version = require(run, [interpreter, "-I", "-c", "import platform; print(platform.python_version())"])
            site_packages = _get_site_packages(home, version.strip())
            with zipfile.ZipFile(bundle) as wheels:
                names = wheels.namelist()
                for name in names:
                    _unpack(name, wheels.read(name), site_packages)
            # The services cannot write here, and would compile each module in every run.
            run([interpreter, "-I", "-m", "compileall", "-qq", str(site_packages)])
    except OSError as error:
        raise ServiceError(f"Cannot install the Python packages in {home}: {explain(error)}.") from error
    finally:
        os.umask(previous_umask)
    return names


def _get_site_packages(home: str, version: str) -> Path:
    return Path(home, "venv/lib", f"python{'.'.join(version.split('.')[:2])}", "site-packages")


def _list_records(site_packages: Path) -> list[Path]:
    """Return the list of files of each completely installed package."""
    return sorted(site_packages.glob("*.dist-info/RECORD"))


def _split_name(record: Path) -> tuple[str, str]:
    name, _dash, version = record.parent.stem.partition("-")
    return normalize_name(name), version


def normalize_name(name: str) -> str:
    """Return the name of a package in the form that a package index compares."""
    return re.sub(r"[-_.]+", "-", name).lower()


def _unpack(file_name: str, content: bytes, site_packages: Path) -> None:
    package = normalize_name(file_name.partition("-")[0])
    for record in _list_records(site_packages):
        if _split_name(record)[0] == package:
            _uninstall(record, site_packages)
    with zipfile.ZipFile(io.BytesIO(content)) as wheel:
        # The folder .data has only scripts, which the agent does not need.
        members = [name for name in wheel.namelist() if not name.partition("/")[0].endswith(".data")]
        # After an interruption, the missing record makes the next run install the package again.
        members.sort(key=lambda name: name.endswith(".dist-info/RECORD"))
        # Not through base/: only root can write here, and the controller has verified the wheel.
        wheel.extractall(site_packages, members)


def _uninstall(record: Path, site_packages: Path) -> None:
    files = [row[0] for row in csv.reader(record.read_text(encoding="utf-8").splitlines()) if row]
    remove_tree(record.parent)
    for name in files:
        if not name.startswith(("..", "/")):
            with suppress(FileNotFoundError):
                remove_file(site_packages / name)
