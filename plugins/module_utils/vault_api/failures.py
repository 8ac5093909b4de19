# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Convert `requests` exceptions and Vault error responses to errors with a next step for the operator.

Sources: RFC 6585, and Vault's documentation of resource quotas.
"""

from __future__ import annotations

import os
import re
import socket
import sys
from collections.abc import Callable, Mapping
from typing import Any, Union

from ..base.errors import (
    Code,
    VaultApiError,
    VaultAuthError,
    VaultConfigError,
    VaultError,
    VaultPermissionError,
    VaultProxyError,
    VaultRateLimitError,
    VaultSealedError,
    VaultUnreachableError,
)
from ..base.times import parse_retry_after
from ..base.untrusted import load_json
from ..net.deadline import SlowResponseError
from ..net.tls import explain_certificate_error
from .environment import describe_unused
from .server_log import hide_in_server_error

MAX_WAIT = 90.0
"""Maximum total wait for one request, in seconds. This covers a quota with an interval of one minute."""

QUOTA_EXCEEDED = "rate limit quota exceeded"

POLICY_ADVICE = (
    "Check that the token's policies allow this, that the token is valid and has uses left, and that its "
    "token_bound_cidrs allow the source address that Vault sees."
)
"""The next step after "permission denied". A caller that finds out more replaces it."""


try:
    from requests import Response, exceptions, utils
    from urllib3 import exceptions as urllib3_exceptions
except ImportError:
    pass

NO_BACKEND = "backend is nil"
"""Part of the error for a mount whose plugin could not be started."""

_MAX_ERROR_LENGTH = 65536
_NO_RAFT = re.compile(r"unsupported path|no handler for route|raft (storage is|backend) not in use")
_CLIENT_CERTIFICATE_ALERT = r"_ALERT_(?:CERTIFICATE_|BAD_CERTIFICATE|UNSUPPORTED_CERTIFICATE|UNKNOWN_CA)"
_CREDENTIALS = re.compile(r"(?:(?<=://)|^(?!\w+://)).*@", re.DOTALL)

Timeout = Union[float, tuple[float, float]]


def send_with_backoff(send: Callable[[], Any], sleep: Callable[[float], None], upload: Any = None) -> Any:
    """Repeat a request while a rate limit rejects it. Return the last `requests.Response`.

    A rate limit rejects a request before Vault processes it, so this is also safe for writes.
    `upload` is the open file that the request sends, if any.
    """
    waited = 0.0
    while True:
        response = send()
        retry_after = response.headers.get("Retry-After", "")
        # Check the body too. A 429 alone may come from sys/health on a standby, and a rate limit has a Retry-After
        # header only if the operator enabled that header. Do not use response.text: the server selects its codec.
        if response.status_code != 429 or not (retry_after or QUOTA_EXCEEDED.encode() in response.content):
            return response
        if b'"standby"' in response.content:
            return response
        requested = parse_retry_after(retry_after)
        delay = max(1.0, min(waited, 15.0) if requested is None else requested)
        waited += delay
        if waited > MAX_WAIT:
            return response
        sleep(delay)
        if hasattr(upload, "seek"):
            upload.seek(0)


def _collect_causes(error: BaseException) -> list[BaseException]:
    """Return the exception and its nested exceptions. `requests` and urllib3 nest the cause several levels deep."""
    causes: list[BaseException] = []
    queue: list[Any] = [error]
    while queue:
        item = queue.pop(0)
        if isinstance(item, BaseException) and item not in causes:
            causes.append(item)
            queue += [getattr(item, "reason", None), item.__cause__, item.__context__, *item.args]
    return causes


def is_transient(error: BaseException) -> bool:
    """Return whether an immediate retry may help. Retrying after a timeout would take too long."""
    return not any(_is_timeout(cause) for cause in _collect_causes(error))


def _is_timeout(cause: BaseException) -> bool:
    # Exclude a refused connection, which urllib3 defines as a subclass of a connection timeout.
    return isinstance(cause, (exceptions.Timeout, urllib3_exceptions.TimeoutError, TimeoutError)) and not isinstance(
        cause, urllib3_exceptions.NewConnectionError
    )


def from_exception(
    error: BaseException, method: str, base: str, path: str, timeout: Timeout, proxied: bool = False
) -> tuple[VaultError, bool]:
    """Return the error for a request without a response, and whether the request certainly never reached the server.

    Args:
        base: address of the server and the proxy, for the message.
        timeout: timeout in seconds, or a pair of connection and read timeout, for the message.
        proxied: whether the request uses a proxy. If so, DNS and connection errors refer to the proxy.
    """
    connect, read = timeout if isinstance(timeout, tuple) else (timeout, timeout)
    causes = _collect_causes(error)
    texts = " ".join(str(cause) for cause in causes)
    label = f"{method} {path.replace('/v1/', '', 1)} at {base}"

    if "CERTIFICATE_VERIFY_FAILED" in texts or "certificate verify failed" in texts:
        explanation = explain_certificate_error(texts, "ca_cert (or VAULT_CACERT, or a playbook's *_ca_cert variable)")
        if explanation and "another host name" in explanation:
            explanation = f"{explanation} Or set tls_server_name (or VAULT_TLS_SERVER_NAME) to such a name."
        return VaultConfigError(f"{label}: {explanation or _get_root_cause(causes)}"), True
    if any(mark in texts for mark in ("invalid path:", "NO_CERTIFICATE_OR_CRL")):
        return VaultConfigError(f"{label}: the CA bundle has no certificate in PEM format. Check ca_cert."), True
    if isinstance(error, exceptions.SSLError) or any(isinstance(c, urllib3_exceptions.SSLError) for c in causes):
        if any(mark in texts for mark in ("WRONG_VERSION_NUMBER", "record layer failure", "UNKNOWN_PROTOCOL")):
            return VaultConfigError(
                f"{label}: the server{' or the proxy' if proxied else ''} does not use TLS on this port. Correct the "
                "port, or use http:// if you do not want TLS."
            ), True
        if re.search(_CLIENT_CERTIFICATE_ALERT, texts):
            return VaultConfigError(
                f"{label}: the server requires a client certificate, and got none that it accepts "
                f"({_get_root_cause(causes)}). Set cert_auth_public_key and cert_auth_private_key (in a playbook: in "
                "vault_recovery_auth or vault_snapshot_auth) to a valid certificate from the listener's client CA. "
                "VAULT_CLIENT_CERT and VAULT_CLIENT_KEY are their defaults."
            ), True
        # With TLS 1.3, a server that refuses the client certificate can close the connection before its alert is read.
        hint = " If the listener requires client certificates, check yours." if "EOF occurred" in texts else ""
        # The request may have reached the server: a TLS failure after sending looks the same as a failed handshake.
        return VaultUnreachableError(f"{label}: the TLS connection failed ({_get_root_cause(causes)}).{hint}"), False
    invalid_url = (exceptions.InvalidURL, exceptions.MissingSchema, exceptions.InvalidSchema)
    if isinstance(error, (*invalid_url, urllib3_exceptions.LocationValueError)):
        if proxied:
            socks = "SOCKS" in texts and ": PySocks, which SOCKS proxies need, is not installed"
            return VaultConfigError(
                f"{label}: the proxy cannot be used{socks or ''}. Set its address to http://HOST:PORT, or "
                f"{_advise_bypass(base)}."
            ), True
        return VaultConfigError(
            f"{label}: the address is not valid. Set the url option to https://HOST:PORT. If the cluster advertises "
            "this address, correct api_addr in the leader's configuration."
        ), True
    if proxied and (problem := _describe_proxy_problem(causes, connect)):
        return VaultUnreachableError(
            f"{label}: {problem}. Nothing was sent to Vault. Correct the address of the proxy, or "
            f"{_advise_bypass(base)}."
        ), True
    if any(isinstance(cause, socket.gaierror) for cause in causes) or "NameResolution" in texts:
        return VaultUnreachableError(
            f"{label}: the host name cannot be resolved. Check DNS, or use an IP address."
        ), True
    if any(isinstance(cause, ConnectionRefusedError) for cause in causes):
        return VaultUnreachableError(
            f"{label}: connection refused. Check that Vault is running there, and listens on this port."
        ).with_code(Code.NOT_PROCESSED), True
    if any(isinstance(cause, urllib3_exceptions.NewConnectionError) for cause in causes):
        return VaultUnreachableError(
            f"{label}: no connection ({_get_root_cause(causes)}). Check that the host is running and reachable."
        ), True
    if any(isinstance(cause, (exceptions.ConnectTimeout, urllib3_exceptions.ConnectTimeoutError)) for cause in causes):
        return VaultUnreachableError(
            f"{label}: no connection within {connect:g} s. Check that the host is running and that no firewall is "
            "dropping packets."
        ), True
    # The connection timeout applies to the TLS handshake, although the `requests` library reports a read timeout.
    if "handshake operation timed out" in texts:
        return VaultUnreachableError(
            f"{label}: connected, but no TLS handshake within {connect:g} s. Check that the server is running "
            "normally, and uses TLS on this port."
        ), True
    if slow := next((cause for cause in causes if isinstance(cause, SlowResponseError)), None):
        return VaultUnreachableError(f"{label}: {slow}. Check the server and each proxy in front of it."), False
    if any(_is_timeout(cause) for cause in causes):
        return VaultUnreachableError(
            f"{label}: connected, but no response within {read:g} s. Check the server's load and log, and "
            "its access to the seal's key. If it is only slow, try again. "
            "If you call the module directly, you can increase its timeout option."
        ).with_code(Code.NO_RESPONSE), False
    return VaultUnreachableError(
        f"{label}: the connection was lost ({_get_root_cause(causes)}). Check the server's log around this time."
    ), False


def _describe_proxy_problem(causes: list[BaseException], connect: float) -> str:
    """Return the reason why the proxy connection failed, or an empty string if it did not fail."""
    if any(isinstance(cause, socket.gaierror) for cause in causes):
        return "the host name of the proxy cannot be resolved"
    if any(isinstance(cause, ConnectionRefusedError) for cause in causes):
        return "the proxy refused the connection"
    # Check for a failed connection first, because urllib3 defines it as a subclass of a connection timeout.
    if any(isinstance(cause, urllib3_exceptions.NewConnectionError) for cause in causes):
        return f"no connection to the proxy ({_get_root_cause(causes)})"
    if any(isinstance(cause, (exceptions.ConnectTimeout, urllib3_exceptions.ConnectTimeoutError)) for cause in causes):
        return f"no connection to the proxy within {connect:g} s"
    tunnel = next((str(cause) for cause in causes if str(cause).startswith("Tunnel connection failed")), "")
    return f"the proxy did not connect to Vault ({tunnel})" if tunnel else ""


def _get_root_cause(causes: list[BaseException]) -> str:
    with_text = [cause for cause in causes if str(cause)]
    return hide_in_server_error(str(with_text[-1])[:_MAX_ERROR_LENGTH]) if with_text else type(causes[-1]).__name__


def _explain_sealed(label: str, message: str) -> VaultError:
    if "namespace is sealed" in message:
        return VaultConfigError(
            f"{label}: the namespace has its own seal and is sealed. Run 'bao namespace unseal NAME' with the "
            "namespace's key shares, then run this again."
        )
    return VaultSealedError(f"{label}: Vault is sealed. Unseal the node. With auto-unseal, read its log for the cause.")


def describe_other_storage(url: str, storage_type: str | None) -> str | None:
    """Return the problem of a node with this ``storage_type`` in sys/seal-status. None for Raft, or if it is unknown.

    A node that has Raft only as ``ha_storage`` reports its other storage (Vault 1.21.0 and OpenBao 2.7.2).
    """
    if storage_type in (None, "", "raft"):
        return None
    return (
        f"{url} uses the storage '{storage_type}', not Raft. Snapshots and recoveries need Raft in the storage stanza, "
        "not only in ha_storage. Follow the runbook storage-to-raft.md before you run 'vault operator migrate', or use "
        "the backup tools of that storage."
    )


def check_raft(action: str, url: str, storage_type: str | None) -> None:
    """Raise VaultConfigError with Code.NOT_RAFT if the node reports another storage than Raft."""
    if problem := describe_other_storage(url, storage_type):
        raise VaultConfigError(f"Cannot {action}: {problem}").with_code(Code.NOT_RAFT)


def may_lack_raft(error: VaultError, path: str) -> bool:
    """Return whether a node without Raft gives this response. So does a version that lacks the endpoint."""
    is_raft_request = path.startswith("/v1/sys/storage/raft/") and isinstance(error, VaultApiError)
    return is_raft_request and bool(_NO_RAFT.search(str(error)))


def is_redirect_to_itself(response: Response, url: str) -> bool:
    """Return whether a standby names the requested address as its leader's, as it does behind a load balancer."""
    return response.status_code == 307 and response.headers.get("Location", "").startswith(f"{url.rstrip('/')}/v1/")


