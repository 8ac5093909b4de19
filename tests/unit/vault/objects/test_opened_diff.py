# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The comparison of two opened states sees the settings of a secret. The entries are simulated."""

from types import SimpleNamespace

from ansible_collections.custodes.security_dr.plugins.module_utils.formats.protobuf import encode_field, encode_number
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects import opened_diff
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_compare import Selection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.reader.changes import OpenState
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.reader.mounts import Mount


def make_state(metadata):
    entries = [(f"logical/uuid/{'0' * 36}/metadata/x", encode_field(1, b"db") + metadata)]
    storage = SimpleNamespace(iter_below=lambda _prefix: iter(entries), decrypt=lambda _name, value: value)
    return OpenState(storage, "", [Mount("secret/", "kv", "uuid", {})])


def test_a_new_delete_version_after_is_a_change():
    old, new = make_state(b""), make_state(encode_field(9, encode_number(1, 3600)))
    assert [(one.path, one.status) for one in opened_diff.compare(old, new, Selection(["*"]))] == [
        ("secret/db", "changed")
    ]
