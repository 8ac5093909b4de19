---
# Replace the root of a certificate authority (CA) without interrupting clients or servers.
#
#   ansible-playbook -i inventory custodes.security_dr.rotate_root_ca -e ca_rotation_old=root-2026 -e ca_rotation_new=root-2027
#
# The playbook creates the new root and adds it to the trust store of every host. The CA starts to sign with the
# new root only after the playbook has verified that every host trusts it. The playbook also stops before that step if
# an endpoint names the old root as a client CA, but not the new root. It then reissues and checks all
# certificates. The old root stays trusted until you confirm its retirement with -e ca_rotation_retire=root-2026.
#
# If a host is unreachable, the playbook fails before any step that would break that host's TLS connections. If a run is
# interrupted, run the same command again to resume. --check changes nothing.
# The options are in roles/ca_rotation/meta/argument_specs.yml; docs/guides/pki.md describes the inventory.
# For a rotation without hosts, see docs/guides/pki.md#kubernetes.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._check_selection:
        playbook: rotate_root_ca
        allow_tags: true
        any_host_in: [localhost]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

- name: Step 1 - Check the options
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars: &controller
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  module_defaults: &connection
    group/custodes.security_dr.vault: "{{ ca_rotation_vault | default({}) | custodes.security_dr._operator_path | custodes.security_dr.controller_connection }}"
  tasks:
    - name: Check the root names and the endpoints
      ansible.builtin.import_role:
        name: custodes.security_dr.ca_rotation
        tasks_from: preflight

- name: Check the hosts before the new root is created
  hosts: ca_rotation_clients
  strategy: ansible.builtin.linear
  become: true
  gather_facts: true
  any_errors_fatal: true
  tasks:
    - name: Check that the trust_store role can verify the roots
      ansible.builtin.import_role:
        name: custodes.security_dr.ca_rotation
        tasks_from: require_openssl
      when: ca_rotation_trust_role == 'custodes.security_dr.trust_store'

- name: Step 2 - Prepare the new root, and publish both roots in Kubernetes
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars: *controller
  module_defaults: *connection
  tasks:
    - name: Create the new root, and read both roots
      ansible.builtin.import_role:
        name: custodes.security_dr.ca_rotation
        tasks_from: prepare

    - name: Add both roots to the ConfigMaps in Kubernetes
      ansible.builtin.import_role:
        name: custodes.security_dr.ca_rotation
        tasks_from: publish
      when: ca_rotation_configmaps | length > 0 and __ca_rotation_pem.new | length > 0

- name: Step 3 - Trust both roots on every host
  hosts: ca_rotation_clients
  strategy: ansible.builtin.linear
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Add both roots to the trust store
      ansible.builtin.import_role:
        name: custodes.security_dr.ca_rotation
        tasks_from: trust
      vars:
        __ca_rotation_desired_roots:
          - {name: "{{ ca_rotation_old }}", content: "{{ hostvars['localhost'].__ca_rotation_pem.old }}", state: present}
          - {name: "{{ ca_rotation_new }}", content: "{{ hostvars['localhost'].__ca_rotation_pem.new }}", state: present}

- name: Step 4 - Verify on every host that it trusts both roots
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
        __ca_rotation_required_files: [old.pem, new.pem]
      when: not ansible_check_mode

- name: Step 5 - Sign with the new root
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars: *controller
  module_defaults: *connection
  tasks:
    - name: Activate the new root if every host trusts it
      ansible.builtin.import_role:
        name: custodes.security_dr.ca_rotation
        tasks_from: activate
      when: not ansible_check_mode

- name: Step 6 - Reissue the host certificates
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

- name: Step 7 - Reissue the certificates in Kubernetes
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

- name: Step 8 - Verify that every server uses the new root and that no client rejects a server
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

- name: Step 9 - Retire the old root if ca_rotation_retire is set to its name
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars: *controller
  module_defaults: *connection
  tasks:
    - name: Retire the old root
      ansible.builtin.import_role:
        name: custodes.security_dr.ca_rotation
        tasks_from: retire
      when: not ansible_check_mode

- name: Step 10 - Remove the old root from every host
  hosts: ca_rotation_removal
  strategy: ansible.builtin.linear
  become: true
  gather_facts: true
  any_errors_fatal: true
  tasks:
    - name: Remove the old root from the trust store
      ansible.builtin.import_role:
        name: custodes.security_dr.ca_rotation
        tasks_from: remove_root

    - name: Fetch and verify the updated trust store
      ansible.builtin.import_role:
        name: custodes.security_dr.ca_rotation
        tasks_from: verify_trust
      vars:
        __ca_rotation_required_files: [new.pem]

- name: Step 11 - Verify again that no client rejects a server
  hosts: localhost
  strategy: ansible.builtin.linear
  connection: local
  gather_facts: false
  vars: *controller
  module_defaults: *connection
  tasks:
    - name: Check the certificates of all servers once more
      ansible.builtin.import_role:
        name: custodes.security_dr.ca_rotation
        tasks_from: scan_endpoints
      when: not ansible_check_mode and ca_rotation_retire | length > 0

- name: Repeat the warnings about the variables
  ansible.builtin.import_playbook: plays/_repeat_warnings.yml
