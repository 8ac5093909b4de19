# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Make an escrow snapshot on the host of a restore test, with that test's store, seal and sandbox."""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import Any

from ...base.errors import EscrowError
from ...vault_api.login.key_shares import parse_key_shares
from ..catalog.escrows import locate_escrow
from ..catalog.request import NEWEST
from ..sandbox.node import choose_binary
from ..sandbox.workspace import check_resources, workspace
from ..snapshot.passport import get_passport
from ..state.download import Downloads
from ..stores import open_store
from . import escrow
from .restore_test import Settings


def make_escrow(
    settings: Settings, store: Mapping[str, Any], request: Mapping[str, Any], environ: Mapping[str, str]
) -> dict[str, Any]:
    """Put an escrow snapshot of the newest snapshot into a store's folder. Return the result of `escrow.run`.

    Args:
        store: options of the first store of the restore test.
        request: ``key_shares``, OpenBao's ``audit_config``, and the ``lock`` options that the store's options lack.

    Raises:
        CustodesError: no escrow snapshot was stored.
    """
    if settings.server and (obstacle := settings.server.find_obstacle()):
        raise EscrowError(f"Cannot make the escrow snapshot here: {obstacle}. Nothing was started.")
    node = settings.get_node()
    with workspace(node.directory) as directory:
        snapshot = Downloads(settings.stores[:1], directory).get_snapshot(NEWEST)
        source = snapshot.to_dict()
        check_resources(directory, source["state_size"])
        seal = node.get_seal(get_passport(source), environ)
        options = escrow.Request(
            source=snapshot.path,
            shares=parse_key_shares(request["key_shares"]),
            seal=seal.stanza,
            stores=[open_store(locate_escrow({**store, **request.get("lock", {})}))],
            canaries=settings.canaries,
            must_not_reach=[],
            binary=choose_binary(node, snapshot.manifest or {}),
            work_directory=directory,
            timeout=node.restore_timeout,
            extra_config=f"{node.extra_config}\n{request.get('audit_config', '')}",
            allowed_hosts=node.allowed_hosts,
            read_only_paths=node.read_only_paths,
        )
        return escrow.run(options, {**seal.environment, "PATH": environ.get("PATH", os.defpath)})
