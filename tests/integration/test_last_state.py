# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A secret comes from the right one of several snapshots."""

import json
import time
from contextlib import nullcontext
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_utc
from ansible_collections.custodes.security_dr.plugins.module_utils.vault import sandbox_operations
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.single_secrets import Job, run_restore
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from integration.test_snapshot_reader import connect
from lab.playbook import Playbook, make_origin, take_snapshot
from lab.restored import node_options
from lab.stores import open_store

pytestmark = pytest.mark.both_products


@pytest.fixture(scope="module")
def world(lab, tmp_path_factory):
    """Two secrets vanish before the second snapshot. The third one is flagged, and has newer values."""
    directory = tmp_path_factory.mktemp("last")
    origin = make_origin(lab, "last", nodes=1, awskms=False, database=False)
    client = connect(origin)

    def write(value, *names):
        for name in names:
            client.request("POST", f"secret/data/{name}", json={"data": {"value": value}})

    def back_up():
        file = take_snapshot(origin.cluster, directory / "store")
        # The name of a snapshot has whole seconds.
        time.sleep(1.1)
        return file

    write("old", "deleted", "purged", "kept")
    first = back_up()
    client.request("DELETE", "secret/data/deleted")
    client.request("DELETE", "secret/metadata/purged")
    write("new", "kept")
    back_up()
    write("flagged", "later", "a,b/c", "a")
    manifest = directory / "store" / f"{back_up().name}.json"
    manifest.write_text(json.dumps(json.loads(manifest.read_text()) | {"flagged": "it has fewer keys"}))
    node = node_options(lab, origin.cluster, directory / "work") | {"key_shares": list(origin.keys)}
    store = {"type": "filesystem", "path": str(directory / "store")}
    yield SimpleNamespace(origin=origin, client=client, node=node, store=store, first=first.name)
    origin.cluster.stop()


def test_secrets_return_although_a_backup_has_run_since_their_deletion(world, tmp_path):
    node = NodeOptions.from_options(world.node)
    job = Job(lambda: nullcontext(world.client), [open_store(world.store)], node, tmp_path, 0, {})
    comparison = sandbox_operations.Comparison(["secret/deleted,secret/purged,secret/kept"])
    result = sandbox_operations.compare_secrets(job, comparison)
    assert (result["snapshot"]["name"], result["restorable"]) == (world.first, 2)
    assert "vanished between" in result["remarks"][0]["text"]

    run_restore(job, result["comparison_id"], result["confirmation"], [], "", check_mode=False)
    secrets = [world.client.request("GET", f"secret/data/{name}") for name in ("deleted", "purged", "kept")]
    assert [secret["data"]["data"]["value"] for secret in secrets] == ["old", "old", "new"]


def test_a_time_after_a_flagged_snapshot_rescues_its_values(world, tmp_path):
    variables = {
        "vault_store": world.store,
        "vault_key_shares": list(world.origin.keys),
        "vault_secrets_node": {"work_directory": str(tmp_path / "work")},
        "vault_secrets_paths": ["secret/later,secret/kept", "secret/a,b/c"],
        "vault_secrets_snapshot": format_utc(time.time()),
        "vault_secrets_to": "rescued.json",
        "vault_secrets_directory": "records",
    }
    playbook = Playbook(variables, tmp_path / "run", None, "playbooks/recover_vault_secrets.yml")
    run = playbook.run()
    assert run.rc == 0, run.output
    values = {path: one["value"] for path, one in json.loads((playbook.cwd / "rescued.json").read_text()).items()}
    assert values == {"secret/later": "flagged", "secret/kept": "new", "secret/a,b/c": "flagged"}
