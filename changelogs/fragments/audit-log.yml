---
minor_changes:
  - >-
    deploy_log_pipeline - without ``fluent_bit_inputs``, a new installation also ships the alerts of host detection, and on a Vault node the audit log.
    A pipeline that has only the journal stays as it is. The run warns if the inputs of a Vault node lack the audit log.
  - >-
    fluent_bit_config - a ``files`` input takes ``content``. With ``vault_audit``, the file may appear later, Fluent Bit catches up after its rotation,
    and the redaction rule ``key_value`` keeps Vault's HMACs.
  - >-
    deploy_vault - logrotate rotates ``vault_server_audit_file`` daily, and deletes the files beyond the newest 90. The role adds nothing if your own
    configuration of logrotate covers the file, and warns if logrotate is not installed.
  - assess_vault, protect_vault - the finding ``audit_log_not_shipped`` reports an audit file that stays on a node.
  - >-
    review_lost_window - without ``vault_lost_window_sources``, the review reads the log backends of the Vault nodes. ``protect_vault`` keeps them in
    the recovery kit, with their logins encrypted. In a source's ``match``, a field can have a list of patterns.
