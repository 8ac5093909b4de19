---
# If a play has no hosts, Ansible skips the play and exits with status 0. If --limit excludes localhost, a recovery would
# do nothing and look like a success. If --tags is used, the recovery would skip steps that later steps depend on.
- name: Fail if --limit or --tags excludes required hosts or steps
  ansible.builtin.fail:
    msg: "{{ __check_limit_inventory_error if __check_limit_lacks_inventory else __check_limit_selection_error }}"
  run_once: true
  vars:
    # Ansible skips a file that it cannot parse, and continues. If the playbook can do without that file, the filter's warning is enough.
    __check_limit_inventory: "{{ ansible_inventory_sources | custodes.security_dr._inventory_problems }}"
    __check_limit_has_nodes: "{{ groups['all'] | length > 0 or vault_recovery_nodes is defined or vault_recovery_kubernetes is defined }}"
    __check_limit_needs_hosts: "{{ __check_limit_needs_nodes | default(false) or __check_limit_missing | length > 0 }}"
    __check_limit_lacks_inventory: "{{ __check_limit_inventory | length > 0 and __check_limit_needs_hosts and not __check_limit_has_nodes }}"
    __check_limit_inventory_error: "Cannot run this playbook: the inventory has no hosts. {{ __check_limit_inventory | join(' ') }} Nothing was done."
    __check_limit_selection_error: >-
      Cannot run this playbook{{ ' with --limit ' ~ ansible_limit if ansible_limit is defined and __check_limit_missing else '' }}{{
      ' with --tags: its steps depend on each other and have no tags. Nothing was done. Run it again without --tags.'
      if not __check_limit_missing else ': it needs ' ~ __check_limit_missing | unique | join(' and ') ~ '. Nothing was done. ' ~ __check_limit_remedy }}
    __check_limit_remedy: >-
      {{ 'Add the missing hosts to the inventory, or select another inventory with -i.' if ansible_limit is not defined else
      'Run it again with --limit ' ~ (ansible_limit ~ ':localhost') | quote ~ ', or without --limit.'
      if __check_limit_missing | unique == ['localhost'] else 'Run it again without --limit.' }}
    # For each pattern in __check_limit_any_host_in, at least one host must be selected. For each pattern in
    # __check_limit_all_hosts_in, every host must be selected.
    __check_limit_missing: >-
      {%- set missing = [] -%}
      {%- for pattern in __check_limit_any_host_in -%}
      {%- set hosts = q('ansible.builtin.inventory_hostnames', pattern) + (['localhost'] if 'localhost' in pattern.split(',') else []) -%}
      {%- if not hosts | intersect(ansible_play_hosts_all) -%}
      {%- set _ = missing.append('localhost' if pattern == 'localhost' else 'a host in ' ~ pattern) -%}
      {%- endif -%}
      {%- endfor -%}
      {%- for pattern in __check_limit_all_hosts_in | default([]) -%}
      {%- set excluded = q('ansible.builtin.inventory_hostnames', pattern) | difference(ansible_play_hosts_all) -%}
      {%- if excluded -%}
      {%- set _ = missing.append('every host in ' ~ pattern ~ ' (missing: ' ~ excluded | join(', ') ~ ')') -%}
      {%- endif -%}
      {%- endfor -%}
      {{ missing }}
    __check_limit_tags_rejected: "{{ not (__check_limit_allow_tags | default(false)) and 'all' not in ansible_run_tags }}"
  when: __check_limit_lacks_inventory or __check_limit_missing | length > 0 or __check_limit_tags_rejected
