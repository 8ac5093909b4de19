# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The backup authenticates every copy of its snapshot. The server is simulated."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.authentication import Keyring
from lab import archives
from lab.stores import open_store
from pyrage import x25519
from unit.vault.backup.test_job import serve
from unit.vault.catalog.test_copies import prefix  # noqa: F401 - fixture

KEY = "5c" * 32


@pytest.mark.parametrize("is_encrypted", [False, True])
def test_every_destination_gets_an_authentic_manifest_and_not_the_key(prefix, is_encrypted):  # noqa: F811
    identity = x25519.Identity.generate()
    keyed = {"type": "filesystem", "path": str(prefix.directory / "keyed"), "log_key": KEY}
    other = {"type": "filesystem", "path": str(prefix.directory / "other")}
    readers = [keyed, other]
    if is_encrypted:
        other["age_recipients"] = [str(identity.to_public())]
        readers.append({**other, "age_identity": str(identity)})
    serve(prefix.vault, archives.archive(archives.members()))
    report = prefix.run(destinations=[other, keyed], max_key_loss_percent=20)
    assert report.result == "success", report
    for options in readers:
        manifest = open_store(options).read_manifest(report.snapshot["name"])
        assert (Keyring((KEY,)).authenticates(manifest), Keyring(("77" * 32,)).authenticates(manifest)) == (True, False)
        # Agents of earlier releases refuse another format.
        assert (manifest["format"], manifest["archives_log"]) == (1, False)
    # Only a reader that can decrypt the snapshot replays its log.
    assert manifest["max_key_loss_percent"] == 20
    assert not [file for file in prefix.directory.rglob("*") if file.is_file() and KEY.encode() in file.read_bytes()]


def test_the_tags_of_version_1_stay_valid():
    """The expected tags are from `openssl dgst -sha256 -mac HMAC`."""
    tags = {
        "format": 1,
        "tag": "80087636c2a9465227a096ffa0553d3486cd4c738b2df875cbb5ff62030664ff",
        "public_tag": "696d1016d0a1f6057db75f18230f3e6a9eb0ee360718f304b87c8b2f15a7ef4c",
    }
    manifest = {"index": 7, "name": "a.snap", "authentication": tags}
    assert Keyring((KEY,)).authenticates(manifest)
    assert Keyring((KEY,)).authenticates({**manifest, "age": "encrypted"})
    assert not Keyring((KEY,)).authenticates({**manifest, "age": "encrypted", "index": 8})
