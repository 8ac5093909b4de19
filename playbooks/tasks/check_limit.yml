---
# Ansible skips a play without hosts and exits with status 0. With a --limit that leaves out localhost, a recovery would
# do nothing and look like a success. With --tags, it would skip steps that the following steps need.
- name: Fail if --limit or --tags excludes required hosts or steps
  ansible.builtin.fail:
    msg: >-
      Cannot run this playbook{{ ' with --limit ' ~ ansible_limit if ansible_limit is defined and __check_limit_missing else '' }}{{
      ' with --tags: its steps depend on each other and have no tags. Nothing was done. Run it again without --tags.'
      if not __check_limit_missing else ': it needs ' ~ __check_limit_missing | unique | join(' and ') ~ '. Nothing was done. ' ~ __check_limit_remedy }}
  run_once: true
  vars:
    __check_limit_remedy: >-
      {{ 'Add such hosts to the inventory, or name the inventory with -i.' if ansible_limit is not defined else
      'Run it again with --limit ' ~ (ansible_limit ~ ':localhost') | quote ~ ', or without --limit.'
      if __check_limit_missing | unique == ['localhost'] else 'Run it again without --limit.' }}
    # The run needs at least one host of each pattern in `needed`, and all hosts of each pattern in `every`.
    __check_limit_missing: >-
      {%- set missing = [] -%}
      {%- for pattern in needed -%}
      {%- set hosts = q('ansible.builtin.inventory_hostnames', pattern) + (['localhost'] if 'localhost' in pattern.split(',') else []) -%}
      {%- if not hosts | intersect(ansible_play_hosts_all) -%}
      {%- set _ = missing.append('localhost' if pattern == 'localhost' else 'a host of ' ~ pattern) -%}
      {%- endif -%}
      {%- endfor -%}
      {%- for pattern in every | default([]) -%}
      {%- set left = q('ansible.builtin.inventory_hostnames', pattern) | difference(ansible_play_hosts_all) -%}
      {%- if left -%}
      {%- set _ = missing.append('every host of ' ~ pattern ~ ' (missing: ' ~ left | join(', ') ~ ')') -%}
      {%- endif -%}
      {%- endfor -%}
      {{ missing }}
    __check_limit_tags: "{{ whole | default(true) and 'all' not in ansible_run_tags }}"
  when: __check_limit_missing | length > 0 or __check_limit_tags
