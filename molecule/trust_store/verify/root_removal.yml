---
- name: Serve only certificates from the new root
  hosts: apps
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Reissue the certificate, and restart the application
      ansible.builtin.include_tasks: ../tasks/serve_certificate.yml
      vars:
        serve_root: new

- name: Remove the old root
  hosts: apps
  gather_facts: false
  become: true
  vars:
    trust_store_roots: ["{{ root_old | combine({'state': 'absent'}) }}", "{{ root_new }}"]
    trust_store_endpoint_scan: "{{ endpoint_scan.certificates }}"
  tasks:
    - name: Find the root CA of every endpoint
      custodes.security_dr.tls_endpoint_info:
        endpoints:
          - {host: "{{ hostvars['app-1'].ansible_host }}", port: 8443}
          - {host: "{{ hostvars['app-1'].ansible_host }}", port: 8444}
        ca_cert: "{{ lab_directory }}/both.pem"
        required: true
      delegate_to: localhost
      become: false
      register: endpoint_scan

    - name: Remove the old root from the trust stores
      ansible.builtin.include_role:
        name: custodes.security_dr.trust_store

    - name: Check that no file or link of the old root is left
      ansible.builtin.raw: find /etc/ssl/certs $(ls -d /usr/local/share/ca-certificates /etc/pki/ca-trust 2>/dev/null) -name lab-old.*
      changed_when: false
      register: __leftover_files
      failed_when: __leftover_files.stdout | length > 0

    - name: Serve a certificate of the old root again, like an application that is missing from the scan
      ansible.builtin.include_tasks: ../tasks/serve_certificate.yml
      vars:
        serve_root: old

    - name: Check that clients accept only the certificate of the new root
      ansible.builtin.include_tasks: ../tasks/check_clients.yml
      vars:
        trusted_by_port: {8443: false, 8444: true}
