# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The remarks about an earlier version of a snapshot. A second directory simulates the earlier versions of a bucket."""

import shutil
from contextlib import ExitStack
from datetime import datetime, timezone
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import snapshot_tools
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_utc
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note, OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST, Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.rescue_state import Opener
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.state.download import Downloads, download
from lab.stores import open_store
from unit.modules.runner import Runner
from unit.vault.recovery.test_authentic_snapshots import Estate


@pytest.fixture
def estate(tmp_path):
    estate = Estate(tmp_path / "store", start=datetime.now(timezone.utc).timestamp() - 86400)
    estate.names = [estate.add() for _number in range(3)]
    versions = open_store(str(shutil.copytree(estate.path, tmp_path / "versions")))
    versions.label = estate.store.label
    estate.store.open_earlier = lambda _since, _start: [versions]
    return estate


def list_kinds(remarks):
    return [type(remark) for remark in remarks if "earlier version" in remark.text]


@pytest.mark.parametrize("form", ["name", "time"])
@pytest.mark.parametrize(
    ("number", "is_overwritten", "kind"),
    [(1, False, Note), (1, True, OpenPoint), (2, False, OpenPoint)],
    ids=["retention", "overwritten", "newest"],
)
def test_only_what_the_retention_never_does_is_an_open_point(estate, tmp_path, form, number, is_overwritten, kind):
    name = estate.names[number]
    [entry] = [one for one in estate.store.list_snapshots() if one.name == name]
    if is_overwritten:
        (estate.path / name).write_bytes(b"Pay us.")
    else:
        estate.store.delete(name)
    request = Request.parse(name if form == "name" else format_utc(entry.taken_at.timestamp() + 1))
    found = download([estate.store], request, tmp_path)
    assert (found.copy.entry.name, list_kinds(found.list_remarks())) == (name, [kind])
    assert bool(found.tampering) == (kind is OpenPoint)


def test_the_command_fetches_the_deleted_snapshot_and_fails(estate, tmp_path):
    estate.store.delete(estate.names[-1])
    result = snapshot_tools._fetch([estate.store], SimpleNamespace(names=[], dest=str(tmp_path / "x.snap")))
    assert ((tmp_path / "x.snap").exists(), result.outcome.exit_code) == (True, 1)


def test_a_rescue_reports_the_open_point(estate, tmp_path):
    estate.store.delete(estate.names[-1])
    remarks, downloads = [], Downloads([estate.store], tmp_path / "state")
    opener = Opener(ExitStack(), downloads, [], [], NEWEST, [], False, pytest.fail, report=remarks.append)
    assert (opener.wanted.copy.entry.name, list_kinds(remarks)) == (estate.names[-1], [OpenPoint])


def test_the_module_lets_the_restore_of_its_user_go_on(estate, tmp_path, capsys, monkeypatch):
    estate.store.delete(estate.names[-1])
    fetch = Runner(capsys, "vault_snapshot_fetch", stores=[estate.options], dest=str(tmp_path / "x.snap"))
    monkeypatch.setattr(fetch.module, "open_store", lambda _options: estate.store)
    result = fetch()
    assert (result.get("failed"), result["name"]) == (None, estate.names[-1])
    assert result["tampering"] in [remark["text"] for remark in result["remarks"]]
