# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the result of a snapshot's restore test. It is an object of its own, because the manifest may be locked."""

from __future__ import annotations

from typing import Optional

from ....base.errors import CustodesError, NewerFormatError
from ....base.untrusted import sanitize
from ...snapshot.authentication import Keyring, Record
from ...snapshot.chosen import RestoreTest
from ...snapshot.manifest import Manifest
from ...stores.base import Store, StoredSnapshot, get_restore_test_name

PASSED, FAILED, DAMAGED = "passed", "failed", "damaged"
RESULTS = (PASSED, FAILED, DAMAGED)
"""DAMAGED means that the content of the snapshot is the cause. FAILED can also be due to the test's host or login."""
SCHEMA = {"result": str, "tested_at": str, "seconds": int, "problem": str, "sha256": str}


def read_restore_test(
    store: Store, entry: StoredSnapshot, manifest: Manifest | None, keyring: Keyring
) -> Optional[RestoreTest]:
    """Return the fields of SCHEMA, or None if there is no readable result for this content.

    The result of an authentic snapshot must be authentic too. It is ``unknown`` if a later release wrote it.
    """
    if entry.has_restore_test and manifest:
        # A result that cannot be read must not keep a snapshot from being used.
        try:
            stored = store.read_manifest(get_restore_test_name(entry.name))
            of_result = keyring.since_signer(manifest)
            if keyring.authenticates(manifest) and not of_result.authenticates(stored, Record.RESTORE_TEST):
                return None
            result: RestoreTest = sanitize(stored, SCHEMA)
            return result if result["result"] in RESULTS and result["sha256"] == manifest.get("sha256") else None
        except NewerFormatError as error:
            return {"result": "unknown", "tested_at": "", "seconds": 0, "problem": str(error), "sha256": ""}
        except CustodesError:
            return None
    return None


def describe_damage(result: RestoreTest | None) -> str:
    """Return the reason to pass over a snapshot, or ""."""
    if result and result["result"] == DAMAGED:
        return f"its restore test at {result['tested_at']} found damaged content, so it is used only by name"
    return ""
