# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Set up the Vault canary with the commands of its guide."""

from __future__ import annotations

import json
import re
import shlex
import subprocess
from pathlib import Path
from typing import Any

from .documented import ROOT, commands
from .pki import write_private
from .postgres import Postgres
from .processes import wait_for
from .seed import enable_database, has_database
from .vault import VaultCluster, audit_stanza

GUIDE = ROOT / "docs" / "guides" / "monitoring.md"


def enable_audit(cluster: VaultCluster, directory: Path) -> Path:
    """Enable a file audit device. Return the path of the log."""
    if cluster.server.product == "Vault":
        cluster.client().sys.enable_audit_device("file", options={"file_path": str(directory / "audit.log")})
    else:
        cluster.configure(audit=audit_stanza(directory))
        cluster.stop()
        cluster.start()
        if not cluster.auto_unseal:
            cluster.unseal_all()
        cluster.wait_ready_all()
    return directory / "audit.log"


def follow_guide(cluster: VaultCluster, postgres: Postgres | None = None) -> dict[str, Any]:
    """Run the guide's Vault commands. Return a configuration with every step that the server supports."""
    client, text, directory = cluster.client(), GUIDE.read_text(), cluster.directory
    client.sys.enable_auth_method("approle")
    client.sys.enable_secrets_engine("pki")
    client.write_data("pki/root/generate/internal", data={"common_name": "root", "key_type": "ec", "ttl": "24h"})
    database = postgres if postgres and has_database(cluster) else None
    if database:
        enable_database(client, database)
        client.write_data("database/config/postgres", data={"allowed_roles": "*"})
    section = text.partition("## The Vault canary")[2]
    (directory / "custodes-canary.hcl").write_text(re.findall(r"```hcl\n(.*?)```", section, re.DOTALL)[0])
    env = {
        "VAULT_ADDR": cluster.leader().address,
        "VAULT_CACERT": str(cluster.ca_file),
        "VAULT_TOKEN": cluster.root_token,
        "HOME": str(directory),
    }
    login = {"url": env["VAULT_ADDR"], "ca_cert": env["VAULT_CACERT"], "auth_method": "approle", "proxies": {}}
    for command in commands(text):
        program, *arguments = shlex.split(command.text)
        if program != "vault" or ("database/" in command.text and not database):
            continue
        if arguments[0] == "kv":
            # Vault sets up a new KV mount in the background. A person does not type fast enough to notice.
            leader, token = cluster.leader(), cluster.root_token
            wait_for("the mount is ready", lambda: leader.request("GET", "custodes-canary/config", token=token).ok)  # noqa: B023
        output = subprocess.check_output([cluster.server.path, *arguments], env=env, cwd=directory, text=True)
        login.update(dict.fromkeys(re.findall(r"-field=(\w+)", command.text), output.strip()))
    return {
        "name": "production",
        "vault": login,
        "read_path": "custodes-canary/read",
        "write_path": "custodes-canary/write/host",
        "certificate_path": "pki/issue/custodes-canary",
        "common_name": "custodes-canary.invalid",
        "credential_path": "database/creds/custodes-canary" if database else "",
        "state_directory": str(directory),
        "metrics_file": str(directory / "vault_canary.prom"),
    }


def write_config(config: dict[str, Any], directory: Path) -> list[str]:
    """Write the configuration to this directory. Return the agent's arguments for one run."""
    file = directory / "canary.json"
    file.unlink(missing_ok=True)
    write_private(file, json.dumps(config).encode())
    return ["canary", "--run", "--json", "--config", str(file)]
