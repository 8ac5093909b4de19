# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A backup reports a disabled audit device. Vault is simulated: as the real one, it keeps the salt of such a device."""

import itertools
import json

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.encrypted import PUBLIC_FIELDS
from lab import archives
from unit.vault.backup.test_job import DAY, serve, world  # noqa: F401 - fixture
from unit.vault_api.fake import errors

LIST, HASH = "sys/audit", "sys/audit-hash"


class Cluster:
    """The audit devices of a Vault, and the paths that its backup may not use."""

    def __init__(self, backups):
        self.world = backups
        self.devices, self.salts, self.denied = {}, [], set()
        self.table_writes = 0
        self.report = None
        self.hosts = itertools.count()

    def enable(self, path, file="/log/audit"):
        self.table_writes += 1
        self.salts.append(f"audit/{self.table_writes}/salt")
        self.devices[path] = (file, self.salts[-1])

    def disable(self, path):
        self.table_writes += 1
        del self.devices[path]

    def answer(self):
        vault = self.world.vault
        entries = {**dict.fromkeys(self.salts, b"salt"), "core/audit": b"%d" % self.table_writes, "core/keyring": b"k"}
        state = b"".join(itertools.starmap(archives.encode_entry, sorted(entries.items())))
        serve(vault, archives.archive(archives.members(state)))
        listed = {f"{path}/": {"type": "file", "options": {"file_path": one[0]}} for path, one in self.devices.items()}
        denial = (errors("permission denied"), 403)
        vault.clear("GET", LIST).on("GET", LIST, *(denial if LIST in self.denied else [{"data": listed}]))
        for path, (_file, salt) in self.devices.items():
            answer = denial if HASH in self.denied else [{"data": {"hash": salt}}]
            vault.clear("POST", f"{HASH}/{path}").on("POST", f"{HASH}/{path}", *answer)

    def back_up(self, **options):
        """Return the metric after a successful run."""
        self.answer()
        self.world.now += DAY
        self.report = self.world.run(**options)
        assert (self.report.result, self.report.outcome.is_success) == ("success", True)
        return self.world.metric("audit_devices_disabled")

    def back_up_on_new_host(self, **options):
        return self.back_up(state_directory=str(self.world.directory / f"host-{next(self.hosts)}"), **options)


@pytest.fixture
def empty(world):  # noqa: F811
    return Cluster(world)


@pytest.fixture
def cluster(empty):
    empty.enable("main")
    assert empty.back_up() == 0
    return empty


@pytest.mark.parametrize("denied", [set(), {LIST}])
def test_a_cluster_without_a_device_and_its_first_device_are_not_reported(empty, denied):
    empty.denied = denied
    assert [empty.back_up(), empty.back_up()] == [0, 0]
    empty.enable("main")
    assert [empty.back_up(), empty.back_up()] == [0, 0]


def test_a_device_is_reported_until_it_is_back_although_another_one_remains(cluster):
    cluster.enable("second", "/log/second")
    assert cluster.back_up() == 0
    last_with_device = cluster.report.snapshot["name"]
    cluster.disable("main")
    assert [cluster.back_up(), cluster.back_up()] == [1, 1]
    assert last_with_device in cluster.report.remarks[0].text
    cluster.enable("main")
    assert (cluster.back_up(), cluster.report.remarks) == (0, [])


@pytest.mark.parametrize(("path", "file"), [("other", "/log/audit"), ("main", "discard")])
def test_another_device_does_not_replace_it(cluster, path, file):
    cluster.disable("main")
    cluster.enable(path, file)
    assert [cluster.back_up(), cluster.back_up()] == [1, 1]


@pytest.mark.parametrize("denied", [set(), {HASH}])
def test_a_gap_between_two_backups_is_reported_once(cluster, denied):
    cluster.denied = denied
    assert cluster.back_up() == 0
    cluster.disable("main")
    cluster.enable("main")
    assert [cluster.back_up(), cluster.back_up()] == [1, 0]


def test_a_policy_that_never_allowed_hashes_does_not_report_a_new_device(empty):
    empty.denied = {HASH}
    empty.enable("main")
    assert empty.back_up() == 0
    empty.enable("second")
    assert empty.back_up() == 0


def test_a_lost_permission_is_not_reported_and_hides_nothing(cluster):
    cluster.denied = {LIST}
    assert [cluster.back_up(), cluster.back_up()] == [0, 0]
    cluster.disable("main")
    assert [cluster.back_up(), cluster.back_up()] == [1, 1]
    cluster.denied = set()
    assert cluster.back_up() == 1
    cluster.enable("main")
    assert cluster.back_up() == 0


def test_a_backup_that_never_read_the_list_reports_a_change(empty):
    empty.denied = {LIST}
    empty.enable("main")
    assert [empty.back_up(), empty.back_up()] == [0, 0]
    empty.disable("main")
    assert [empty.back_up(), empty.back_up()] == [1, 1]


def test_a_new_permission_is_not_reported(empty):
    empty.denied = {LIST}
    empty.enable("main")
    assert empty.back_up() == 0
    empty.denied = set()
    assert empty.back_up() == 0


@pytest.mark.parametrize("denied", [set(), {LIST}])
def test_an_accepted_removal_stays_accepted_on_a_former_leader(cluster, denied):
    cluster.denied = denied
    cluster.disable("main")
    assert cluster.back_up() == 1
    assert [cluster.back_up_on_new_host(accept_flagged=True), cluster.back_up()] == [0, 0]
    cluster.denied = set()
    assert cluster.back_up() == 0


def test_a_new_leader_needs_only_the_public_fields_of_the_store(cluster):
    def back_up():
        for store in cluster.world.stores.values():
            for name, manifest in store.manifests.items():
                store.manifests[name] = {key: manifest[key] for key in PUBLIC_FIELDS if key in manifest}
        return cluster.back_up_on_new_host()

    assert back_up() == 0
    assert "main" not in json.dumps(cluster.report.snapshot["audit_record"])
    cluster.disable("main")
    assert [back_up(), back_up()] == [1, 1]


@pytest.mark.parametrize("fields", [{}, {"audit_record": {"table": "other"}, "cluster_id": "other"}])
def test_a_snapshot_of_another_tool_or_cluster_hides_nothing(cluster, fields):
    cluster.disable("main")
    cluster.world.store("a").add(cluster.world.now + DAY / 2, **fields)
    assert cluster.back_up_on_new_host() == 1
