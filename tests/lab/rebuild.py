# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lose all machines of a cluster, and try the recovery by hand. total_loss.py describes the two variants.

    python -m lab.rebuild hold openbao|vault [SIZE]  # start the store and a cluster, by default of 1, until Ctrl-C
    python -m lab.rebuild protect [RPO]  # run protect_vault, which writes the kit
    python -m lab.rebuild lose           # delete the hosts and the operator's home, and keep a copy of the kit
    python -m lab.rebuild lose-kms       # stop the KMS of Vault's seal permanently
    python -m lab.rebuild blank N        # replace the hosts with N blank ones, and write vault-kit/new-hosts
    python -m lab.rebuild swap HOST NEW  # replace one host with a blank one, and write vault-kit/new-hosts
    python -m lab.rebuild reboot
    python -m lab.rebuild certificates   # let the outside CA issue a certificate for each host
    python -m lab.rebuild reset          # return the store and the kit to the first loss, without hosts
    python -m lab.rebuild code           # replace the collection in the kit with that of this checkout
    python -m lab.rebuild status
    python -m lab.rebuild on HOST CMD    # run a shell command as root; HOST is the start of a name, or `all`

The files are in LAB_REBUILD, by default build/rebuild. operator.sh there lists the operator's secrets. Source it in
another shell, and again after `lose` and `reset`. `-e @answers.json` answers all questions but that about the takeover.
"""

import json
import os
import shlex
import sys
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import COLLECTION

from .holder import Holder
from .pki import write_private
from .playbook import ROOT
from .processes import LabError
from .sites import KIT_PASSWORD
from .total_loss import copy_collection, start_world

DIRECTORY = Path(os.environ.get("LAB_REBUILD") or ROOT / "build" / "rebuild").absolute()


def _describe(world):
    lines = [f"kit: {world.kit}", f"voters: {world.list_voters() if world.hosts else []}"]
    for host in world.hosts:
        health = world.ask(host, "sys/health")
        lines.append(f"{host.name} {host.address} {health['status'] or health['error']}")
    lines += [f"{one['Size']:>10} {key}" for key, one in world.list_objects().items()]
    return "\n".join(lines)


def _select(world, where):
    hosts = [host for host in world.hosts if where == "all" or host.name.startswith(where)]
    if not hosts:
        raise LabError(f"No host's name begins with {where}.")
    return hosts


def _run_on(world, where, script):
    hosts = _select(world, where)
    outputs = {host.name: world.run(host, 'sh -c "$1" 2>&1 || true', script) for host in hosts}
    return "\n".join(f"{name}: {line}" for name, output in outputs.items() for line in output.splitlines())


def _issue_certificates(world):
    files = [file for host in world.hosts for file in world.issue(host)]
    return "\n".join(map(str, [world.lab.authority.ca_file, *files]))


COMMANDS = {
    "protect": lambda world, rpo="": world.protect(vault_rpo=rpo).output,
    "lose": lambda world: world.lose(),
    "lose-kms": lambda world: world.lab.moto.stop(),
    "blank": lambda world, count: world.blank(int(count)),
    "swap": lambda world, lost, name: world.swap(_select(world, lost)[0], name).address,
    "reboot": lambda world: world.reboot(),
    "certificates": _issue_certificates,
    "reset": lambda world: world.reset(),
    "code": lambda world: copy_collection(world.kit / "collections" / COLLECTION),
    "status": _describe,
    "on": _run_on,
}


def list_secrets(world):
    """Return the operator's secrets as comments of a shell script."""
    notes = {
        "Store": world.store,
        "Its access key and secret key": f"{world.s3.access_key} {world.s3.secret_key}",
        "Password of the kit": KIT_PASSWORD,
        "Key shares": " ".join(world.shares),
        "Root token, which reads the secret apps/first": world.token,
        "Token that may sign with pki/sign/servers": world.pki_token,
        "CA that the clients trust": world.ca_file,
        **{f"{name} of the server": value for name, value in world.withheld.items()},
    }
    return [f"# {name}: {value}" for name, value in notes.items() if value]


def _write_operator_files(world):
    write_private(DIRECTORY / "answers.json", json.dumps(world.answers).encode())
    lines = [*list_secrets(world), "unset VAULT_ADDR VAULT_CACERT VAULT_TOKEN PYTHONPATH"]
    lines += [f"export {name}={shlex.quote(value)}" for name, value in world.environment.items()]
    (DIRECTORY / "operator.sh").write_text("\n".join([*lines, "cd", ""]))


def _start(product="", size="1"):
    if product not in ("openbao", "vault"):
        raise LabError("Name the product: `hold openbao` or `hold vault`.")
    return start_world(product, int(size))


if __name__ == "__main__":
    sys.exit(Holder(DIRECTORY, _start, COMMANDS, _write_operator_files).main(sys.argv[1:], __doc__))
