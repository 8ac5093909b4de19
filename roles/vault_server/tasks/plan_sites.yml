---
# Runs in a play on the hosts of both sites, after playbooks/tasks/active_site.yml.
- name: Plan the deployment of two sites
  run_once: true # noqa: run-once[task]
  become: false
  vars:
    __vault_server_found: "{{ hostvars['localhost'].__vault_sites }}"
    __vault_server_urls: >-
      {{ (__vault_server_found.hosts | map('extract', hostvars) | map(attribute='vault_api_addr', default='') | select
      or [lookup('custodes.security_dr._call', 'inputs.logins.vault_default', 'url')] | select)
      | map('custodes.security_dr._call', 'inputs.texts.server_address') }}
  block:
    - name: Read the state of the active site
      custodes.security_dr.vault_cluster_info:
        nodes: "{{ __vault_server_urls }}"
      module_defaults:
        group/custodes.security_dr.vault: "{{ __vault_server_connection }}"
      delegate_to: localhost
      vars:
        ansible_python_interpreter: "{{ ansible_playbook_python }}"
      register: __vault_server_active
      # This run may be the one that renews the certificates of the active site.
      failed_when:
        - __vault_server_active is failed
        - not __vault_server_found.hosts | intersect(__vault_server_found.deployed) | intersect(ansible_play_hosts_all)
      when: __vault_server_urls | length > 0

    - name: Decide which hosts run, follow or stay stopped
      custodes.security_dr._call:
        on_controller: server.sites.plan
        sites: "{{ __vault_server_found }}"
        nodes: "{{ __vault_server_active.nodes | default([]) }}"
      register: __vault_server_sites
