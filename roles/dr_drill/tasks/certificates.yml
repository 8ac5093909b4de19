---
- name: Check that cert-manager can renew the certificate
  ansible.builtin.include_tasks: renew_cert_manager.yml
  vars:
    __dr_drill_ca_state: untouched
  when: __dr_drill_uses_cert_manager

- name: Stop the CA (in a rehearsal, check the commands but do not run them)
  ansible.builtin.include_tasks: fault.yml
  vars:
    __dr_drill_state: injected

- name: Check that every endpoint still has a valid certificate
  custodes.security_dr.tls_endpoint_info:
    endpoints: "{{ dr_drill_certificates_endpoints }}"
    ca_cert: "{{ dr_drill_certificates_ca_cert | default(omit, true) }}"
    required: true
  register: __dr_drill_before

- name: Renew a certificate while the CA is down, and again after its restart
  when: not __dr_drill_rehearsal
  vars:
    __dr_drill_old_fingerprints: "{{ __dr_drill_before.certificates | map(attribute='fingerprint_sha256') }}"
    # A certificate that was issued before the drill, and only installed now, proves nothing about the CA.
    __dr_drill_earliest: "{{ '%Y-%m-%dT%H:%M:%S' | strftime(__dr_drill_start_time | float - dr_drill_certificates_backdate | int, utc=true) }}"
    __dr_drill_new_certificates: >-
      {{ __dr_drill_after.certificates | rejectattr('fingerprint_sha256', 'in', __dr_drill_old_fingerprints)
      | selectattr('not_before', 'ge', __dr_drill_earliest) | list if __dr_drill_after.problems | default(['none']) | length == 0 else [] }}
  block:
    - name: Check that the renewal fails while the CA is down
      ansible.builtin.include_tasks: "{{ __dr_drill_renewal_tasks }}"
      vars:
        __dr_drill_ca_state: down

    # Some renewal commands delete the certificate or its key before they contact the CA.
    - name: Check that the failed renewal left every endpoint valid
      custodes.security_dr.tls_endpoint_info:
        endpoints: "{{ dr_drill_certificates_endpoints }}"
        ca_cert: "{{ dr_drill_certificates_ca_cert | default(omit, true) }}"
        required: true
      register: __dr_drill_before

    - name: Start the CA again
      ansible.builtin.include_tasks: fault.yml
      vars:
        __dr_drill_state: rolled_back

    - name: Start timing the renewal on the controller
      ansible.builtin.set_fact:
        __dr_drill_start_time: "{{ now().timestamp() }}"

    - name: Check that the renewal succeeds after the restart of the CA
      ansible.builtin.include_tasks: "{{ __dr_drill_renewal_tasks }}"
      vars:
        __dr_drill_ca_state: restarted

    - name: Wait until an endpoint serves the new certificate
      custodes.security_dr.tls_endpoint_info:
        endpoints: "{{ dr_drill_certificates_endpoints }}"
        ca_cert: "{{ dr_drill_certificates_ca_cert | default(omit, true) }}"
      register: __dr_drill_after
      until: __dr_drill_new_certificates | length > 0
      failed_when: false
      retries: "{{ (dr_drill_certificates_objective | int / 2) | int }}"
      delay: 2

    - name: Fail if no endpoint serves the new certificate
      ansible.builtin.fail:
        msg: >-
          The certificate of {{ __dr_drill_renewer }} was renewed, but after {{ dr_drill_certificates_objective }} s either no endpoint has a new
          certificate that is valid from {{ __dr_drill_earliest }}Z or later, or at least one endpoint has an invalid certificate.
          {{ (__dr_drill_after.problems | default([__dr_drill_after.msg | default('')])) | join(' ') }} Check that the
          server loads a renewed certificate. If the CA backdates certificates further, raise dr_drill_certificates_backdate.
      when: __dr_drill_new_certificates | length == 0

    - name: Record the result of the certificate drill
      custodes.security_dr.drill_part:
        result: "{{ 'certificates' | custodes.security_dr.drill_result(**__dr_drill_values) }}"
      vars:
        __dr_drill_values:
          before: "{{ __dr_drill_before.certificates }}"
          failed_renewal: "{{ __dr_drill_failed_renewal }}"
          renewed: "{{ __dr_drill_new_certificates }}"
          seconds: "{{ now().timestamp() - (__dr_drill_start_time | float) }}"
