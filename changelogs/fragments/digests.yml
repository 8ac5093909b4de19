security_fixes:
  - >-
    host_detection - the fingerprint, the ID and the evidence of a finding no longer let a reader guess a weak password in a changed file. The rollout gives
    all hosts one key for these digests, and keeps it in ``host-detection-rollout/digest.key``. Open findings keep their fingerprints, and acceptances stay.
    Change a weak password that was in the file of an earlier finding.
  - >-
    dr_drill - the kit's password is the passphrase of the kit's signing key. The next drill encrypts an existing key, and its records stay valid.
    Earlier copies of the kit still have that key without a passphrase. To sign a record by hand, add the key to ``ssh-agent`` first.
  - vault_snapshot - syslog no longer gets the SHA-1 of a package list with a URL, which allowed guessing a weak password of a package index.
breaking_changes:
  - >-
    vault_snapshot, protect_vault - a node whose ``api_addr`` has its own name gets a new secret ID, which works only from that node's subnets.
    Run the playbook again after you move a node to another subnet, or set ``vault_snapshot_bound_cidrs``.
  - >-
    host_detection - a finding has the SHA-256 only of a compiled program, and never that of the earlier content. For another file, run ``sha256sum`` on the host.
    The ID of an open finding with a hidden part changes once, so run ``assess_hosts`` again before you accept it.
    With ``ansible-pull``, or if AWX installs new hosts in a job of their own, set ``host_detection_digest_key``.
