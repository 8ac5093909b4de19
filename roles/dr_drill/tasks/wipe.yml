---
# No task on a host fails: the last task reads the nodes, and reports any data that is left.
- name: Delete the data of a drill from the DR cluster
  ignore_unreachable: true
  vars:
    __dr_drill_service: "{{ hostvars[item].vault_product | default('vault') | lower }}"
    # The units of the packages allow three starts in 60 seconds.
    __dr_drill_default_start: "systemctl reset-failed {{ __dr_drill_service }}; systemctl start {{ __dr_drill_service }}"
    __dr_drill_start: "{{ hostvars[item].vault_recovery_start_command | default(__dr_drill_default_start) }}"
    __dr_drill_stop: "{{ hostvars[item].vault_recovery_stop_command | default('systemctl stop ' ~ __dr_drill_service) }}"
    __dr_drill_data_path: "{{ hostvars[item].dr_drill_vault_data_path | default(dr_drill_vault_data_path) }}"
  block:
    - name: Start Vault on the DR cluster, because a killed or failed restore may have stopped Vault
      custodes.security_dr._call:
        on_controller: hosts.commands.run
        command: "{{ __dr_drill_start }}"
      delegate_to: "{{ item }}"
      become: true
      loop: "{{ dr_drill_vault_hosts }}"
      failed_when: false

    - name: Check that the data on the DR cluster belongs to a drill
      custodes.security_dr._call:
        on_controller: drill.parts.run_step
        arguments: "{{ __dr_drill_step_arguments }}"
        step: {code: IDENTIFY_DATA}
      register: __dr_drill_wipe

    - name: Check that Vault has its database open in dr_drill_vault_data_path
      custodes.security_dr._call:
        on_host: vault.recovery.node_tasks.read_peers
        path: "{{ __dr_drill_data_path }}"
      delegate_to: "{{ item }}"
      become: true
      loop: "{{ __dr_drill_wipe.hosts }}"
      register: __dr_drill_outcome
      failed_when: false

    - name: Select the hosts with an open database
      custodes.security_dr._call:
        on_controller: drill.parts.run_step
        arguments: "{{ __dr_drill_step_arguments }}"
        step: {code: FIND_DATABASES}
        outcome: "{{ __dr_drill_outcome }}"
      register: __dr_drill_wipe

    - name: Stop Vault on the DR cluster
      custodes.security_dr._call:
        on_controller: hosts.commands.run
        command: "{{ __dr_drill_stop }}"
      delegate_to: "{{ item }}"
      become: true
      loop: "{{ __dr_drill_wipe.hosts }}"
      failed_when: false

    - name: Delete the restored data after Vault has closed it
      custodes.security_dr._call:
        on_host: vault.recovery.node_tasks.remove_data
        path: "{{ __dr_drill_data_path }}"
      delegate_to: "{{ item }}"
      become: true
      loop: "{{ __dr_drill_wipe.hosts }}"
      register: __dr_drill_outcome
      failed_when: false

    - name: Start the empty DR cluster for the next drill
      custodes.security_dr._call:
        on_controller: hosts.commands.run
        command: "{{ __dr_drill_start }}"
      delegate_to: "{{ item }}"
      become: true
      loop: "{{ __dr_drill_wipe.hosts }}"
      failed_when: false

    - name: Check that the DR cluster is empty
      custodes.security_dr._call:
        on_controller: drill.parts.run_step
        arguments: "{{ __dr_drill_step_arguments }}"
        outcome: "{{ __dr_drill_outcome }}"
