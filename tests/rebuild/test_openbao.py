# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""OpenBao with a Shamir seal and its own PKI moves from one host to three, and then to one. It archives its log."""

import json
import re
import shlex
from datetime import datetime
from types import SimpleNamespace

import pytest
from lab import handmade
from lab.operator_shell import type_command
from lab.playbook import TIMEOUT
from lab.processes import wait_for
from lab.sites import KIT_PASSWORD, check
from lab.total_loss import RECOVER, REPLACE, start_world
from rebuild import checks

_CHOICE = "Type newer or older"
_WAIT_FOR_USER = f"timeout 5 sh -c 'until grep ^{handmade.USER}: /etc/passwd; do sleep 0.1; done' || true"


@pytest.fixture(scope="module")
def world():
    with start_world("openbao", 1) as started:
        yield started


@pytest.fixture(scope="module")
def protected(world):
    output = world.protect(vault_rpo=f"{checks.RPO}s").output
    checks.write_after_last_snapshot(world, "archived")
    (log_key,) = checks.read_log_keys(world)
    proof = world.start("prove-vault.yml", vault_key_shares=world.shares).finish()
    return SimpleNamespace(output=output, log_key=log_key, proof=proof)


def test_a_controller_without_the_program_proves_the_replay_on_the_node(protected):
    output = check(protected.proof).output
    assert "neither vault nor bao" in output
    assert "The proof has used" in output


def test_protection_proves_the_archive(protected):
    assert "The log archive is proven" in protected.output


def test_the_confined_agent_measures_the_disk_of_the_server(world, protected):
    line = world.run(world.hosts[0], "grep -rh --include=*.prom ^vault_snapshot_data_free_bytes /var/lib")
    assert float(line.split()[-1]) > 0


@pytest.fixture(scope="module")
def removal(world, protected):
    return checks.remove_mount_under_writer(world)


@pytest.fixture(scope="module")
def lost(removal, lost):
    """The loss follows the removal of a mount."""
    return lost


def test_protection_leaks_no_secret(world, lost):
    assert checks.find_leaks(world, lost.output) == []
    assert handmade.PLUGIN_TEXT.encode() not in world.read_objects().values()


def test_the_kits_page_gives_a_secret_without_a_node_or_a_program(world, lost, tmp_path):
    page, file = (world.kit / "README.md").read_text(), tmp_path / "rescued.json"
    [command] = [line.strip() for line in page.splitlines() if "vault_secrets_to" in line]
    command = command.replace("secret/app/db", "apps/archived").replace(file.name, str(file))
    shares = {f"key share {number} of": share for number, share in enumerate(world.shares, 1)}
    check(type_command(command, world.kit, world.environment, {"Vault password": KIT_PASSWORD, **shares}))
    assert json.loads(file.read_text()) == {"apps/archived": {"value": "archived"}}


def test_check_mode_lists_the_installation_and_changes_nothing(world, lost):
    before = checks.list_files(world), checks.read_kit(world), world.list_objects()
    finished = world.start(*RECOVER, "--check", vault_recovery_takeover=True, **world.answers).finish()
    # Without a terminal, the real run would stop at the mass deletion.
    assert (finished.rc, "custodes_accept_risks=older_state:" in finished.output) == (2, True), finished.output
    assert (checks.list_files(world), checks.read_kit(world), world.list_objects()) == before
    assert handmade.PROGRAM in finished.output


@pytest.fixture(scope="module")
def recovered(world, removal, lost):
    """Type the one command on a terminal. Its one variable replaces a load balancer."""
    blank, late = checks.list_files(world), []
    stored = checks.list_stored_writes(world, removal.writer)
    only_in_log = stored - checks.list_stored_writes(world, removal.writer, ".snap")
    answers = {
        "Vault password": KIT_PASSWORD,
        _CHOICE: "newer",
        "Type takeover": "takeover",
        "token that may sign": world.pki_token,
        "key shares": " ".join(world.shares),
        **world.typed_secrets,
    }

    def note_if_late(question):
        if checks.list_files(world) != blank:
            late.append(question)

    command = shlex.join(["ansible-playbook", *RECOVER, "-e", json.dumps(world.clients)])
    typed = check(type_command(command, world.kit, world.environment, answers, before_answer=note_if_late))
    return SimpleNamespace(
        output=typed.output,
        asked=typed.asked,
        expected=list(answers),
        late=late,
        stored=stored,
        only_in_log=only_in_log,
    )


