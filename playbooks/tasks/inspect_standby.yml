---
# Read the staged snapshots of a stopped standby site, for assess_vault. Run it on all hosts, after active_site.yml.
- name: Read the staged snapshots
  custodes.security_dr._call:
    on_host: vault.protection.tasks.inspect_host
  become: true
  register: __assess_inspection
  ignore_unreachable: true
  # Without this result, the verdict is unknown.
  ignore_errors: true
  vars:
    __assess_known: "{{ hostvars['localhost'].__vault_sites }}"
  when:
    - hostvars['localhost'].__vault_sites is defined
    - inventory_hostname in __assess_known.standby_hosts | intersect(__assess_known.records) | difference(__assess_known.record.outdated)
    - not __assess_known.record.follows | default(true)
