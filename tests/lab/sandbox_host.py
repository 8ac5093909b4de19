# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Simulate a controller without namespaces, and a node with the agent, on this machine. No limit is enforced."""

from __future__ import annotations

import json
import os
import sys
from pathlib import Path

from lab.playbook import Playbook

_UNSHARE = "#!/bin/sh\necho 'unshare: write failed /proc/self/uid_map: Operation not permitted' >&2; exit 1\n"
_SYSTEMD_RUN = """
import os, pathlib, shlex, sys
home = pathlib.Path(__file__).parent
with open(home / "commands", "a") as log:
    print(*sys.argv, file=log)
*_command, loader = shlex.split(sys.argv[-1])
code = loader.removesuffix("main()") + (home / "paths.py").read_text()
os.execve(sys.executable, [sys.executable, "-I", "-c", code, str(home)], {"PATH": os.defpath})
"""
_PATHS = """
import pathlib
from custodes.vault.sandbox import node_options
from custodes.vault.protection import host
from custodes.vault.protection.proving import sandbox_host, sandbox_jobs
home = sys.argv[1]
node_options.get_default_directory = lambda: pathlib.Path(home, "work")
host.describe_python = lambda *_: {"version": "3.9.0", "packages": {"cryptography": "1"}}
sandbox_jobs.SECRETS_DIRECTORY = home + "/secrets"
sandbox_jobs.SandboxHost = lambda **given: sandbox_host.SandboxHost(**{**given, "directory": home})
main()
"""


def play_without_sandbox(world, name, **variables):
    """Return a playbook for a world of one node. The host's files and its ``commands`` are in the folder ``host``."""
    home, url = world.directory / "host", world.cluster.nodes[0].address
    home.mkdir(exist_ok=True)
    agent = {"vault": {"url": url, "ca_cert": str(world.cluster.ca_file)}, "destinations": [world.store]}
    node = {"ansible_connection": "local", "ansible_become": False}
    node.update(vault_api_addr=url, vault_recovery_service="custodes-lab-none")
    files = {"unshare": _UNSHARE, "systemd-run": f"#!{sys.executable}{_SYSTEMD_RUN}", "paths.py": _PATHS}
    for file, text in {**files, "snapshot.json": json.dumps(agent)}.items():
        (home / file).write_text(text)
        (home / file).chmod(0o700)
    inventory = world.directory / "inventory.json"
    inventory.write_text(json.dumps({"vault": {"hosts": {"node": node}}}))
    path = os.pathsep.join([str(home), str(Path(sys.executable).parent), os.defpath])
    variables["vault_key_shares"] = world.shares
    return Playbook(variables, world.directory / name, inventory, f"playbooks/{name}.yml", {"PATH": path})
