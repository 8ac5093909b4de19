# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lend the program and the seal of a pod to a sandbox outside of Kubernetes.

No restored copy runs in a pod, because a NetworkPolicy that nothing enforces gives no error.
"""

from __future__ import annotations

import base64
import os
import platform
import re
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from ...base.disk.files import new_file
from ...base.disk.paths import make_directory
from ...base.errors import NodeStartError
from ...formats import hcl
from ...net.ports import probe_ports
from ...vault_api.pods.server import PodServer
from ...vault_api.seal import Seal, select_sdk_variables
from ..node.server.seal import AWS_FILES, PATH_OPTIONS, mark_seal, read_audit_config
from .aws_profile import resolve_profile
from .network import parse_address
from .node_options import NodeOptions
from .workspace import get_default_directory, temporary_directory

PROGRAM, PLUGINS = "server", "plugins"
_MEMORY = Path("/dev/shm")  # noqa: S108 - each run has a private directory in it
_LOOPBACK = re.compile(r"(localhost|127\.[\d.]+|\[::1\]):\d+")
_SECRET_NAME = re.compile(r"(?i)secret|token|password|access_key|credentials|(current_key|previous_key|license)$")


@dataclass(frozen=True, repr=False)
class Loan:
    """The settings of a pod's server, with secrets. They pass the door as they are.

    Attributes:
        options, environment: those of the seal.
        files: the files that these name, in base64, by their path in the pod.
        kms_plugins, audit_config: HCL.
    """

    machine: str
    seal_type: str
    options: Mapping[str, Any] = field(default_factory=dict)
    environment: Mapping[str, str] = field(default_factory=dict)
    files: Mapping[str, str] = field(default_factory=dict)
    kms_plugins: str = ""
    audit_config: str = ""

    @classmethod
    def read(cls, server: PodServer) -> Loan:
        """Return the settings. Raises KubectlError."""
        seal, config = server.seal, server.config
        environment = seal.node_environment
        if license_path := config.get_text("license_path"):
            environment.setdefault("VAULT_LICENSE_PATH", os.path.join(server.directory, license_path))
        home = server.environment.get("HOME", "/")
        usual = {name: os.path.join(home, file) for name, file in AWS_FILES.items() if seal.type == "awskms"}
        named = {**usual, **environment, **seal.options}
        paths = [path for name, value in named.items() if (path := _get_path(name, value))]
        files = server.read_files(paths) if paths else {}
        return cls(
            machine=server.machine,
            seal_type=seal.type,
            options=seal.options,
            environment={name: path for name, path in usual.items() if path in files} | environment,
            files={path: base64.b64encode(content).decode() for path, content in files.items()},
            kms_plugins="".join(hcl.format_item(stanza.item) for stanza in config.kms_plugins),
            audit_config=read_audit_config(config),
        )

    @property
    def runs_here(self) -> bool:
        """Whether this machine can run the pod's programs."""
        return self.machine == f"{platform.system()} {platform.machine()}"

    @property
    def secrets(self) -> list[str]:
        """The values that no message may show."""
        named = {**self.options, **self.environment}
        values = [str(value) for name, value in named.items() if _SECRET_NAME.search(name)]
        values += [self.read_text(path).strip() for path in self.files]
        return [value for value in values if len(value) >= 8]

    @property
    def mark(self) -> str:
        """A digest that changes with the seal."""
        return mark_seal({**self.environment, **self.options}, self.files)

    def read_text(self, path: str) -> str:
        """Return one of the files, or ""."""
        return base64.b64decode(self.files.get(path, "")).decode(errors="replace")

    def find_obstacle(self, node: NodeOptions, environ: Mapping[str, str]) -> str:
        """Return why this machine cannot use the seal, as the predicate of a sentence, or ""."""
        name = f"the {self.seal_type} seal"
        try:
            seal = self._merge(node, environ)
        except NodeStartError as error:
            return f"has no credentials for {name}: {error}".rstrip(".")
        if seal.list_metadata_hosts() and not node.allowed_hosts:
            return f"has no credentials for {name}: the pod has none to copy, because it uses its cloud identity"
        kms = next(iter(seal.list_hosts()), "")
        if _LOOPBACK.fullmatch(kms) and kms in Seal(self.seal_type, self.options).list_hosts():
            return f"cannot reach the KMS of {name}: {kms} is an address inside the pod"
        address = parse_address(kms)
        if address and not seal.get_proxy(*address) and not probe_ports([address], 5.0)[0]:
            return f"cannot connect to {kms}, the KMS of {name} in the pod"
        return ""

    def add_programs(self, node: NodeOptions, programs: Path) -> NodeOptions:
        """Return the options with the programs in a directory of `copy_programs`, unless the user has set others."""
        if not self.runs_here:
            return node
        node = replace(node, vault_binary=node.vault_binary or str(programs / PROGRAM))
        if node.extra_config or not (programs / PLUGINS).is_dir():
            return node
        directory = hcl.format_scalar(str(programs / PLUGINS))
        return replace(node, extra_config=f"plugin_directory = {directory}\n{self.kms_plugins}")

    def add_seal(self, stack: ExitStack, node: NodeOptions, environ: Mapping[str, str]) -> NodeOptions:
        """Return the options with the seal. Its files are in memory until `stack` ends. Raises CustodesError."""
        local = self
        if any(_get_path(*item) for item in {**self.options, **self.environment}.items()):
            root = stack.enter_context(temporary_directory(_MEMORY)) / "pod"
            for path, content in self.files.items():
                make_directory(_move(path, root).parent)
                with new_file(_move(path, root), sync=False) as file:
                    file.write(base64.b64decode(content))
            local = replace(self, options=_relocate(self.options, root), environment=_relocate(self.environment, root))
        seal = Loan._merge(local, node, environ)
        node = replace(node, server_mark=self.mark)
        return replace(node, seal_options=seal.options, environment=seal.environment, audit_config=self.audit_config)

    def _merge(self, node: NodeOptions, environ: Mapping[str, str]) -> Seal:
        """The user's options win. This machine's credentials replace an identity that only the pod has."""
        options = {**self.options, **node.seal_options, **node.seal_credentials}
        environment = {name: value for name, value in self.environment.items() if not name.startswith("AWS_CONTAINER_")}
        if Seal(self.seal_type, options, environment).list_metadata_hosts():
            environment.update(select_sdk_variables(resolve_profile(self.seal_type, options, environ)))
        proxies = {name: value for name, value in environ.items() if name.lower() in ("https_proxy", "no_proxy")}
        return Seal(self.seal_type, options, environment | proxies)


