bugfixes:
  - "Single secrets: a restore no longer lowers ``max_versions`` if the next write of a client would then remove versions."
  - "Backups: the verification refuses a snapshot with an entry of more than 128 MiB, which could fill the memory of a later job."
  - "Single secrets: each job that reads the entries of a snapshot refuses them if they are out of order or repeated. A read into a file
    could leave out secrets of such a snapshot."
  - "All jobs: an unexpected error, such as a lack of memory, fails the task with its cause and its place, and without secrets."
  - "Single secrets: for a directory or a ``*``, the run finds the objects that vanished before the newest backup, and says how far back it
    has looked. It used to report them as the same. One run now restores from several states."
  - "Single secrets: after ``kv metadata delete``, each version returns under its number. The comparison also covers the earlier versions,
    the settings and the custom metadata of a KV version 2 secret."
breaking_changes:
  - "Single secrets: a directory or a ``*`` also selects the objects that were deleted before the newest backup, and a changed setting of a
    secret is restored. Set ``vault_secrets_since`` to leave out old deletions. Give the token ``update`` on ``MOUNT/delete/*`` and
    ``MOUNT/destroy/*``, or a restored secret with such versions is an open point."
