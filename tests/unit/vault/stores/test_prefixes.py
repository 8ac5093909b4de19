# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the note about a prefix with characters that nobody sees."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.options import parse_store
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs import stores


@pytest.fixture
def notes(monkeypatch):
    shown = []
    monkeypatch.setattr(run_state, "report", shown.append)
    return shown


@pytest.mark.parametrize(
    ("prefix", "cause"),
    [
        ("vault ", "a space"),
        (" vault", "a space"),
        ("vault /prod", "a space"),
        ("vault/ ", "a space"),
        ("vault\r\n", "a line break"),
        ("vault  # checked", "a comment sign"),
        ("vault\t", "a tab"),
        ("vault\xa0", "the character U+00A0"),
        ("va\u200bult", "the character U+200B"),
        ("\ufeffvault", "the character U+FEFF"),
        ('"vault"', "a quotation mark"),
        ("\u201cvault\u201d", "a quotation mark"),
    ],
)
def test_prefix_stays_and_the_note_names_the_variable(notes, prefix, cause):
    (store,) = stores.stores({"type": "s3", "bucket": "b", "prefix": prefix}, "vault_store")
    assert store["prefix"] == prefix
    (note,) = notes
    assert f"{prefix!r} in vault_store has {cause}" in note.text


@pytest.mark.parametrize("store", ["s3://b/vault \r\n", "s3://b/our vault/pr\xfcd", "s3://b", "/backups"])
def test_usual_prefix_has_no_note(notes, store):
    assert stores.stores(store, "vault_store")
    assert not notes


@pytest.mark.parametrize("form", ["{} ", " {}", "{}\r\n", "{}\xa0", "\ufeff{}", "{}\u200b", '"{}"', "' {} '"])
def test_padding_of_a_url_or_an_option_is_ignored(form):
    assert parse_store(form.format("s3://b")) == {"type": "s3", "bucket": "b"}
    clean = {"type": "s3", "bucket": "b", "region": "eu-west-1", "endpoint_url": "https://s3.example.com"}
    assert parse_store({name: form.format(value) for name, value in clean.items()}) == clean
