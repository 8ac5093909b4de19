# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The warning about a store whose directory does not exist."""

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.listing import describe_missing
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores import open_store


def test_only_a_directory_can_be_missing_on_this_host(tmp_path):
    directory, missing = (open_store(str(path)) for path in (tmp_path, tmp_path / "missing"))
    bucket = open_store(
        {"type": "s3", "bucket": "backups", "region": "eu-west-1", "access_key": "a", "secret_key": "b"}
    )
    for store in (directory, missing):
        store.list_snapshots()

    (warning,) = describe_missing([directory, missing, bucket])

    assert missing.label in warning
