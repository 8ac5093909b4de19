# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a restore verifies the snapshot, sends it once, and ends only after the leader has reloaded its data."""

from __future__ import annotations

from contextlib import nullcontext
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    FileError,
    SnapshotCorruptError,
    SnapshotMismatchError,
    VaultApiError,
    VaultConfigError,
    VaultPermissionError,
    VaultSealedError,
    VaultUnreachableError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.download import SNAPSHOT_API
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.api_restore.seal_check import (
    check_seal,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.api_restore.upload import (
    RestoreResult,
    inspect_target,
    restore,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.manifest import manifest_path, verify
from lab import archives
from unit.vault_api.fake import (
    HEALTH,
    OTHER,
    SEAL,
    URL,
    Answer,
    Clock,
    FakeVault,
    RecordedRequest,
    errors,
    node,
    refused,
    reset,
    silent,
)

VALID_ARCHIVE = archives.archive()
FORCE_API = SNAPSHOT_API + "-force"
TOKEN = "hvs.t"


@pytest.fixture
def path(tmp_path: Path) -> Path:
    path = tmp_path / "x.snap"
    path.write_bytes(VALID_ARCHIVE)
    return path


@pytest.fixture
def cluster(vault: FakeVault) -> FakeVault:
    """Simulate a leader whose Raft index increases during the restore, and a standby that is queried first."""
    node(vault, URL, 429, leader=OTHER)
    node(vault, OTHER, 200)
    vault.on("GET", "sys/storage/raft/autopilot/state", errors(), 404)
    for api in (SNAPSHOT_API, FORCE_API):
        vault.on("POST", api, call=lambda _request: simulate_reload(vault), at=OTHER)
    return vault


def simulate_reload(vault: FakeVault) -> Answer:
    set_leader_index(vault, 4712)
    return Answer(204)


def set_leader_index(vault: FakeVault, index: int | None, **overrides: Any) -> None:
    """Make the leader report another Raft index."""
    vault.clear("GET", "sys/leader", OTHER)
    answer = {"ha_enabled": True, "is_self": True, "leader_address": OTHER, "raft_applied_index": index, **overrides}
    vault.on("GET", "sys/leader", answer, at=OTHER)


def send(
    vault: FakeVault,
    path: Path,
    clock: Clock,
    force: bool = True,
    timeout: float = 5.0,
    cluster_id: str | None = HEALTH["cluster_id"],
) -> RestoreResult:
    return restore(vault.client(token=TOKEN), path, force, 600.0, timeout, clock.sleep, clock.monotonic, cluster_id)


class TestPreconditions:
    @pytest.mark.parametrize("damage", [b"", VALID_ARCHIVE[:-1], VALID_ARCHIVE + b"x", b"not a snapshot"])
    def test_does_not_send_a_damaged_snapshot(self, vault: FakeVault, path: Path, clock: Clock, damage: bytes) -> None:
        path.write_bytes(damage)
        with pytest.raises(SnapshotCorruptError):
            send(vault, path, clock)
        assert vault.seen == []

    def test_does_not_send_a_snapshot_that_differs_from_its_manifest(
        self, vault: FakeVault, path: Path, clock: Clock
    ) -> None:
        manifest_path(path).write_text('{"sha256": "of another one"}')
        with pytest.raises(SnapshotMismatchError):
            verify(path)
        with pytest.raises(SnapshotMismatchError):
            send(vault, path, clock)
        assert vault.seen == []

    @pytest.mark.parametrize("code", [429, 503, 501])
    def test_does_not_send_the_snapshot_without_a_leader(
        self, vault: FakeVault, path: Path, clock: Clock, code: int
    ) -> None:
        node(vault, URL, code)
        vault.on("GET", "sys/storage/raft/autopilot/state", errors(), 404)
        vault.clear("GET", "sys/leader", URL)
        vault.on("GET", "sys/leader", {"is_self": True})
        with pytest.raises(VaultUnreachableError, match=r"is not the leader \("):
            send(vault, path, clock)
        assert not [request for request in vault.seen if request.method != "GET"]

    @pytest.mark.parametrize("reported", ["another-id", None])
    def test_does_not_send_to_another_cluster(
        self, vault: FakeVault, path: Path, clock: Clock, reported: str | None
    ) -> None:
        node(vault, URL, 200)
        vault.on("GET", "sys/storage/raft/autopilot/state", errors(), 404)
        vault.clear("GET", "sys/health", URL).on("GET", "sys/health", {**HEALTH, "cluster_id": reported}, at=URL)
        vault.clear("GET", "sys/seal-status", URL).on("GET", "sys/seal-status", {**SEAL, "cluster_id": None}, at=URL)
        with pytest.raises(VaultConfigError, match=r"only the data of the cluster the-confirmed may be replaced"):
            send(vault, path, clock, cluster_id="the-confirmed")
        assert not [request for request in vault.seen if request.method != "GET"]

    def test_does_not_send_if_the_final_check_fails(self, cluster: FakeVault, path: Path, clock: Clock) -> None:
        def check() -> None:
            raise FileError("the run has ended")

        with pytest.raises(FileError, match="the run has ended"):
            restore(cluster.client(token=TOKEN), path, True, 600.0, 5.0, clock.sleep, clock.monotonic, check=check)
        assert not [request for request in cluster.seen if request.method != "GET"]

    def test_does_not_follow_the_advertised_address_of_a_leader(
        self, vault: FakeVault, path: Path, clock: Clock
    ) -> None:
        """A restored copy that advertises the source cluster's api_addr would redirect the restore there."""
        node(vault, URL, 200, leader=OTHER)
        node(vault, OTHER, 200)
        vault.clear("GET", "sys/leader", URL)
        vault.on("GET", "sys/leader", {"ha_enabled": True, "is_self": False, "leader_address": OTHER}, at=URL)
        vault.on("GET", "sys/storage/raft/autopilot/state", errors(), 404)
        assert inspect_target(vault.client(), HEALTH["cluster_id"], [vault.client()]).url == URL
        assert {request.node for request in vault.seen} == {URL}

    @pytest.mark.parametrize("cluster_id", [HEALTH["cluster_id"], "invented"])
    def test_does_not_send_while_two_nodes_are_active(
        self, cluster: FakeVault, path: Path, clock: Clock, cluster_id: str
    ) -> None:
        node(cluster, URL, 200, cluster_id=cluster_id)
        nodes = [cluster.client(URL), cluster.client(OTHER)]
        with pytest.raises(VaultConfigError, match="several nodes report that they are the leader") as caught:
            restore(cluster.client(OTHER, TOKEN), path, True, 600.0, 5.0, clock.sleep, clock.monotonic, nodes=nodes)
        assert caught.value.fields == {"cluster_unchanged": True}
        assert not cluster.sent("POST", FORCE_API)

    def test_waits_for_the_previous_leader_to_step_down(self, cluster: FakeVault) -> None:
        node(cluster, URL, 200)
        nodes = [cluster.client(URL), cluster.client(OTHER), cluster.client(OTHER + "/")]
        assert inspect_target(nodes[0], None, nodes, lambda _seconds: node(cluster, URL, 429)).url == OTHER

    def test_refuses_other_storage_backends(self, vault: FakeVault) -> None:
        node(vault, URL, 200, storage_type="consul")
        with pytest.raises(VaultConfigError, match="uses the storage 'consul', not Raft"):
            inspect_target(vault.client())

    def test_accepts_versions_that_do_not_report_their_storage(self, vault: FakeVault) -> None:
        node(vault, URL, 200, storage_type=None)
        assert inspect_target(vault.client()).url == URL


class TestUpload:
    @pytest.mark.parametrize(("force", "api"), [(True, FORCE_API), (False, SNAPSHOT_API)])
    def test_sends_the_snapshot_once_to_the_leader(
        self, cluster: FakeVault, path: Path, clock: Clock, force: bool, api: str
    ) -> None:
        result = send(cluster, path, clock, force)
        posts = [request for request in cluster.seen if request.method == "POST"]
        assert [(request.node, request.path, request.body, request.token) for request in posts] == [
            (OTHER, api, VALID_ARCHIVE, TOKEN)
        ]
        assert posts[0].options["timeout"][1] == 600.0
        assert (result.leader, result.sealed, result.info.index) == (OTHER, False, 4711)
        assert result.seconds == {"verify": 0, "upload": 0, "reload": 0.2}

    def test_does_not_use_the_token_after_the_restore(self, cluster: FakeVault, path: Path, clock: Clock) -> None:
        send(cluster, path, clock)
        upload_index = [request.method for request in cluster.seen].index("POST")
        later_requests = cluster.seen[upload_index + 1 :]
        assert later_requests
        assert {request.token for request in later_requests} == {None}

    @pytest.mark.parametrize("failure", [reset, silent, refused])
    def test_does_not_retry_the_upload(self, cluster: FakeVault, path: Path, clock: Clock, failure: Any) -> None:
        cluster.clear("POST", FORCE_API, OTHER).on("POST", FORCE_API, raises=failure(), at=OTHER)
        listener = {"config": {"http_read_timeout": "9s"}}
        cluster.on("GET", "sys/config/state/sanitized", {"data": {"listeners": [listener]}})
        with pytest.raises(VaultUnreachableError, match=r"unknown whether the snapshot was restored.*timeout is 9s"):
            send(cluster, path, clock)
        assert len(cluster.sent("POST", FORCE_API)) == 1

    def test_an_aborted_seal_check_names_the_timeout(self, path: Path) -> None:
        leader = Mock(upload=Mock(side_effect=VaultUnreachableError("EOF")))
        with pytest.raises(VaultUnreachableError, match="http_read_timeout") as caught:
            check_seal(leader, path, "", 1)
        assert caught.value.fields["cluster_unchanged"]

    def test_error_for_another_seal_suggests_force(self, cluster: FakeVault, path: Path, clock: Clock) -> None:
        message = "could not verify hash file, use the snapshot-force API to bypass this check"
        cluster.clear("POST", SNAPSHOT_API, OTHER).on("POST", SNAPSHOT_API, errors(message), 400, at=OTHER)
        with pytest.raises(VaultApiError, match=r"The leader refused the snapshot.*set force") as caught:
            send(cluster, path, clock, force=False)
        assert caught.value.status == 400

    def test_other_errors_do_not_suggest_force(self, cluster: FakeVault, path: Path, clock: Clock) -> None:
        cluster.clear("POST", FORCE_API, OTHER).on("POST", FORCE_API, errors("disk on fire"), 500, at=OTHER)
        with pytest.raises(VaultApiError, match="disk on fire") as caught:
            send(cluster, path, clock)
        assert "set force" not in str(caught.value)

    def test_page_of_a_proxy_is_not_a_restore(self, cluster: FakeVault, path: Path, clock: Clock) -> None:
        def reject(_request: RecordedRequest) -> Answer:
            simulate_reload(cluster)  # Other clients' writes also raise the index.
            return Answer(200, b"<html>Request rejected</html>")

        cluster.clear("POST", FORCE_API, OTHER).on("POST", FORCE_API, call=reject, at=OTHER)
        with pytest.raises(VaultUnreachableError, match="without a Vault JSON body"):
            send(cluster, path, clock)

    @pytest.mark.parametrize("change", ["nothing", "cluster", "lock"])
    def test_checks_again_after_a_rate_limit(self, cluster: FakeVault, path: Path, clock: Clock, change: str) -> None:
        def limit(_request: RecordedRequest) -> Answer:
            node(cluster, OTHER, 200, cluster_id="another" if change == "cluster" else HEALTH["cluster_id"])
            return Answer(429, errors(), {"Retry-After": "1"})

        def check() -> None:
            if change == "lock" and cluster.sent("POST", FORCE_API):
                raise FileError("the run has ended")

        cluster.clear("POST", FORCE_API, OTHER).on("POST", FORCE_API, call=limit, at=OTHER)
        cluster.on("POST", FORCE_API, call=lambda _request: simulate_reload(cluster), at=OTHER)
        client = cluster.client(token=TOKEN, retries=2)
        with nullcontext() if change == "nothing" else pytest.raises((VaultConfigError, FileError)):
            restore(client, path, True, 600.0, 5.0, clock.sleep, clock.monotonic, HEALTH["cluster_id"], check=check)
        assert len(cluster.sent("POST", FORCE_API)) == (2 if change == "nothing" else 1)

    def test_fails_without_permission(self, cluster: FakeVault, path: Path, clock: Clock) -> None:
        cluster.clear("POST", FORCE_API, OTHER).on("POST", FORCE_API, errors("permission denied"), 403, at=OTHER)
        with pytest.raises(VaultPermissionError):
            send(cluster, path, clock)


class TestReload:
    """Test the answers of the leader between the upload and the end of the restore."""

    def answers_after_upload(self, cluster: FakeVault, *answers: Any) -> None:
        """Let the leader give these answers, one for each health check after the upload."""
        queue = list(answers)

        def health(_request: RecordedRequest) -> Answer:
            next_answer = queue.pop(0) if len(queue) > 1 else queue[0]
            return next_answer() if callable(next_answer) else Answer(raises=next_answer)

        def post(_request: RecordedRequest) -> Answer:
            cluster.clear("GET", "sys/health", OTHER).on("GET", "sys/health", call=health, at=OTHER)
            return Answer(204)

        cluster.clear("POST", FORCE_API, OTHER).on("POST", FORCE_API, call=post, at=OTHER)

    def health(self, cluster: FakeVault, status: int, index: int | None, **overrides: Any) -> Any:
        def answer() -> Answer:
            set_leader_index(cluster, index, **overrides)
            return Answer(status, {"initialized": True, "sealed": status == 503})

        return answer

    def test_waits_until_the_leader_has_reloaded(self, cluster: FakeVault, path: Path, clock: Clock) -> None:
        self.answers_after_upload(
            cluster,
            self.health(cluster, 200, 50),
            refused(),
            self.health(cluster, 429, 50, is_self=False),
            self.health(cluster, 200, 4712),
        )
        result = send(cluster, path, clock)
        assert clock.slept == [0.2, *[0.1] * 3]
        assert result.sealed is False
        assert result.seconds["reload"] == pytest.approx(0.5)

    def test_different_shamir_keys_seal_the_leader(self, cluster: FakeVault, path: Path, clock: Clock) -> None:
        self.answers_after_upload(cluster, self.health(cluster, 200, 50), self.health(cluster, 503, None))
        assert send(cluster, path, clock).sealed is True

    def test_reports_a_failed_auto_unseal(self, cluster: FakeVault, path: Path, clock: Clock) -> None:
        node(cluster, OTHER, 200, type="awskms")
        self.answers_after_upload(cluster, self.health(cluster, 503, None))
        with pytest.raises(VaultSealedError, match=r"does not report the reason \(sys/health: 503, seal type awskms\)"):
            send(cluster, path, clock)

    def test_removed_node_indicates_that_the_origin_is_running(
        self, cluster: FakeVault, path: Path, clock: Clock
    ) -> None:
        node(cluster, OTHER, 200, type="awskms")
        self.answers_after_upload(cluster, self.health(cluster, 530, None))
        with pytest.raises(
            VaultSealedError, match=r"removed from its cluster \(sys/health: 530\).* is still running and reachable"
        ):
            send(cluster, path, clock)

    def test_works_with_versions_that_do_not_report_the_raft_index(
        self, cluster: FakeVault, path: Path, clock: Clock
    ) -> None:
        self.answers_after_upload(cluster, refused(), self.health(cluster, 200, None))
        assert send(cluster, path, clock).sealed is False

    @pytest.mark.parametrize(
        ("last", "reported"),
        [(50, "it is active, raft index 50"), (51, "raft index 51"), (None, "connection refused")],
    )
    def test_fails_after_the_timeout(
        self, cluster: FakeVault, path: Path, clock: Clock, last: int | None, reported: str
    ) -> None:
        self.answers_after_upload(cluster, self.health(cluster, 200, last) if last else refused())
        with pytest.raises(VaultUnreachableError, match="has not loaded it after 5 s") as caught:
            send(cluster, path, clock)
        assert reported in str(caught.value)
        assert "Read its log before you restore again" in str(caught.value)
        assert sum(clock.slept[1:]) == pytest.approx(5.0, abs=0.11)

    def test_waits_for_a_leader_that_is_not_active_yet(self, cluster: FakeVault, path: Path, clock: Clock) -> None:
        self.answers_after_upload(
            cluster, self.health(cluster, 429, 50, is_self=False), self.health(cluster, 200, 4712)
        )
        assert send(cluster, path, clock).sealed is False

    def test_fails_if_another_node_becomes_the_leader(self, cluster: FakeVault, path: Path, clock: Clock) -> None:
        self.answers_after_upload(cluster, self.health(cluster, 429, 50, is_self=False, leader_address=URL))
        with pytest.raises(VaultUnreachableError, match=f"leadership changed from {OTHER} to {URL}"):
            send(cluster, path, clock)
        assert clock.slept == [0.2]
