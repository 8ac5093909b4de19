# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The login that the roles generate for the servers that they install, and its files on those hosts.

Sources: "HTTPS and authentication" in the documentation of Prometheus and of Alertmanager; crypt(5).
"""

from __future__ import annotations

import ctypes
import grp
import hashlib
import json
import os
import re
from collections.abc import Mapping
from contextlib import suppress

from ...base.disk import owned_files
from ...base.disk.paths import set_up_directory
from ...base.errors import AlertingError, FileError
from ...base.untrusted import MAX_BYTES, load_json

USERNAME = "custodes"
DRILL_USERNAME = "custodes-drill"
PASSWORD_BYTES = 24
DIRECTORY = "/etc/custodes/monitoring"
PASSWORD_FILE = f"{DIRECTORY}/password"
WEB_CONFIG = f"{DIRECTORY}/web.yml"
GOSSIP_CONFIG = f"{DIRECTORY}/gossip.yml"
GOSSIP_NAME = "alertmanager-cluster.invalid"
"""The name in the certificate that all peers share. They dial each other by IP address."""
CLIENT_OPTIONS = {"basic_auth": {"username": USERNAME, "password_file": PASSWORD_FILE}, "follow_redirects": False}
"""For the configuration of Prometheus and amtool, which would send the login to the target of a redirect too."""
WHERE_TO_FIND = (
    f"If deploy_monitoring has installed the server, the user is {USERNAME}, and its host has {PASSWORD_FILE}. "
    "A playbook reads that file with become, if the inventory has the host under this address."
)

_GROUP = "prometheus"
_GOSSIP_KEY = f"{DIRECTORY}/gossip.pem"
_CLIENT_CONFIG = f"{DIRECTORY}/client.yml"
_AMTOOL_CONFIG = "/etc/prometheus/amtool.yml"
"""Debian's amtool reads its defaults there."""
_BCRYPT_COST = "04"
"""The lowest cost. The password is random, and a higher cost would only let wrong logins exhaust the server's CPU."""


def is_password(text: str) -> bool:
    """Return whether the text has the form of a generated password."""
    return bool(re.fullmatch(f"[0-9a-f]{{{2 * PASSWORD_BYTES}}}", text))


def read_text(path: str) -> str:
    """Return the text of a file, or "" if it does not exist. Raises FileError."""
    content = owned_files.read(path, MAX_BYTES)
    return content.data.decode(errors="replace") if content else ""


def read_password() -> str:
    """Return the password on this host, or "" if it has none that this user may read."""
    with suppress(FileError):
        text = read_text(PASSWORD_FILE).strip()
        return text if is_password(text) else ""
    return ""


def store_password(password: str, *, check_mode: bool) -> bool:
    """Write the password in each form that a server or a client reads. Return whether a file differs."""
    secrets = {
        PASSWORD_FILE: f"{password}\n",
        WEB_CONFIG: _serialize({"basic_auth_users": {USERNAME: hash_password(password)}}),
        f"{DIRECTORY}/netrc": f"machine localhost login {USERNAME} password {password}\n",
    }
    return _write(secrets, 0o640, check_mode)


def add_drill_user(password: str) -> None:
    """Add the user of loan.py. It comes first, so that the JSON stays valid without its line."""
    config = load_json(read_text(WEB_CONFIG), dict)
    users = {DRILL_USERNAME: hash_password(password), USERNAME: config["basic_auth_users"][USERNAME]}
    _write({WEB_CONFIG: _serialize({**config, "basic_auth_users": users})}, 0o640, check_mode=False)


def build_revocation() -> list[str]:
    """Return the command that removes the user of loan.py."""
    return ["/bin/sed", "-i", f"/{DRILL_USERNAME}/d", WEB_CONFIG]


def store_gossip_key(pem: str, *, check_mode: bool) -> bool:
    """Write the files with which the peers of a cluster authenticate each other. Return whether a file differs."""
    identity = {"cert_file": _GOSSIP_KEY, "key_file": _GOSSIP_KEY}
    config = {
        "tls_server_config": {
            **identity,
            "client_ca_file": _GOSSIP_KEY,
            "client_auth_type": "RequireAndVerifyClientCert",
        },
        "tls_client_config": {**identity, "ca_file": _GOSSIP_KEY, "server_name": GOSSIP_NAME},
    }
    return _write({_GOSSIP_KEY: pem, GOSSIP_CONFIG: _serialize(config)}, 0o640, check_mode)


def configure_amtool(*, check_mode: bool) -> bool:
    """Let amtool use the login, unless the operator has configured amtool. Return whether a file differs."""
    texts = {_CLIENT_CONFIG: _serialize(CLIENT_OPTIONS)}
    if not os.path.lexists(_AMTOOL_CONFIG):
        texts[_AMTOOL_CONFIG] = f"http.config.file: {_CLIENT_CONFIG}\n"
    return _write(texts, 0o644, check_mode)


def hash_password(password: str) -> str:
    """Return the bcrypt hash. Its salt follows from the password, so that each run writes the same file."""
    salt = hashlib.sha256(f"salt {password}".encode()).hexdigest()[:22]
    crypt = ctypes.CDLL("libcrypt.so.1").crypt
    crypt.restype = ctypes.c_char_p
    hashed: bytes = crypt(password.encode(), f"$2b${_BCRYPT_COST}${salt}".encode()) or b""
    if not hashed.startswith(b"$2b$"):
        raise AlertingError("Cannot hash the password: libcrypt lacks bcrypt. Use Debian 11, Ubuntu 22.04 or newer.")
    return hashed.decode()


def _serialize(config: Mapping[str, object]) -> str:
    return json.dumps(config, indent=2) + "\n"


def _write(texts: Mapping[str, str], mode: int, check_mode: bool) -> bool:
    try:
        gid = grp.getgrnam(_GROUP).gr_gid
    except KeyError:
        if check_mode:
            return True  # The package creates the group.
        raise AlertingError(f"Cannot store the login: the group {_GROUP} does not exist.") from None
    wanted = {path: owned_files.Content(text.encode(), mode, os.geteuid(), gid) for path, text in texts.items()}
    changed = [path for path, content in wanted.items() if owned_files.read(path, MAX_BYTES) != content]
    if changed and not check_mode:
        set_up_directory(DIRECTORY, 0o755)
        for path in changed:
            owned_files.put(path, wanted[path])
    return bool(changed)
