# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Carry the operator's answers from one task of a recovery to the next.

Each task is a new process, so only its result can do that without a file. Callbacks see that result, and no_log would
hide its error message. The answers are therefore encrypted, with a key that exists only in the memory of this run.
"""

from __future__ import annotations

import base64
import hmac
import json
from collections.abc import Mapping
from multiprocessing import current_process
from typing import Any

from ...module_utils.base.untrusted import load_json

_FIELD = "encrypted_answers"


def add_answers(result: dict[str, Any], answers: Mapping[str, Any]) -> dict[str, Any]:
    """Return the result of a step with the answers, if a later step may need them."""
    if result["ended"] or not answers:
        return result
    return {**result, _FIELD: _make_cipher().encrypt(json.dumps(answers).encode()).decode()}


def read_answers(result: Mapping[str, Any] | None) -> dict[str, Any]:
    """Return the answers in the result of a step."""
    if not result or _FIELD not in result:
        return {}
    return dict(load_json(_make_cipher().decrypt(result[_FIELD].encode()), surrogates=True))


def _make_cipher() -> Any:
    from cryptography.fernet import Fernet  # noqa: PLC0415 - ansible-test lacks this dependency of Ansible

    # Python gives ansible-playbook 32 random bytes, which its workers inherit.
    key = hmac.digest(current_process().authkey, b"custodes answers", "sha256")
    return Fernet(base64.urlsafe_b64encode(key))
