---
# Sets __vault_sandbox.host if a host must run the sandbox for the controller. Import this into a play for all:localhost.

- name: Check whether the controller has a sandbox
  custodes.security_dr._call:
    on_controller: sandbox.place.check_controller
  run_once: true # noqa: run-once[task]
  register: __vault_sandbox_controller

- name: Find a host for the sandbox
  when: __vault_sandbox_controller.obstacle | default('') | length > 0
  any_errors_fatal: true
  block:
    - name: Check which hosts can run the sandbox
      custodes.security_dr._call:
        on_controller: sandbox.place.survey_host
      become: true
      register: __vault_sandbox_survey
      when: group_names | intersect(['vault', 'vault_site_b', 'vault_restore_test']) | length > 0

    - name: Choose the host of the sandbox
      custodes.security_dr._call:
        on_controller: sandbox.place.choose_host
      run_once: true # noqa: run-once[task]
      register: __vault_sandbox

    - name: Fail if no host can run the sandbox
      ansible.builtin.fail:
        msg: >-
          Cannot isolate a node: {{ __vault_sandbox.problem }}. Nothing was started. Remove one of these obstacles, or run this as root
          on Linux with bubblewrap.
      run_once: true # noqa: run-once[task]
      when: __vault_sandbox.host is undefined and __choose_sandbox_is_optional is undefined

    - name: Install bubblewrap and the Python package cryptography on that host
      custodes.security_dr._call:
        on_controller: sandbox.place.equip_host
      become: true
      register: __vault_sandbox_equipment
      when: inventory_hostname == __vault_sandbox.host | default('')
