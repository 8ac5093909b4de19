# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Options and logins for restored nodes, with the policies from the guides."""

from __future__ import annotations

import os
import re
import shutil
import textwrap
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node import restored_node
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.workspace import workspace
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.state.download import download
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient

from .debian import install_programs
from .lab import Lab
from .playbook import ROOT
from .seed import create_approle
from .stores import open_store
from .vault import VaultCluster


def read_policy(name: str) -> str:
    """Return the policy that the manual shows as NAME.hcl."""
    pages = ("roles/vault_restore_test/README.md", "docs/guides/single-secrets.md")
    text = "".join((ROOT / page).read_text() for page in pages)
    return textwrap.dedent(re.findall(rf"(?s)# {name}\.hcl\n(.*?)```", text)[0])


def create_login(cluster: VaultCluster, name: str = "custodes-restored", namespace: str = "") -> dict[str, str]:
    """Create the AppRole as the guides describe it. Return the options of a node that logs in with it."""
    client = cluster.client()
    client.adapter.namespace = namespace or None
    role = create_approle(client, name, name, read_policy(name))
    client.write(f"auth/approle/role/{name}", secret_id_bound_cidrs="192.0.2.1/32", token_no_default_policy=True)
    return {"restored_role_id": role.role_id, "restored_secret_id": role.secret_id}


def node_options(lab: Lab, cluster: VaultCluster, directory: Path) -> dict[str, Any]:
    """Return the options of a node for this cluster's snapshots, without a login."""
    install_programs({"bwrap": "bubblewrap"}, "Restored nodes")
    seal = dict(cluster.seal.get(cluster.seal_type, {}))
    credentials = {name: seal.pop(name) for name in ("current_key", "token") if name in seal}
    if cluster.seal_type == "awskms":
        credentials = {"access_key": lab.moto.access_key, "secret_key": lab.moto.environment["AWS_SECRET_ACCESS_KEY"]}
    return {
        **({"seal_options": seal, "seal_credentials": credentials} if seal else {}),
        "vault_binary": str(cluster.server.path),
        "work_directory": str(directory),
        "restore_timeout": 120,
    }


@contextmanager
def restore(store: Path, **options: Any) -> Iterator[VaultClient]:
    """Yield a client of a node that has restored the newest snapshot in a directory."""
    node = NodeOptions.from_options(options)
    with workspace(node.directory) as directory:
        snapshot = download([open_store({"type": "filesystem", "path": str(store)})], NEWEST, directory)
        with restored_node(node, snapshot, os.environ) as restored:
            yield restored.client


def deny_capabilities(directory: Path) -> Path:
    """Return a directory for PATH that **simulates** the AppArmor profile bwrap-userns-restrict.

    Its bwrap is the real one, whose children get no capability.
    """
    wrapper = directory / "restricted/bwrap"
    wrapper.parent.mkdir()
    wrapper.write_text(f'#!/bin/bash\nexec {shutil.which("bwrap")} "${{@/#--cap-add/--cap-drop}}"\n')
    wrapper.chmod(0o755)
    return wrapper.parent
