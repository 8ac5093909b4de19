# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read from the commands of a fault, and from the scripts that they name, what they can stop.

No reader can predict every program. `affected.py` therefore also considers the service that the fault's check asks.
"""

from __future__ import annotations

import os
import re
import shutil
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

CONTAINER_PROGRAMS = {"docker", "docker-compose", "podman", "podman-compose", "nerdctl", "ctr", "crictl"}
_UNIT_PROGRAMS = {"systemctl", "service", "invoke-rc.d"}
_FIREWALLS = {"nft", "iptables", "ip6tables", "iptables-restore", "firewall-cmd", "ufw", "tc", "ip"}
_REMOTE_PROGRAMS = {"ssh", "ansible", "kubectl", "oc"}
_PROCESS_PROGRAMS = {"kill", "pkill", "killall", "fuser", "start-stop-daemon"}
_OTHER_SUPERVISORS = {"supervisorctl", "rc-service", "sv", "snap", "monit"}
_HOST_VERBS = {"reboot", "soft-reboot", "kexec", "shutdown", "poweroff", "halt", "isolate"}
_STOP_VERBS = {
    *("stop", "kill", "--now", "restart", "try-restart", "condrestart", "force-reload"),
    *("reload-or-restart", "try-reload-or-restart", "down", "rm", "scale", "drain"),
}
_KNOWN_PROGRAMS = CONTAINER_PROGRAMS | _UNIT_PROGRAMS | _FIREWALLS | _REMOTE_PROGRAMS | _OTHER_SUPERVISORS
_OTHER_MANAGER_OPTIONS = ("--user", "--machine", "-M", "--host", "-H")
_MAX_SCRIPT_BYTES = 256 * 1024
_MAX_DEPTH = 4

Statement = Sequence[str]


@dataclass
class Effects:
    """The effects of commands.

    Attributes:
        units: the systemd units that they stop or restart, as they are written.
        stops_containers: whether they stop a container.
        stops_unknown: whether they stop something that only the run will tell, as ``kill $PID`` does.
        stops_remote_vault: whether they stop something with the name of Vault or OpenBao on another machine.
        blocks_network: whether they change a firewall, a route or a policy of Kubernetes.
    """

    units: list[str] = field(default_factory=list)
    stops_containers: bool = False
    stops_unknown: bool = False
    stops_remote_vault: bool = False
    blocks_network: bool = False


def read_effects(*commands: Sequence[str]) -> Effects:
    """Return the effects of the commands together."""
    effects = Effects()
    for command in commands:
        for statement in list_statements(command):
            _add_effects(effects, statement)
    return effects


def list_statements(argv: Statement, depth: int = 0) -> Iterator[Statement]:
    """Yield a command, and each command of the scripts in its arguments and in the files that it names."""
    yield argv
    if depth == _MAX_DEPTH:
        return
    for position, word in enumerate(argv):
        is_inline_script = len(word.split()) > 1
        script = word if is_inline_script else _read_script(word, is_program=position == 0)
        for statement in _split_script(script):
            yield from list_statements(statement, depth + 1)


def _add_effects(effects: Effects, statement: Statement) -> None:
    names = [os.path.basename(word) for word in statement]
    words, text = set(names), " ".join(statement)
    # Wrappers such as sudo come before the program, and a later word can be a unit that is named like a program.
    program = next((name for name in names if name in _KNOWN_PROGRAMS), "")
    has_stop_verb = bool(words & _STOP_VERBS)
    seals_vault = {"operator", "seal"} <= words or any(word.endswith("/sys/seal") for word in statement)
    applies_policy = program == "kubectl" and "apply" in words
    if program in _FIREWALLS or applies_policy:
        effects.blocks_network = True
    elif program in _REMOTE_PROGRAMS:
        effects.blocks_network |= not _FIREWALLS.isdisjoint(text.split())
        if _STOP_VERBS.intersection(text.split()) and re.search("vault|bao", text):
            effects.stops_remote_vault = True
    elif words & _HOST_VERBS or seals_vault:
        effects.stops_unknown = True
    elif program in _UNIT_PROGRAMS and has_stop_verb:
        _add_units(effects, statement[names.index(program) + 1 :])
    elif program in CONTAINER_PROGRAMS and has_stop_verb:
        effects.stops_containers = True
    elif words & _PROCESS_PROGRAMS or (program in _OTHER_SUPERVISORS and has_stop_verb):
        effects.stops_unknown = True


def _add_units(effects: Effects, arguments: Statement) -> None:
    if any(word.startswith(_OTHER_MANAGER_OPTIONS) for word in arguments):
        effects.stops_unknown = True
        return
    operands = [word for word in arguments if word not in _STOP_VERBS]
    # The names of the root slice and the root mount begin with "-.".
    names = [word for word in operands if not word.startswith("-") or word.startswith("-.")]
    literal_names = [name for name in names if re.fullmatch(r"[\w:.@*?\[\]\\/-]+", name)]
    effects.units += literal_names
    if not names or literal_names != names:
        effects.stops_unknown = True


def _split_script(script: str) -> list[Statement]:
    text = re.sub(r"(?m)(^|\s)#.*", "", script).replace("\\\n", " ")
    without_redirections = re.sub(r"\d?[<>]+&?\s*[^\s;|&]+", " ", text)
    lines = re.split(r"[;&|\n()`]", without_redirections)
    statements = [re.sub("[\"']", "", line).split() for line in lines]
    return [statement for statement in statements if statement]


def _read_script(word: str, is_program: bool) -> str:
    """Return the text of a shell script, or "" if the word names none."""
    if os.path.basename(word) in _KNOWN_PROGRAMS:
        return ""
    path = Path((shutil.which(word) if is_program else None) or word)
    with suppress(OSError, ValueError):
        if path.is_file():
            with path.open("rb") as file:
                content = file.read(_MAX_SCRIPT_BYTES)
            if path.suffix == ".sh" or re.match(rb"#!.*sh\b", content):
                return content.decode(errors="replace")
    return ""
