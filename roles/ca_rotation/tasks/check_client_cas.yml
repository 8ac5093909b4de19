---
# Input: __ca_rotation_stage. A server can read its client CAs from a file of its own, so the host's trust store proves nothing.
- name: Check the client CAs that the endpoints name
  custodes.security_dr._ca_client_check:
    endpoints: "{{ ca_rotation_endpoints }}"
    stage: "{{ __ca_rotation_stage }}"
    new: "{{ __ca_rotation_pem.new | default(omit, true) }}"
    old: "{{ __ca_rotation_pem.old | default(omit, true) }}"
    old_file: "{{ __ca_rotation_old_path | default(omit, true) }}"
    retire: "{{ ca_rotation_retire | length > 0 }}"
    wait: "{{ ca_rotation_wait }}"
  register: __ca_rotation_client_cas
