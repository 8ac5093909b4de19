# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the file from which Docker or containerd reads the roots for a container registry.

Both read all *.crt files in certs.d/REGISTRY for each pull. If that directory has a hosts.toml, containerd reads only
the files that `ca` names. Sources: Docker's manual on registry certificates, and docs/hosts.md of containerd.
"""

from __future__ import annotations

import glob
import os
import re
from collections.abc import Mapping
from typing import Any, Optional

from ..base.disk.service_paths import read
from ..base.errors import TlsError
from ..base.host.commands import Runner
from .store_files import BundleFile, identify

_FILE_NAME = "custodes.crt"
_MAX_HOSTS_BYTES = 32 * 1024
_REGISTRY = re.compile(r"([A-Za-z0-9_][A-Za-z0-9._-]*|\[[0-9A-Fa-f:]+\])(:[0-9]{1,5})?")
# Python 3.9 has no TOML parser.
_CA_SETTING = re.compile(r"""^[ \t]*ca[ \t]*=[ \t]*(\[(?:"[^"]*"|'[^']*'|[^]["'])*\]|.*)""", re.MULTILINE)
_CONFIG_PATH = re.compile(r"""\.registry\]\s+config_path = ["'](.*)["']""")


def find_registry_bundle(options: Mapping[str, Any], has_roots: bool, run: Runner, root: str = "/") -> BundleFile:
    """Return the bundle for the options `name`, `runtime` and `directory`. `root` replaces "/" in tests.

    `has_roots` is false if the bundle will be removed. Raises TlsError if the runtime would not read the bundle, or if
    the change would break its configuration.
    """
    name, runtime = options["name"], options["runtime"]
    if not _REGISTRY.fullmatch(name):
        raise TlsError("A registry has an invalid name. Use HOST or HOST:PORT as in image names, without https://.")
    base = options["directory"] or os.path.join(root, "etc", runtime, "certs.d")
    directory = os.path.join(base, name)
    neighbors = None
    if runtime == "containerd":
        if has_roots and not options["directory"]:
            _check_config_path(base, run)
        directory = _find_host_directory(base, name, has_roots)
        neighbors = _check_hosts_file(directory, has_roots)
    if neighbors is None:
        neighbors = sorted(glob.glob(os.path.join(glob.escape(directory), "*.crt")))
    return BundleFile(os.path.join(directory, _FILE_NAME), create_directory=True, neighbors=tuple(neighbors))


def _check_config_path(base: str, run: Runner) -> None:
    code, output, _errors = run(["containerd", "config", "dump"])
    paths = [path for value in _CONFIG_PATH.findall(output) for path in value.split(":") if path]
    if code != 0 or identify(base) not in map(identify, paths):
        # The output is not quoted, because it can contain the passwords of registries.
        answer = f"shows config_path = {':'.join(paths)!r}" if code == 0 else f"exited with {code}"
        raise TlsError(
            f"Cannot confirm that containerd reads {base} for Kubernetes: 'containerd config dump' {answer}. Nothing "
            "was changed. Set config_path in the registry section of its config.toml and restart containerd, or set "
            "'directory' for this registry to skip this check."
        )


def _find_host_directory(base: str, name: str, has_roots: bool) -> str:
    """Return the directory of the registry. containerd uses only the first directory that exists."""
    for candidate in (re.sub(r":([0-9]+)$", r"_\1_", name), name):
        if os.path.isdir(os.path.join(base, candidate)):
            return os.path.join(base, candidate)
    directory, default = os.path.join(base, name), os.path.join(base, "_default")
    if has_roots and os.path.isdir(default):
        raise TlsError(
            f"Cannot create {directory}: containerd would stop using the settings in {default} for this registry. "
            "Nothing was changed. Create the directory with the settings that the registry needs."
        )
    return directory


def _check_hosts_file(directory: str, has_roots: bool) -> Optional[list[str]]:
    """Return the files that `ca` names in the directory's hosts.toml, or None if there is no hosts.toml."""
    path, bundle = os.path.join(directory, "hosts.toml"), os.path.join(directory, _FILE_NAME)
    content = read(path, _MAX_HOSTS_BYTES)
    if content is None or not content.data:
        return None
    text = re.sub(r"(?m)(^|\s)#.*", "", content.data.decode(errors="replace"))
    names = [name for value in _CA_SETTING.findall(text) for name in re.findall(r"""["']([^"']+)["']""", value)]
    files = [os.path.join(directory, name) for name in names]
    is_named = identify(bundle) in map(identify, files)
    if has_roots and not is_named:
        raise TlsError(
            f"containerd would ignore {bundle}, because no 'ca' setting in {path} names it. Nothing was changed. Add "
            "the file to 'ca' and run again immediately, because pulls fail while the file is missing. Alternatively, "
            "manage the file that 'ca' names as a bundle."
        )
    if is_named and not has_roots:
        raise TlsError(
            f"Cannot remove {bundle}, which would have no roots: pulls fail if a file in the 'ca' setting of {path} is "
            "missing. Nothing was changed. Remove the file from 'ca' first."
        )
    return files
