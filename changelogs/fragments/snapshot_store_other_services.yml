---
bugfixes:
  - snapshot stores - accept ``NoSuchKey`` as the response to a deletion. Retention now deletes snapshots without a
    manifest from services that report this error, and a recovery removes its lock without leaving an empty file.
  - snapshot stores - show the correct next step for a service without a KMS, an exceeded usage cap, an archived
    manifest, and an invalid ``ca_cert`` file. The error for an untrusted CA states that ``AWS_CA_BUNDLE`` is ignored.
