# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the agent as one executable file (PEP 441) from the code that is running now.

The file also contains the byte code. Without it, zipimport would compile every file at each start, which would double
the duration of a host scan. If a host upgrade changes the Python version, Python ignores the byte code and uses the
source.
"""

from __future__ import annotations

import base64
import io
import json
import os
import subprocess
import zipfile
import zlib
from collections.abc import Mapping
from functools import partial
from types import ModuleType

from ..base.code_bundle import remember
from ..base.errors import FileError
from ..base.untrusted import load_json

# This import makes Ansible send the CLI and all its dependencies to the host with every module that imports
# this file.
from . import cli
from .sources import FileReader, collect_files

PACKAGE = "custodes"
EPOCH = (1980, 1, 1, 0, 0, 0)
"""Earliest time that a zip file can store. The fixed time makes the build reproducible."""
MAIN = f"from {PACKAGE}.agent.client import delegate\n\ndelegate()\n\nfrom {PACKAGE}.agent.cli import run\n\nrun()\n"
# botocore cannot load its data from an archive.
POD_LAUNCHER = f"""import io, os, pathlib, sys, tempfile, zipfile, zlib

with tempfile.TemporaryDirectory(prefix="{PACKAGE}-") as directory:
    for source in filter(None, [os.path.dirname(__file__), os.environ.get("CUSTODES_LIBRARIES")]):
        parts = sorted(pathlib.Path(source).glob("part-*"))
        archive = zlib.decompress(b"".join(part.read_bytes() for part in parts))
        zipfile.ZipFile(io.BytesIO(archive)).extractall(directory)
    sys.path.insert(0, directory)
    from {PACKAGE}.agent.cli import main

    sys.exit(main())
"""
"""The agent's command in a pod. The parts of the agent are beside it, and those of the libraries in a directory."""

# Compile to unchecked hash-based byte code (PEP 552), so that Python does not compare file modification times.
_COMPILE = """
import base64, importlib.util, json, marshal, sys
compiled = {}
for path, text in json.load(sys.stdin).items():
    source = text.encode()
    head = importlib.util.MAGIC_NUMBER + (1).to_bytes(4, "little") + importlib.util.source_hash(source)
    code = marshal.dumps(compile(source, path, "exec", dont_inherit=True))
    compiled[path + "c"] = base64.b64encode(head + code).decode()
json.dump(compiled, sys.stdout)
"""
_COMPILE_SECONDS = 60
_PART_BYTES = 190_000


def read_package_file(path: str) -> bytes:
    """Return a file from this package, given its package-relative path. Raises OSError if it does not exist.

    This uses the import loader rather than the file system because Ansible runs modules from a zip file.
    """
    root = os.path.dirname(os.path.dirname(__file__))
    data: bytes = __loader__.get_data(os.path.join(root, *path.split("/")))  # type: ignore[name-defined]
    return data


def collect_sources(read: FileReader = read_package_file, entry: ModuleType = cli) -> dict[str, bytes]:
    """Return the entry module and its imports from this package, by path. A package's path is its __init__.py."""
    root = __name__.removesuffix("agent.zipapp")
    return collect_files(read, {tuple(entry.__name__.removeprefix(root).split("."))})


def build(interpreter: str, read: FileReader = read_package_file, *, compiled: bool = True) -> bytes:
    """Build the executable file.

    Args:
        interpreter: path to the Python interpreter. It runs isolated from the environment and user site-packages.
        read: returns the content of a package file.
        compiled: whether to include byte code. It is omitted if the interpreter is not installed on this host.

    Raises FileError if the interpreter path is not valid in a shebang line.
    """
    shebang = _make_shebang(interpreter)
    files = {"__main__.py": MAIN.encode(), **_package_sources(read, cli), **_list_fleet_sources(read)}
    if compiled:
        files.update(compile_bytecode(interpreter, files))
    # The files are not compressed, because different zlib versions would produce different bytes.
    return _pack(files, shebang)


def _list_fleet_sources(read: FileReader) -> dict[str, bytes]:
    """Return the code that the playbooks call on each host of a fleet, so that they need not upload it.

    The agent itself never imports these files. `open_agent` in base/code_bundle.py reads them.
    """
    # Only a build needs these imports, which also make the controller send the files for it.
    from .. import loader  # noqa: PLC0415
    from ..detection.fleet import finding_tasks, rollout_tasks  # noqa: PLC0415
    from ..estate import host as estate_host  # noqa: PLC0415

    entries = (loader, estate_host, finding_tasks, rollout_tasks)
    return {path: code for entry in entries for path, code in _package_sources(read, entry).items()}


def build_for_pod(read: FileReader = read_package_file) -> dict[str, bytes]:
    """Return the files that belong beside POD_LAUNCHER."""
    return pack_in_parts(_package_sources(read, cli))


def pack_in_parts(files: Mapping[str, bytes]) -> dict[str, bytes]:
    """Return an archive for POD_LAUNCHER in parts, each of which fits a ConfigMap.

    `kubectl apply` copies a ConfigMap into an annotation, which is limited to 256 KiB. Compressing the archive as a
    whole saves a quarter of the size, compared to compressing each file.
    """
    packed = zlib.compress(_pack(files), 9)
    starts = range(0, len(packed), _PART_BYTES)
    return {f"part-{number:02}": packed[start : start + _PART_BYTES] for number, start in enumerate(starts)}


def _make_shebang(interpreter: str) -> bytes:
    if not interpreter.startswith("/") or len(interpreter.split()) != 1:
        raise FileError(
            f"'{interpreter}' cannot start the agent. Use the absolute path of a Python interpreter, without spaces."
        )
    return f"#!{interpreter} -IS\n".encode()


def _pack(files: Mapping[str, bytes], prefix: bytes = b"") -> bytes:
    buffer = io.BytesIO()
    buffer.write(prefix)
    with zipfile.ZipFile(buffer, "a") as archive:
        for path, code in sorted(files.items()):
            entry = zipfile.ZipInfo(path, EPOCH)
            entry.external_attr = 0o644 << 16
            archive.writestr(entry, code)
    return buffer.getvalue()


def _package_sources(read: FileReader, entry: ModuleType) -> dict[str, bytes]:
    return {f"{PACKAGE}/{path}": code for path, code in collect_sources(read, entry).items()}


def compile_bytecode(interpreter: str, files: Mapping[str, bytes]) -> dict[str, bytes]:
    """Compile the sources with `interpreter`. Return ``x.pyc`` for each ``x.py``, or {} if compiling fails.

    The result is reproducible: a new process with a fixed hash seed compiles the sources each time.
    """
    payload = json.dumps({path: code.decode() for path, code in sorted(files.items())})
    try:
        result = remember(interpreter + payload, partial(_run_compiler, interpreter, payload))
        return {path: base64.b64decode(code) for path, code in load_json(result, {str: str}).items()}
    except (OSError, ValueError, subprocess.SubprocessError):
        return {}


def _run_compiler(interpreter: str, payload: str) -> bytes:
    # pylint: disable-next=ansible-bad-function
    return subprocess.run(
        [interpreter, "-S", "-c", _COMPILE],
        input=payload.encode(),
        capture_output=True,
        timeout=_COMPILE_SECONDS,
        cwd="/",
        env={"PYTHONHASHSEED": "0", "PYTHONDONTWRITEBYTECODE": "1"},
        check=True,
    ).stdout
