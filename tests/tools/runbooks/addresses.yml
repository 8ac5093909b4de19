---
# Write the addresses for the printed runbooks to runbook_addresses_file. This play connects to no host.
# It reads only the variables and keys that it names, so credentials stay out of the PDF.
- name: Read the addresses from the inventory
  hosts: localhost
  connection: local
  gather_facts: false
  become: false
  vars:
    ansible_become: false
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    __vault: "{{ groups['vault'] | default([]) }}"
    __vault_variables: "{{ hostvars[__vault | first | default('localhost')] }}"
    __prometheus_variables: "{{ hostvars[groups['prometheus'] | default([]) | first | default('localhost')] }}"
    __stores: >-
      {{ [vault_recovery_store] + vault_recovery_other_stores | default([]) if vault_recovery_store | default({})
      else __vault_variables.vault_snapshot_destinations | default([]) }}
    __backends: "{{ log_pipeline_backends | default([]) or lookup('custodes.security_dr._call', 'logs.backends.list_addresses').value }}"
    __groups: [vault, vault_dr, prometheus, alertmanager, watchdog]
  tasks:
    - name: Write the addresses to a temporary file
      ansible.builtin.copy:
        content: "{{ __addresses | to_json }}"
        dest: "{{ runbook_addresses_file }}"
        mode: "0600"
      # A URL may contain a password, which the caller removes.
      diff: false
      vars:
        __addresses:
          groups: "{{ groups | dict2items | selectattr('key', 'in', __groups) | items2dict }}"
          ssh: "{{ dict(groups['all'] | zip(groups['all'] | map('extract', hostvars, 'ansible_host') | map('default', ''))) }}"
          vault: "{{ vault_recovery_nodes | default(__vault | map('extract', hostvars, 'vault_api_addr') | map('default', '') | select) }}"
          ca_cert: "{{ vault_recovery_ca_cert | default(__vault_variables.vault_server_ca_cert) | default('') }}"
          canaries: "{{ vault_recovery_canaries | default([]) }}"
          stores:
            type: "{{ __stores | map(attribute='type', default='') }}"
            bucket: "{{ __stores | map(attribute='bucket', default='') }}"
            container: "{{ __stores | map(attribute='container', default='') }}"
            prefix: "{{ __stores | map(attribute='prefix', default='') }}"
            region: "{{ __stores | map(attribute='region', default='') }}"
            endpoint_url: "{{ __stores | map(attribute='endpoint_url', default='') }}"
            path: "{{ __stores | map(attribute='path', default='') }}"
          prometheus: "{{ __prometheus_variables.monitoring_rules_targets.prometheus | default([]) }}"
          alertmanager: "{{ __prometheus_variables.monitoring_rules_alertmanagers | default(dr_drill_alertmanagers) | default([]) }}"
          logs: "{{ __backends | selectattr('url', 'defined') | map(attribute='url') }}"
          loki: "{{ __backends | selectattr('type', '==', 'loki') | map(attribute='url') }}"
