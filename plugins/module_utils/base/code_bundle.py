# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Import the collection's code on a host from ZIP files, and keep them and their byte code between calls.

The directory is only a cache. It can vanish at any time, because a call holds the ZIP files in its memory.
"""

from __future__ import annotations

import hashlib
import io
import marshal
import os
import sys
import zipfile
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from importlib.machinery import ModuleSpec
from importlib.util import MAGIC_NUMBER
from types import CodeType, ModuleType

PREFIX = "/tmp/custodes-code-"  # noqa: S108 - Cache checks the owner
PACKAGE = "ansible_collections.custodes.security_dr.plugins"
AGENT = "/usr/local/bin/custodes"
_ROOT = "/dev/null/custodes/"
"""The start of each ``__file__``. No file can have such a path."""
_CHECKSUM_BYTES = 32
_MAX_SOURCE_BYTES = 2**20


class Cache:
    """A directory that only this user can access. Any other directory counts as empty, and gets no file.

    So does the path "".
    """

    def __init__(self, path: str) -> None:
        self._directory: int | None = None
        with suppress(OSError):
            os.mkdir(path, 0o700)
        with suppress(OSError):
            # All access uses this descriptor, so nobody can swap the directory after the check.
            directory = os.open(path, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
            status = os.fstat(directory)
            if status.st_uid == os.geteuid() and not status.st_mode & 0o077:
                self._directory = directory
            else:
                os.close(directory)

    def read(self, name: str) -> bytes:
        """Return the content of a file, or b"" if the file is missing or a power loss has damaged it."""
        try:
            with open(name, "rb", opener=self._open) as file:
                checksum = file.read(_CHECKSUM_BYTES)
                content = file.read()
        except OSError:
            return b""
        return content if hashlib.sha256(content).digest() == checksum else b""

    def write(self, name: str, content: bytes) -> None:
        """Keep a file if possible. Several inventory hosts can be one machine, and write simultaneously."""
        partial = f"{name}.{os.getpid()}"
        with suppress(OSError):
            with open(partial, "wb", opener=self._open) as file:
                file.write(hashlib.sha256(content).digest() + content)
            os.replace(partial, name, src_dir_fd=self._directory, dst_dir_fd=self._directory)

    def compile(self, module: str, path: str, read: Callable[[str], bytes]) -> CodeType:
        """Return the byte code of a module, and keep it for later processes. `read` returns the source at `path`."""
        name = f"{module}.{MAGIC_NUMBER.hex()}.{sys.flags.optimize}"
        if cached := self.read(name):
            code: CodeType = marshal.loads(cached)  # noqa: S302 - only this user can have written it
        else:
            code = compile(read(path), path, "exec", dont_inherit=True)
            self.write(name, marshal.dumps(code))
        return code

    def _open(self, name: str, flags: int) -> int:
        if self._directory is None:
            raise FileNotFoundError(name)
        return os.open(name, flags, 0o600, dir_fd=self._directory)


class Importer:
    """A finder and loader for ``sys.meta_path``. Unlike zipimport, it keeps the byte code that it compiles."""

    def __init__(self, archives: Iterable[bytes], cache: Cache) -> None:
        opened = [zipfile.ZipFile(io.BytesIO(archive)) for archive in archives]
        self._archives = {path: archive for archive in opened for path in archive.namelist()}
        self.cache = cache
        self._paths = {_name_module(path): _ROOT + path for path in self._archives}

    def find_spec(self, name: str, *_search: object) -> ModuleSpec | None:
        """Return how to load a module, or None if the bundle lacks it."""
        path = self._paths.get(name)
        if path is None:
            return None
        spec = ModuleSpec(name, self, origin=path, is_package=path.endswith("/__init__.py"))  # type: ignore[arg-type]
        spec.has_location = True
        return spec

    def create_module(self, _spec: ModuleSpec) -> None:
        """Let Python create the module."""

    def exec_module(self, module: ModuleType) -> None:
        """Run the code of a module."""
        code = self.cache.compile(module.__name__, self._paths[module.__name__], self.get_data)
        exec(code, vars(module))  # noqa: S102 - the job of a loader

    def get_data(self, path: str) -> bytes:
        """Return a file, from which a host builds the agent. Raises OSError."""
        name = path.removeprefix(_ROOT)
        if name not in self._archives:
            raise FileNotFoundError(path)
        return self._archives[name].read(name)

    def get_source(self, name: str) -> str:
        """Return the source of a module. Tracebacks use it too."""
        return self.get_data(self._paths[name]).decode()


def _name_module(path: str) -> str:
    name = path.removesuffix(".py").removesuffix("/__init__")
    return f"{PACKAGE}.{name.replace('/', '.')}"


def open_parts(parts: Mapping[str, bytes], directory: str) -> Importer | None:
    """Return the importer of the ZIP files, or None if one of them is missing or damaged.

    Args:
        parts: the ZIP files by their SHA-256. One that the controller has sent before is empty.
        directory: where the host keeps the code, or "" if it must keep nothing.
    """
    cache = Cache(directory)
    archives = []
    for sha256, sent in parts.items():
        archive = sent or cache.read(sha256)
        if hashlib.sha256(archive).hexdigest() != sha256:
            return None
        if sent:
            cache.write(sha256, sent)
        archives.append(archive)
    return Importer(archives, cache)


def read_agent_sources(paths: Sequence[str]) -> list[bytes]:
    """Return these files of the installed agent, or [] if one cannot be read."""
    # zipfile has many errors for a damaged file. Without O_NONBLOCK, a named pipe would block.
    with suppress(Exception), os.fdopen(os.open(AGENT, os.O_RDONLY | os.O_NONBLOCK), "rb") as file:
        agent = zipfile.ZipFile(file)
        return [agent.open(f"custodes/{path}").read(_MAX_SOURCE_BYTES) for path in paths]
    return []


def open_agent(paths: Sequence[str], sha256: str) -> Importer | None:
    """Return the importer of these files of the installed agent, or None unless their `digest_files` is `sha256`.

    The agent is not trusted. Only its sources are used, from the copy in memory that has this digest.
    """
    sources = read_agent_sources(paths)
    if digest_files(sources) != sha256:
        return None
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as archive:
        for path, source in zip(paths, sources):
            archive.writestr(zipfile.ZipInfo(f"module_utils/{path}"), source)
    return Importer([buffer.getvalue()], Cache(""))


def digest_files(contents: Iterable[bytes]) -> str:
    """Return a SHA-256 that also covers the order of the files, and the borders between them."""
    return hashlib.sha256(b"".join(hashlib.sha256(content).digest() for content in contents)).hexdigest()


def remember(key: str, build: Callable[[], bytes]) -> bytes:
    """Return the result of `build`. With a bundle, later calls of the run reuse it."""
    importer = next((finder for finder in sys.meta_path if isinstance(finder, Importer)), None)
    if importer is None:
        return build()
    name = hashlib.sha256(key.encode()).hexdigest()
    content = importer.cache.read(name)
    if not content:
        content = build()
        importer.cache.write(name, content)
    return content
