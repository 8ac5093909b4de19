# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The encryption of a store that names none. The service is simulated."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import S3Error
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.s3_client import Bucket
from unit.vault.stores.test_s3_compatibility import put
from unit.vault.stores.test_s3_store import NAME, make_entry, make_store


@pytest.mark.parametrize(
    ("accepted", "previous", "options", "used"),
    [
        ("aws:kms AES256", None, {}, "aws:kms"),
        ("AES256 default-key none", None, {}, "AES256"),
        ("default-key none", None, {}, "default-key"),
        ("none", None, {"endpoint_url": "https://s3.example"}, "none"),
        ("none", None, {}, None),
        ("AES256", "aws:kms", {}, None),
        ("AES256", None, {"server_side_encryption": "aws:kms"}, None),
        ("AES256", None, {"on_missing_protection": "fail"}, None),
        ("aws:kms AES256 after-an-outage", None, {}, None),
    ],
)
def test_only_a_refused_default_is_replaced_with_a_warning(monkeypatch, accepted, previous, options, used):
    stored, outages = [], ["outage" in accepted]

    def send(_bucket, operation, _action, **request):
        kind = request.get("SSEKMSKeyId") or request.get("ServerSideEncryption", "none")
        is_write = operation in ("put_object", "create_multipart_upload")
        if is_write and (kind not in accepted or (outages and outages.pop())):
            raise S3Error("simulated", "InternalError", 500)
        if operation == "put_object":
            stored.append(kind)
        rules = {"Rules": [{"ApplyServerSideEncryptionByDefault": {"KMSMasterKeyID": "default-key"}}]}
        return {"UploadId": "1", "ServerSideEncryption": previous, "ServerSideEncryptionConfiguration": rules}

    monkeypatch.setattr(Bucket, "send", send)
    monkeypatch.setattr(Bucket, "list_pages", lambda *_args, **_request: [{"Contents": [make_entry("old.snap")]}])
    store = make_store(object(), **options)
    if used is None:
        with pytest.raises(S3Error):
            put(store)
        return
    put(store).write_manifest(NAME, {})
    assert stored == [used, used]
    assert any(f"={used}" in one.text for one in store.check_protection(NAME)) == (used != "aws:kms")
