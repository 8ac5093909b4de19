# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the key shares before the first change, because wrong ones make a joining server hang.

A joining node gets a challenge from the leader, and must decrypt it with its key shares. The same test needs no token
here, and unlike a stored snapshot, it has today's key. An unanswered challenge adds no peer.

Source: Vault's vault/logical_system_raft.go.
"""

from __future__ import annotations

import base64
import secrets
from collections.abc import Sequence

from ....base.errors import VaultError
from ....formats.protobuf import read_field
from ....report.model import Fix
from ....report.risks import Risk
from ....vault_api.client import VaultClient
from ...snapshot.key_check import decrypt_with_shares
from ..common.prompts import ask_for_shares
from ..engine.context import Context
from ..restore.preflight_steps import count_key_shares
from .membership import find_leader

_CHALLENGE = "sys/storage/raft/bootstrap/challenge"
_CHALLENGE_SIZES = (44, 52)
"""A nonce and a tag around a value of 16 or 24 bytes. Another format must not make the right shares look wrong."""


def read_challenge(leader: VaultClient) -> bytes:
    """Return a value that the leader's Shamir seal has just encrypted. Raises VaultError."""
    # For an ID that it knows, the leader may repeat a challenge from before a rekey.
    response = leader.request("POST", _CHALLENGE, json={"server_id": f"custodes-check-{secrets.token_hex(8)}"})
    try:
        ciphertext = read_field(base64.b64decode(response["data"]["challenge"]), 1)
    except (LookupError, TypeError, ValueError):
        ciphertext = b""
    if len(ciphertext) not in _CHALLENGE_SIZES:
        raise VaultError(f"The response of {leader.connection.url} to {_CHALLENGE} has an unknown format.")
    return ciphertext


def describe_test(context: Context) -> str:
    """Return the plan's sentence on whether the key shares can be tested."""
    try:
        read_challenge(find_leader(context))
    except VaultError as error:
        return _describe_untested(error)
    return "It tests them before any change."


def check(context: Context) -> None:
    """Raise CustodesError if the key shares are invalid, too few, or not those of the leader's seal."""
    count_key_shares(context)
    # The new node gets no more shares than it needs.
    shares = context.settings.shares[: context.run.key_threshold]
    if not shares:
        return
    leader = find_leader(context)
    try:
        challenge = read_challenge(leader)
    except VaultError as error:
        context.require(Risk("key_shares", _describe_untested(error)))
        return
    if decrypt_with_shares(shares, challenge):
        context.say(["The key shares fit the cluster's seal."])
        return
    problem = f"The key shares do not fit the seal of the leader {leader.connection.url}."
    advice = "Check each share for a typing error, and use this cluster's shares from its last rekey."
    context.require(Risk("wrong_key_shares", problem, Fix(advice)))


def _are_right(context: Context, shares: Sequence[str]) -> bool | None:
    try:
        return bool(decrypt_with_shares(shares, read_challenge(find_leader(context))))
    except VaultError:
        return None


def _describe_untested(error: VaultError) -> str:
    return f"The key shares CANNOT be tested, and a wrong one makes the new server hang. {error}"


QUESTION = ask_for_shares("the key shares that unseal this cluster today", _are_right)
