# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The types of the parameter `task` of a function on a host. module.py implements all of them."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import AbstractContextManager
from typing import TYPE_CHECKING, Any, Protocol

if TYPE_CHECKING:
    from ...report.model import Remark
    from ...report.risks import Consent
    from ...vault_api.client import VaultClient
    from ...vault_api.connection import Connection
    from ..host.commands import Runner


class HostTask(Protocol):
    """The task that has called a function."""

    check_mode: bool

    @property
    def diff_mode(self) -> bool:
        """Whether the result should have a ``diff``."""

    @property
    def hides_output(self) -> bool:
        """Whether the task has no_log. Only then may the result contain a secret."""

    @property
    def consent(self) -> Consent:
        """The accepted risks. For another risk, the controller asks the operator, and calls the function again."""

    def report(self, *remarks: Remark) -> None:
        """Add open points and notes to the result."""

    def mask_only(self, secrets: Iterable[str]) -> None:
        """Mask these values in the result, instead of all values of the secret and private parameters."""

    def require_library(self, name: str, import_error: object) -> None:
        """Fail with Ansible's message for a missing library, unless `import_error` is None."""

    def get_bin_path(self, arg: str) -> str | None:
        """Return the path of a program, which may also be in an sbin directory."""

    @property
    def run_program(self) -> Runner:
        """Runs a program, which may also be in an sbin directory."""


class KubernetesTask(HostTask, Protocol):
    """A task that also takes the modules' options for Kubernetes, such as ``kubeconfig`` and ``context``."""

    @property
    def params(self) -> dict[str, Any]:
        """All arguments, for a core that reads the connection options itself."""


class NodeTask(HostTask, Protocol):
    """A task that also takes the connection options of the modules, such as ``url`` and ``ca_cert``."""

    @property
    def params(self) -> dict[str, Any]:
        """All arguments, for a core that reads the connection options itself."""

    def connection(self, url: str | None = None) -> Connection:
        """Return the connection settings, with another address if `url` is given."""


class LoginTask(NodeTask, Protocol):
    """A task that also takes the login options of the modules, such as ``token``."""

    def login(self, url: str | None = None) -> VaultClient:
        """Return a client that is logged in."""

    def session(self, url: str | None = None) -> AbstractContextManager[VaultClient]:
        """Log in, and revoke the token at the end of the block."""
