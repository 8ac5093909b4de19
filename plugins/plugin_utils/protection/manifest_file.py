# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read and write the manifest of the snapshot CronJob on the controller."""

from __future__ import annotations

import io
import re
import zipfile
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import yaml

from ...filter.controller_path import controller_path
from ...module_utils.agent import zipapp
from ...module_utils.base.disk import owned_files
from ...module_utils.base.errors import FileError, ProtectionError
from ...module_utils.vault.protection.pods.manifest import PYTHON, Manifest
from ...module_utils.vault.protection.settings import PodSettings
from .wheels import download_pure

_UNUSED = re.compile(r"^tqdm|^boto(3|core)/data/(?!s3/|sts/)[^/]+/|\.dist-info/RECORD$|/$")


class _Dumper(yaml.SafeDumper):
    """Writes the configuration as a block, and repeats a value instead of referring to it."""

    def ignore_aliases(self, data: Any) -> bool:  # noqa: ARG002
        return True

    def represent_str(self, data: str) -> yaml.ScalarNode:
        # Kubernetes reads more plain words as Booleans or numbers than PyYAML does, such as y and 1e3.
        is_ambiguous = re.fullmatch(r"[yYnN]|[-+.\d][-+.\w]*", data)
        style = "|" if "\n" in data else '"' if is_ambiguous else None
        return self.represent_scalar("tag:yaml.org,2002:str", data, style)


_Dumper.add_representer(str, _Dumper.represent_str)


def build_objects(settings: PodSettings) -> list[dict[str, Any]]:
    """Return the objects, with the agent and its libraries. Raises FileError."""
    root = Path(__file__).parents[2] / "module_utils"
    agent = zipapp.build_for_pod(lambda path: (root / path).read_bytes())
    libraries = {} if settings.image else zipapp.pack_in_parts(dict(_iter_libraries(settings.wheels)))
    return Manifest(settings, zipapp.POD_LAUNCHER, agent, libraries).build_objects()


def _iter_libraries(directory: str) -> Iterator[tuple[str, bytes]]:
    try:
        bundle = download_pure(PYTHON, controller_path(directory))
    except FileError as error:
        raise FileError(
            f"{str(error).rstrip('.')}. The CronJob was not written. Give pip an index, or vault_snapshot_wheels a "
            f"directory, with the pure-Python wheels for Python {PYTHON}. Or set vault_snapshot_kubernetes_image."
        ) from None
    with zipfile.ZipFile(bundle) as wheels:
        for wheel in wheels.namelist():
            with zipfile.ZipFile(io.BytesIO(wheels.read(wheel))) as files:
                yield from ((name, files.read(name)) for name in files.namelist() if not _UNUSED.search(name))


def format_manifest(objects: list[dict[str, Any]]) -> str:
    """Return the text of the file."""
    text = yaml.dump_all(objects, Dumper=_Dumper, explicit_start=True, sort_keys=False, width=2**20)
    return f"# Ansible managed\n{text}"


def parse_manifest(text: str) -> list[dict[str, Any]]:
    """Return the objects of a text. Raises ProtectionError."""
    try:
        documents = yaml.load_all(text, getattr(yaml, "CSafeLoader", yaml.SafeLoader))
        return [document for document in documents if isinstance(document, dict)]
    except yaml.YAMLError as error:
        # The error quotes a line, which may have a secret.
        raise ProtectionError(f"Cannot read a manifest as YAML ({type(error).__name__}).") from None


def read_manifest(path: str) -> list[dict[str, Any]]:
    """Return the objects of an earlier run, or [] if the file is missing or damaged."""
    with suppress(OSError, ProtectionError):
        return parse_manifest(Path(controller_path(path)).read_text(encoding="utf-8", errors="replace"))
    return []


def write_file(path: str, text: str | None, mode: int, *, check_mode: bool) -> bool:
    """Return whether the file changes. Without a text, it is removed. Raises FileError."""
    path, wanted = controller_path(path), None if text is None else owned_files.Content(text.encode(), mode)
    found = owned_files.read(path)
    has_changed = wanted != (found and owned_files.Content(found.data, found.mode))
    if has_changed and not check_mode:
        owned_files.put(path, wanted)
    return has_changed
