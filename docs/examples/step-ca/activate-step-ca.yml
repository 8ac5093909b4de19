---
# An example for ca_rotation_activate_tasks. vars.yml has its variables.
- name: Switch step-ca to the new intermediate
  delegate_to: "{{ step_ca_host }}"
  become: true
  # The play runs on the controller, with a local connection and the controller's Python.
  connection: ssh
  vars:
    ansible_python_interpreter: "{{ hostvars[step_ca_host].ansible_python_interpreter | default('auto') }}"
  block:
    - name: Read the configuration of step-ca
      ansible.builtin.slurp:
        src: "{{ step_ca_config }}"
      register: step_ca_current
      no_log: true

    - name: Write the new roots and the new intermediate to the configuration
      ansible.builtin.copy:
        content: "{{ step_ca_current.content | b64decode | from_json | combine(step_ca_new_files) | to_nice_json }}"
        dest: "{{ step_ca_config }}"
      no_log: true

    # This task always runs, because an interrupted run may have changed only the file.
    - name: Reload step-ca
      ansible.builtin.command:
        argv: "{{ step_ca_reload }}"
      changed_when: true

- name: Wait until step-ca presents a certificate from the new root
  ansible.builtin.uri:
    url: "{{ ca_rotation_step_ca.url }}/health"
    ca_path: "{{ ca_rotation_new_file | custodes.security_dr.controller_path }}"
  register: step_ca_health
  until: step_ca_health.status == 200
  retries: 15
  delay: 2
