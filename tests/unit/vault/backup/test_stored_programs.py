# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Store the large files of a server in a directory, with and without age."""

from __future__ import annotations

import hashlib
import io

import pyrage
import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import StoreError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.servers import server_files
from lab.stores import open_store, spec

DATA = b"program" * 1000
SHA256 = hashlib.sha256(DATA).hexdigest()


@pytest.mark.parametrize("is_encrypted", [False, True])
def test_a_file_is_stored_once_and_a_damaged_copy_is_replaced(tmp_path, is_encrypted):
    writer = reader = {"type": "filesystem", "path": str(tmp_path)}
    if is_encrypted:
        key = pyrage.x25519.Identity.generate()
        writer, reader = {**writer, "age_recipients": [str(key.to_public())]}, {**reader, "age_identity": str(key)}
    warnings = []

    def upload(data=DATA, **options):
        return server_files.upload(spec(writer), io.BytesIO(data), SHA256, warnings.append, **options)

    assert upload(check_mode=True)
    with pytest.raises(StoreError):
        upload(b"another")
    assert [upload(), upload(), upload(reads_back=True)] == [True, False, False]
    assert open_store(writer).list_files().sizes == {}

    (copy,) = tmp_path.glob("*/*.snap")
    copy.write_bytes(copy.read_bytes()[::-1])
    with pytest.raises(StoreError):
        server_files.download([spec(reader)], SHA256, len(DATA), tmp_path)
    assert not (tmp_path / SHA256).exists()
    assert upload(reads_back=True)
    copy.with_name(f"{SHA256}-2.snap").write_bytes(b"short")
    assert upload()
    assert len(warnings) == 2
    assert server_files.download([spec(reader)], SHA256, len(DATA), tmp_path).read_bytes() == DATA


@pytest.mark.parametrize("is_encrypted", [False, True])
def test_a_script_that_an_earlier_version_has_uploaded_is_named(tmp_path, is_encrypted):
    store = {"type": "filesystem", "path": str(tmp_path)}
    if is_encrypted:
        store["age_recipients"] = [str(pyrage.x25519.Identity.generate().to_public())]

    def upload(data):
        sha256 = hashlib.sha256(data).hexdigest()
        server_files.upload(spec(store), io.BytesIO(data), sha256, pytest.fail)
        return sha256

    script, current, _program = map(upload, (b"#!/bin/sh hush", b"in use", b"\x7fELF" * 2**19))
    for manifest in tmp_path.glob("*/*.json"):
        manifest.write_text(manifest.read_text().replace("is_public", "unknown"))
    upload(b"the metadata of another host's plugin")
    (warning,) = server_files.iter_exposures(spec(store), [current])
    assert f"{script}-1.snap" in warning
    assert "hush" not in warning
