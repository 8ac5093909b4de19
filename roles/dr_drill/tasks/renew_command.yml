---
# Input: __dr_drill_ca_state, which is either down or restarted.
- name: Run the command while the CA is down
  when: __dr_drill_ca_state == 'down'
  block:
    - name: Try to renew the certificate while the CA is down
      ansible.builtin.command:
        argv: "{{ dr_drill_certificates_renew.command }}"
      delegate_to: "{{ dr_drill_certificates_renew.host }}"
      become: "{{ dr_drill_certificates_renew.become | default(true) }}"
      # The command may contain a secret.
      no_log: true
      register: __dr_drill_attempt
      changed_when: true
      failed_when: false

    - name: Fail if the renewal succeeded while the CA was down
      ansible.builtin.fail:
        msg: >-
          Either {{ dr_drill_certificates_renew.host }} is unreachable, or the renewal succeeded while the CA was stopped. If the renewal succeeded, the command
          in dr_drill_certificates_renew does not use this CA, and the drill cannot detect that the CA is unavailable. Correct the host or the command.
      when: __dr_drill_attempt.rc | default(0) == 0

    # The second call of this file overwrites the registered result, although it skips the task.
    - name: Keep the exit status as evidence
      ansible.builtin.set_fact:
        __dr_drill_failed_renewal: {rc: "{{ __dr_drill_attempt.rc }}"}

- name: Run the command after the restart of the CA
  when: __dr_drill_ca_state == 'restarted'
  block:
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
