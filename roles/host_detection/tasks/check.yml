---
- name: Check whether the host needs the change, and can take it
  custodes.security_dr._host_detection:
    step: check
    request: "{{ __host_detection_request }}"
  register: __host_detection_result
