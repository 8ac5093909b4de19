# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Kill the controller, the restoring node and another node at every step. The same command again must finish.

The servers and the signals are real. The controller is simulated, see lab/kills.py. A case is a chain of kills, one in
each run. The run after a kill must reach the next kill, or finish the recovery.
"""

import json
import tempfile
from pathlib import Path

import pytest
from lab import Lab
from lab.binaries import OPENBAO_2_7, VAULT_2_0, binary
from lab.kills import CONTROLLER, FIRST, OTHER, RESTORED, Kill, run_with_kill
from lab.playbook import make_origin
from lab.processes import Server
from lab.recovery import Recovery

SERVERS = {"openbao-static": (OPENBAO_2_7, True), "vault-awskms": (VAULT_2_0, True), "vault-shamir": (VAULT_2_0, False)}
PREFLIGHT = ["inspect vault-1", "lock", "plan", "check_risks"]
WRITE = ["stop vault-1", "stop_empty", "write_data vault-1", "write"]
WITHDRAW = ["inspect_data vault-1", "halt", "withdraw_data vault-1", "withdraw", "start_down"]
START = ["start_written", "await_leader", "join"]
VERIFY = ["read_canaries", "postcheck", "wait_redundant", "finish"]
BOOTSTRAPPED, BARRIER, UNSEALED = "entering leader state", "security barrier initialized", "post-unseal setup complete"
JOINED = "successfully joined the raft cluster"


def chain(victim, *moments):
    return [Kill(victim, moment) for moment in moments]


CASES = {
    "controller-steps": chain(CONTROLLER, *PREFLIGHT, *WRITE, *START, *VERIFY),
    "controller-withdrawal": [kill for moment in WITHDRAW for kill in chain(CONTROLLER, "write", moment)],
    "controller-leads": [Kill(CONTROLLER, "await_leader", UNSEALED)],
    "first-preflight": chain(FIRST, "plan", "check_risks", "inspect vault-1", "lock"),
    "first-start": chain(FIRST, *START, "read_canaries"),
    "first-elected": [Kill(FIRST, "start vault-1", BOOTSTRAPPED)],
    "first-unsealed": [Kill(FIRST, "start vault-1", UNSEALED)],
    "first-joined": [Kill(CONTROLLER, "join"), Kill(FIRST, "lock")],
    "other-steps": chain(OTHER, "plan", "check_risks", "write", "join", "read_canaries", "inspect vault-1", "lock"),
    "other-joined": [Kill(OTHER, "await_leader", JOINED)],
    "first-end": chain(FIRST, *VERIFY[1:]),
    "other-end": chain(OTHER, *VERIFY[1:]),
}
API_CASES = {
    "controller-steps": chain(CONTROLLER, "initialize", "init sent", "restore", "upload half sent", "upload answered"),
    "controller-init": [
        Kill(CONTROLLER, "init sent", BARRIER),
        *chain(CONTROLLER, "stop vault-1", "set_aside vault-1", "init answered", "set_aside"),
    ],
    "controller-restored": [Kill(CONTROLLER, "upload sent", RESTORED)],
    "first-init-raft": [Kill(FIRST, "init sent", BOOTSTRAPPED)],
    "first-init-barrier": [Kill(FIRST, "init sent", BARRIER)],
    "first-init-unsealed": [Kill(FIRST, "init sent", UNSEALED)],
    "first-upload": chain(FIRST, "init answered", "restore", "upload half sent", "upload answered"),
    "first-restored": [Kill(FIRST, "upload sent", RESTORED)],
}
UNSEAL_CASES = {
    "controller": chain(CONTROLLER, "unseal 1", "unseal 2", "unseal 3"),
    "first": chain(FIRST, "unseal 1", "unseal 2"),
    "other": chain(OTHER, "unseal 2"),
}
ALL_NODES_CASES = {
    "controller": [*chain(CONTROLLER, "upload half sent"), Kill(CONTROLLER, "upload sent", RESTORED)],
    "first-restored": [Kill(FIRST, "upload sent", RESTORED)],
    "other-restored": [Kill(OTHER, "upload sent", RESTORED)],
}


@pytest.fixture(scope="module", params=SERVERS)
def origin(request):
    program, auto_unseal = SERVERS[request.param]
    with pytest.MonkeyPatch.context() as patch, Lab() as lab:
        patch.setenv("VAULT_BIN", str(binary(program)))
        patch.setattr(Server, "base_env", {"GOMAXPROCS": "1", "GOGC": "300"})
        made = make_origin(lab, awskms=auto_unseal, database=False)
        made.cluster.configure(disable_standby_reads=None)
        yield made


def lose_cluster(origin, tmp_path, **settings):
    """Return a new recovery of empty nodes."""
    origin.cluster.wipe_and_start()
    for node in origin.cluster.nodes:
        for file in node.directory.glob("recovery.lock/*"):
            file.unlink()
    return Recovery.of(origin, Path(tempfile.mkdtemp(dir=tmp_path)), **settings)


def let_all_nodes_join(origin, tmp_path):
    """Return a recovery whose three nodes vote in the temporary cluster, as an earlier release leaves them."""
    cluster, without_hosts = origin.cluster, lose_cluster(origin, tmp_path, hosts=False)
    assert run_with_kill(without_hosts, cluster, Kill(CONTROLLER, "restore"))[1]
    cluster.root_token = json.loads((without_hosts.directory / "init.json").read_text())["root_token"]
    cluster.client().write("sys/storage/raft/autopilot/configuration", server_stabilization_time="1s")
    cluster.wait_voters()
    return without_hosts, Recovery.of(origin, without_hosts.directory.parent)


def explain(cluster, finished):
    logs = [f"--- {node.name}: {node.health()}\n{node.log_tail(12)}" for node in cluster.nodes]
    print(*logs, finished.output, sep="\n")
    return finished.output


def recover(origin, recovery, kills):
    """Run the recovery until it succeeds. Remove each kill that has happened from the list."""
    cluster, killed = origin.cluster, True
    while True:
        kill = kills[0] if kills else None
        finished, killed = run_with_kill(recovery, cluster, kill)
        print(f"{kill if killed else 'no kill'}: status {finished.rc}")
        if killed:
            kills.pop(0)
        # A node that dies after the last read leaves an open point, but the recovery is complete.
        is_killed_late = killed and kill.victim != CONTROLLER and kill.moment in VERIFY[1:]
        if finished.rc == 0 or (is_killed_late and finished.record["status"] == "recovered"):
            break
        if not killed:
            pytest.fail(explain(cluster, finished))
    print([step["detail"].get("action") or step["name"] for step in finished.record["steps"]])
    if killed and kill.moment in VERIFY[1:]:
        # Every node has returned the canaries, so the recovery has succeeded, and no further run starts the node.
        cluster.start()
        if not cluster.auto_unseal:
            cluster.unseal_all(origin.keys[: origin.threshold])
        cluster.wait_ready_all()
    for node in cluster.nodes:
        assert node.client(origin.root_token).read(origin.seed.canary_v1)["data"] == origin.seed.value, node.name


def recover_through(origin, kills, prepare):
    """Perform all kills. If a recovery succeeds before the last one, lose the cluster again."""
    pending = list(kills)
    while count := len(pending):
        recover(origin, prepare(), pending)
        assert len(pending) < count, f"the recovery never reached {pending[0]}"


@pytest.mark.parametrize("case", CASES)
def test_written_data_directory(origin, tmp_path, case):
    recover_through(origin, CASES[case], lambda: lose_cluster(origin, tmp_path))


@pytest.mark.parametrize("case", API_CASES)
def test_restore_through_the_api(origin, tmp_path, case):
    recover_through(origin, API_CASES[case], lambda: lose_cluster(origin, tmp_path, method="api"))


@pytest.mark.parametrize("case", UNSEAL_CASES)
def test_between_key_shares(origin, tmp_path, case):
    if origin.cluster.auto_unseal:
        pytest.skip("needs a Shamir seal")
    recover_through(origin, UNSEAL_CASES[case], lambda: lose_cluster(origin, tmp_path))


@pytest.mark.parametrize("case", ALL_NODES_CASES)
def test_restore_on_all_nodes(origin, tmp_path, case):
    if not origin.cluster.auto_unseal:
        pytest.skip("with a Shamir seal, the other nodes join after the restore")
    recover_through(origin, ALL_NODES_CASES[case], lambda: let_all_nodes_join(origin, tmp_path)[1])


def test_without_hosts_the_refusal_names_the_leader_that_died(origin, tmp_path):
    if origin.cluster.server.product != "OpenBao":
        pytest.skip("Vault discards the snapshot")
    cluster, recovery = origin.cluster, let_all_nodes_join(origin, tmp_path)[0]
    assert run_with_kill(recovery, cluster, Kill(FIRST, "upload sent", RESTORED))[1]
    cluster.start()
    finished, _killed = run_with_kill(recovery, cluster, None)
    assert finished.rc == 2, finished.output
    assert "The leader stopped during the restore" in finished.output
    assert "vault_recovery_nodes" not in finished.output
