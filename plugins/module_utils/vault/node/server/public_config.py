# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide which parts of a server's configuration, environment and unit may leave its node.

Secret options, the seal's keys and credentials, and licenses stay on the node. So does a variable, a command, a script
or a file in the plugin directory, unless it is known to be harmless. Comments are removed.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from typing import TypedDict

from ....formats import hcl
from ....formats.hcl_tokens import Scalar
from ....vault_api.configuration import SEAL_KEYWORDS, Configuration
from ....vault_api.seal import PUBLIC_OPTIONS, PUBLIC_VARIABLES
from .process import ServerProcess
from .seal import PATH_OPTIONS
from .texts import Keys, map_options

WITHHELD = "withheld"
"""Replaces a value that may be secret."""

_SEAL_OPTIONS = (
    *(*PUBLIC_OPTIONS, "type", "name", "priority", "purpose", "role_arn", "role_session_name", "shared_creds_profile"),
    *("lib", "slot", "token_label", "key_label", "hmac_key_label", "mechanism", "key_id", "key_id_prefix"),
    *("crypto_endpoint", "management_endpoint"),
)
_SECRET_NAME = re.compile(
    r"secret|passw|passphrase|credential|(?:token|keys?|ur[il]|connection_string)$|token.id$|"
    r"^(?:pin|pwd|env|args|headers|auto_join|auth_info|license)$"
)
_SECRET_VALUE = re.compile(r"@|-----BEGIN|\b(?:hv)?[sbr]\.[\w-]{20}")
_SWITCHES = ("", "true", "false", "0", "1")
_VARIABLE = re.compile(r"\w+_(?:(?:API|CLUSTER|REDIRECT)_ADDR|RAFT_(?:PATH|NODE_ID)|LOG_(?:LEVEL|FORMAT)|EXPERIMENTS)")
_HARMLESS_VARIABLE = re.compile(
    r"GO(?:MAXPROCS|GC|MEMLIMIT|DEBUG|TRACEBACK)|HOME|PATH|USER|TZ|TMPDIR|LANG|LC_[A-Z]+|(?i:(?:https?|no|all)_proxy)|"
    r"AWS_(?:(?:DEFAULT_)?REGION|PROFILE|ROLE_(?:ARN|SESSION_NAME)|EC2_METADATA_DISABLED|STS_REGIONAL_ENDPOINTS)|"
    r"AWS_(?:SDK_LOAD_CONFIG|USE_FIPS_ENDPOINT|MAX_ATTEMPTS|RETRY_MODE)|DBUS_SESSION_BUS_ADDRESS|"
    r"(?:VAULT|BAO)_(?:SEAL_TYPE|CLUSTER_INTERFACE|CLIENT_TIMEOUT|MAX_RETRIES)"
)
_SECRET_DIRECTIVE = re.compile(r"^SetCredential|^StandardInput(?:Text|Data)|^LogExtraFields|Passw|Secret|Token|Key$")
_PUBLIC_FLAG = re.compile(r"(?<!\S)--?(?:config|log-[a-z-]+|experiment|signal)[= ]+[\w./%${}-]+")
_PUBLIC_ARGUMENT = re.compile(r"(?:chmod(?: -R)?|umask|ulimit -[a-z]|sleep| -m) [0-9]+\b|cap_ipc_lock=|2>&1")
_PUBLIC_WORD = re.compile(
    r"\$\{?[\w@*]+\}?|\$|--?[a-z]{0,4}|--[a-z-]+|-?(?:SIG)?(?:HUP|INT|TERM)|\+ep|\+a|"
    r"[A-Z][A-Z_]*=|[.\[\]]|vault|bao|openbao|root|server|exec|export|set|pipefail|source|cd|umask|ulimit|unlimited|"
    r"if|then|else|fi|test|true|cat|env|sh|bash|kill|mkdir|chown|chmod|touch|install|rm|sleep|setcap|hostname"
)


class PublicConfig(TypedDict):
    """Each file as HCL without comments, the server's own variables, and its flags other than ``-config``."""

    files: list[str]
    environment: dict[str, str]
    flags: list[str]


