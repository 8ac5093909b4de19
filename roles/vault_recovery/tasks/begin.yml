---
- name: Check the variables of the recovery
  ansible.builtin.assert:
    that: __vault_recovery_errors | length == 0
    fail_msg: "Cannot start the recovery: {{ __vault_recovery_errors | map(attribute='msg') | join(' ') }} Nothing was changed."
    quiet: true
  vars:
    __vault_recovery_errors: "{{ __vault_recovery_rules | selectattr('violated') }}"
    __vault_recovery_unknown_options: "{{ vault_recovery_auth.keys() | difference(__vault_recovery_auth_options) }}"
    __vault_recovery_list_vars:
      [vault_recovery_nodes, vault_recovery_key_shares, vault_recovery_target_key_shares, vault_recovery_canaries, vault_recovery_dynamic_canaries]
    __vault_recovery_string_vars: >-
      {{ __vault_recovery_list_vars | zip(q('ansible.builtin.vars', *__vault_recovery_list_vars)) | selectattr(1, 'string') | map('first') }}
    __vault_recovery_rules:
      - violated: "{{ vault_recovery_nodes | length == 0 }}"
        msg: There are no nodes. Use an inventory (-i) with the group 'vault', or list their addresses in vault_recovery_nodes.
      - violated: "{{ vault_recovery_nodes | reject | length > 0 }}"
        msg: >-
          These hosts of the inventory group 'vault' have no vault_api_addr:
          {{ __vault_recovery_hosts | zip(__vault_recovery_addresses) | rejectattr(1) | map('first') | join(', ') }}.
          Set vault_api_addr (https://HOST:PORT) for each of them, or list the nodes in vault_recovery_nodes.
      - violated: "{{ not vault_recovery_snapshot }}"
        msg: vault_recovery_snapshot is not set. Set it to the path of a snapshot or a directory, or set it to 'latest' and set vault_recovery_store.
      - violated: "{{ vault_recovery_snapshot in ['latest', 'previous'] and not vault_recovery_store }}"
        msg: >-
          The snapshot '{{ vault_recovery_snapshot }}' needs vault_recovery_store. Set that variable, or set vault_recovery_snapshot to the path of a
          snapshot or a directory.
      - violated: "{{ not vault_recovery_directory }}"
        msg: vault_recovery_directory is empty. Set it to a directory on the controller.
      - violated: "{{ __vault_recovery_string_vars | length > 0 }}"
        msg: "{{ __vault_recovery_string_vars | join(' and ') }} must be a list. -e NAME=VALUE always sets a string, so use a variables file or JSON."
      - violated: "{{ __vault_recovery_unknown_options | length > 0 }}"
        msg: >-
          vault_recovery_auth has unknown options: {{ vault_recovery_auth | dict2items | selectattr('key', 'in', __vault_recovery_unknown_options)
          | rejectattr('value', 'none') | map(attribute='key') | map('regex_replace', '[:=].*', '') | join(', ') or 'a name without a value' }}.
          Valid options are {{ __vault_recovery_auth_options | join(', ') }}.

- name: Lock the recovery directory and start the journal
  custodes.security_dr.vault_recovery_record:
    state: started
    directory: "{{ __vault_recovery_directory }}"
    lock_id: "{{ __vault_recovery_lock_id | default(omit, true) }}"
    nodes: "{{ __vault_recovery_nodes }}"
  register: __vault_recovery_run
