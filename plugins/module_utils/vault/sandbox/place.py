# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The place of a job's sandbox, and what that place gives to the job: stores, a server's program, and a seal."""

from __future__ import annotations

import os
import shutil
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field, replace
from functools import cached_property
from pathlib import Path
from typing import Any

from ...base.disk.files import new_file
from ...base.disk.paths import make_directory, open_for_reading
from ...base.door.marks import Secret
from ...base.errors import RestoredNodeError
from ...report.model import Note
from ...services.config import read_config
from ..snapshot.names import ESCROW_FOLDER
from ..stores.installed import read_destinations, read_tested_stores
from ..stores.spec import StoreSpec
from .local_server import LocalServer
from .node_options import NodeOptions
from .pod_loan import Loan, open_program_directory

CONFIG_DIRECTORY = "/etc/custodes"
_OPERATORS_OPTIONS = (
    *("key_shares", "restored_role_id", "restored_secret_id", "restored_mount_point", "restore_timeout", "namespace"),
)
"""The other options of a restored node describe the controller."""


@dataclass(frozen=True)
class SandboxHost:
    """A host with the agent, as the inventory describes it. On that host, the properties raise CustodesError.

    Attributes:
        is_node: use the configuration of the backup on this Vault node, and not that of the restore test.
        is_only_node: the cluster has no standby, so the leader may run the sandbox.
        agent: vault_snapshot_name.
        service, port: the ways to find the process of the node's server.
    """

    name: str
    is_node: bool = False
    is_only_node: bool = False
    agent: str = ""
    service: str = ""
    port: int = 8200

    @cached_property
    def _config(self) -> dict[str, Any]:
        folder = f"snapshot-{self.agent}/" if self.agent else ""
        file = f"{folder}snapshot.json" if self.is_node else "restore-test.json"
        return read_config(f"{CONFIG_DIRECTORY}/{file}", os.environ)

    @property
    def stores(self) -> list[StoreSpec]:
        """The stores with the agent's access."""
        return read_destinations(self._config) if self.is_node else read_tested_stores(self._config)

    @property
    def server(self) -> LocalServer | None:
        """The server on this host."""
        if self.is_node:
            return LocalServer(self._config["vault"], self.service, self.port, self.is_only_node, 0)
        return LocalServer.from_config(self._config["server"]) if self._config.get("server") else None

    def adapt_node(self, given: NodeOptions) -> NodeOptions:
        """Return the options of a restored node with the operator's login, and this host's program and seal."""
        own = NodeOptions() if self.is_node else NodeOptions.from_options(self._config["node"])
        if server := self.server:
            if obstacle := server.find_obstacle():
                raise RestoredNodeError(
                    f"Cannot run the sandbox, because {obstacle}. Nothing was started. Run this again."
                )
            own = server.complete(own)
        return replace(own, **{name: getattr(given, name) for name in _OPERATORS_OPTIONS})

    def adapt_store(self, store: StoreSpec) -> StoreSpec:
        """Return the store with the agent's access, if it has one. The operator's may need the controller."""
        own = store.find_in([*self.stores, *(one.in_folder(ESCROW_FOLDER) for one in self.stores)])
        if store.is_directory and not own:
            raise RestoredNodeError(
                f"Cannot use the directory {store['path']}, because it is not a store of this host's agent. "
                "Nothing was started. Use a store of the agent, or a controller with a sandbox."
            )
        kept = {name: value for name, value in store.items() if value and name.startswith(("age_", "object_lock"))}
        return (own or store) | kept


@dataclass(frozen=True, repr=False)
class Place:
    """Where a job runs. By default, the job has only its own options. The methods raise CustodesError and OSError.

    Attributes:
        host: the host that runs the sandbox for the controller.
        loan: the seal of a pod.
        programs: the directory on the controller with the programs of that pod.
        secrets: those of the loan, which no result may show.
        uploads: the path on this machine of each file that the controller has sent, by its path on the controller.
    """

    host: SandboxHost | None = None
    loan: Loan | None = None
    programs: str = ""
    secrets: Secret[Sequence[str]] = ()
    uploads: Mapping[str, str] = field(default_factory=dict)

    def adapt_stores(self, stores: Sequence[StoreSpec]) -> list[StoreSpec]:
        """Return the stores with the access that works here."""
        return list(map(self.host.adapt_store, stores) if self.host else stores)

    @contextmanager
    def equip(
        self, node: NodeOptions, environ: Mapping[str, str], report: Callable[[Note], None] | None = None
    ) -> Iterator[NodeOptions]:
        """Yield the options of a node with the program and the seal of this place. Their copies end with the block.

        Args:
            report: lets the controller go on without a pod's seal, because an escrow snapshot opens without it.
        """
        with ExitStack() as stack:
            node = self.host.adapt_node(node) if self.host else node
            yield self._borrow(stack, self.loan, node, environ, report) if self.loan else node

    def _borrow(
        self,
        stack: ExitStack,
        loan: Loan,
        node: NodeOptions,
        environ: Mapping[str, str],
        report: Callable[[Note], None] | None,
    ) -> NodeOptions:
        node = loan.add_programs(node, self._take_programs(stack))
        if not (obstacle := loan.find_obstacle(node, environ)):
            return loan.add_seal(stack, node, environ)
        if self.host:
            raise RestoredNodeError(f"This host {obstacle}. Nothing was started. Give it that access.")
        advice = "Give it that access, or add a host that has it to the group vault_restore_test."
        text = f"The controller {obstacle}. {advice}"
        if not report:
            raise RestoredNodeError(f"Nothing was started. {text}")
        report(Note(text))
        return node

    def _take_programs(self, stack: ExitStack) -> Path:
        if not self.host:
            return Path(self.programs)
        directory = stack.enter_context(open_program_directory())
        for path in map(Path, self.uploads):
            if path.is_relative_to(self.programs):
                self.take(str(path), directory / path.parent.relative_to(self.programs))
        return directory

    def take(self, path: str, directory: Path) -> Path:
        """Return the path on this machine of a controller's file. An upload is copied to the directory.

        An upload belongs to the SSH user, and its file system may forbid programs.
        """
        if path not in self.uploads:
            return Path(path)
        make_directory(directory)
        own = directory / Path(path).name
        with open_for_reading(self.uploads[path]) as upload, new_file(own, sync=False) as copy:
            shutil.copyfileobj(upload, copy)
            os.fchmod(copy.fileno(), 0o700)
        return own


HERE = Place()
