# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""``custodes server-files``: upload the server's program and plugins with the credentials of the snapshot agent."""

from __future__ import annotations

import json
import os
from collections.abc import Mapping
from contextlib import ExitStack
from typing import IO, TYPE_CHECKING, Any, TextIO

from ..base.errors import ConfigError, CustodesError
from ..services.config import enable_site_packages, read_config, switch_to_directory_owner

if TYPE_CHECKING:
    import argparse

    from ..report.model import Remark


class ServerFiles:
    """(Internal) Store the program and the plugins of the server for protect_vault."""

    name = "server-files"

    @staticmethod
    def add_arguments(parser: argparse.ArgumentParser) -> None:
        """Add this command's options."""
        parser.add_argument("files", nargs="+", metavar="SHA256=PATH")
        parser.add_argument("--config", required=True, metavar="FILE", help="configuration of the snapshot agent")
        parser.add_argument("--read-back", action="store_true", help="verify the content of existing copies")
        parser.add_argument("--check", action="store_true", help="upload nothing")

    @staticmethod
    def run(options: argparse.Namespace, environ: Mapping[str, str], out: TextIO) -> int:
        """Print the result as JSON. Return the exit code. Raises ConfigError."""
        from ..vault.streams import open_large  # noqa: PLC0415 - detection must start quickly

        enable_site_packages()
        config = read_config(options.config, environ)
        paths = dict(argument.partition("=")[::2] for argument in options.files)
        with ExitStack() as stack:
            try:
                files = {sha256: stack.enter_context(open_large(os.path.realpath(paths[sha256]))) for sha256 in paths}
            except OSError as error:
                raise ConfigError(f"Cannot read a file of the server: {error}.") from error
            switch_to_directory_owner(config.get("state_directory"))
            out.write(json.dumps(_upload(config, files, paths, options)) + "\n")
        return 0


def _upload(
    config: Mapping[str, Any], files: Mapping[str, IO[bytes]], paths: Mapping[str, str], options: argparse.Namespace
) -> dict[str, object]:
    from ..base.hiding.redaction import Redactor  # noqa: PLC0415
    from ..report.model import Note, OpenPoint  # noqa: PLC0415
    from ..vault.backup.servers.server_files import iter_exposures, upload  # noqa: PLC0415 - detection must start quickly
    from ..vault.stores.installed import read_destinations  # noqa: PLC0415

    changed, stored = False, set()
    remarks: list[Remark] = []
    for store in read_destinations(config):
        for sha256, file in files.items():
            try:
                changed |= upload(
                    store,
                    file,
                    sha256,
                    remarks.append,
                    reads_back=options.read_back,
                    check_mode=options.check,
                )
                stored.add(sha256)
            except (CustodesError, OSError) as error:
                remarks.append(OpenPoint(f"Cannot save {paths[sha256]}: {error}"))
        try:
            remarks += map(OpenPoint, iter_exposures(store, files))
        except CustodesError as error:
            remarks.append(Note(f"Cannot check the earlier uploads for secrets: {error}"))
    result = {"changed": changed, "stored": sorted(stored), "remarks": [remark.to_dict() for remark in remarks]}
    return dict(Redactor(config).result(result))
