---
bugfixes:
  - The time of a snapshot comes from its manifest or its tar header, never from a modification time. A recovery from a
    directory of copied snapshots without manifests restores the newest one and reports its real age. If the time is
    unknown, ``taken_at`` is ``null``.
  - Retention deletes and counts only the snapshots that this collection took from the same cluster. The files of other
    programs, the snapshots of other clusters, and uploads that never got a manifest stay until you delete them.
