---
- name: Read the health of the transit cluster
  custodes.security_dr.vault_origin_info:
    urls: ["{{ vault_recovery_transit_url }}"]
    ca_certificates: "{{ __vault_recovery_ca | default(omit, true) }}"
  register: __vault_recovery_transit

# Only an unsealed node reports its cluster ID, so a missing ID means that the transit cluster is unavailable.
- name: Fail if the transit cluster is unavailable
  ansible.builtin.fail:
    msg: >-
      Cannot recover this cluster yet: its seal needs the transit cluster at
      {{ vault_recovery_transit_url | custodes.security_dr.hide_secrets(options={'url': vault_recovery_transit_url}) }}
      ({{ __vault_recovery_transit.responses[0].problem | default('it is sealed or not initialized', true) }}). Nothing was changed.
      Recover or unseal the transit cluster first. Then start these nodes, and run the playbook again. If the nodes can reach
      the transit cluster but this controller cannot, set vault_recovery_transit_url to an empty string.
  when: not __vault_recovery_transit.responses[0].cluster_id
