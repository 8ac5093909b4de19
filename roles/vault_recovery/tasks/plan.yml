---
- name: Check the cluster that holds the transit key
  ansible.builtin.include_tasks: check_transit.yml
  when: vault_recovery_transit_url | length > 0

- name: Check every node and plan the recovery
  custodes.security_dr.vault_recovery_preflight:
    nodes: "{{ __vault_recovery_nodes }}"
    snapshot: "{{ __vault_recovery_chosen_snapshot }}"
    directory: "{{ __vault_recovery_directory }}"
    confirm: "{{ vault_recovery_confirm }}"
    origin_urls: "{{ __vault_recovery_origin_urls }}"
    origin_responses: "{{ __vault_recovery_origin_responses }}"
    origin_isolated: "{{ vault_recovery_origin_isolated }}"
    verify_with_key_shares: "{{ __vault_recovery_auth | length == 0 }}"
    replace_with_key_shares: "{{ vault_recovery_target_token | length == 0 }}"
    generate_root_enabled: "{{ vault_recovery_generate_root_enabled }}"
    login_method: "{{ vault_recovery_auth.auth_method | default('token', true) }}"
    login_options: "{{ __vault_recovery_auth }}"
    allow_other_product: "{{ vault_recovery_allow_other_product }}"
    hosts: "{{ __vault_recovery_locks | map(attribute='item') | list }}"
    free_bytes: "{{ __vault_recovery_locks | map(attribute='free_bytes', default=-1) | list }}"
  register: __vault_recovery_plan
