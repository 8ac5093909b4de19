# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check the options of the login, which cannot be tried until the cluster serves requests."""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import Any

from ....base.errors import VaultConfigError
from ....vault_api.login.auth import METHODS, check_offline


def login_problems(method: str, options: Mapping[str, Any]) -> list[str]:
    """Return the errors in vault_recovery_auth. The login itself is possible only after the restore.

    Args:
        method: value of ``auth_method``.
        options: value of each option. Empty if there is no login.
    """
    if not options:
        return []
    if empty := [name for name, value in options.items() if not value and name != "namespace"]:
        return [f"vault_recovery_auth has no value for {', '.join(empty)}. Set a value, or remove the option."]
    if method == "token":
        if options.keys() & {"auth_method", "token", "token_path", "token_file"}:
            return _value_problems(method, options)
        return [f"vault_recovery_auth has neither a token nor an auth_method. Add one of: {', '.join(METHODS)}."]
    if method not in METHODS:
        return [f"vault_recovery_auth has the unknown auth_method '{method}'. Use one of: token, {', '.join(METHODS)}."]
    missing = [name for name in METHODS[method][0] if name not in options]
    if missing:
        return [f"vault_recovery_auth with auth_method {method} needs {' and '.join(missing)}."]
    return _value_problems(method, options)


def _value_problems(method: str, options: Mapping[str, Any]) -> list[str]:
    values = {name: str(value) for name, value in options.items() if value}
    if "token_path" in values:
        # Ansible does the same for the option of the modules that log in.
        values["token_path"] = os.path.expanduser(os.path.expandvars(values["token_path"]))
    try:
        check_offline({**values, "auth_method": method}, os.environ)
    except VaultConfigError as error:
        return [f"Cannot use vault_recovery_auth: {error} Correct the login and run the playbook again."]
    return []
