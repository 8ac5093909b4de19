# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the meaning of each request, with a directory as the store."""

from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import StoreError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import Kind
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine import opening
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.context import Terminal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.snapshot_choice import (
    find_snapshot,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.filesystem import FilesystemStore
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.stores import snapshot_source
from ansible_collections.custodes.security_dr.plugins.plugin_utils.sandbox.operations import settle_diff
from lab import archives
from lab.recovery_settings import read_recovery
from unit.vault_api.fake import URL

DATED, TIME = "2026-12-01/node.snap", "2026-12-01T10:00:00Z"
KIT, COMMON = "vault_recovery_store", "vault_store"


@pytest.fixture
def store(tmp_path, monkeypatch):
    files = {"here": ["local.snap", "copies/a.snap", "latest"], "store": ["stored.snap"]}
    for place, names in files.items():
        for name in (*names, "both.snap", DATED):
            (tmp_path / place / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / place / name).write_bytes(archives.archive())
    monkeypatch.chdir(tmp_path / "here")
    return {"type": "filesystem", "path": str(tmp_path / "store")}


def recover(text, variable, store):
    """Return the context of a run's second task, and the warnings."""
    options = {"directory": "work", "nodes": [URL], "snapshot": text, "store": store if variable == KIT else {}}
    settings, warnings = read_recovery(vault_store=[store] if variable == COMMON else [], **options), []
    terminal = Terminal(print, warnings.append)
    first = opening.start(settings, terminal, check_mode=True)
    return opening.resume(settings, terminal, {"journal": first.journal.dump()}), warnings


@pytest.mark.parametrize(
    ("text", "variable", "kind", "is_reported"),
    [
        ("", COMMON, Kind.LATEST, False),
        ("", KIT, Kind.LATEST, False),
        ("latest", COMMON, Kind.LATEST, False),
        ("previous", KIT, Kind.PREVIOUS, False),
        (TIME, KIT, Kind.TIME, False),
        ("2026-12-01 10:00 UTC", COMMON, Kind.TIME, False),
        ("stored.snap", KIT, Kind.NAME, False),
        ("stored.snap", COMMON, Kind.NAME, False),
        ("local.snap", KIT, Kind.FILE, True),
        ("local.snap", COMMON, Kind.FILE, True),
        ("local.snap", None, Kind.FILE, True),
        ("both.snap", KIT, Kind.NAME, True),
        ("both.snap", COMMON, Kind.FILE, True),
        ("./both.snap", KIT, Kind.FILE, False),
        ("file://./both.snap", KIT, Kind.FILE, False),
        (DATED, KIT, Kind.FILE, True),
        ("copies", KIT, Kind.DIRECTORY, True),
        ("copies/", COMMON, Kind.DIRECTORY, False),
    ],
)
def test_a_recovery_reads_its_request(store, text, variable, kind, is_reported):
    context, warnings = recover(text, variable, store)
    assert (context.settings.request.kind, len(warnings)) == (kind, is_reported)
    if kind in (Kind.NAME, Kind.FILE, Kind.DIRECTORY):
        assert (find_snapshot(context).copy.store.label == store["path"]) is (kind is Kind.NAME)


def test_an_outage_of_the_store_does_not_select_the_local_file(store, monkeypatch):
    def fail(_store):
        raise StoreError("simulated")

    monkeypatch.setattr(FilesystemStore, "list_files", fail)
    context, [note] = recover("local.snap", KIT, store)
    assert context.settings.request.kind is Kind.NAME
    assert "here/local.snap" in str(note)


@pytest.mark.parametrize("text", ["latest", TIME, "stored.snap", "both.snap", "missing.snap", "local.snap"])
def test_single_secrets_and_the_diff_prefer_the_store(store, text):
    is_local = text == "local.snap"
    place = {**store, "path": str(Path.cwd())} if is_local else store
    assert snapshot_source(text, "variable", [store], controller=True) == {"stores": [place], "snapshot": text}
    assert settle_diff({"stores": [store], "old": text})["old"] == (str(Path.cwd() / text) if is_local else text)
