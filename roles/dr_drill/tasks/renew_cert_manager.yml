---
# Input: __dr_drill_ca_state, which is untouched, down or restarted. Before the fault, the renewal is a dry run.
- name: Request a renewal from cert-manager while the CA is {{ __dr_drill_ca_state }}
  custodes.security_dr.cert_manager_certificate:
    certificates: ["{{ dr_drill_certificates_renew.certificate }}"]
    root: "{{ lookup('ansible.builtin.file', dr_drill_certificates_ca_cert | custodes.security_dr.controller_path) }}"
    force: true
    wait_timeout: "{{ dr_drill_certificates_objective if __dr_drill_ca_state == 'restarted' else dr_drill_certificates_renew.wait | default(30) }}"
  module_defaults:
    custodes.security_dr.cert_manager_certificate: "{{ dr_drill_certificates_renew.kubernetes | default({}) }}"
  check_mode: "{{ __dr_drill_ca_state == 'untouched' or ansible_check_mode }}"
  register: __dr_drill_issuance
  changed_when: __dr_drill_issuance is changed and __dr_drill_ca_state != 'untouched'
  # Another error, such as a missing permission, does not show that the CA is down.
  failed_when:
    - __dr_drill_issuance is failed
    - __dr_drill_ca_state != 'down' or not __dr_drill_issuance.certificates[0].issuance_failed | default(false)

- name: Fail if cert-manager renewed the certificate while the CA was down
  ansible.builtin.fail:
    msg: >-
      cert-manager renewed {{ __dr_drill_renewer }} while the CA was stopped. Its issuer does not depend on dr_drill_certificates_fault, so the drill cannot
      detect that the CA is unavailable. Correct the Certificate or the fault.
  when: __dr_drill_ca_state == 'down' and not __dr_drill_issuance.certificates[0].issuance_failed

- name: Keep the failed renewal as evidence
  ansible.builtin.set_fact:
    __dr_drill_failed_renewal: "{{ __dr_drill_issuance.certificates[0] }}"
  when: __dr_drill_ca_state == 'down'
