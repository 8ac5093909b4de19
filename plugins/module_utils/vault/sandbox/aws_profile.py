# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give an isolated node the operator's AWS identity. The sandbox has no ~/.aws, no SSO session and no helper."""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import Any

from ...base.errors import NodeStartError
from ...base.hiding.command_output import hide_in_output
from ...net.aws_mfa import refuse_mfa_prompt
from ..node.server.seal import AWS_FILES

_OWN_CREDENTIALS = ("access_key", "shared_creds_filename", "web_identity_token_file")
_PROFILE_VARIABLES = ("AWS_PROFILE", "AWS_DEFAULT_PROFILE", *AWS_FILES)


def resolve_profile(seal_type: str, stanza: Mapping[str, Any], environ: Mapping[str, str]) -> Mapping[str, str]:
    """Return the environment with the profile's keys in place of the profile. Raises NodeStartError.

    A profile can run a command, so `environ` must be this user's own, and never that of a server.
    """
    home = environ.get("HOME", "/")
    files = {name: environ.get(name) or os.path.join(home, file) for name, file in AWS_FILES.items()}
    has_credentials = environ.get("AWS_ACCESS_KEY_ID") or any(map(stanza.get, _OWN_CREDENTIALS))
    if seal_type != "awskms" or has_credentials or not any(map(os.path.isfile, files.values())):
        return environ
    try:
        from botocore.exceptions import BotoCoreError, ClientError  # noqa: PLC0415 - optional
        from botocore.session import Session  # noqa: PLC0415
    except ImportError:
        return environ
    session = Session(profile=environ.get("AWS_PROFILE") or None)
    refuse_mfa_prompt(session)
    session.set_config_variable("config_file", files["AWS_CONFIG_FILE"])
    session.set_config_variable("credentials_file", files["AWS_SHARED_CREDENTIALS_FILE"])
    try:
        # The host's own identity stays behind allowed_hosts.
        for provider in ("env", "container-role", "iam-role"):
            session.get_component("credential_provider").remove(provider)
        if not (credentials := session.get_credentials()):
            return environ
        keys, region = credentials.get_frozen_credentials(), session.get_scoped_config().get("region")
    except (BotoCoreError, ClientError, OSError, ValueError) as error:
        # The error quotes the output of a credential_process.
        reason = hide_in_output(str(error)).rstrip(".")
        raise NodeStartError(
            f"Cannot get the credentials of the AWS profile {session.profile or 'default'}: {reason}. Nothing was "
            "started. Check the profile with `aws sts get-caller-identity`."
        ) from None
    resolved = {"AWS_DEFAULT_REGION": region, **environ, "AWS_ACCESS_KEY_ID": keys.access_key}
    resolved.update(AWS_SECRET_ACCESS_KEY=keys.secret_key, AWS_SESSION_TOKEN=keys.token)
    return {name: value for name, value in resolved.items() if value and name not in _PROFILE_VARIABLES}
