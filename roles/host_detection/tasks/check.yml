---
- name: Check whether the host needs the change, and can take it
  custodes.security_dr._call:
    on_controller: detection.hosts.check
  register: __host_detection_result
