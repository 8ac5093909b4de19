---
- name: Derive the checks of Vault and of the log backend
  custodes.security_dr._call:
    on_controller: inputs.derivation.derive_checks
  register: __host_detection_derived

# A single task checks the host, installs and configures the agent, and verifies the service with a test run.
- name: Install or remove host detection
  custodes.security_dr._call:
    on_controller: detection.hosts.install
    arguments: "{{ __host_detection_request }}"
  register: __host_detection_result
