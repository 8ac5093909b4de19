# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Verify servers: load the CA certificates, and explain why a certificate was rejected.

OpenSSL gets only the content of a CA file, because it would follow links and block on a FIFO.
"""

from __future__ import annotations

import os
import ssl
import weakref
from collections.abc import Iterable, Sequence
from contextlib import ExitStack, suppress
from functools import cache, partial
from typing import IO, Any

from ..base.disk.files import read_regular
from ..base.errors import ConfigError, CustodesError
from ..base.untrusted import MAX_BYTES
from ..formats.pem import BEGIN, decode_certificates, select_certificates
from ..formats.x509 import is_der_sequence

_PARTIAL_CHAIN = 0x80000
"""ssl.VERIFY_X509_PARTIAL_CHAIN, which Python 3.9 lacks."""
_SYSTEM_BUNDLES = (
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/ssl/ca-bundle.pem",
)
"""The bundles of RHEL, Debian and SUSE."""
_MEMORY_FILES = ExitStack()
"""They stay open until the process ends, because each new connection reads them."""
_ALTERNATIVE_NAMES = b"\x06\x03\x55\x1d\x11"
"""The OID of subjectAltName in DER. Source: RFC 5280."""
_NO_NAMES = "no subject alternative name"
UNTRUSTED = ("unable to get local issuer", "unable to get issuer", "self-signed", "self signed")
"""The words of OpenSSL for an error that another CA file would resolve."""
_EXPLANATIONS = {
    (_NO_NAMES,): (
        f"the server's certificate has {_NO_NAMES}, so it is valid for no address. Give the server a certificate that "
        "lists its host name or IP address."
    ),
    ("has expired",): "the server's certificate has expired. Renew it.",
    ("not yet valid",): "the server's certificate is not valid yet. Compare the clocks of both hosts.",
    ("mismatch", "doesn't match", "not valid for"): (
        "the server's certificate is for another host name. Use a host name that the certificate lists."
    ),
    UNTRUSTED: "the server's certificate was not issued by a trusted CA. Set {option} to the CA that issued it.",
}


def explain_certificate_error(text: str, option: str = "ca_cert") -> str | None:
    """Return the cause and the next step, or None if the error is not recognized.

    Args:
        text: Message of the TLS error.
        option: Name of the option that sets the trusted CA certificates.
    """
    for phrases, explanation in _EXPLANATIONS.items():
        if any(phrase in text for phrase in phrases):
            return explanation.format(option=option)
    return None


def find_system_trust_store() -> str | bool:
    """Return the path of OpenSSL's CA bundle. If there is none, return True, which selects the library's bundle."""
    # requests and botocore would use their own bundles, which lack the roots of a company.
    paths = ssl.get_default_verify_paths()
    bundles = (paths.openssl_cafile, os.path.join(paths.openssl_capath, "ca-certificates.crt"), *_SYSTEM_BUNDLES)
    return next((path for path in bundles if os.path.isfile(path)), True)


def prepare_ca_file(path: str | None) -> str | None:
    """Return the path for a library that lets OpenSSL read the CA file: a temporary copy, if OpenSSL needs one."""
    pem = _convert(path)
    return keep_copy(pem).name if pem else path


def prepare_client_file(path: str, *, is_key: bool = False) -> str:
    """Return the path of a client certificate or key for OpenSSL. A copy exists only in memory. Raises ConfigError."""
    pem = _convert(path, is_key)
    try:
        return _keep_in_memory(pem) if pem else path
    except OSError as error:
        raise ConfigError(
            f"Cannot use {path}: OpenSSL cannot read its encoding, and the conversion in memory failed "
            f"({error.strerror}). Save the file as PEM in UTF-8, without a byte order mark and without indentation."
        ) from error


def _convert(path: str | None, is_key: bool = False) -> bytes | None:
    """Return the content of a file as plain PEM, or None if OpenSSL gets the file itself."""
    try:
        data = read_regular(path, MAX_BYTES) if path else b""
    except OSError:
        # The library reads a directory itself, and reports any other problem.
        return None
    if is_key and is_der_sequence(data):  # A key in DER would be labeled as a certificate.
        return None
    pem = decode_certificates(data)
    readable = [line for line in data.split(b"\n") if line.startswith(BEGIN.encode()) and b"\r" not in line[:-1]]
    return None if len(readable) >= pem.count(BEGIN) else pem.encode()


@cache
def _keep_in_memory(pem: bytes) -> str:
    from ..base.disk.memory_files import write_to_memory  # noqa: PLC0415 - few files need a copy

    return f"/proc/self/fd/{write_to_memory(_MEMORY_FILES, pem)}"


@cache
def keep_copy(pem: bytes) -> IO[bytes]:
    """Return a file with these certificates that lasts as long as the process."""
    import tempfile  # noqa: PLC0415 - few files need a copy

    # Not through base/: the file is new, private and temporary, and its content is public.
    file = tempfile.NamedTemporaryFile(prefix="custodes-ca-", suffix=".pem")  # noqa: SIM115 - removed at the exit
    file.write(pem)
    file.flush()
    return file


def collect_certificates(path: str) -> str:
    """Return the certificates of a file, or of all files below a directory. Skip unreadable files."""
    files = [os.path.join(parent, name) for parent, _directories, names in os.walk(path) for name in names]
    texts = []
    for file in sorted(files) or [path]:
        with suppress(OSError):
            texts.append(decode_certificates(read_regular(file, MAX_BYTES)))
    return select_certificates("".join(texts))


def create_tls_context(
    ca_file: str | None = None, *, pem: str | None = None, use_environment: bool = True
) -> ssl.SSLContext:
    """Return a client context that trusts only the certificates of the file or of `pem`, or else the system's CAs.

    Args:
        use_environment: whether SSL_CERT_FILE and SSL_CERT_DIR select the system's CAs.

    Raises:
        OSError: the file is refused or unreadable, or has no certificate (ssl.SSLError).
    """
    context = _apply_rules(ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))
    if ca_file:
        pem = decode_certificates(read_regular(ca_file, MAX_BYTES))
        if not pem:
            raise ssl.SSLError(0, "it has no certificate")
    if pem:
        # Python rejects text that is not ASCII, but the comments of a CA bundle may contain such text.
        context.load_verify_locations(cadata=pem.encode("ascii", "replace").decode())
    elif use_environment and os.environ.keys() & {"SSL_CERT_FILE", "SSL_CERT_DIR"}:
        context.load_default_certs()
    else:
        context.load_verify_locations(capath=ssl.get_default_verify_paths().openssl_capath)
        if isinstance(bundle := find_system_trust_store(), str):
            with suppress(OSError):
                context.load_verify_locations(bundle)
    return context


def create_library_context(verify: str | bool, further: Sequence[str] = ()) -> ssl.SSLContext:
    """Return a context that trusts the same CAs as an adapted session with this ``verify``. Raises OSError."""
    if isinstance(verify, bool):
        context = create_tls_context(use_environment=False)
    else:
        context = _apply_rules(ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))
        if os.path.isdir(verify):
            context.load_verify_locations(capath=verify)
            _add_trust(context, [verify])
        else:
            context.load_verify_locations(verify)
    _add_trust(context, further)
    return context


def adapt_session(session: Any, further: Sequence[str] = ()) -> None:
    """Make a `requests` session verify by the same rules. It also trusts the files and directories in `further`."""
    adapter = session.get_adapter("https://")
    # A reference cycle would keep the connections of a dropped session open.
    build = partial(type(adapter).proxy_manager_for, weakref.proxy(adapter))
    adapt_manager(adapter.poolmanager, further)
    adapter.proxy_manager_for = cache(lambda proxy, **options: adapt_manager(build(proxy, **options), further))


def adapt_manager(manager: Any, further: Sequence[str] = ()) -> Any:
    """Make a pool manager of urllib3 verify by the same rules, and return it."""
    from urllib3.util import ssl_  # noqa: PLC0415 - only the libraries need it

    pool = manager.pool_classes_by_scheme["https"]

    def connect(connection: Any) -> None:
        # urllib3 loads files into the context while it connects, so threads cannot share one.
        context = ssl_.create_urllib3_context(cert_reqs=ssl_.resolve_cert_reqs(connection.cert_reqs))
        if not (connection.ca_certs or connection.ca_cert_dir or connection.ca_cert_data):
            context.load_default_certs()
        _add_trust(context, filter(None, (connection.ca_cert_dir, *further)))
        connection.ssl_context = _apply_rules(context)
        try:
            pool.ConnectionCls.connect(connection)
        except ssl.SSLCertVerificationError as error:
            if _lacks_names(connection):
                error.strerror = f"{error.strerror}: {_NO_NAMES}"
            raise

    connection_class = type("HTTPSConnection", (pool.ConnectionCls,), {"connect": connect})
    adapted = type(pool.__name__, (pool,), {"ConnectionCls": connection_class})
    manager.pool_classes_by_scheme = {**manager.pool_classes_by_scheme, "https": adapted}
    return manager


def _lacks_names(connection: Any) -> bool:
    """Return True if the server's certificate certainly has no subject alternative name.

    Python does not show a rejected certificate, so this makes a second handshake, which sends no request.
    """
    from urllib3.exceptions import HTTPError  # noqa: PLC0415 - only the libraries need it

    if connection.proxy:
        return False
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    name = connection.server_hostname or connection.host
    try:
        plain = connection._new_conn()  # noqa: SLF001 - it knows the tunnel or the jump host
        with plain, context.wrap_socket(plain, server_hostname=name) as secured:
            certificate = secured.getpeercert(binary_form=True)
    except (OSError, HTTPError, CustodesError):
        return False
    return certificate is not None and _ALTERNATIVE_NAMES not in certificate


def _add_trust(context: ssl.SSLContext, paths: Iterable[str]) -> None:
    """OpenSSL itself finds only the files of a directory that have a hash as their name."""
    for pem in filter(None, map(collect_certificates, paths)):
        # A damaged file must not hide the other sources. The handshake fails if its certificate was needed.
        with suppress(ssl.SSLError):
            context.load_verify_locations(cadata=pem)


def _apply_rules(context: ssl.SSLContext) -> ssl.SSLContext:
    """Verify as Go does, on every Python: a chain may end at a trusted intermediate, and a CA needs no key usage."""
    context.verify_flags = (context.verify_flags | _PARTIAL_CHAIN) & ~ssl.VERIFY_X509_STRICT
    context.minimum_version = max(context.minimum_version, ssl.TLSVersion.TLSv1_2)
    return context
