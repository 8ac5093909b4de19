# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Explain an AWS profile with ``mfa_serial``. botocore asks for a code on a terminal, which Ansible's workers lack."""

from __future__ import annotations

import os
import shlex
from types import SimpleNamespace
from typing import Any


def refuse_mfa_prompt(session: Any, region: str | None = None) -> None:
    """Without a terminal, make a new botocore session raise CredentialRetrievalError in place of the prompt.

    `region` is that of the session's client, and selects the STS endpoint.
    """
    from botocore.credentials import DeferredRefreshableCredentials, create_credential_resolver  # noqa: PLC0415 - optional
    from botocore.exceptions import CredentialRetrievalError  # noqa: PLC0415

    def refuse() -> None:
        profile = shlex.quote(session.profile or "default")
        reason = (
            "the profile needs an MFA code, and this process has no terminal. Run "
            f'`eval "$(aws configure export-credentials --profile {profile} --format env)"`. Then run this again, '
            "without the option profile or aws_profile."
        )
        raise CredentialRetrievalError(provider="assume-role", error_msg=reason)

    def load() -> Any:
        return DeferredRefreshableCredentials(refuse, "assume-role") if _needs_code(session) else None

    def create_resolver() -> Any:
        resolver = create_credential_resolver(session, region_name=region)
        resolver.insert_before("assume-role", SimpleNamespace(METHOD="refuse-mfa", load=load))
        return resolver

    if not os.isatty(0):
        session.lazy_register_component("credential_provider", create_resolver)


def _needs_code(session: Any) -> bool:
    """Return whether the session's profile, or one of its source profiles, assumes a role with an MFA device."""
    profiles = dict(session.full_config.get("profiles", {}))
    # Each profile is visited once, because one can be its own source.
    profile = profiles.pop(session.profile or "default", {})
    while "role_arn" in profile:
        if "mfa_serial" in profile:
            return True
        profile = profiles.pop(profile.get("source_profile"), {})
        if "aws_access_key_id" in profile:
            # botocore takes the key of a source profile, and ignores its role.
            break
    return False
