---
# The prompt for key shares can take minutes. Meanwhile, the source cluster may become reachable again.
- name: Query the source cluster again
  ansible.builtin.import_tasks: origin.yml

- name: Fail if the source cluster is reachable again
  ansible.builtin.fail:
    msg: >-
      Cannot restore: the source cluster, which the snapshot was taken from, responds again at
      {{ __vault_recovery_live_origins | map(attribute='url') | list | unique | join(', ') }}. Nothing was restored. If that cluster works, it needs no
      recovery. To restore a copy, isolate the new nodes from it and set vault_recovery_origin_isolated to true.
  vars:
    __vault_recovery_live_origins: "{{ __vault_recovery_origin_responses | selectattr('cluster_id', 'eq', __vault_recovery_origin_id) }}"
  when: __vault_recovery_live_origins | length > 0