def make_public(config: Configuration, server: ServerProcess) -> PublicConfig:
    """Return the part of a configuration that may leave its node."""
    files = []
    for file in config.files:
        # The requests that initialize a new OpenBao have arbitrary secrets, and an existing cluster ignores them.
        items = [item for item in file.body.items if item.keys[0].lower() != "initialize"]
        files.append("".join(map(hcl.format_item, map_options(items, _withhold))))
    environment = {name: value for name, value in server.environment.items() if _is_server_setting(name, value)}
    return {"files": files, "environment": environment, "flags": list(_iter_flags(server.arguments))}


def is_public_option(keys: Keys, value: Scalar) -> bool:
    """Return whether a saved server may have this value of its configuration. A reference to a secret is public."""
    text = str(value)
    is_path = keys[-1] in PATH_OPTIONS or keys[-1].endswith("_file")
    if re.fullmatch(r"(?:env|file)://[\w./-]+", text) or (is_path and _is_path(text)):
        return True
    # The labels in ``plugin "secret" "aws"`` are not the names of options.
    has_labels = keys[0] in ("plugin", "audit") and len(keys) > 3
    return _withhold((keys[0], *keys[3:]) if has_labels else keys, value) == value


def is_public_variable(name: str, value: str) -> bool:
    """Return whether a variable is known to be harmless."""
    if _SECRET_VALUE.search(value):
        return False
    has_only_flags = not _PUBLIC_FLAG.sub("", value).strip()
    names_file = all(map(_names_file, value.split(":")))
    is_known = name in PUBLIC_VARIABLES or bool(_HARMLESS_VARIABLE.fullmatch(name))
    return has_only_flags or names_file or is_known or _is_server_setting(name, value)


def is_public_directive(name: str, value: str, known_words: Sequence[str]) -> bool:
    """Return whether a setting of a unit, other than ``Environment``, is harmless."""
    if name.startswith("Exec"):
        return is_public_command(value.lstrip("@-:+!"), known_words)
    # In a unit, an at sign also marks an instance or a group of system calls.
    text = value if "://" in value else value.replace("@", "")
    return not _SECRET_DIRECTIVE.search(name) and not _SECRET_VALUE.search(text)


def is_public_command(line: str, known_words: Sequence[str]) -> bool:
    """Return whether each word of a command is a path, a reference to a variable, or known to be harmless."""
    text = _PUBLIC_FLAG.sub("", re.sub("[\"']", "", line))
    text = _PUBLIC_ARGUMENT.sub("", text)
    if re.search(r"=[^$/]", text):
        return False
    words = re.findall(r"[^\s;&|()<>:=]+=?", text)
    return all(word in known_words or _PUBLIC_WORD.fullmatch(word) or _is_path(word) for word in words)


def _names_file(text: str) -> bool:
    is_expanded_later = text.startswith(("%", "/run/credentials/"))
    return _is_path(text) and (is_expanded_later or os.path.exists(text))


def _is_path(text: str) -> bool:
    # A secret in base64 can begin with a slash too.
    match = re.fullmatch(r"(/[\w.-]+|%[a-zA-Z])(?:/[\w.%/-]*)?", text)
    return match is not None and (text.startswith("%") or os.path.isdir(match[1]))


def _withhold(keys: Keys, value: Scalar) -> Scalar:
    is_limit = keys[-1].startswith("max_")
    if is_limit or str(value).lower() in _SWITCHES:
        return value
    has_secret_name = keys[-1] not in _SEAL_OPTIONS if keys[0] in SEAL_KEYWORDS else any(map(_SECRET_NAME.search, keys))
    return WITHHELD if has_secret_name or _SECRET_VALUE.search(str(value)) else value


def _is_server_setting(name: str, value: str) -> bool:
    if not name.startswith(("VAULT_", "BAO_")) or _SECRET_VALUE.search(value):
        return False
    return value.lower() in _SWITCHES or bool(_VARIABLE.fullmatch(name))


def _iter_flags(arguments: Sequence[str]) -> Iterator[str]:
    """Yield ``-NAME`` or ``-NAME=VALUE``."""
    for argument, following in zip(arguments, [*arguments[1:], ""]):
        name, equals, value = argument.lstrip("-").partition("=")
        if not argument.startswith("-") or name == "config":
            continue
        if not equals and not following.startswith("-"):
            value = following
        yield f"-{name}={_withhold((name,), value)}" if value or equals else f"-{name}"
