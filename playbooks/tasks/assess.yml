---
# Assess a cluster from the controller, print the table, and write the page and the JSON. Run it on localhost.
#
# __assess_vault  Connection and login options, as in the Vault modules. {} means VAULT_ADDR and the user's token.
# __assess_stores  List of stores with their credentials, as the filter `stores` returns it. It may be empty.
# __assess_rpo  Maximum loss of data. Empty means that of the backup.
# __assess_agents  Optional. The Raft ID of each host, and the state of its agent.
# __assess_free_bytes  Optional. The free disk space for the data of each node.
# __assess_directory  Directory for the page and the JSON.
# __assess_fail_on  never, fails or unknown.
#
# For a second site, run active_site.yml and inspect_standby.yml first.
- name: Read the cluster and its stores
  custodes.security_dr._vault_assessment:
    vault: "{{ __assess_vault | custodes.security_dr.controller_connection }}"
    hosts: "{{ __assess_agents | default([]) }}"
    free_bytes: "{{ __assess_free_bytes | default({}) }}"
    rto: "{{ vault_recovery_rto | default(lookup('custodes.security_dr.renamed', 'vault_recovery_rto', default='')) | default(omit, true) }}"
    options:
      stores: "{{ __assess_stores | default(omit, true) }}"
      rpo: "{{ omit if __assess_rpo in [none, ''] else __assess_rpo | string }}"
      cluster_region: "{{ vault_assess_region | default(omit, true) }}"
      seal_region: "{{ vault_assess_seal_region | default(omit, true) }}"
      inventory: "{{ ansible_inventory_sources | select('exists') | list }}"
      sites: "{{ __vault_sites | combine(__assess_by_host) if __vault_sites is defined else omit }}"
  vars:
    __assess_hosts: "{{ __vault_sites.hosts + __vault_sites.standby_hosts }}"
    __assess_by_host:
      addresses: "{{ dict(__assess_hosts | zip(__assess_hosts | map('extract', hostvars) | map(attribute='vault_api_addr', default=''))) }}"
      inspections: "{{ dict(__assess_hosts | zip(__assess_hosts | map('extract', hostvars) | map(attribute='__assess_inspection', default={}))) }}"
  register: __assess_result

- name: Show what the cluster would survive
  custodes.security_dr.vault_assessment_report:
    assessment: "{{ __assess_result.assessment }}"
    directory: "{{ __assess_directory | custodes.security_dr.controller_path }}"
    fail_on: "{{ __assess_fail_on }}"
