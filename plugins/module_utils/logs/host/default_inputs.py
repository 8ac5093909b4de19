# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose the inputs of a host whose inventory does not set fluent_bit_inputs.

The installed configuration is the only state. The alias of an input marks the audit log, which later runs keep.
"""

from __future__ import annotations

import os
import posixpath
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum
from typing import Any, NamedTuple

from ...report.model import Fix
from ...report.risks import Risk
from ..config.formats import Section, parse_sections
from ..config.inputs import DETECTION_ALERTS, VAULT_AUDIT, get_content
from .read_files import is_read
from .tailed_files import Tail

PRODUCTS = ("vault", "openbao")
DETECTION_DIRECTORY = "/var/log/security"
VARIABLES = (
    *("vault_server_audit_file", "vault_server_log_directory", "vault_server_product", "vault_product"),
    "host_detection_log_directory",
)
"""The variables of other roles that say where a host's files are."""

_JOURNAL = {"type": "journal"}
_PLAIN_PATH = re.compile(r"(/[\w.@+=:~-]+( [\w.@+=:~-]+)*)+")
"""Fluent Bit would read a comma, a wildcard or a variable in a name as a pattern."""


@dataclass(frozen=True)
class Observation:
    """What one host shows. `vault.node.log_sources.list_sources` returns these fields.

    Attributes:
        product: that of the running server, or "" without one.
        audit_files: the files that the running server writes, or that its configuration declares.
        shipped_audit_files: the audit files of the installed pipeline.
        existing_audit_files: those of `shipped_audit_files` that exist.
        tails: the inputs of the inventory, for `read_files.is_read`.
    """

    hostname: str = ""
    product: str = ""
    audit_files: Sequence[str] = ()
    shipped_audit_files: Sequence[str] = ()
    existing_audit_files: Sequence[str] = ()
    tails: Sequence[Section] = ()


class Origin(Enum):
    """How the path of the audit log was found."""

    VARIABLE = "from vault_server_audit_file"
    SERVER = "from a running server"
    INSTALLED = "as in the installed pipeline"
    USUAL = "the usual path, because no running server shows an audit file"


class AuditLog(NamedTuple):
    """The audit files of a node."""

    paths: list[str]
    origin: Origin


class Choice(NamedTuple):
    """The default of fluent_bit_inputs, a line for each derived input, and the risks of given inputs."""

    inputs: list[dict[str, str]]
    derived: list[str]
    risks: list[Risk]


def describe_installed(config: str) -> dict[str, Any]:
    """Return the fields of an `Observation` for the text of this host's configuration, which is empty without one."""
    sections = parse_sections(config, "inputs")
    of_audit_log = [section for section in sections if get_content(section) == VAULT_AUDIT]
    paths = [path for section in of_audit_log for path in Tail(section).patterns]
    return {
        "shipped_audit_files": paths,
        "existing_audit_files": list(filter(os.path.exists, paths)),
    }


def find_audit_log(variables: Mapping[str, Any], cluster: Sequence[Observation]) -> AuditLog:
    """Return the audit files of a node.

    Args:
        variables: those of VARIABLES that the node has.
        cluster: the node and its peers. A standby does not open the file until it leads.
    """
    if declared := _select_plain([variables.get("vault_server_audit_file")]):
        return AuditLog(declared, Origin.VARIABLE)
    if written := _select_plain(path for node in cluster for path in node.audit_files):
        # An earlier guess ends here, but a file that exists may be that of a device which no node shows now.
        existing = [path for node in cluster for path in node.existing_audit_files]
        return AuditLog(_select_plain([*written, *existing]), Origin.SERVER)
    if shipped := _select_plain(path for node in cluster for path in node.shipped_audit_files):
        return AuditLog(shipped, Origin.INSTALLED)
    return AuditLog(_list_usual_paths(variables, cluster), Origin.USUAL)


def choose(variables: Mapping[str, Any], cluster: Sequence[Observation]) -> Choice:
    """Return the inputs of a host without fluent_bit_inputs. `cluster` is empty unless the host is a Vault node."""
    directory = variables.get("host_detection_log_directory") or DETECTION_DIRECTORY
    alerts = posixpath.join(str(directory), "alerts.log")
    inputs = [_JOURNAL, {"type": "files", "path": alerts, "content": DETECTION_ALERTS}]
    derived = ["the journal", f"the alerts of host detection, {alerts}"]
    if cluster:
        audit_log = find_audit_log(variables, cluster)
        inputs.append({"type": "files", "path": ",".join(audit_log.paths), "content": VAULT_AUDIT})
        derived.append(f"Vault's audit log, {' and '.join(audit_log.paths)} ({audit_log.origin.value})")
    return Choice(inputs, [f"Fluent Bit reads {text}." for text in derived], [])


def check_given(variables: Mapping[str, Any], host: Observation, cluster: Sequence[Observation]) -> Choice:
    """Return the risks of a host whose fluent_bit_inputs lacks the audit log. See `choose` for `cluster`."""
    return Choice([_JOURNAL], [], _list_unread(variables, host.tails, cluster))


def _list_unread(variables: Mapping[str, Any], tails: Sequence[Section], cluster: Sequence[Observation]) -> list[Risk]:
    if not cluster:
        return []
    audit_log = find_audit_log(variables, cluster)
    if audit_log.origin is Origin.USUAL:
        return []
    return [
        Risk(
            f"unshipped_audit_log:{path}",
            f"Fluent Bit does not ship Vault's audit log {path}. No input in fluent_bit_inputs reads it.",
            Fix(
                f"On the Vault nodes, list {{type: files, path: {path}, content: {VAULT_AUDIT}}} with the other inputs."
            ),
        )
        for path in audit_log.paths
        if not is_read(path, tails)
    ]


def _list_usual_paths(variables: Mapping[str, Any], cluster: Sequence[Observation]) -> list[str]:
    if directory := variables.get("vault_server_log_directory"):
        return [posixpath.join(str(directory), "audit.log")]
    declared = str(variables.get("vault_server_product") or variables.get("vault_product")).lower()
    seen = {declared, *(node.product for node in cluster)}
    products = [product for product in PRODUCTS if product in seen] or PRODUCTS
    return [f"/var/log/{product}/audit.log" for product in products]


def _select_plain(paths: Iterable[Any]) -> list[str]:
    return sorted({str(path) for path in paths if _PLAIN_PATH.fullmatch(str(path))})