def test_each_question_comes_once_and_before_the_first_change(recovered):
    assert sorted(recovered.asked) == sorted(recovered.expected)
    assert recovered.late == []


def test_three_voters_serve_a_client_that_trusts_only_the_old_ca(world, recovered):
    checks.assert_serves(world, "first", verify=True)


def test_the_states_before_and_after_a_removed_mount_are_offered(removal, lost, recovered):
    shown = recovered.output.partition(_CHOICE)[0]
    dates = re.findall(r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d", shown)
    times = [datetime.fromisoformat(f"{date}Z").timestamp() for date in dates]
    assert any(removal.filled_at < time <= removal.removed_at for time in times), shown
    assert any(removal.removed_at < time <= lost.at for time in times), shown
    assert recovered.asked.index(_CHOICE) < recovered.asked.index("Type takeover")


def test_the_newer_state_has_every_stored_write(world, removal, recovered):
    keys = world.ask(world.hosts[0], f"{removal.writer.prefix}?list=true")["keys"]
    assert set(keys) == recovered.stored
    assert recovered.only_in_log
    assert world.ask(world.hosts[0], "unused/0")["status"] == 404


def test_the_new_hosts_get_the_same_log_key_and_nothing_shows_it(world, protected, recovered):
    assert checks.read_log_keys(world) == {protected.log_key}
    places = {**checks.read_kit(world, without=["collections"]), **world.read_objects()}
    places["output"] = (protected.output + recovered.output).encode()
    assert [name for name, content in places.items() if protected.log_key.encode() in content] == []


def test_the_servers_are_the_saved_ones_at_new_addresses(world, lost, recovered):
    assert checks.describe_servers(world) == lost.servers
    checks.assert_forgotten(world, lost.hosts)
    for host in world.hosts:
        assert world.withheld["METRICS_LICENSE"] in world.run(host, f"cat {handmade.ENVIRONMENT}")


def test_the_backups_run_and_the_kit_names_the_new_hosts(world, lost, recovered):
    checks.assert_taken_over(world, lost.snapshots)
    assert all(world.run(host, "cat /etc/custodes/restored.json") for host in world.hosts)


def test_the_recovery_leaks_no_secret(world, recovered):
    assert checks.find_leaks(world, recovered.output) == []


def test_one_node_restarts_alone(world, recovered):
    checks.assert_one_standby_restarts(world)


def test_the_hosts_serve_after_a_reboot(world, recovered):
    world.reboot()
    checks.assert_serves(world, "archived", verify=True)


def test_one_command_replaces_a_reinstalled_host_under_a_writer(world, recovered):
    lost, snapshots = world.hosts[1], world.list_snapshots()
    answers = {
        "Vault password": KIT_PASSWORD,
        "Type yes": "yes",
        "Enter a token": world.token,
        "Enter key share 1": " ".join(world.shares),
        **world.typed_secrets,
    }
    with checks.losing_no_write(world, lost):
        new = world.swap(lost, lost.name)
        command = shlex.join(["ansible-playbook", *REPLACE])
        typed = check(type_command(command, world.kit, world.environment, answers))
        checks.assert_serves(world, "first", verify=True)
        checks.assert_taken_over(world, snapshots)
    assert checks.find_leaks(world, typed.output) == []
    world.reboot()
    checks.assert_replicates(world, new)


def test_the_updated_kit_recovers_a_later_write_although_the_installation_is_killed(world, recovered):
    checks.back_up(world)
    checks.write_after_last_snapshot(world, "later")
    lost_hosts = list(world.hosts)
    world.lose()
    snapshots = world.list_snapshots()
    world.blank(1)
    (host,) = world.hosts

    killed = world.start(*RECOVER, **world.takeover)
    wait_for("the installation begins", lambda: killed.has_ended or world.run(host, _WAIT_FOR_USER), TIMEOUT)
    assert not killed.has_ended, killed.output
    killed.kill_all()
    assert not world.ask(host, "sys/seal-status", verify=False).get("initialized")
    resumed = check(world.start(*RECOVER, **world.takeover).finish())

    assert not resumed.record.get("kit_warnings")
    world.reboot()
    checks.assert_serves(world, "archived", verify=True)
    checks.assert_serves(world, "later", verify=True)
    checks.assert_taken_over(world, snapshots)
    checks.assert_forgotten(world, lost_hosts)
    assert checks.find_leaks(world, killed.output + resumed.output) == []
