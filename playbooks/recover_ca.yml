---
# Recover from the loss of a certificate authority (CA). Use this playbook after you have rebuilt the CA with a new root
# that no host trusts yet.
#
#   ansible-playbook -i inventory custodes.security_dr.recover_ca -e ca_rotation_new=root-2027
#
# The rebuilt CA must be running. The playbook adds the new root to the trust store of every host and verifies that each
# host trusts it. It stops if an endpoint names the lost root as a client CA, but not the new root.
# The playbook then reissues every certificate and verifies that no client rejects a server.
# The lost root stays trusted, because the certificates that it issued are still valid. Remove it later with
# rotate_root_ca.yml. If a run is interrupted, run the same command again to resume. --check changes nothing.
# ca_rotation_activate_tasks does not run: those tasks were written for the lost CA, and might re-sign a stolen key.
# The options are in roles/ca_rotation/meta/argument_specs.yml.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._check_selection:
        playbook: recover_ca
        any_host_in: [localhost]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

- name: Step 1 - Read the root of the rebuilt CA, and publish the root in Kubernetes
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars: &controller
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  module_defaults: &connection
    group/custodes.security_dr.vault: "{{ ca_rotation_vault | default({}) | custodes.security_dr._operator_path | custodes.security_dr.controller_connection }}"
  tasks:
    - name: Read and check the root of the rebuilt CA
      ansible.builtin.import_role:
        name: custodes.security_dr.ca_rotation
        tasks_from: recover

    - name: Add the new root to the ConfigMaps in Kubernetes
      ansible.builtin.import_role:
        name: custodes.security_dr.ca_rotation
        tasks_from: publish
      when: ca_rotation_configmaps | length > 0

- name: Step 2 - Trust the new root on every host
  hosts: ca_rotation_clients
  strategy: ansible.builtin.linear
  become: true
  gather_facts: true
  any_errors_fatal: true
  tasks:
    - name: Add the new root to the trust store
      ansible.builtin.import_role:
        name: custodes.security_dr.ca_rotation
        tasks_from: trust
      vars:
        __ca_rotation_desired_roots:
          - {name: "{{ ca_rotation_new }}", content: "{{ hostvars['localhost'].__ca_rotation_pem.new }}", state: present}

- name: Step 3 - Verify on every host that it trusts the new root
  hosts: ca_rotation_clients
  strategy: ansible.builtin.linear
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Fetch and verify the updated trust store
      ansible.builtin.import_role:
        name: custodes.security_dr.ca_rotation
        tasks_from: verify_trust
      vars:
        __ca_rotation_required_files: [new.pem]
      when: not ansible_check_mode

- name: Step 4 - Fail unless every host trusts the new root and the CA signs with it
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars: *controller
  module_defaults: *connection
  tasks:
    - name: Check the trust stores of all hosts
      ansible.builtin.import_role:
        name: custodes.security_dr.ca_rotation
        tasks_from: require_trust
      when: not ansible_check_mode

    - name: Check that the rebuilt CA signs with the new root
      ansible.builtin.import_role:
        name: custodes.security_dr.ca_rotation
        tasks_from: probe
      when: not ansible_check_mode

- name: Step 5 - Reissue the host certificates
  hosts: ca_rotation_clients
  strategy: ansible.builtin.linear
  become: true
  gather_facts: false
  any_errors_fatal: true
  serial: "20%"
  tasks:
    - name: Reissue the certificates, on 20% of the hosts at a time
      ansible.builtin.import_role:
        name: custodes.security_dr.ca_rotation
        tasks_from: reissue
      when: not ansible_check_mode

- name: Step 6 - Reissue the certificates in Kubernetes
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars: *controller
  module_defaults: *connection
  tasks:
    - name: Renew the cert-manager Certificates, one at a time
      ansible.builtin.import_role:
        name: custodes.security_dr.ca_rotation
        tasks_from: cert_manager

- name: Step 7 - Verify that no client rejects a server
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars: *controller
  module_defaults: *connection
  tasks:
    - name: Check the certificates of all servers
      ansible.builtin.import_role:
        name: custodes.security_dr.ca_rotation
        tasks_from: scan_endpoints
      when: not ansible_check_mode

- name: Repeat the warnings about the variables
  ansible.builtin.import_playbook: plays/_repeat_warnings.yml
