---
- name: Reissue the certificates unless the new root already issued them
  when: __ca_rotation_needs_reissue
  block:
    - name: Run the operator's tasks to renew the certificates
      ansible.builtin.include_tasks: "{{ ca_rotation_reissue_tasks | custodes.security_dr._operator_path('tasks') }}"
      when: ca_rotation_reissue_tasks | length > 0

    - name: Restart the services that use the certificates
      ansible.builtin.systemd_service:
        name: "{{ item }}"
        state: restarted
      loop: "{{ ca_rotation_reissue_services }}"

    - name: Record that the certificates were reissued
      ansible.builtin.include_tasks: record_reissue.yml

# The probes cannot cover every way in which hosts get certificates. After the last batch, the playbook checks all servers.
- name: Stop before the next batch if clients reject a reissued certificate
  when:
    - hostvars['localhost'].__ca_rotation_initial_scan.problems | length > 0
    - inventory_hostname == ansible_play_batch | last and inventory_hostname != ansible_play_hosts_all | last
  block:
    - name: Verify the servers against this host's trust store
      custodes.security_dr.tls_endpoint_info:
        endpoints: "{{ ca_rotation_endpoints }}"
        ca_cert: "{{ __ca_rotation_fetched_bundle.dest }}"
      delegate_to: localhost
      become: false
      register: __ca_rotation_batch_scan
      vars:
        ansible_python_interpreter: "{{ ansible_playbook_python }}"

    - name: Fail if a reissued certificate is invalid
      ansible.builtin.fail:
        msg: >-
          Clients reject these reissued certificates: {{ __ca_rotation_rejected | map(attribute='name') | join(', ') }}.
          {{ __ca_rotation_rejected | map(attribute='reason') | unique | join(' ') }} The remaining hosts keep their certificates. Check which root the CA signs
          with, and which chain the renewal installs. Then run the playbook again.
      vars:
        __ca_rotation_known: "{{ hostvars['localhost'].__ca_rotation_initial_scan.certificates | map(attribute='fingerprint_sha256', default='') }}"
        __ca_rotation_rejected: >-
          {{ __ca_rotation_batch_scan.certificates | rejectattr('valid') | selectattr('fingerprint_sha256', 'defined')
          | rejectattr('fingerprint_sha256', 'in', __ca_rotation_known) }}
      when: __ca_rotation_rejected | length > 0