def from_response(response: Response, method: str, base: str, path: str) -> VaultError:
    """Return the error for a response with an error status. The message quotes only Vault's own messages."""
    status = response.status_code
    label = f"{method} {path.replace('/v1/', '', 1)} at {base}"
    try:
        body = load_json(response.content, {"errors": list})
        errors = [str(item).strip() for item in body.get("errors") or []]
    except ValueError:
        body, errors = {}, []
        if status == 400 and b"HTTP request to an HTTPS server" in response.content[:200]:
            return VaultConfigError(f"{label}: the server uses TLS on this port. Use https:// in the url option.")
    # Callers take Vault's 403 as an invalid token, and its 404 as an empty list.
    if status in (403, 404) and not {"errors", "data", "warnings"} & set(body):
        return VaultProxyError(
            f"{label}: HTTP {status} with a body that is not from Vault. Check the url option, and that each proxy "
            "in front of Vault allows this path and method."
        )
    # The error of a secrets engine can quote its connection string.
    errors = [hide_in_server_error("; ".join(errors)[:_MAX_ERROR_LENGTH])] if errors else []
    message = "".join(errors) or "no message"

    if status in (301, 302, 303, 307, 308):
        location = hide_in_server_error(response.headers.get("Location", "nowhere")[:_MAX_ERROR_LENGTH])
        return VaultApiError(
            f"{label}: redirected (HTTP {status}) to {location}. The client does "
            "not follow redirects, because it would send the token to another server. If that node belongs to your "
            "cluster, use its address. If that is the address of a load balancer, use the active node's own address.",
            status,
            errors,
        )
    if status == 407:
        return VaultUnreachableError(
            f"{label}: the proxy requires a login (HTTP 407). Add a user name and password to the proxy URL, or "
            f"{_advise_bypass(base)}."
        )
    if status == 503 and "sealed" in message:
        return _explain_sealed(label, message)
    if status == 403:
        if "invalid token" in message or "bad token" in message:
            return VaultAuthError(
                f"{label}: the token is not valid (HTTP 403: {message}). Vault does not report why. Check that "
                "the token is from this cluster, has not expired, and has uses left, or log in again."
            )
        return VaultPermissionError(f"{label}: permission denied (HTTP 403: {message}). {POLICY_ADVICE}")
    return _from_other_response(label, status, message, errors, response.headers.get("Retry-After"))


