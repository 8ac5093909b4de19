# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let the team's own command sign the request of a node. The private key stays on that node."""

from __future__ import annotations

import tempfile
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from ....base.disk.files import explain, new_file, read_regular
from ....base.errors import TlsError
from ....base.untrusted import MAX_BYTES
from ....formats.pem import decode_certificates
from ....pki.chain import parse_certificates
from ....pki.node_certificates import NodeCertificate, check_chain, list_requested_names, read_leaf
from ....pki.own_pki import Refusal
from ..failover.command import run_shell

with suppress(ImportError):
    from cryptography import x509

VARIABLE = "vault_certificate_command"
_MAX_SKEW_SECONDS = 60


def sign_by_command(command: str, host: str, requests: Sequence[str], trusted: str) -> NodeCertificate | Refusal:
    """Return the certificate for the request with all names. The CA may leave out those that the last one lacks.

    Args:
        requests: the result of `tls_files.create_requests`.
        trusted: the CAs of the cluster's clients, in PEM.
    """
    request, smallest = (x509.load_pem_x509_csr(pem.encode()) for pem in (requests[0], requests[-1]))
    required = list_requested_names(smallest)
    # Not through base/: a private directory on the controller, for a request and a certificate.
    with tempfile.TemporaryDirectory() as directory:
        request_file, certificate_file = Path(directory, "request.pem"), Path(directory, "certificate.pem")
        with new_file(request_file, sync=False) as file:
            file.write(requests[0].encode())
        variables = {
            "VAULT_NODE": host,
            "VAULT_NODE_NAMES": " ".join(list_requested_names(request)),
            "VAULT_CSR_FILE": str(request_file),
            "VAULT_CERT_FILE": str(certificate_file),
        }
        if problem := run_shell(command, variables):
            return Refusal(f"{VARIABLE} {problem.rstrip('.')}.")
        try:
            content = decode_certificates(read_regular(certificate_file, MAX_BYTES))
            chain = parse_certificates(content.encode(), "VAULT_CERT_FILE")
            _await_validity(chain)
            certificate = check_chain(chain, request.public_key(), trusted, required)
        except OSError as error:
            return Refusal(f"{VARIABLE} has left no usable VAULT_CERT_FILE: {explain(error)}.")
        except TlsError as error:
            return Refusal(f"{VARIABLE} has issued a certificate that clients would reject. {error}")
    if certificate.names != required:
        return Refusal(f"{VARIABLE} must issue a certificate that is valid for {' and '.join(required)}.")
    leaf = read_leaf(certificate.chain)
    # RFC 5280, 4.2.1.6. Strict clients, such as Python 3.13, reject what `openssl x509 -req` makes of our request.
    if not (leaf.subject or leaf.extensions.get_extension_for_class(x509.SubjectAlternativeName).critical):
        return Refusal(f"{VARIABLE} must give the certificate a subject, such as CN={host}. The request has none.")
    return certificate


def _await_validity(chain: Sequence[x509.Certificate]) -> None:
    """A CA need not backdate a certificate, and its clock may be a little ahead."""
    seconds = max((one.not_valid_before_utc.timestamp() for one in chain), default=0) - time.time()
    if 0 < seconds <= _MAX_SKEW_SECONDS:
        time.sleep(seconds + 1)
