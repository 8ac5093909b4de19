# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Simulate a controller without namespaces, and a node with the agent and sudo, on this machine. No limit applies."""

from __future__ import annotations

import json
import os
import sys
from pathlib import Path

from lab.playbook import Playbook

_UNSHARE = "#!/bin/sh\necho 'unshare: write failed /proc/self/uid_map: Operation not permitted' >&2; exit 1\n"
_SUDO = """#!/bin/sh
echo "$@" >> "${0%/*}/sudo.log"
shift $(($# - 3))
tee -a "${0%/*}/sudo.log" | "$@"
"""
"""Logs as sudo does with log_input."""

_SYSTEMD_RUN = """
import os, pathlib, re, sys
home = pathlib.Path(__file__).parent
with open(home / "commands", "a") as log:
    print(*sys.argv, file=log)
script, count = re.subn(r"[\\w/]+/custodes/venv/bin/python", sys.executable, sys.argv[-1])
assert count, "The job must use the agent's Python."
os.execve("/bin/sh", ["sh", "-c", script], {"PATH": os.defpath, "PYTHONPATH": str(home)})
"""

_PATHS = """
import importlib, pathlib, sys
home, import_module = pathlib.Path(__file__).parent, importlib.import_module
PATCHES = {
    "sandbox.node_options": ("get_default_directory", lambda: home / "work"),
    "sandbox.place": ("CONFIG_DIRECTORY", str(home)),
    "protection.host": ("describe_python", lambda *_: {"version": "3.9.0", "packages": {"cryptography": "1"}}),
    "sandbox_operations": ("SECRETS_DIRECTORY", str(home / "secrets")),
}

def import_and_patch(*arguments):
    module = import_module(*arguments)
    for name, patch in PATCHES.items():
        if loaded := sys.modules.get(f"ansible_collections.custodes.security_dr.plugins.module_utils.vault.{name}"):
            setattr(loaded, *patch)
    return module

importlib.import_module = import_and_patch
"""


def play_without_sandbox(world, name, **variables):
    """Return a playbook for a world of one node. The host's files and its ``commands`` are in the folder ``host``."""
    home, url = world.directory / "host", world.cluster.nodes[0].address
    home.mkdir(exist_ok=True)
    agent = {"vault": {"url": url, "ca_cert": str(world.cluster.ca_file)}, "destinations": [world.store]}
    node = {"ansible_connection": "local", "ansible_become_exe": str(home / "sudo")}
    node.update(vault_api_addr=url, vault_recovery_service="custodes-lab-none")
    files = {"unshare": _UNSHARE, "systemd-run": f"#!{sys.executable}{_SYSTEMD_RUN}", "sitecustomize.py": _PATHS}
    for file, text in {**files, "sudo": _SUDO, "snapshot.json": json.dumps(agent)}.items():
        (home / file).write_text(text)
        (home / file).chmod(0o700)
    inventory = world.directory / "inventory.json"
    inventory.write_text(json.dumps({"vault": {"hosts": {"node": node}}}))
    path = os.pathsep.join([str(home), str(Path(sys.executable).parent), os.defpath])
    variables["vault_key_shares"] = world.shares
    environment = {"PATH": path, "ANSIBLE_BECOME_ALLOW_SAME_USER": "true", "ANSIBLE_PIPELINING": "true"}
    return Playbook(variables, world.directory / name, inventory, f"playbooks/{name}.yml", environment)
