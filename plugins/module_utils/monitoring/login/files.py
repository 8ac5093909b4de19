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
TLS_WEB_CONFIG = f"{DIRECTORY}/web-tls.yml"
CA_FILE = f"{DIRECTORY}/ca.pem"
CA_SECRET_FILE = f"{DIRECTORY}/ca-secret"
"""The keys of the CA and of its certificates follow from this text. Unlike the password, it goes to no client."""
SERVER_FILE = f"{DIRECTORY}/server.pem"
SCRAPER_FILE = f"{DIRECTORY}/scraper.pem"
"""The key and the certificate with which Prometheus logs in to node_exporter."""
PORTS = {"prometheus": 9090, "alertmanager": 9093}
LOCAL_URLS = {kind: f"http://127.0.0.1:{port}" for kind, port in PORTS.items()}
"""The defaults of the roles. They stand for HTTPS if the role has given the server TLS."""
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
    config = {"basic_auth_users": {USERNAME: hash_password(password)}}
    tls = {"tls_server_config": {"cert_file": SERVER_FILE, "key_file": SERVER_FILE}}
    secrets = {
        PASSWORD_FILE: f"{password}\n",
        WEB_CONFIG: _serialize(config),
        TLS_WEB_CONFIG: _serialize({**config, **tls}),
        f"{DIRECTORY}/netrc": f"machine localhost login {USERNAME} password {password}\n",
    }
    return _write(secrets, 0o640, check_mode)


def add_drill_user(password: str) -> None:
    """Add the user of loan.py. It comes first, so that the JSON stays valid without its line."""
    for path in filter(os.path.exists, (WEB_CONFIG, TLS_WEB_CONFIG)):
        config = load_json(read_text(path), dict)
        users = {DRILL_USERNAME: hash_password(password), USERNAME: config["basic_auth_users"][USERNAME]}
        _write({path: _serialize({**config, "basic_auth_users": users})}, 0o640, check_mode=False)


def build_revocation() -> list[str]:
    """Return the command that removes the user of loan.py."""
    return ["/bin/sed", "-i", f"/{DRILL_USERNAME}/d", WEB_CONFIG, TLS_WEB_CONFIG]


def store_tls_files(texts: Mapping[str, str], *, check_mode: bool) -> bool:
    """Write keys, certificates and their settings, by their paths. Return whether a file differs."""
    modes = {CA_SECRET_FILE: 0o600, CA_FILE: 0o644}
    changes = []
    for path, text in texts.items():
        # Each signature differs, so a certificate stays while the hash of its content in the first line is the same.
        stored = read_text(path)
        is_same = text.startswith("#") and stored.partition("\n")[0] == text.partition("\n")[0]
        is_whole = stored.endswith(text[-20:])
        changes.append(_write({path: stored if is_same and is_whole else text}, modes.get(path, 0o640), check_mode))
    return any(changes)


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


def configure_amtool(*, has_tls: bool, check_mode: bool) -> bool:
    """Let amtool use the login, unless the operator has configured amtool. Return whether a file differs."""
    texts = {
        _CLIENT_CONFIG: _serialize({**CLIENT_OPTIONS, **({"tls_config": {"ca_file": CA_FILE}} if has_tls else {})})
    }
    plain = f"http.config.file: {_CLIENT_CONFIG}\n"
    secure = f"{plain}alertmanager.url: https://localhost:{PORTS['alertmanager']}\n"
    with suppress(FileError):
        if read_text(_AMTOOL_CONFIG) in ("", plain, secure):
            texts[_AMTOOL_CONFIG] = secure if has_tls else plain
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
        for path in changed:
            if path.startswith(DIRECTORY):
                set_up_directory(DIRECTORY, 0o755)
            owned_files.put(path, wanted[path])
    return bool(changed)
