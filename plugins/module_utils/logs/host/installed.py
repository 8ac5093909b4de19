# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the pipeline that this collection has installed on a host."""

from __future__ import annotations

import os
import re
from collections.abc import Mapping
from contextlib import suppress
from types import MappingProxyType
from typing import Any, NamedTuple, Optional

from ...base.disk.files import read_regular
from ...base.untrusted import MAX_BYTES
from ...formats.pem import decode_certificates, select_certificates
from ...net.addresses import format_host_port, to_connectable
from ..config.formats import Section, parse_sections
from ..config.outputs import PRIMARY, SECONDARY
from ..config.variables import VARIABLE
from . import other_config
from .takeover import OUR_FILES, Service

_ENVIRONMENT_FILE = "custodes.env"
_PLAIN_OPTIONS = {"host": "host", "http_user": "user", "tenant_id": "tenant", "index": "index"}
"""The options of a section that have the same value in the role's variables, with their names there."""
_SECRET_OPTIONS = ("http_passwd", "bearer_token", "http_api_key", "header")


class Installed(NamedTuple):
    """The configuration at the path `config`, which the program `binary` runs. `root` is used as "/"."""

    config: str
    inputs: list[Section]
    outputs: dict[str, Section]
    root: str = ""
    service: Mapping[str, Any] = MappingProxyType({})
    binary: str = ""

    @property
    def storage_path(self) -> str:
        """The directory of the queues."""
        return f"{self.root}{self.service['storage.path']}"

    @property
    def metrics_url(self) -> str:
        """The address at which this host reads Fluent Bit's metrics."""
        host = to_connectable(str(self.service["http_listen"]))
        return f"http://{format_host_port(host, self.service['http_port'])}/api/v2/metrics/prometheus"

    def read_secrets(self) -> dict[str, str]:
        """Return the environment of the service. Raises OSError."""
        return read_secrets(self.root + self.config)

    def describe_backends(self) -> dict[str, dict[str, Any]]:
        """Return both backends in the form of fluent_bit_primary, with the content of the CA file in `ca_pem`."""
        sections = {alias: self.outputs[alias] for alias in (PRIMARY, SECONDARY) if alias in self.outputs}
        return {alias: {**_describe(section), "ca_pem": self._read_ca(section)} for alias, section in sections.items()}

    def uses_proxy(self) -> bool:
        """Return whether Fluent Bit has a proxy in its environment."""
        with suppress(OSError):
            return any(value for name, value in self.read_secrets().items() if name.upper() == "HTTP_PROXY")
        return False

    def _read_ca(self, section: Section) -> str:
        with suppress(OSError, KeyError):
            content = read_regular(os.path.realpath(self.root + section["tls.ca_file"]), MAX_BYTES)
            return select_certificates(decode_certificates(content))
        return ""


def find_installed(service: Service) -> Optional[Installed]:
    """Return the service's pipeline, or None if the collection has not written it."""
    root = service.root.rstrip("/")
    command = service.read_command()
    for config in other_config.read(command, root).files:
        if os.path.basename(config) in OUR_FILES:
            with suppress(OSError):
                return read_installed(config, _find_binary(service, config) or command[0], root)
    return None


def _find_binary(service: Service, config: str) -> str:
    """Return the program that the unit starts with a configuration. The process may show a loader in its place."""
    command = service.read_start_command()
    return command[0] if command[1:3] == ["-c", config] else ""


def read_installed(config: str, binary: str, root: str = "") -> Installed:
    """Return the pipeline in a configuration of this collection. Raises OSError."""
    text = read_regular(root + config, MAX_BYTES).decode(errors="replace")
    outputs = {str(one.get("alias")): one for one in parse_sections(text, "outputs")}
    service = dict(re.findall(r"(?m)^ +(storage\.path|http_listen|http_port):? +'?(.*?)'?$", text))
    return Installed(config, parse_sections(text, "inputs"), outputs, root, service, binary)


def read_config_text(directory: str, root: str = "") -> str:
    """Return the configuration in a directory, in either format, or "" if there is none. `root` is used as "/"."""
    for name in ("custodes.yaml", "custodes.conf"):
        with suppress(OSError):
            path = root.rstrip("/") + os.path.abspath(f"{directory}/{name}")
            return read_regular(path, MAX_BYTES).decode(errors="replace")
    return ""


def read_secrets(config: str) -> dict[str, str]:
    """Return the variables that install.environment_file() wrote beside a configuration. Raises OSError."""
    text = read_regular(os.path.join(os.path.dirname(config), _ENVIRONMENT_FILE), MAX_BYTES).decode()
    pairs = re.findall(r'(?ms)^(\w+)="((?:\\.|[^"\\])*)"$', text)
    return {name: re.sub(r"\\(.)", r"\1", value) for name, value in pairs}


def _describe(section: Section) -> dict[str, Any]:
    backend: dict[str, Any] = {"type": section.get("name")}
    backend.update({ours: section[name] for name, ours in _PLAIN_OPTIONS.items() if name in section})
    port = str(section.get("port", ""))
    backend["port"] = int(port) if port.isdigit() else port
    backend["tls"] = section.get("tls") == "on"
    # The uri of another type can have a key, and does not show how to search the backend.
    if backend["type"] in ("loki", "es", "opensearch") and (uri := section.get("uri") or section.get("path")):
        backend["uri"] = uri
    if job := re.search(r"(?:^|, )job=([^,]+)", str(section.get("labels", ""))):
        backend["labels"] = {"job": job[1]}
    for name in _SECRET_OPTIONS:
        if variable := VARIABLE.search(str(section.get(name, ""))):
            backend["token_env"] = variable[1]
    return backend
