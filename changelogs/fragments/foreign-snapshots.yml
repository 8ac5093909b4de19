---
minor_changes:
  - Listings, fetches, recoveries and restore tests find the snapshots of other tools, also with the extension
    ``.snapshot`` or ``.gz`` and in folders that are named by a date. ``latest`` uses them if no snapshot with a manifest
    is usable. The new result ``ignored`` names the folders and files that were skipped.
bugfixes:
  - A snapshot that was compressed a second time with gzip is restored, instead of being reported as damaged.
