# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Simulate nodes that accept key shares, to unseal or to generate a root token."""

from __future__ import annotations

import traceback
from typing import Any

from unit.vault_api.fake import SEAL, Answer, FakeVault, RecordedRequest

SHARES = [name.ljust(44, "A") for name in ("shareOne", "shareTwo", "shareThree")]

# A response from Vault 1.21.0, decoded with `vault operator generate-root -decode`.
OTP = "PGjqNOjPhIXaCNe2sTWdbNqU22ZU"
ENCODED = "ODEZXyQMCwdbI2ATMTwAUBQbNjIpeDcEcAcyGg"
ROOT = "hvs.jCaW3j8rrrebgOaVK6FQB5hO"


def holds_no_share(error: BaseException) -> bool:
    """Return True if the message and the traceback of an error contain no key share."""
    text = "".join(traceback.format_exception(error)) + str(error)
    return not any(share in text.replace("SHARES", "") for share in SHARES)


def sealed(vault: FakeVault, threshold: int = 2, **state: Any) -> dict[str, Any]:
    """Simulate a sealed node that counts key shares, and return its state."""
    status: dict[str, Any] = {**SEAL, "sealed": True, "t": threshold, "progress": 0, "nonce": "n-1", **state}

    def accept_share(request: RecordedRequest) -> Answer:
        if request.json.get("reset"):
            status["progress"] = 0
        else:
            status["progress"] += 1
            if status["progress"] == threshold:
                status.update(sealed=False, progress=0)
        return Answer(200, dict(status))

    vault.on("GET", "sys/seal-status", call=lambda _request: Answer(200, dict(status))).on(
        "PUT", "sys/unseal", call=accept_share
    )
    return status


def generating(vault: FakeVault, required: int = 2, started: bool = False) -> None:
    """Simulate a node that generates a root token."""
    attempt = {"started": started, "progress": int(started), "required": required, "nonce": "n-1"}
    share_counter = iter(range(1, 99))

    def update(_request: RecordedRequest) -> Answer:
        complete = next(share_counter) >= required
        return Answer(200, {"complete": complete, "encoded_token": ENCODED if complete else ""})

    vault.on("GET", "sys/generate-root/attempt", attempt)
    vault.on("DELETE", "sys/generate-root/attempt", status=204)
    vault.on("PUT", "sys/generate-root/attempt", {**attempt, "started": True, "otp": OTP})
    vault.on("PUT", "sys/generate-root/update", call=update)
