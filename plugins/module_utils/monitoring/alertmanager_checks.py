# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the problems in the operator's Alertmanager configuration that amtool accepts: exposed and converted values.

Sources: the options of type <secret> in Alertmanager's documentation, "Configuration"; its CHANGELOG.md for 0.35.0.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any, Optional

from ..base.errors import AlertingError
from .alertmanager_files import PUBLIC_OPTION, PUBLIC_SECTIONS
from .alertmanager_own import list_integrations

# These patterns match the end of a path such as receivers.slack_configs.api_url.
_MASKED_OPTION = (
    r"[._](password|secret|secrets|token|token_id|credentials|webhook_url|(api|user|service|secret|certificate)_key)"
    r"|\.(slack_api_url|slack_configs\.api_url|webhook_configs\.url|pagerduty_configs\.routing_key|tls_config\.key)"
    r"|\.proxy_connect_header\.[^.]+"
)
_TEXT_OPTION = (
    r"[._](match|match_re|labels|details|headers|custom_fields|attributes)\.[^.]+"
    r"|\.(start_time|end_time|equal|group_by|phone_number|routing_key|room_id|corp_id|channel)"
)


def _walk(value: Any, path: str = "") -> Iterator[tuple[str, Any]]:
    """Yield each scalar and each reference to a secret, with the keys that lead to it."""
    if isinstance(value, list):
        for item in value:
            yield from _walk(item, path)
    elif isinstance(value, Mapping) and list(value) != ["secret"]:
        for key, item in value.items():
            yield from _walk(item, f"{path}.{key}" if path else str(key))
    else:
        yield path, value


def _list_inline_secrets(config: Mapping[str, Any]) -> list[str]:
    """Return the options that get a secret itself instead of the path of its file."""
    paths = (path for path, value in _walk(config) if isinstance(value, Mapping))
    return [path for path in paths if not path.endswith(("_file", "files"))]


def check_own_values(config: Mapping[str, Any]) -> None:
    """Raise AlertingError if the diff would show a secret, or if Ansible's YAML parser has converted a text."""
    for path in _list_inline_secrets(config):
        if path.partition(".")[0] in PUBLIC_SECTIONS or PUBLIC_OPTION.fullmatch(path.rpartition(".")[2]):
            raise AlertingError(
                f"Cannot use a secret for {path} in 'config': the module cannot keep this option secret, because the "
                "diff and Alertmanager's API show it. Nothing was changed. If that is acceptable, write the value "
                "itself."
            )
    for path, value in _walk(config):
        if not isinstance(value, (int, float)):
            continue
        # YAML 1.1 reads the range 1:3 as a number in base 60.
        is_range = path.endswith((".months", ".days_of_month", ".weekdays")) and value >= 60
        if is_range or re.search(f"({_TEXT_OPTION}|{_MASKED_OPTION})$", path):
            raise AlertingError(
                f"Cannot use {path} in 'config': Ansible has read a value as a number or a boolean, but Alertmanager "
                "needs the original text. Nothing was changed. Put the value in quotes, such as 'yes' or '17:00'."
            )


def describe_exposed_secrets(config: Mapping[str, Any], minor: Optional[int]) -> Iterator[str]:
    """Yield a warning for each way in which Alertmanager 0.`minor` shows secrets. See also describe_exposed_urls."""
    if paths := {path for path in _list_inline_secrets(config) if not re.search(f"({_MASKED_OPTION})$", path)}:
        yield (
            f"Alertmanager does not treat these options as secrets: {', '.join(sorted(paths))}. Anyone who can reach "
            "its API may be able to read them. Use the option that ends in _file, if there is one."
        )
    names = [item["name"] for item in config.get("receivers") or [] if "telegram" in list_integrations(item)]
    if names and minor is not None and minor < 35:
        yield (
            f"Alertmanager 0.{minor} shows the Telegram bot token of these receivers in its log when a connection "
            f"fails: {', '.join(names)}. Upgrade to Alertmanager 0.35 or newer, or restrict access to the log."
        )