def _from_other_response(
    label: str, status: int, message: str, errors: list[str], retry_after: str | None
) -> VaultError:
    if status == 429 and (retry_after or QUOTA_EXCEEDED in message):
        return VaultRateLimitError(
            f"{label}: a rate limit rejected the request (HTTP 429: {message}; Retry-After: "
            f"{(retry_after or 'not sent')[:40]}). The credentials were not checked. Wait and run this again, or use "
            "another host: by default, Vault's quotas count requests per client address."
        )
    if status == 404 and NO_BACKEND in message:
        return VaultApiError(f"{label}: the plugin of this mount is not running (HTTP 404: {message}).", status, errors)
    if status == 400 and "not initialized" in message:
        return VaultApiError(f"{label}: Vault is not initialized yet (HTTP 400: {message}).", status, errors)
    if "active cluster node not found" in message or "node not active" in message:
        return VaultUnreachableError(
            f"{label}: the node has no leader (HTTP {status}: {message}). "
            "Wait for an election. If this persists, check that a majority of the nodes is running and unsealed."
        ).with_code(Code.NOT_PROCESSED)
    error = VaultApiError(f"{label}: HTTP {status}: {message}.", status, errors)
    return error.with_code(Code.WRITE_CONFLICT) if status == 400 and "check-and-set" in message else error


