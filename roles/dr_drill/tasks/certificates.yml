---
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
    - name: Try to renew the certificate while the CA is down
      ansible.builtin.command:
        argv: "{{ dr_drill_certificates_renew.command }}"
      delegate_to: "{{ dr_drill_certificates_renew.host }}"
      become: "{{ dr_drill_certificates_renew.become | default(true) }}"
      # The command may contain a secret.
      no_log: true
      register: __dr_drill_failed_renewal
      changed_when: true
      failed_when: false

    - name: Fail if the renewal succeeded while the CA was down
      ansible.builtin.fail:
        msg: >-
          Either {{ dr_drill_certificates_renew.host }} is unreachable, or the renewal succeeded while the CA was stopped. If the renewal succeeded, the command
          in dr_drill_certificates_renew does not use this CA, and the drill cannot detect that the CA is unavailable. Correct the host or the command.
      when: __dr_drill_failed_renewal.rc | default(0) == 0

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

    - name: Renew the certificate
      ansible.builtin.command:
        argv: "{{ dr_drill_certificates_renew.command }}"
      delegate_to: "{{ dr_drill_certificates_renew.host }}"
      become: "{{ dr_drill_certificates_renew.become | default(true) }}"
      no_log: true
      register: __dr_drill_renewed
      changed_when: true
      failed_when: false

    # no_log hides the error of the previous task, so this task reports the error.
    - name: Fail if the renewal failed
      ansible.builtin.fail:
        msg: >-
          The command in dr_drill_certificates_renew failed on {{ dr_drill_certificates_renew.host }} with status {{ __dr_drill_renewed.rc | default('none') }}:
          {{ __dr_drill_renewed.stderr | default(__dr_drill_renewed.msg, true) | custodes.security_dr.hide_secrets(options=dr_drill_certificates_renew) }}
      when: __dr_drill_renewed.rc | default(1) != 0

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
          {{ dr_drill_certificates_renew.host }} renewed its certificate, but after {{ dr_drill_certificates_objective }} s either no endpoint has a new
          certificate that is valid from {{ __dr_drill_earliest }}Z or later, or at least one endpoint has an invalid certificate.
          {{ (__dr_drill_after.problems | default([__dr_drill_after.msg | default('')])) | join(' ') }} Check that the
          command in dr_drill_certificates_renew reloads the server. If the CA backdates certificates further, raise dr_drill_certificates_backdate.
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
