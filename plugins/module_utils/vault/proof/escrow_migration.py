# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Convert a KMS-sealed snapshot to an escrow snapshot, which key shares can unseal without the KMS.

Recovery keys cannot unseal a Vault with a KMS seal. While the KMS is available, Vault can migrate a copy of its data
to a Shamir seal. The recovery keys then become the unseal keys (Vault's documentation, "Seal migration").
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any

from ...base.disk.paths import make_directory
from ...base.errors import EscrowError
from ...vault_api.client import VaultClient
from ...vault_api.mounts.secrets import check_secret
from ...vault_api.nodes import operator
from ...vault_api.seal import Seal
from ..backup.download import take_snapshot
from ..sandbox.aws_profile import resolve_profile
from ..sandbox.node import IsolatedNode, generate_node_root, open_node
from ..sandbox.node_options import NodeOptions
from ..sandbox.workspace import remove_directory
from ..snapshot.archive import SnapshotInfo
from ..snapshot.chosen import ChosenSnapshot, describe_content
from ..snapshot.manifest import Manifest
from ..snapshot.passport import get_passport

TOKEN_TTL = "1h"  # noqa: S105
"""Lifetime of the token that takes the snapshot. The snapshot inevitably contains this token."""


@dataclass(frozen=True, repr=False)
class Migration:
    """Starts the nodes of one escrow snapshot, one after another. The methods raise CustodesError.

    Attributes:
        options: those of the nodes, with the recovery key shares and the seal of the source cluster.
        source: the verified snapshot of that cluster.
        directory: the parent of each node's directory.
        environ: the environment of this process.
    """

    options: NodeOptions
    seal_type: str
    source: ChosenSnapshot
    directory: Path
    environ: Mapping[str, str]

    def convert(self, dest: Path) -> Manifest:
        """Restore the source, migrate its seal to Shamir, and write a new snapshot. Return its manifest."""
        options, seal = self.options, self._resolve_seal()
        options = replace(options, allowed_hosts=[*options.allowed_hosts, *seal.list_metadata_hosts()])
        path = Path(self.source["path"])
        with self._open(options, seal) as node:
            node.load(path, self.source, path.name)
            node.run_step("migrate the seal", node.migrate_to_shamir)
            root = self._log_in(node)
            token = root.request("POST", "auth/token/create-orphan", json={"policies": ["root"], "ttl": TOKEN_TTL})
            operator.revoke(root)
            client = VaultClient(root.connection, token["auth"]["client_token"])
            return take_snapshot(client, dest, options.restore_timeout).manifest

    def verify(self, escrow: Path, info: SnapshotInfo, canaries: Sequence[str]) -> list[dict[str, Any]]:
        """Restore an escrow snapshot without the KMS. Return ``path``, ``readable`` and ``fields`` of each canary."""
        licenses = {name: value for name, value in self._environment.items() if name.startswith("VAULT_LICENSE")}
        with self._open(replace(self.options, allowed_hosts=()), Seal("shamir", {}, licenses)) as node:
            node.load(escrow, describe_content(info), "the escrow snapshot")
            root = self._log_in(node)
            results = [check_secret(root, path) for path in canaries]
        if problems := " ".join(str(result.problem) for result in results if not result.readable):
            raise EscrowError(f"The escrow snapshot was unsealed, but not every canary is readable: {problems}")
        return [{name: asdict(result)[name] for name in ("path", "readable", "fields")} for result in results]

    @property
    def _environment(self) -> Mapping[str, str]:
        return self.environ if self.options.environment is None else self.options.environment

    def _resolve_seal(self) -> Seal:
        """The operator's VAULT_ADDR and VAULT_TOKEN are not meant for a seal, but a server's are."""
        options = self.options
        if options.environment is None:
            stanza = {**options.seal_options, **options.seal_credentials}
            variables = resolve_profile(self.seal_type, stanza, self.environ).items()
            kept = {
                name: value for name, value in variables if "LICENSE" in name or not name.startswith(("VAULT_", "BAO_"))
            }
            options = replace(options, environment=kept)
        return options.get_seal({**get_passport(self.source), "seal_type": self.seal_type}, self.environ)

    @contextmanager
    def _open(self, options: NodeOptions, seal: Seal) -> Iterator[IsolatedNode]:
        directory = self.directory / "node"
        make_directory(directory)
        try:
            with open_node(options, seal, self.source["manifest"] or {}, directory) as node:
                yield node
        finally:
            remove_directory(directory)

    def _log_in(self, node: IsolatedNode) -> VaultClient:
        return VaultClient(node.admin.connection, generate_node_root(node.admin, self.options.key_shares))
