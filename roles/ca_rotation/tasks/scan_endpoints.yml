---
- name: Fail if a host's trust store was not read
  ansible.builtin.assert:
    that: __ca_rotation_unverified_hosts | length == 0 and (__ca_rotation_bundles | length > 0 or ca_rotation_hosts == 'none')
    fail_msg: "The trust stores of these hosts were not verified: {{ __ca_rotation_unverified_hosts | join(', ') }}. Run the playbook again without --limit."
    quiet: true

- name: Check that every ConfigMap still has the new root
  ansible.builtin.include_tasks: configmaps.yml
  vars:
    __ca_rotation_configmap_options: "{{ __ca_rotation_configmap_check }}"
  when: ca_rotation_configmaps | length > 0

# A Certificate may have no endpoint, and its Secret may have been replaced since the renewal.
- name: Verify the cert-manager Certificates with the new root
  custodes.security_dr.cert_manager_certificate:
    certificates: "{{ ca_rotation_cert_manager }}"
    root: "{{ hostvars['localhost'].__ca_rotation_pem.new }}"
    renew: false
  module_defaults:
    custodes.security_dr.cert_manager_certificate: "{{ ca_rotation_kubernetes | custodes.security_dr._operator_path }}"
  when: ca_rotation_cert_manager | length > 0

- name: Wait until every server certificate chains to the new root
  custodes.security_dr.tls_endpoint_info:
    endpoints: "{{ ca_rotation_endpoints }}"
    ca_cert: "{{ __ca_rotation_directory }}/new.pem"
    required: true
  register: __ca_rotation_new_root_scan
  until: __ca_rotation_new_root_scan is succeeded
  retries: "{{ [(ca_rotation_wait | custodes.security_dr.duration('ca_rotation_wait', whole=true) / 2) | int, 1] | max }}"
  delay: 2

- name: Verify every server against every host's trust store
  custodes.security_dr.tls_endpoint_info:
    endpoints: "{{ ca_rotation_endpoints }}"
    ca_cert: "{{ item }}"
    required: true
  loop: "{{ __ca_rotation_bundles }}"
  register: __ca_rotation_endpoint_scan

# An endpoint may have been unreachable before the reissue, or the reissue may have replaced its file of client CAs.
- name: Fail if an endpoint rejects the clients of the new root
  ansible.builtin.import_tasks: check_client_cas.yml
  vars:
    __ca_rotation_stage: reissued

- name: Show the verification result
  ansible.builtin.debug:
    msg: >-
      All {{ ca_rotation_endpoints | length }} listed servers chain to the new root, and verify with the trust stores of all
      {{ __ca_rotation_clients | length }} hosts.{{ ' Every ConfigMap has the new root.' if ca_rotation_configmaps else '' }}
      {{ __ca_rotation_client_cas.summary }}
