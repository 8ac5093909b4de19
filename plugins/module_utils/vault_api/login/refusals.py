# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Explain a refused login or token with what Vault has answered.

Observed with Vault 1.21.4 and OpenBao 2.6.2, for a client outside the allowed networks:

- ``secret_id_bound_cidrs`` and a secret ID's ``cidr_list``: the login gets HTTP 400 with the client's address.
- ``token_bound_cidrs`` with AppRole: the login succeeds, and each request with its token gets "permission denied".
- ``token_bound_cidrs`` with userpass or JWT: the login gets "permission denied", like that of a locked user.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress

from ...base.errors import Code, VaultApiError, VaultAuthError, VaultError, VaultPermissionError
from ...base.waiting import poll
from ..client import VaultClient
from ..failures import POLICY_ADVICE
from ..nodes.health import is_leader

_ADDRESS_REFUSAL = re.compile(
    r'source address "([^"]{1,64})" unauthorized \w+ CIDR restrictions on the (role|secret ID)'
)
_ADDRESS_OPTIONS = {"role": "secret_id_bound_cidrs of the role", "secret ID": "cidr_list of the secret ID"}
_NEEDS_NO_POLICY = "sys/internal/ui/mounts"
_REPLICATION_SECONDS, _POLL_SECONDS = 10.0, 0.25


def explain_login(error: VaultApiError | VaultPermissionError, method: str, mount: str) -> VaultAuthError:
    """Return the error for a refused login."""
    start = f"Login with auth_method {method} (mount {mount}) was refused:"
    if match := _ADDRESS_REFUSAL.search(str(error)):
        address, owner = match.groups()
        return VaultAuthError(
            f"{start} {error} Vault sees the source address {address}, which is not in {_ADDRESS_OPTIONS[owner]}. Log "
            "in from an allowed address, or use a login that allows this address."
        ).with_code(Code.ADDRESS_REFUSED)
    response = str(error).replace(f" {POLICY_ADVICE}", "")
    advice = (
        "Check that the credentials are correct and have not expired, and that the method is enabled at this mount."
    )
    if isinstance(error, VaultPermissionError):
        advice += " Check that the token_bound_cidrs of the user or role allow the source address that Vault sees."
    return VaultAuthError(
        f"{start} {response} {advice} The user may also be locked out: after five failed logins, Vault locks a user "
        "out for 15 minutes."
    )


def find_token_refusal(nodes: Sequence[VaultClient], *, is_new: bool) -> VaultAuthError | None:
    """Return the error if every node refuses the token itself. A missing policy also gets "permission denied".

    Args:
        is_new: whether a login has just issued the token.
    """
    if not nodes or not all(map(_refuses_token, nodes)):
        return None
    if is_new and not any(map(_is_known_leader, nodes)) and _accept_token_later(nodes):
        return None
    urls = ", ".join(node.connection.url for node in nodes)
    observed = "even a request that needs no policy gets HTTP 403. Vault does not report why."
    if is_new:
        return VaultAuthError(
            f"Vault accepted the login, but refuses the new token at {urls}: {observed} Check that token_bound_cidrs "
            "of the role and of the secret ID allow the source address that Vault sees, which is remote_address in "
            "the audit log. Also check that the role's token_num_uses and token_ttl are not too low."
        ).with_code(Code.NEW_TOKEN_REFUSED)
    return VaultAuthError(
        f"The token is not valid at {urls}: {observed} Check that the token is from this cluster, has not expired, "
        "and has uses left, and that its token_bound_cidrs allow the source address that Vault sees."
    )


def _refuses_token(node: VaultClient) -> bool:
    try:
        node.request("GET", _NEEDS_NO_POLICY)
    except VaultError as error:
        return isinstance(error, (VaultAuthError, VaultPermissionError))
    return False


def _is_known_leader(node: VaultClient) -> bool:
    with suppress(VaultError):
        return is_leader(node)
    return False


def _accept_token_later(standbys: Sequence[VaultClient]) -> bool:
    """A standby that serves reads, as OpenBao's does, refuses a new token until the leader has replicated it."""
    return poll(lambda: not all(map(_refuses_token, standbys)), _REPLICATION_SECONDS, _POLL_SECONDS)


@contextmanager
def explaining_denials(client: VaultClient) -> Iterator[None]:
    """Correct a "permission denied" of the block if Vault refuses the token of the client's login for every request."""
    try:
        yield
    except VaultPermissionError as error:
        if client.owns_token and (refusal := find_token_refusal([client], is_new=True)):
            # The type stays, because results report it.
            error.args = (str(error).replace(POLICY_ADVICE, str(refusal)),)
            error.with_code(refusal.cause)
        raise
