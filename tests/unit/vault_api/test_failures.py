# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the error for each kind of failure, with the exceptions of requests 2.34 and urllib3 2.8."""

from __future__ import annotations

import http.client
import socket
import ssl
from typing import Any

import pytest
import requests
from ansible_collections.custodes.security_dr.plugins.module_utils.base import errors as vault_errors
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.failures import (
    from_exception,
    from_response,
    is_transient,
)
from unit.vault_api.fake import Answer, chained, errors, refused, reset, response, silent
from urllib3 import exceptions as lower

CONFIG, UNREACHABLE = vault_errors.VaultConfigError, vault_errors.VaultUnreachableError


def make_tls_error(text: str) -> BaseException:
    inner = lower.SSLError(ssl.SSLError(1, text))
    retry_error = lower.MaxRetryError(None, "/v1/x", inner)  # type: ignore[arg-type]
    return chained(requests.exceptions.SSLError(retry_error), retry_error, inner, ssl.SSLError(1, text))


def make_certificate_error(reason: str) -> BaseException:
    return make_tls_error(f"[SSL: CERTIFICATE_VERIFY_FAILED] certificate verify failed: {reason} (_ssl.c:1006)")


def make_connection_error(inner: BaseException, *cause: BaseException) -> BaseException:
    retry_error = lower.MaxRetryError(None, "/v1/x", inner)  # type: ignore[arg-type]
    return chained(requests.ConnectionError(retry_error), retry_error, inner, *cause)


def make_new_connection_error(cause: OSError) -> BaseException:
    text = f"Failed to establish a new connection: {cause}"
    return make_connection_error(lower.NewConnectionError(None, text), cause)  # type: ignore[arg-type]


def make_dns_error() -> BaseException:
    cause = socket.gaierror(-2, "Name or service not known")
    return make_connection_error(lower.NameResolutionError("vault-1", None, cause), cause)  # type: ignore[arg-type]


def make_connect_timeout() -> BaseException:
    inner = lower.ConnectTimeoutError(None, "Connection to vault-1 timed out. (connect timeout=5)")
    retry_error = lower.MaxRetryError(None, "/v1/x", inner)  # type: ignore[arg-type]
    return chained(requests.ConnectTimeout(retry_error), retry_error, inner, TimeoutError("timed out"))


def make_proxy_error() -> BaseException:
    cause = ConnectionRefusedError(111, "Connection refused")
    error = lower.NewConnectionError(None, f"Failed to establish a new connection: {cause}")  # type: ignore[arg-type]
    inner = lower.ProxyError("Unable to connect to proxy", error)
    retry_error = lower.MaxRetryError(None, "/v1/x", inner)  # type: ignore[arg-type]
    return chained(requests.exceptions.ProxyError(retry_error), retry_error, inner, error, cause)


def make_write_timeout() -> BaseException:
    cause = TimeoutError("timed out")
    inner = lower.ProtocolError("Connection aborted.", cause)
    return chained(requests.ConnectionError(inner), inner, cause)


def make_disconnect_error() -> BaseException:
    cause = http.client.RemoteDisconnected("Remote end closed connection without response")
    inner = lower.ProtocolError("Connection aborted.", cause)
    return chained(requests.ConnectionError(inner), inner, cause)


def make_incomplete_read() -> BaseException:
    cause = http.client.IncompleteRead(b"ab", 3)
    inner = lower.ProtocolError(f"Connection broken: {cause!r}", cause)
    return chained(requests.exceptions.ChunkedEncodingError(inner), inner, cause)


NO_CA = OSError("Could not find a suitable TLS CA certificate bundle, invalid path: /no/ca.pem")

