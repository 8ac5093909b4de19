# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Times, paths and canaries give the same result however they were typed. Vault is simulated."""

from datetime import datetime, timezone

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import retention
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog import fetch
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window import job
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_compare import Selection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.auth import find_token
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.paths import controller_connection
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.stores import stores as read_stores
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection.run_reader import _read_admin
from lab import archives
from unit.modules.runner import Runner, for_vault
from unit.vault.recovery.test_settings import read
from unit.vault_api.fake import URL, errors, node

TIME = datetime(2026, 12, 29, 18, 9, tzinfo=timezone.utc)


@pytest.mark.parametrize(
    "text",
    [
        *("2026-12-29 18:09:00 UTC", "2026-12-29 18:09 UTC", "2026-12-29T18:09Z", "20261229T180900Z"),
        *("2026-12-29T18:09:00.000Z", "2026-12-29 19:09:00+01:00"),
    ],
)
def test_every_option_takes_a_printed_time(text):
    assert Request.parse(text).time == retention._read_time(text) == TIME
    assert job._parse_option("start", text) == Selection(["kv/a"], text).since == TIME.timestamp()


@pytest.fixture
def work(tmp_path, monkeypatch):
    for name in ("home", "work"):
        (tmp_path / name).mkdir()
    monkeypatch.chdir(tmp_path / "work")
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    monkeypatch.setenv("VAULT_CACERT", "ca.pem")
    monkeypatch.delenv("BAO_CACERT", raising=False)
    return tmp_path / "work"


def test_connection_files_start_at_the_working_directory(work):
    assert controller_connection({}) == {"ca_cert": f"{work}/ca.pem"}
    assert controller_connection({"cacert": "$HOME/a"}) == {"cacert": f"{work.parent}/home/a"}
    assert controller_connection([{"ca_cert": "../a"}, {}], environment=False) == [{"ca_cert": f"{work}/../a"}, {}]
    admin = _read_admin({"vault_protect_vault": {"url": URL, "token_path": "."}}, [object()])
    assert (admin["ca_cert"], admin["token_path"]) == (f"{work}/ca.pem", str(work))
    [store] = read_stores({"url": "s3://bucket", "ca_cert": "a"}, "name", controller=True)
    assert store["ca_cert"] == f"{work}/a"


def test_a_token_file_at_home_comes_before_one_in_the_working_directory(work):
    for place in ("work", "home"):
        (work.parent / place / "token").write_text(place)
        assert find_token(controller_connection({"token_file": "token"}), {}) == place
        assert find_token(read(auth={"token_file": "token"}).auth, {}) == place


@pytest.mark.parametrize(("dest", "count"), [("new", 1), ("new/", 0), ("new.snap", 0), (".", 0)])
def test_a_snapshot_that_listings_would_skip_gets_a_note(vault, capsys, tmp_path, dest, count):
    node(vault, URL, 200)
    result = for_vault(capsys, "vault_raft_snapshot", token="hvs.operator", dest=f"{tmp_path}/{dest}")(check=True)
    assert sum(f"{tmp_path}/new/" in note["text"] + note["advice"] for note in result.get("remarks", ())) == count


def test_a_listing_names_each_missing_store(capsys, tmp_path):
    stores = [str(tmp_path / "typo"), str(tmp_path / "unmounted/store"), str(tmp_path)]
    result = Runner(capsys, "vault_snapshot_store_info", stores=stores)()
    lines = [line for line in result["table"] if "does not exist" in line]
    assert [sum(f"store {store} " in line for line in lines) for store in stores] == [1, 1, 0]
    assert result["stores"][0]["warnings"]


def test_an_empty_snapshot_is_called_empty(tmp_path):
    (tmp_path / "good-20261229T180900Z.snap").write_bytes(archives.archive())
    (tmp_path / "failed.snap").touch()
    [skipped] = fetch.find(tmp_path, 1, TIME).rejected
    assert "empty" in skipped["problem"]


@pytest.mark.parametrize(
    ("path", "mount"), [("/v1/kv/data/a", "kv"), (f"{URL}/v1/kv/data/a?version=1", "kv"), ("/v1/data/a", "v1")]
)
def test_a_canary_can_be_a_path_of_the_api(vault, capsys, path, mount):
    node(vault, URL, 200)
    vault.on("GET", "sys/internal/ui/mounts/v1/kv/data/a", errors("permission denied"), 403)
    found = {"data": {"path": f"{mount}/", "options": {"version": "2"}}}
    vault.on("GET", f"sys/internal/ui/mounts/{mount}/data/a", found)
    vault.on("GET", f"{mount}/data/a", {"data": {"data": {"field": "value"}}})
    assert for_vault(capsys, "vault_secret_info", token="hvs.operator", path=[path])()["readable"]