@contextmanager
def open_program_directory() -> Iterator[Path]:
    """Yield an empty directory for the programs. Raises FileError and OSError."""
    make_directory(get_default_directory())
    with temporary_directory(get_default_directory()) as directory:
        yield directory


def copy_programs(server: PodServer, directory: Path) -> list[str]:
    """Copy the server and its plugins. Return the path of each copy. Raises CustodesError."""
    plugins = {f"{PLUGINS}/{name}": path for name, path in server.list_plugins().items()}
    sources = {PROGRAM: server.program, **plugins}
    for name, path in sources.items():
        make_directory((directory / name).parent)
        server.copy_program(path, directory / name)
    return [str(directory / name) for name in sources]


def _get_path(name: str, value: object) -> str:
    """Paths go on a command line. A key in base64 can begin with a slash too, so the name decides."""
    text = str(value)
    if text.startswith("file://"):
        return text.removeprefix("file://")
    is_path_variable = name.endswith(("_FILE", "_PATH", "_DIR", "_BUNDLE", "_CREDENTIALS")) and "MOUNT" not in name
    is_content = "{" in text or "\n" in text
    return text if (name in PATH_OPTIONS or is_path_variable) and not is_content else ""


def _move(path: str, root: Path) -> Path:
    return root / os.path.normpath(f"/{path}").lstrip("/")


def _relocate(values: Mapping[str, Any], root: Path) -> dict[str, Any]:
    """A path that the pod lacks moves too, because it must not select a file of this machine."""
    moved = dict(values)
    for name, value in values.items():
        if path := _get_path(name, value):
            moved[name] = value.removesuffix(path) + str(_move(path, root))
    return moved
