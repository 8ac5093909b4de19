# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the operator's certificate for a host from the controller's files."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError
from ansible.parsing.dataloader import DataLoader

from ...filter.controller_path import controller_path
from ...module_utils.base.disk.files import read_regular
from ...module_utils.base.errors import TlsError
from ...module_utils.base.untrusted import MAX_BYTES
from ...module_utils.formats.pem import BEGIN
from ...module_utils.pki.node_certificates import NodeCertificate, check_pair, read_system_bundle
from ...module_utils.pki.node_names import drop_temporary
from ...module_utils.vault.kit.content import read_certificates
from ..values import to_plain


def read_trusted(variables: Mapping[str, Any]) -> str:
    """Return the CAs that may issue a node's real certificate, in PEM. Raises CustodesError."""
    return read_ca_files(variables) or read_system_bundle()


def read_ca_files(variables: Mapping[str, Any]) -> str:
    """Return the operator's and the kit's CAs without a temporary one, or "". Raises CustodesError."""
    paths = [_get_path(variables, name) for name in ("vault_server_ca_cert", "vault_recovery_ca_cert")]
    bundles = [read_certificates(Path(path)).decode() for path in paths if path]
    return drop_temporary("".join(bundles))


def read_operator_certificate(
    loader: DataLoader, variables: Mapping[str, Any], names: Sequence[str]
) -> NodeCertificate | None:
    """Return the checked certificate in the variables of a host, if they name one. Raises CustodesError.

    The certificate must be valid for at least one of `names`.
    """
    certificate, key = (_get_path(variables, f"vault_server_tls_{name}") for name in ("cert", "key"))
    if key and not certificate:
        raise TlsError("Cannot use vault_server_tls_key without vault_server_tls_cert. Set both.")
    if not certificate:
        return None
    key = key or certificate
    try:
        return check_pair(_read(loader, certificate), _read(loader, key), read_trusted(variables), names)
    except TlsError as error:
        raise TlsError(
            f"Cannot use the certificate {certificate} with the key {key}. {error} Check vault_server_tls_cert and "
            "vault_server_tls_key. For another CA than the kit's, set vault_server_ca_cert to the file of its root. "
            "If the nodes share a certificate without their addresses, set vault_recovery_tls_server_name to its name."
        ) from error


def _get_path(variables: Mapping[str, Any], name: str) -> str:
    path = str(to_plain(variables.get(name)) or "")
    if BEGIN in path or "://" in path:
        raise TlsError(f"Cannot use {name}: it is not a path. Set it to a file on the controller.")
    return controller_path(path)


def _read(loader: DataLoader, path: str) -> bytes:
    """Return the content of a file, which ansible-vault may have encrypted."""
    try:
        plain = loader.get_real_file(path)
        try:
            return read_regular(plain, MAX_BYTES)
        finally:
            loader.cleanup_tmp_file(plain)
    except (AnsibleError, OSError) as error:
        raise TlsError(f"{path} is unreadable: {str(error).splitlines()[0].rstrip('.')}.") from error
