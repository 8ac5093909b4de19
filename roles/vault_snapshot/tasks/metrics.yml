---
- name: Read the owner of the metrics directory
  ansible.builtin.stat:
    path: "{{ vault_snapshot_metrics_directory }}"
  register: __vault_snapshot_metrics

# On Debian, only root has write access to this directory, so this task assigns the directory to the agent's group.
# If another role has already changed the group, the next task adds the agent's user to that group instead.
- name: Create the metrics directory, or give the agent's user write access
  custodes.security_dr.safe_directory:
    path: "{{ vault_snapshot_metrics_directory }}"
    group: "{{ __vault_snapshot_user }}"
    mode: "0775"
  when: not __vault_snapshot_metrics.stat.exists or __vault_snapshot_metrics.stat.gr_name in ['root', __vault_snapshot_user]

- name: Add the agent's user to the group of the metrics directory
  ansible.builtin.user:
    name: "{{ __vault_snapshot_user }}"
    groups: "{{ __vault_snapshot_metrics.stat.gr_name }}"
    append: true
  when:
    - __vault_snapshot_metrics.stat.exists
    - __vault_snapshot_metrics.stat.gr_name not in ['root', __vault_snapshot_user]
