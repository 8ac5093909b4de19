# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Try the controller of restricted.py by hand: ansible-core 2.16, no user namespaces, and a jump host.

    python -m lab.controller hold [SIZE]     # start the controller and a cluster, by default of 2, until Ctrl-C
    python -m lab.controller protect         # run protect_vault, which writes the kit
    python -m lab.controller play ARGUMENTS  # run ansible-playbook in the kit, with the answers to its questions
    python -m lab.controller job PLAYBOOK    # run protect_vault or recover-vault.yml through ansible-runner
    python -m lab.controller run CMD         # run a shell command as the operator
    python -m lab.controller wipe            # destroy the data of the nodes, and start them empty
    python -m lab.controller code            # replace the installed collection and the kit's with this checkout

The commands lose, blank, reset, status and on are those of lab.rebuild. Run one command at a time.
The files are in LAB_CONTROLLER, by default build/controller. `sh login.sh` there opens the operator's shell, and that
file lists the operator's secrets.
"""

import os
import shlex
import sys
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import COLLECTION

from . import rebuild
from .holder import Holder
from .playbook import ROOT
from .restricted import LASTING, LOGIN, start_restricted_world
from .sites import check
from .total_loss import copy_collection

DIRECTORY = Path(os.environ.get("LAB_CONTROLLER") or ROOT / "build" / "controller").absolute()


def _replace_code(world):
    for collection in list(world.home.glob(f"*/collections/{COLLECTION}")):
        copy_collection(collection)


def _run_job(world, playbook):
    protection = {**world.protection, "vault_key_shares": []}
    variables = protection if playbook == "protect_vault" else world.answers
    return check(world.run_job(playbook, **LASTING, **variables)).output


COMMANDS = {
    **{name: rebuild.COMMANDS[name] for name in ("protect", "lose", "blank", "reset", "status", "on")},
    "play": lambda world, *arguments: check(world.play(*arguments, **world.answers)).output,
    "job": _run_job,
    "run": lambda world, script: check(world.shell(script, **world.answers)).output,
    "wipe": lambda world: world.wipe(),
    "code": _replace_code,
}


def _write_login(world):
    world.prepare_login()
    sudo = ["sudo"] if os.geteuid() else []
    command = [*sudo, "podman", "exec", "--interactive", "--tty", world.controller.container, *LOGIN]
    lines = [*rebuild.list_secrets(world), f"# Output of the last command: {world.volume}/output"]
    (DIRECTORY / "login.sh").write_text("\n".join([*lines, f'exec {shlex.join(command)} "$@"', ""]))


def _start(size="2"):
    return start_restricted_world(int(size))


if __name__ == "__main__":
    sys.exit(Holder(DIRECTORY, _start, COMMANDS, _write_login).main(sys.argv[1:], __doc__))
