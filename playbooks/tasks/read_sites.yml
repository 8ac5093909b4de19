---
- name: Find the active site
  tags: always
  become: false
  block:
    # This needs neither root nor Python, and only one connection attempt.
    - name: Read the site record and the state of the server
      ansible.builtin.raw: >-
        unit=$(sed -n 's/.*"service": "\([^"]*\)".*/\1/p' /etc/custodes/site.json 2>/dev/null);
        echo "@server $(systemctl is-active -- $unit {{ __active_site_services | map('quote') | join(' ') }} 2>/dev/null | xargs)"
        "$(grep -qs 'role custodes.security_dr.vault_server' /etc/systemd/system/*.service && echo deployed)";
        if [ -e /etc/custodes/site.json ] || { [ -d /etc/custodes ] && [ ! -x /etc/custodes ]; }; then
        echo @record; cat /etc/custodes/site.json; fi; echo @end
      delegate_to: "{{ item }}"
      connection: ssh
      # The first host also asks the hosts that are not in this play, because they may have a newer record.
      loop: >-
        {{ __active_site_hosts | select('==', inventory_hostname) | list
        + (__active_site_hosts | reject('in', ansible_play_batch) | list if inventory_hostname == ansible_play_batch[0] else []) }}
      vars:
        __active_site_hosts: "{{ groups['vault'] | default([]) + groups['vault_site_b'] }}"
        __active_site_services: >-
          {{ ['vault', 'openbao', hostvars[item].vault_recovery_service | default(''), hostvars[item].vault_server_service | default('')] | select }}
        ansible_ssh_timeout: "{{ hostvars[item | default(inventory_hostname)].ansible_ssh_timeout | default(5) }}"
      register: __active_site_answers
      # A shared SSH connection to a host that has just failed does not time out.
      timeout: 20
      check_mode: false
      changed_when: false
      ignore_unreachable: true
      ignore_errors: true

    - name: Choose the newest site record
      custodes.security_dr._call:
        on_controller: protection.active_site.find
        answers: "{{ ansible_play_batch | map('extract', hostvars, '__active_site_answers') | map(attribute='results', default=[]) | flatten }}"
        site: "{{ vault_active_site | default(omit, true) }}"
        strict: "{{ __active_site_strict | default(false) }}"
        alone: "{{ __active_site_alone | default(false) }}"
      run_once: true # noqa: run-once[task]
      register: __active_site_found

    - name: Keep the active site for the next plays
      ansible.builtin.set_fact:
        __vault_sites: "{{ __active_site_found.sites }}"
      run_once: true # noqa: run-once[task]
      delegate_to: localhost
      delegate_facts: true
