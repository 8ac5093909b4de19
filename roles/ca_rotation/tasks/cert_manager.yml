---
# This file is separate because only these tasks need the kubernetes.core collection. cert-manager reissues a certificate
# when its Secret is missing (see the cert-manager documentation, "Certificate resource"). In the meantime, running pods
# keep the certificate that they have mounted.
- name: Reissue the certificates unless the new root already issued them
  when: __ca_rotation_needs_reissue
  vars:
    __ca_rotation_state_file: "{{ __ca_rotation_directory }}/certificate-{{ item.namespace }}_{{ item.name }}.reissued"
  block:
    - name: Read the Certificate resource
      kubernetes.core.k8s_info: &certificate
        api_version: cert-manager.io/v1
        kind: Certificate
        namespace: "{{ item.namespace }}"
        name: "{{ item.name }}"
      register: __ca_rotation_certificate

    - name: Fail if the Certificate does not exist
      ansible.builtin.assert:
        that: __ca_rotation_certificate.resources | length == 1
        fail_msg: "The Certificate {{ item.namespace }}/{{ item.name }} does not exist. Correct ca_rotation_cert_manager."
        quiet: true

    - name: Delete the Secret, so that cert-manager reissues the certificate
      kubernetes.core.k8s:
        api_version: v1
        kind: Secret
        namespace: "{{ item.namespace }}"
        name: "{{ __ca_rotation_certificate.resources[0].spec.secretName }}"
        state: absent
      no_log: true

    # The Certificate's revision increases with each issuance. The role waits for a higher revision, so it does not have to read the new Secret.
    - name: Wait until cert-manager has reissued the certificate
      kubernetes.core.k8s_info:
        <<: *certificate
      register: __ca_rotation_renewed
      until: >-
        __ca_rotation_renewed.resources[0].status.revision | default(0) > __ca_rotation_certificate.resources[0].status.revision | default(0)
        and __ca_rotation_renewed.resources[0].status.conditions | selectattr('type', 'eq', 'Ready') | map(attribute='status') | list == ['True']
      retries: "{{ (ca_rotation_wait | int / 2) | int }}"
      delay: 2

    - name: Record that the certificates were reissued
      ansible.builtin.include_tasks: record_reissue.yml