def add_environment(error: VaultError, trusted: object = None, status: int = 0) -> None:
    """Add to an error how the request differed from one of the command `vault`. `status` is 0 without a response."""
    text = str(error)
    if "not issued by a trusted CA" in text and isinstance(trusted, str):
        origin = " (from REQUESTS_CA_BUNDLE)" if trusted == os.environ.get("REQUESTS_CA_BUNDLE") else ""
        text += f" The request trusted {trusted}{origin}."
        if sys.platform == "darwin":
            text += " The keychain of macOS is not read."
    if status < 500:
        text += describe_unused(os.environ, is_connected=bool(status))
    error.args = (text, *error.args[1:])


def _advise_bypass(base: str) -> str:
    """Return how to turn off the proxy that `describe_proxy` has named in `base`."""
    origin = re.search(r"\(from (\w+)\)", base)
    if not origin:
        return "connect without it: where you have set proxies, set it to {}"
    if origin[1].startswith(("VAULT_", "BAO_")):
        return f"connect without it: unset {origin[1]}"
    return f"connect without it: unset {origin[1]}, or add Vault's host to NO_PROXY"


def describe_proxy(url: str, proxies: Mapping[str, str], variable: str) -> str:
    """Describe the proxy and where it was configured, for use in messages.

    The user name and password are omitted. The result is empty if no proxy is used.
    """
    proxy = utils.select_proxy(url, proxies)
    if not proxy:
        return ""
    origin = variable or "the proxies option"
    return f" through the proxy {_CREDENTIALS.sub('', proxy)} (from {origin})"
