# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reduce the CPU time of the thousands of short Python processes that the tests start.

Ansible sends each module as a zip archive, and Python compiles an archive at each import. This file caches the
bytecode, if the cache directory exists. It also makes garbage collection rare, and skips the collection at exit.

Python imports this file at startup, in .venv and on the test hosts. It has no effect on the agent on a host, which
starts with -I and -S. The benchmarks disable it with LAB_PLAIN_PYTHON.
"""

from __future__ import annotations

# ruff: noqa: PTH105, PTH112, PTH123, S302 - importing pathlib would cost more than this file saves. The cache directory
# has the same owner as Python's own directories.
import atexit
import gc
import marshal
import os
import sys
import zipimport

# Importing typing takes longer than the start of Python.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from types import CodeType
    from typing import Any

_DIRECTORY = "/var/cache/lab-bytecode" if sys.prefix == sys.base_prefix else f"{sys.prefix}/zip-bytecode"
_compile: Any = getattr(zipimport, "_compile_source", None)


def _kept(path: str, source: bytes) -> CodeType:
    """Return the bytecode of `source`, from the directory where that exact source was compiled before."""
    from _frozen_importlib_external import MAGIC_NUMBER
    from _imp import source_hash

    # Ansible unpacks each archive into a directory with a name of its own.
    inside = path.rpartition(".zip/")[2]
    level = str(sys.flags.optimize).encode()
    key = source_hash(0, b"\0".join((MAGIC_NUMBER, level, inside.encode(), source))).hex()
    file = f"{_DIRECTORY}/{key}-{len(source)}"
    try:
        with open(file, "rb") as kept:
            code: CodeType = marshal.loads(kept.read())
        return code
    except (OSError, EOFError, ValueError, TypeError):
        code = _compile(path, source)
    unfinished = f"{file}.{os.getpid()}"
    try:
        with open(unfinished, "wb") as keep:
            keep.write(marshal.dumps(code))
        os.replace(unfinished, file)
    except OSError:
        pass  # Another user's directory, or a full disk: it is compiled again next time.
    return code


if not os.environ.get("LAB_PLAIN_PYTHON"):
    gc.set_threshold(50_000)
    atexit.register(gc.freeze)
    if _compile is not None and os.path.isdir(_DIRECTORY):
        zipimport._compile_source = _kept  # type: ignore[attr-defined]
