# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The collection and the programs on an operator's controller. The estate of tests/drills uses them too."""

from __future__ import annotations

import os
import sys
from pathlib import Path

from lab.binaries import OPENBAO, binary
from lab.hosts import wheels
from lab.playbook import ROOT


def link_collection(directory, checkout):
    """Make this directory a collections path that has the checkout."""
    collection = directory / "ansible_collections/custodes/security_dr"
    collection.parent.mkdir(parents=True)
    collection.symlink_to(Path(checkout).resolve())


def install_tools(directory):
    """Provide `bao` and this checkout, or the one in ESTATE_CHECKOUT. Return the environment that finds them."""
    link_collection(directory, os.environ.get("ESTATE_CHECKOUT") or ROOT)
    (directory / "bao").symlink_to(binary(OPENBAO))
    # The output keeps Ansible's default format. The other settings only save CPU time.
    config = directory / "ansible.cfg"
    config.write_text(f"[defaults]\ncollections_path = {directory}\ninternal_poll_interval = 0.01\n")
    return {
        "ANSIBLE_CONFIG": str(config),
        "ANSIBLE_PIPELINING": "1",
        "PATH": os.pathsep.join([str(directory), str(Path(sys.executable).parent), os.environ["PATH"]]),
        "PYTHONPATH": "",
        "PIP_NO_INDEX": "1",
        "PIP_FIND_LINKS": str(wheels()),
    }
