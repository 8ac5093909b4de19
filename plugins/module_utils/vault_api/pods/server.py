# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the running server in a pod: its effective configuration, its environment, its files and its program.

The Helm charts rewrite the configuration when a pod starts, so only the server's command line names the real one.
"""

from __future__ import annotations

import base64
import hashlib
import os
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path

from ...base.disk.files import new_file
from ...base.errors import KubectlError
from ..configuration import Configuration, list_config_paths
from ..seal import Seal
from .statefulset import StatefulSet

COPY_TIMEOUT = 900.0

_END = "end"
_SEND = 'send() { printf "%s " "$1"; base64 | tr -d "\\n"; echo; }'
# The kernel hides the details of a program with file capabilities. This shell has the same container's settings.
_FIND_SERVER = r"""
for process in /proc/[0-9]*; do
  [ "$(tr '\0' '\n' < "$process/cmdline" | sed -n 2p)" = server ] || continue
  name=$(tr '\0' '\n' < "$process/cmdline" | sed -n 1p)
  case "${name##*/}" in *vault*|*bao*) ;; *) continue ;; esac
  send arguments < "$process/cmdline"
  { cat "$process/environ" || cat "/proc/$$/environ"; } | send environment
  { readlink "$process/exe" || command -v "$name"; } | send program
  { readlink "$process/cwd" || pwd; } | send directory
  uname -sm | send machine
  break
done 2> /dev/null
"""
# An official plugin has its own folder. Not every image has find, and the depth ends a loop of links.
_LIST_FILES = """
list() {
  for file in "$1"/* "$1"/.[!.]*; do
    if [ -f "$file" ] && [ -r "$file" ]; then send "$file" < /dev/null; fi
    if [ -d "$file" ] && [ "$2" -gt 0 ]; then list "$file" $(($2 - 1)); fi
  done
}
list "$1" 3
"""
_READ_FILES = """
cd "$1"; shift
for path; do
  for file in "$path" "$path"/*; do
    if [ -f "$file" ] && [ -r "$file" ]; then send "$file" < "$file"; fi
  done
done
"""


@dataclass(frozen=True, repr=False)
class PodServer:
    """The server in one pod. `config` and `environment` may contain secrets. `machine` is from ``uname -sm``."""

    statefulset: StatefulSet
    pod: str
    config: Configuration
    environment: Mapping[str, str]
    program: str
    directory: str
    machine: str

    @property
    def has_retry_join(self) -> bool:
        """Whether a pod with an empty volume joins the others without an operator."""
        return bool(self.config.raft_options.get("retry_join"))

    @property
    def seal(self) -> Seal:
        """The seal in use. Its paths are those in the pod."""
        return next(iter(self.config.list_seals(self.environment)), Seal("shamir", {}, self.environment))

    def read_files(self, paths: Iterable[str]) -> dict[str, bytes]:
        """Return the readable files at these paths, and those directly in these directories. Raises KubectlError."""
        return _receive(self.statefulset, self.pod, _READ_FILES, self.directory, *paths)

    def list_plugins(self) -> dict[str, str]:
        """Return the path of each file below the plugin directory, by its relative path. Raises KubectlError."""
        if not (configured := self.config.get_text("plugin_directory")):
            return {}
        directory = os.path.normpath(os.path.join(self.directory, configured))
        paths = _receive(self.statefulset, self.pod, _LIST_FILES, directory)
        plugins = {os.path.relpath(path, directory): path for path in sorted(paths)}
        # The names are from the pod, and must not lead a copy out of its directory.
        return {name: path for name, path in plugins.items() if not name.startswith("..")}

    def read_checksum(self, path: str) -> str:
        """Return the SHA-256 of a file. Raises KubectlError."""
        return self.statefulset.execute(self.pod, 'sha256sum < "$1"', path, timeout=COPY_TIMEOUT)[:64]

    def copy_program(self, path: str, dest: Path) -> None:
        """Copy a program out of the pod, and compare both checksums. Raises KubectlError and FileError."""
        expected = self.read_checksum(path)
        with new_file(dest, sync=False) as file:
            self.statefulset.execute(self.pod, 'cat "$1"', path, output=file, timeout=COPY_TIMEOUT)
            # On a busy node, kubectl may drop the end of a long stream and still succeed.
            start = str(os.fstat(file.fileno()).st_size + 1)
            self.statefulset.execute(self.pod, 'tail -c "+$2" "$1"', path, start, output=file, timeout=COPY_TIMEOUT)
        digest = hashlib.sha256()
        with dest.open("rb") as copy:
            while chunk := copy.read(2**20):
                digest.update(chunk)
            if digest.hexdigest() != expected:
                raise KubectlError(
                    f"Cannot copy {path} from the pod {self.pod}: the copy has the SHA-256 "
                    f"{digest.hexdigest()}, not {expected!r}. Nothing was started. Run this again."
                )
            os.fchmod(copy.fileno(), 0o700)


def read_pod_server(statefulset: StatefulSet) -> PodServer:
    """Return the server of the first pod that has one. Raises KubectlError and VaultConfigError."""
    errors = []
    for name in statefulset.urls:
        try:
            return _read_server(statefulset, name)
        except KubectlError as error:
            errors.append(error)
    raise errors[0]


def _read_server(statefulset: StatefulSet, pod: str) -> PodServer:
    found = {name: os.fsdecode(value) for name, value in _receive(statefulset, pod, _FIND_SERVER).items()}
    if "machine" not in found:
        raise KubectlError(f"Cannot find a process 'vault server' or 'bao server' in the pod {pod}. Check its log.")
    program, directory, machine = (found[name].strip() for name in ("program", "directory", "machine"))
    paths = list_config_paths(found["arguments"].split("\0"))
    files = _receive(statefulset, pod, _READ_FILES, directory, *paths)
    names = [name for name in files if name in paths or name.endswith((".hcl", ".json"))]
    if not names:
        raise KubectlError(f"Cannot read a configuration in the pod {pod}. Check the server's -config arguments.")
    config = Configuration((name, os.fsdecode(files[name])) for name in names)
    environment = dict(item.partition("=")[::2] for item in found["environment"].split("\0") if item)
    return PodServer(statefulset, pod, config, environment, program, directory, machine)


def _receive(statefulset: StatefulSet, pod: str, script: str, *arguments: str) -> dict[str, bytes]:
    """Return the values that a script passes to its function ``send``, by name."""
    shell = ("sh", "-ec", f"{_SEND}{script}echo {_END}", "sh", *arguments)
    target = (f"pod/{pod}", f"--container={statefulset.container}")
    lines = statefulset.kubectl.run("exec", *target, "--", *shell, is_secret=True).splitlines()
    error = KubectlError(f"Cannot read the server in the pod {pod}: the output is incomplete. Run this again.")
    if lines[-1:] != [_END]:
        raise error
    try:
        return {name: base64.b64decode(value) for name, value in (line.rsplit(" ", 1) for line in lines[:-1])}
    except ValueError:
        raise error from None
