---
bugfixes:
  - Single secrets and intrusion - an empty or unreadable backup is an open point if it can be the newest state, or can have a deleted object's last value.
  - Single secrets - a version that ``delete_version_after`` lets expire earlier than in the snapshot is named in the comparison, and is an open point.
  - Single secrets - the vanished objects that a run leaves out after 8 earlier states are an open point.
