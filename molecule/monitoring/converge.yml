---
- name: Deploy the monitoring
  ansible.builtin.import_playbook: ../../playbooks/deploy_monitoring.yml
  vars:
    # The monitoring hosts are alike, so one of them is enough for the steps "check" and "idempotence".
    lab_one_host: "{{ ansible_check_mode or 'molecule-idempotence-notest' in ansible_skip_tags }}"
    monitoring_hosts: "{{ 'mon-1' if lab_one_host else undef() }}"
    monitoring_alertmanager_hosts: "{{ monitoring_hosts }}"
