# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read every page of a listing, or fail.

The paginators of botocore stop without an error if a truncated page has no continuation token. A service that
supports only version 1 of ListObjects sends such pages, and the newest snapshots are on the last page.
"""

from __future__ import annotations

import time
from collections.abc import Iterator
from typing import Any

from ..base.untrusted import estimate_memory
from .s3_client import Bucket, S3Error

MAX_PAGES = 10_000
MAX_LISTING_SECONDS = 600
"""Time limit for all pages together, or ten times the timeout of the store if that is longer."""
MAX_LISTING_MIB = 256
"""Memory limit for all pages together. An object needs about 1 KiB."""
_DEFAULT_PAGE_SIZE = 1000
_LISTING_FIELDS = {"IsTruncated", "Contents", "Uploads", "Name", "Bucket", "KeyCount"}


def list_pages(bucket: Bucket, operation: str, action: str, **arguments: Any) -> Iterator[dict[str, Any]]:
    """Yield every page of a listing.

    Args:
        bucket: The bucket to list.
        operation: ``list_objects_v2`` or ``list_multipart_uploads``.
        action: See `Bucket.send`.
        arguments: Arguments of the botocore method.

    Raises:
        StoreError: A request failed, the listing is too large, or the service does not deliver its end.
    """
    position: dict[str, str] = {}
    visited = set()
    size = 0
    seconds = max(MAX_LISTING_SECONDS, 10 * (bucket.options.get("timeout") or 0))
    deadline = time.monotonic() + seconds
    for _page_number in range(MAX_PAGES):
        try:
            page = bucket.send(operation, action, **arguments, **position)
        except S3Error as error:
            if (operation, error.status) != ("list_objects_v2", 501) or position:
                raise
            operation = "list_objects"
            continue
        if not _LISTING_FIELDS & set(page):
            raise bucket.invalid_response(action, operation, "the response is not a listing")
        size += estimate_memory(page)
        if size > MAX_LISTING_MIB * 2**20:
            reason = f"the listing needs more than {MAX_LISTING_MIB} MiB of memory"
            raise bucket.invalid_response(action, operation, reason)
        yield page
        if not _is_truncated(page, position):
            return
        next_operation, position = _get_next_request(operation, page)
        if not position or str(position) in visited:
            raise bucket.invalid_response(action, operation, "the listing is incomplete, and has no next page")
        # SeaweedFS replaces a control character in its token, so the next page would begin after other keys.
        if "\ufffd" in "".join(position.values()):
            raise bucket.invalid_response(action, operation, "a page ends with a key that has an invalid character")
        if time.monotonic() > deadline:
            raise bucket.invalid_response(action, operation, f"the listing was not complete after {seconds} seconds")
        visited.add(str(position))
        operation = next_operation
    raise bucket.invalid_response(action, operation, f"the listing has more than {MAX_PAGES} pages")


def _is_truncated(page: dict[str, Any], position: dict[str, str]) -> bool:
    # botocore parses every spelling other than "true" as False, so a token counts unless the page only repeats it.
    token = page.get("NextContinuationToken") or page.get("NextMarker")
    if token and (token not in position.values() or page.get("Contents") or page.get("CommonPrefixes")):
        return True
    if "IsTruncated" in page:
        return bool(page["IsTruncated"])
    count = sum(len(page.get(field, ())) for field in ("Contents", "CommonPrefixes", "Uploads"))
    is_full = count >= (page.get("MaxKeys") or page.get("MaxUploads") or _DEFAULT_PAGE_SIZE)
    return is_full or any(page.get(field) for field in ("NextContinuationToken", "NextMarker", "NextKeyMarker"))


def _get_next_request(operation: str, page: dict[str, Any]) -> tuple[str, dict[str, str]]:
    """Return the operation and the arguments that select the next page. The arguments are empty if there are none."""
    if operation == "list_multipart_uploads":
        last = (page.get("Uploads") or [{}])[-1]
        markers = {
            "KeyMarker": page.get("NextKeyMarker") or last.get("Key"),
            "UploadIdMarker": page.get("NextUploadIdMarker") or last.get("UploadId"),
        }
        return operation, {name: value for name, value in markers.items() if value}
    if page.get("NextContinuationToken"):
        return operation, {"ContinuationToken": page["NextContinuationToken"]}
    keys = [entry.get("Key", "") for entry in page.get("Contents", ())]
    keys += [entry.get("Prefix", "") for entry in page.get("CommonPrefixes", ())]
    marker = page.get("NextMarker") or max(keys, default="")
    return "list_objects", {"Marker": marker} if marker else {}
