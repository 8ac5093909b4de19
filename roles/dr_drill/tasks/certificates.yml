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
    __dr_drill_old_serials: "{{ __dr_drill_before.certificates | map(attribute='serial') }}"
    __dr_drill_served_serials: "{{ __dr_drill_after.certificates | default([]) | selectattr('serial', 'defined') | map(attribute='serial') | list }}"
    __dr_drill_new_serials: >-
      {{ __dr_drill_served_serials | difference(__dr_drill_old_serials) if __dr_drill_after.problems | default(['none']) | length == 0 else [] }}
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
      until: __dr_drill_new_serials | length > 0
      failed_when: false
      retries: "{{ (dr_drill_certificates_objective | int / 2) | int }}"
      delay: 2

    - name: Fail if no endpoint serves the new certificate
      ansible.builtin.fail:
        msg: >-
          {{ dr_drill_certificates_renew.host }} renewed its certificate, but after {{ dr_drill_certificates_objective }} s either no endpoint has a new
          certificate, or at least one endpoint has an invalid certificate.
          {{ (__dr_drill_after.problems | default([__dr_drill_after.msg | default('')])) | join(' ') }} Check that the
          command in dr_drill_certificates_renew reloads the server.
      when: __dr_drill_new_serials | length == 0

    - name: Record the result of the certificate drill
      custodes.security_dr.drill_part:
        result: "{{ 'certificates' | custodes.security_dr.drill_result(**__dr_drill_values) }}"
      vars:
        __dr_drill_values:
          before: "{{ __dr_drill_before.certificates }}"
          failed_renewal: "{{ __dr_drill_failed_renewal }}"
          after: "{{ __dr_drill_after.certificates }}"
          seconds: "{{ now().timestamp() - (__dr_drill_start_time | float) }}"
