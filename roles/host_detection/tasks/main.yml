---
# A single task checks the host, installs and configures the agent, and verifies the service with a test run.
- name: Install or remove host detection
  custodes.security_dr._host_detection:
    step: install
    request:
      command: detect
      path: "{{ __host_detection_agent }}"
      interpreter: "{{ host_detection_python | default(omit, true) }}"
      config: "{{ __host_detection_config }}"
      credentials: "{{ host_detection_credentials }}"
      units:
        custodes-detection.service: "{{ lookup('ansible.builtin.template', 'custodes-detection.service') }}"
        custodes-detection.timer: "{{ lookup('ansible.builtin.template', 'custodes-detection.timer') }}"
        custodes-resident.service: "{{ lookup('ansible.builtin.template', 'custodes-resident.service') }}"
        custodes-sweep.service: "{{ lookup('ansible.builtin.template', 'custodes-sweep.service') }}"
        custodes-sweep.timer: "{{ lookup('ansible.builtin.template', 'custodes-sweep.timer') }}"
      verify: "{{ host_detection_verify | bool }}"
      state: "{{ host_detection_state }}"
      purge: "{{ host_detection_purge }}"
  register: __host_detection_result
