# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the token of `vault login` and `bao login`. Source: OpenBao's documentation of token helpers."""

from __future__ import annotations

import os
import re
import subprocess
from collections.abc import Mapping
from contextlib import suppress
from functools import cache
from typing import Optional

from ...base.disk.files import read_regular
from ...base.errors import CustodesError, VaultAuthError, VaultConfigError
from ...base.hiding.secret_values import clean_secret
from ...net.addresses import normalize_address
from ..client import VaultClient
from ..connection import Connection
from ..environment import read_option, read_options
from ..products import read_variable, variable_names

HELPER_SECONDS = 120
"""A helper may wait until the user has unlocked a keychain."""
_STRING_OR_COMMENT = r'("[^"\n]*")|(?:#|//).*|/\*(?s:.*?)(?:\*/|\Z)'


def locate_token_file(environ: Mapping[str, str]) -> str:
    """Return the path at which a login without a helper saves its token."""
    return read_variable(environ, "TOKEN_PATH") or os.path.expanduser("~/.vault-token")


def refuse_other_cluster(environ: Mapping[str, str], server: VaultClient) -> None:
    """Raise VaultAuthError if the server and VAULT_ADDR report different clusters. The requests have no token.

    An address that is down or sealed reports none. It may be this cluster's load balancer, so it forbids nothing.
    """
    url, receiver = read_option(environ, "url"), server.connection
    if not url or normalize_address(url).rstrip("/") == receiver.url.rstrip("/"):
        return
    of_server = of_shell = None
    with suppress(CustodesError):
        if of_server := server.status("sys/health")[1].get("cluster_id"):
            options = read_options(environ)
            shell = Connection.from_options({**options, "ca_cert": options["ca_cert"] or receiver.ca_cert})
            client = VaultClient(shell.for_polling(connect_timeout=2.0, timeout=5.0))
            of_shell = client.status("sys/health")[1].get("cluster_id")
    if of_shell and of_shell != of_server:
        raise VaultAuthError(
            f"Cannot send your token to {receiver.url}: VAULT_ADDR or BAO_ADDR leads to another cluster. If the token "
            "is for this cluster, unset that variable, or set the option token. Otherwise, log in to this cluster."
        )


def ask_token_helper(environ: Mapping[str, str], url: Optional[str]) -> str:
    """Return the token of the user's token helper, or "". Raises VaultConfigError."""
    chosen = read_variable(environ, "CONFIG_PATH")
    for config in [chosen] if chosen else ["~/.bao", "~/.vault"]:
        if helper := _read_helper(os.path.expanduser(config)):
            # A helper stores the token under the address of the login, and `url` may be one node behind it.
            address = read_option(environ, "url") or url or ""
            variables = {**environ, **dict.fromkeys(variable_names("ADDR"), address)}
            return _run_helper(helper, config, tuple(variables.items()))
    return ""


def _read_helper(config: str) -> str:
    """~/.vault may also be a directory, or a password file of Ansible Vault."""
    with suppress(OSError):
        text = re.sub(_STRING_OR_COMMENT, r"\1", read_regular(config, 65536).decode(errors="replace"))
        if match := re.search(r'\btoken_helper"?\s*[=:]\s*"([^"\n\0]+)"', text):
            if os.stat(config).st_uid not in (0, os.geteuid()):
                raise VaultConfigError(f"Cannot use the token helper: another user owns {config}. Set VAULT_TOKEN.")
            return os.path.abspath(match[1])
    return ""


@cache
def _run_helper(helper: str, config: str, variables: tuple[tuple[str, str], ...]) -> str:
    # The commands also use a shell, so a script needs no #! line.
    command = ["/bin/sh", "-c", 'exec "$0" get', helper]
    try:
        # pylint: disable-next=ansible-bad-function
        result = subprocess.run(
            command, env=dict(variables), input=b"", capture_output=True, timeout=HELPER_SECONDS, check=False
        )
    except subprocess.TimeoutExpired:
        problem = f"did not finish within {HELPER_SECONDS} seconds"
    else:
        if not result.returncode:
            return clean_secret(result.stdout.decode(errors="replace"))
        # Its output may contain the token.
        problem = f"exited with code {result.returncode}"
    raise VaultConfigError(
        f"Cannot get a token: the token helper {helper} of {config} {problem}. Run 'vault token lookup' to see its "
        "message, or set VAULT_TOKEN."
    )
