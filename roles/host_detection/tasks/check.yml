---
- name: Derive the checks that the host should have
  custodes.security_dr._call:
    on_controller: inputs.derivation.derive_checks
  register: __host_detection_derived

- name: Check whether the host needs the change, and can take it
  custodes.security_dr._call:
    on_controller: detection.hosts.check
    arguments: "{{ __host_detection_request }}"
  register: __host_detection_result
