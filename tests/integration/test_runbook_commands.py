# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that every command in the runbooks and guides is valid."""

from __future__ import annotations

import pytest
from lab.documented import ROOT, UNCHECKED, Command, MissingProgramError, commands, pages, problems, programs

COMMANDS = [command for page in pages() for command in commands(page.read_text(), str(page.relative_to(ROOT)))]


@pytest.mark.parametrize("command", COMMANDS, ids=lambda command: f"{command.page}:{command.line}")
def test_documented_command_is_valid(command: Command) -> None:
    try:
        errors = problems(command.text)
    except MissingProgramError as missing:
        pytest.skip(f"{command}: {missing}")
    assert errors == [], str(command)


@pytest.mark.parametrize(
    ("text", "why"),
    [
        ("ansible-playbook custodes.security_dr.recover_everything", "could not be found"),
        ("ansible-playbook custodes.security_dr.recover_vault --chek", "unrecognized arguments"),
        (
            "ansible-playbook custodes.security_dr.recover_vault -e vault_recovery_snapshto=latest",
            "vault_recovery_snapshto",
        ),
        (
            """ansible-playbook custodes.security_dr.recover_vault -e '{"vault_recovery_node": []}'""",
            "vault_recovery_node ",
        ),
        ("ansible-playbook custodes.security_dr.dr_drill --tags vault,lgos", "the tag lgos"),
        ("ansible localhost -m custodes.security_dr.drill_repotr -a directory=/x", "no module"),
        ("ansible localhost -m custodes.security_dr.drill_report -a 'directory=/x htlm=/y'", "no option htlm"),
        ("ansible localhost -m custodes.security_dr.drill_report -a html=/y", "needs directory"),
        ("ansible-doc -t role custodes.security_dr.vault_recovrey", "vault_recovrey"),
        ("custodes detect --lst", "unrecognized arguments"),
        ("ansible-playbook playbooks/recover-vault.yml", "works from any directory"),
        ("custodes restore", "invalid choice"),
        ("vault operator raft autopilot sate", "no sub-command"),
        ("vault operator raft snapshot inspect -fromat=json FILE", "no option -fromat"),
        ("promtool chekc config FILE", "no sub-command chekc"),
        ("amtool alert query --activ", "no option --activ"),
        ("systemctl restrat vault", "no command restrat"),
        ("journalctl -u vault --lines-of 3", "no option --lines-of"),
        ("curl --insecur https://NODE:8200", "no option --insecur"),
        ("openssl x509 -subjct -in FILE", "no option -subjct"),
        ("openssl x508 -in FILE", "no command x508"),
        ("journalctl -u vault | gerp seal", "gerp: no test knows this program"),
    ],
)
def test_invalid_command_is_detected(text: str, why: str) -> None:
    try:
        errors = problems(text)
    except MissingProgramError as missing:
        pytest.skip(str(missing))
    assert why in " ".join(errors)


def test_every_unchecked_program_appears_in_the_docs() -> None:
    used = {name for command in COMMANDS for name in programs(command.text)}
    assert set(UNCHECKED) - used == set()