EXCEPTIONS = {
    "expired": (
        make_certificate_error("certificate has expired"),
        CONFIG,
        "certificate has expired. Renew it",
        True,
        True,
    ),
    "too early": (make_certificate_error("certificate is not yet valid"), CONFIG, "Compare the clocks", True, True),
    "other host": (
        make_certificate_error("Hostname mismatch, certificate is not valid for 'vault-1'."),
        CONFIG,
        "is for another host name",
        True,
        True,
    ),
    "other address": (make_certificate_error("IP address mismatch"), CONFIG, "is for another host name", True, True),
    "other CA": (make_certificate_error("unable to get local issuer certificate"), CONFIG, "Set ca_cert", True, True),
    "self-signed": (
        make_certificate_error("self-signed certificate in certificate chain"),
        CONFIG,
        "Set ca_cert",
        True,
        True,
    ),
    "no TLS": (
        make_tls_error("[SSL: WRONG_VERSION_NUMBER] wrong version number"),
        CONFIG,
        "does not use TLS",
        True,
        True,
    ),
    "no TLS, newer OpenSSL": (make_tls_error("[SSL] record layer failure"), CONFIG, "does not use TLS", True, True),
    "CA file without a CA": (
        make_tls_error("[X509: NO_CERTIFICATE_OR_CRL_FOUND] no certificate or crl found"),
        CONFIG,
        "has no certificate in PEM format. Check ca_cert",
        True,
        True,
    ),
    "no CA file": (NO_CA, CONFIG, "Check ca_cert", True, True),
    "TLS broken": (
        make_tls_error("[SSL] EOF occurred in violation of protocol"),
        UNREACHABLE,
        "TLS connection failed",
        False,
        True,
    ),
    "TLS refused": (
        make_tls_error("[SSL] sslv3 alert bad certificate"),
        UNREACHABLE,
        "alert bad certificate",
        False,
        True,
    ),
    "bad address": (requests.exceptions.InvalidURL("bad"), CONFIG, "the address is not valid", True, True),
    "name": (make_dns_error(), UNREACHABLE, "cannot be resolved. Check DNS", True, True),
    "refused": (refused(), UNREACHABLE, "connection refused", True, True),
    "proxy": (make_proxy_error(), UNREACHABLE, "connection refused", True, True),
    "no route": (
        make_new_connection_error(OSError(113, "No route to host")),
        UNREACHABLE,
        "No route to host",
        True,
        True,
    ),
    "connect": (make_connect_timeout(), UNREACHABLE, "no connection within 5 s", True, False),
    "read": (silent(), UNREACHABLE, "connected, but no response within 30 s", False, False),
    "write": (make_write_timeout(), UNREACHABLE, "connected, but no response within 30 s", False, False),
    "reset": (reset(), UNREACHABLE, "the connection was lost ([Errno 104] Connection reset by peer)", False, True),
    "hung up": (
        make_disconnect_error(),
        UNREACHABLE,
        "the connection was lost (Remote end closed connection",
        False,
        True,
    ),
    "cut short": (
        make_incomplete_read(),
        UNREACHABLE,
        "the connection was lost (IncompleteRead(2 bytes read, 3 more expected))",
        False,
        True,
    ),
    "no message": (requests.ConnectionError(), UNREACHABLE, "the connection was lost (ConnectionError)", False, True),
}


@pytest.mark.parametrize(
    ("raised", "kind", "message", "never_sent", "transient"), list(EXCEPTIONS.values()), ids=list(EXCEPTIONS)
)
def test_error_for_an_exception(
    raised: BaseException, kind: type[Exception], message: str, never_sent: bool, transient: bool
) -> None:
    error, unsent = from_exception(raised, "GET", "https://vault-1:8200", "/v1/sys/leader", (5.0, 30.0))
    assert error.__class__ is kind
    assert str(error).startswith("GET sys/leader at https://vault-1:8200: ")
    assert message in str(error)
    assert unsent is never_sent
    if kind is UNREACHABLE:
        assert is_transient(raised) is transient


def test_failure_of_the_proxy_is_not_reported_as_a_failure_of_vault() -> None:
    tunnel = OSError("Tunnel connection failed: 403 Forbidden")
    for exception, message in (
        (make_proxy_error(), "the proxy refused the connection. Nothing was sent to Vault"),
        (make_dns_error(), "the host name of the proxy cannot be resolved. "),
        (make_connect_timeout(), "no connection to the proxy within 5 s. "),
        (
            make_new_connection_error(OSError(113, "No route to host")),
            "no connection to the proxy ([Errno 113] No route to host). ",
        ),
        (
            make_connection_error(lower.ProxyError("Unable to connect to proxy", tunnel), tunnel),
            "(Tunnel connection failed: 403",
        ),
    ):
        error, unsent = from_exception(exception, "POST", "https://v through …", "/v1/x", (5.0, 30.0), proxied=True)
        assert error.__class__ is UNREACHABLE
        assert message in str(error)
        assert "where you have set proxies, set it to {}" in str(error)
        assert unsent is True


