# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Snapshot store options."""

from __future__ import annotations


class ModuleDocFragment:
    """Documentation for the options in module_utils/vault/stores/options.py."""

    DOCUMENTATION = r"""
requirements:
  - boto3 (Python library, 1.36 or newer), for V(s3) stores
  - google-cloud-storage (Python library, 3.1 or newer), for V(gcs) stores
  - azure-storage-blob and azure-identity (Python libraries), for V(azure) stores
  - pyrage (Python library), for age encryption
options:
  stores:
    description:
      - One or more snapshot stores. A single store needs no list.
      - A store is a dictionary, a path, or a URL as in O(stores[].url).
    type: list
    elements: dict
    required: true
    suboptions:
      url:
        description:
          - Path or URL of the store, such as V(s3://BUCKET/PREFIX), V(gs://BUCKET/PREFIX) or V(az://CONTAINER/PREFIX).
          - The query of a URL can set each option that is not secret.
          - C(docs/reference/backup-rules.md) lists all forms.
          - O(stores[].bucket), O(stores[].container) and O(stores[].path) also accept a URL.
        type: str
        version_added: 1.1.0
      type:
        description:
          - Type of the store. Required unless a URL or a path implies it.
          - V(filesystem) is a local or mounted directory. V(s3) is a bucket in S3 or in an S3-compatible service.
          - V(gcs) is a bucket in Google Cloud Storage, and V(azure) is a container in Azure Blob Storage.
            C(docs/reference/backup-rules.md) lists their requirements.
        type: str
        choices: [azure, filesystem, gcs, s3]
      required:
        description:
          - Whether the backup fails if it cannot write a verified copy to this store. Other modules ignore this option.
        type: bool
        default: true
      interval_hours:
        description:
          - Hours between two copies in this store. By default, the store gets a copy in every run.
          - The interval counts from this host's last copy. At least one required store must have no interval.
          - Also accepts a duration, such as V(26h).
        type: raw
      max_mib_per_second:
        description:
          - Limit for the average bandwidth of uploads and downloads. By default, there is no limit.
          - The limit also slows down restore tests, drills and recoveries, so remove it for a real recovery.
        type: int
      age_recipients:
        description:
          - Public age keys. If set, snapshots and most of their manifests are encrypted before they leave the host.
          - Only native age keys work, not SSH keys or plugins.
        type: list
        elements: str
      age_identity:
        description:
          - Private age key, to read encrypted snapshots. Do not set it on a host that only writes backups.
        type: str
      log_key:
        description:
          - Key that authenticates the snapshots and the archive of the Raft log, as 64 hexadecimal digits. The recovery
            kit has it. After a change of the key, the value also lists the former keys. Copy all of it.
        type: str
      authenticated_since:
        description:
          - Time from which the backup authenticates its snapshots in this store, such as V(2026-11-24T05:30:00Z). The
            recovery kit has it. It shows that a store without any authentic snapshot was tampered with.
        type: str
        version_added: 2.0.0
      service_account_key:
        description:
          - JSON key of a service account, for V(gcs). By default, Application Default Credentials are used.
        type: str
      access_token:
        description:
          - OAuth access token, for V(gcs).
        type: str
      container:
        description:
          - Container of an V(azure) store.
        type: str
      account_key:
        description:
          - Key of the storage account, for V(azure). Without a key or a token, C(DefaultAzureCredential) is used.
        type: str
      sas_token:
        description:
          - Shared access signature, for V(azure).
        type: str
      encryption_scope:
        description:
          - Encryption scope with a customer-managed key, for V(azure).
        type: str
      retention:
        description:
          - Retention policy of this store. After a successful backup, the module deletes every snapshot that none of
            the rules below keeps. It never deletes the newest valid snapshot. If no policy is set, nothing is deleted.
          - The rules apply only to the snapshots that this collection took from this cluster.
          - Modules that only read a store ignore this option.
        type: dict
        suboptions:
          max_age_days:
            description:
              - Minimum number of days to keep every snapshot.
              - Also accepts a duration, such as V(30d).
            type: raw
            required: true
          min_count:
            description:
              - Minimum number of valid snapshots to keep, regardless of their age. Must be at least V(1).
            type: int
            required: true
          daily:
            description:
              - Number of daily snapshots to keep. The module keeps the newest valid snapshot of each day (UTC). Days
                without a valid snapshot do not count.
            type: int
          hourly:
            description:
              - Same as O(stores[].retention.daily), but for hours.
              - If set, the module also keeps the newest snapshot that has had a restore test.
            type: int
            version_added: 1.1.0
          weekly:
            description:
              - Same as O(stores[].retention.daily), but for ISO weeks.
            type: int
          monthly:
            description:
              - Same as O(stores[].retention.daily), but for months.
            type: int
          keep_before:
            description:
              - Time with a zone, such as V(2026-11-24T05:30:00Z). The module keeps every snapshot that is older.
            type: str
            version_added: 1.1.0
          keep_key_generations:
            description:
              - Whether to keep the newest snapshot of each key generation. A rekey or a change of the seal key
                starts a new generation.
            type: bool
      path:
        description:
          - Path to the directory of a V(filesystem) store. The module creates this directory, but not its parent.
          - A missing parent can indicate an unmounted file system. A new directory has mode 0700.
        type: path
      bucket:
        description:
          - Bucket name of an V(s3) or V(gcs) store.
        type: str
      prefix:
        description:
          - Prefix of the object names in the bucket. Empty by default. Each cluster needs its own prefix.
          - Objects in subdirectories of the prefix are ignored.
        type: str
      region:
        description:
          - Region of the bucket. If not set, boto3 uses its default region.
        type: str
      vault_region:
        description:
          - Region of the Vault cluster. The module reports if the bucket is in the same region.
        type: str
      endpoint_url:
        description:
          - URL of the S3-compatible service. Not needed for AWS or Google.
          - For V(azure), the URL of the account, such as V(https://example.blob.core.windows.net).
        type: str
      addressing_style:
        description:
          - Whether the name of the bucket is part of the host name or of the path. The default is V(auto).
        type: str
        choices: [auto, path, virtual]
      ca_cert:
        description:
          - Path to a PEM file with the CA certificates used to verify the service's certificate.
          - The default is the system trust store. E(AWS_CA_BUNDLE), E(REQUESTS_CA_BUNDLE) and C(ca_bundle) in the AWS
            configuration are ignored.
        type: path
      proxies:
        description:
          - Proxy URLs, keyed by URL scheme. If not set, no proxy is used, even if proxy environment variables are set.
        type: dict
      agent_proxies:
        description:
          - Proxy URLs that the agent uses instead of C(proxies). With V({}), it uses no proxy.
          - A module that uses the store itself ignores this option.
        type: dict
      timeout:
        description:
          - Read timeout in seconds. The default is V(60).
          - Also accepts a duration, such as V(90s).
        type: raw
      retries:
        description:
          - Number of retries for a request. The default is V(3).
        type: int
      profile:
        description:
          - AWS profile to use if O(stores[].access_key) is not set.
        type: str
      access_key:
        description:
          - Access key ID. If not set, boto3 uses its default credentials.
        type: str
      secret_key:
        description:
          - Secret access key.
        type: str
      session_token:
        description:
          - Session token, for temporary keys.
        type: str
      server_side_encryption:
        description:
          - Server-side encryption of the objects. The default is V(aws:kms).
          - If this is not set and the service refuses V(aws:kms), the upload uses another kind, with a note.
        type: str
        choices: ["aws:kms", AES256, none]
      kms_key_id:
        description:
          - ARN of the KMS key for V(aws:kms) encryption. Use a key in the bucket's account. S3 looks up a key ID or an
            alias in the account of the credentials.
          - If not set, S3 uses the AWS managed key of that account instead of the bucket's default key. To use the
            default key of the bucket, set O(stores[].server_side_encryption=none).
          - Do not use Vault's seal key, because the backups must stay readable if that key is lost.
          - For V(gcs), the resource name of a Cloud KMS key.
        type: str
      storage_class:
        description:
          - Storage class, such as V(STANDARD_IA). The default is the bucket's default.
        type: str
      tags:
        description:
          - Tags to set on each object.
        type: dict
      object_lock_mode:
        description:
          - Object lock mode, which protects the objects against deletion. The bucket must support object lock.
          - The lock also applies to the manifest.
          - Without this option, an S3 bucket that supports object lock gets a lock in the mode V(GOVERNANCE), which
            ends before the retention deletes the snapshot. A default retention of the bucket applies instead if it is
            longer, or has the mode V(COMPLIANCE).
        type: str
        choices: [GOVERNANCE, COMPLIANCE]
      object_lock_days:
        description:
          - Number of days for which the object lock protects an object.
          - Also accepts a duration, such as V(30d).
        type: raw
      on_missing_protection:
        description:
          - Action if the service accepts a snapshot, but does not report the requested encryption or object lock.
          - The default is V(fail). If you set none of the options for encryption and object lock, the default is
            V(warn).
        type: str
        choices: [fail, warn]
      checksum:
        description:
          - Checksum that is sent with each upload request. The default is V(auto), which tries V(sha256), V(crc32),
            V(md5) and V(none) in this order, and uses the first one that the service accepts.
          - If the service does not report a matching checksum, the module downloads the copy to verify it.
        type: str
        choices: [auto, sha256, crc32, md5, none]
      part_size_mib:
        description:
          - Size of each part of an upload in MiB. The minimum is V(5), and the default is V(8).
          - S3 allows 10,000 parts, so the default is enough for a snapshot of 78 GiB. An upload keeps three parts in
            memory.
        type: int
"""
