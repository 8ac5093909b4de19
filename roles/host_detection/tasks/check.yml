---
- name: Derive the checks that the host should have
  custodes.security_dr._derive:
    step: host_detection
  register: __host_detection_derived

- name: Check whether the host needs the change, and can take it
  custodes.security_dr._host_detection:
    step: check
    request: "{{ __host_detection_request }}"
  register: __host_detection_result