def test_reports_an_invalid_proxy() -> None:
    for exception in (
        requests.exceptions.InvalidProxyURL("http://u:secret@"),
        requests.exceptions.InvalidSchema("SOCKS"),
    ):
        error, _unsent = from_exception(exception, "GET", "https://v", "/v1/x", 5.0, proxied=True)
        assert error.__class__ is CONFIG
        assert "the proxy cannot be used" in str(error)
        assert "secret" not in str(error)


def test_failed_request_through_a_proxy_is_not_treated_as_unsent() -> None:
    for exception in (make_disconnect_error(), silent(), reset()):
        _error, unsent = from_exception(exception, "POST", "http://v", "/v1/x", 5.0, proxied=True)
        assert unsent is False


def test_accepts_one_timeout_for_connect_and_read() -> None:
    assert "no connection within 7 s" in str(
        from_exception(make_connect_timeout(), "GET", "https://v", "/v1/x", 7.0)[0]
    )


ANSWERS = {
    "redirect": (
        Answer(307, b"", {"Location": "https://v2/v1/x"}),
        vault_errors.VaultApiError,
        "HTTP 307) to https://v2/v1/x",
    ),
    "redirect to nowhere": (Answer(301), vault_errors.VaultApiError, "to nowhere"),
    "sealed": (Answer(503, errors("Vault is sealed")), vault_errors.VaultSealedError, "Unseal the node"),
    "a load balancer's page": (
        Answer(503, b"<html>No server is available"),
        vault_errors.VaultApiError,
        "HTTP 503: no message",
    ),
    "busy": (Answer(503, errors("overloaded")), vault_errors.VaultApiError, "HTTP 503: overloaded"),
    "token": (
        Answer(403, errors("2 errors occurred:\n\t* permission denied\n\t* invalid token\n\n")),
        vault_errors.VaultAuthError,
        "not valid (HTTP 403: 2 errors occurred: * permission denied * invalid token).",
    ),
    "token, older Vault": (Answer(403, errors("bad token")), vault_errors.VaultAuthError, "HTTP 403: bad token"),
    "policy": (
        Answer(403, errors("permission denied")),
        vault_errors.VaultPermissionError,
        "permission denied",
    ),
    "not initialized": (
        Answer(400, errors("Vault is not initialized")),
        vault_errors.VaultApiError,
        "not initialized yet",
    ),
    "http to https": (
        Answer(400, b"Client sent an HTTP request to an HTTPS server.\n"),
        CONFIG,
        "uses TLS on this port. Use https://",
    ),
    "no leader": (
        Answer(500, errors("local node not active but active cluster node not found")),
        UNREACHABLE,
        "has no leader (HTTP 500",
    ),
    "missing": (Answer(404, errors()), vault_errors.VaultApiError, "HTTP 404: no message"),
    "errors is null": (Answer(500, {"errors": None}), vault_errors.VaultApiError, "HTTP 500: no message"),
    "a list": (Answer(500, ["errors"]), vault_errors.VaultApiError, "HTTP 500: no message"),
    "two": (Answer(400, errors(" one\n", "two")), vault_errors.VaultApiError, "HTTP 400: one; two"),
}


@pytest.mark.parametrize(("answer", "kind", "message"), list(ANSWERS.values()), ids=list(ANSWERS))
def test_error_for_a_response(answer: Answer, kind: type[Exception], message: str) -> None:
    error = from_response(response(answer), "PUT", "https://vault-1:8200", "/v1/sys/init")
    assert error.__class__ is kind
    assert str(error).startswith("PUT sys/init at https://vault-1:8200: ")
    assert message in str(error)
    if isinstance(error, vault_errors.VaultApiError):
        assert error.status == answer.status


def test_error_does_not_quote_html() -> None:
    page: Any = Answer(502, b"<html>internal host db-7.corp</html>")
    assert "db-7" not in str(from_response(response(page), "GET", "https://v", "/v1/x"))
