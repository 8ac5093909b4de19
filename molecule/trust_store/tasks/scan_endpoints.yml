---
- name: Find the root CA of every endpoint
  custodes.security_dr.tls_endpoint_info:
    endpoints:
      - {host: "{{ hostvars['app-1'].ansible_host }}", port: 8443}
      - {host: "{{ hostvars['app-1'].ansible_host }}", port: 8444}
      - {host: "{{ hostvars['app-2'].ansible_host }}", port: 8443}
      - {host: "{{ hostvars['app-2'].ansible_host }}", port: 8444}
    ca_cert: "{{ lab_directory }}/both.pem"
    required: true
  delegate_to: localhost
  become: false
  run_once: true
  register: endpoint_scan
