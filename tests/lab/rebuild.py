# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lose all machines of a cluster, and try the recovery by hand. total_loss.py describes the two variants.

    python -m lab.rebuild hold openbao|vault [SIZE]  # start the store and a cluster, by default of 1, until Ctrl-C
    python -m lab.rebuild protect        # run protect_vault, which writes the kit
    python -m lab.rebuild lose           # delete the hosts and the operator's home, and keep a copy of the kit
    python -m lab.rebuild lose-kms       # stop the KMS of Vault's seal permanently
    python -m lab.rebuild blank N        # replace the hosts with N blank ones, and write vault-kit/new-hosts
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
import shutil
import signal
import sys
import threading
from multiprocessing.connection import Client, Listener
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.kit.content import COLLECTION, read_collection

from .pki import write_private
from .playbook import ROOT
from .processes import LabError
from .sites import KIT_PASSWORD
from .total_loss import start_world

DIRECTORY = Path(os.environ.get("LAB_REBUILD") or ROOT / "build" / "rebuild").absolute()
SOCKET = DIRECTORY / "commands"


def _describe(world):
    lines = [f"kit: {world.kit}", f"voters: {world.list_voters() if world.hosts else []}"]
    for host in world.hosts:
        health = world.ask(host, "sys/health")
        lines.append(f"{host.name} {host.address} {health['status'] or health['error']}")
    lines += [f"{one['Size']:>10} {key}" for key, one in world.list_objects().items()]
    return "\n".join(lines)


def _run_on(world, where, script):
    hosts = [host for host in world.hosts if where == "all" or host.name.startswith(where)]
    if not hosts:
        raise LabError(f"No host's name begins with {where}.")
    outputs = {host.name: world.run(host, 'sh -c "$1" 2>&1 || true', script) for host in hosts}
    return "\n".join(f"{name}: {line}" for name, output in outputs.items() for line in output.splitlines())


def _issue_certificates(world):
    files = [file for host in world.hosts for file in world.issue(host)]
    return "\n".join(map(str, [world.lab.authority.ca_file, *files]))


def _replace_code(world):
    collection = world.kit / "collections" / COLLECTION
    shutil.rmtree(collection)
    for name, content in read_collection(ROOT).items():
        (collection / name).parent.mkdir(parents=True, exist_ok=True)
        (collection / name).write_bytes(content)


COMMANDS = {
    "protect": lambda world: world.protect().output,
    "lose": lambda world: world.lose(),
    "lose-kms": lambda world: world.lab.moto.stop(),
    "blank": lambda world, count: world.blank(int(count)),
    "certificates": _issue_certificates,
    "reset": lambda world: world.reset(),
    "code": _replace_code,
    "status": _describe,
    "on": _run_on,
}


def _write_operator_file(world):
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
    lines = [f"# {name}: {value}" for name, value in notes.items() if value]
    lines.append("unset VAULT_ADDR VAULT_CACERT VAULT_TOKEN PYTHONPATH")
    lines += [f"export {name}={shlex.quote(value)}" for name, value in world.environment.items()]
    (DIRECTORY / "operator.sh").write_text("\n".join([*lines, "cd", ""]))


def _serve(world, connection):
    with connection:
        verb, *arguments = connection.recv()
        try:
            result = 0, COMMANDS[verb](world, *arguments)
        except (LabError, OSError, TypeError, ValueError) as error:
            result = 1, str(error)
        _write_operator_file(world)
        connection.send(result)


def _hold(product, size="1"):
    """Run the commands in this process, because it owns the hosts and has the key of the outside CA."""
    if DIRECTORY.exists():
        raise LabError(f"{DIRECTORY} exists. Stop the process that holds it, or delete the directory.")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    DIRECTORY.mkdir(mode=0o700, parents=True)
    try:
        with start_world(product, int(size)) as world, Listener(str(SOCKET)) as listener:
            _write_operator_file(world)
            write_private(DIRECTORY / "answers.json", json.dumps(world.answers).encode())
            print(f"ready: {DIRECTORY}, held by process {os.getpid()}", flush=True)
            while True:
                threading.Thread(target=_serve, args=(world, listener.accept()), daemon=True).start()
    finally:
        shutil.rmtree(DIRECTORY)


def _send(arguments):
    if not SOCKET.exists():
        raise LabError(f"No lab is ready in {DIRECTORY}. Start one with `hold`.")
    with Client(str(SOCKET)) as connection:
        connection.send(arguments)
        status, output = connection.recv()
    print(output or "done", file=sys.stderr if status else sys.stdout)
    return status


def main(arguments):
    """Run the command line; return its exit status."""
    try:
        if arguments[:2] in (["hold", "openbao"], ["hold", "vault"]):
            return _hold(*arguments[1:])
        if arguments and arguments[0] in COMMANDS:
            return _send(arguments)
    except (LabError, OSError) as error:
        sys.stderr.write(f"{error}\n")
        return 1
    except KeyboardInterrupt:
        return 130
    sys.stderr.write(__doc__)
    return 2


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
