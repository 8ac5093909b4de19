---
- name: Remove the old root from this host's trust store
  ansible.builtin.include_role:
    name: "{{ ca_rotation_trust_role }}"
  vars:
    # Pass only the fields that the module reads, so that the chains of all servers are not copied to each host.
    trust_store_endpoint_scan: >-
      {{ hostvars['localhost'].__ca_rotation_endpoint_scan.results | map(attribute='certificates') | flatten | map('dict2items')
      | map('selectattr', 'key', 'in', ['name', 'anchor', 'anchors', 'checked_at', 'reason']) | map('items2dict') | list }}
    trust_store_roots: "{{ __ca_rotation_other_roots + __ca_rotation_final_roots }}"
    __ca_rotation_final_roots:
      - {name: "{{ ca_rotation_old }}", content: "{{ hostvars['localhost'].__ca_rotation_pem.old }}", state: absent}
      - {name: "{{ ca_rotation_new }}", content: "{{ hostvars['localhost'].__ca_rotation_pem.new }}", state: present}
