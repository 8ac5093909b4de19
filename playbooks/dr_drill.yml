---
# Run the quarterly disaster recovery drill: stop services, check that the remaining services keep working, measure the
# recovery, and record the result.
#
#   cd vault-kit && ansible-playbook dr-drill.yml
#   ansible-playbook -i inventory.yml -i ../inventory dr-drill.yml -e dr_drill_mode=rehearsal    # writes drill.yml
#   ansible-playbook -i inventory.yml -i ../inventory dr-drill.yml -e @drill.yml \
#     -e dr_drill_confirm=production --tags logs,alerting \
#     -e '{"dr_drill_window": {"begin": "2026-11-27T20:00Z", "end": "2026-11-27T22:00Z"}}'
#
# Each configured part runs. Except through the kit's dr-drill.yml, the default mode is a rehearsal, which only checks that a drill is possible.
# The drill has six parts, and an optional seventh that moves the production Vault to the second site and back (--tags failover).
# If one part fails, the other parts still run. At the end of each part, the drill rolls its
# fault back. If the controller fails, a rollback timer on the host does that. If a real alert fires, the drill
# rolls its fault back immediately and aborts.
# Variables: roles/dr_drill/meta/argument_specs.yml and docs/guides/drills.md. Weekly rehearsal: schedule_dr_drill.yml.

- name: Check that --limit includes all required hosts
  hosts: all:localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tasks:
    - name: Check the hosts, the tags and the variables
      custodes.security_dr._call:
        on_controller: inputs.selection.check
        playbook: dr_drill
        allow_tags: true
        any_host_in: [localhost]
      delegate_to: localhost
      run_once: true # noqa: run-once[task]
      register: __custodes_start
      tags: always

    - name: Find the login of the monitoring
      ansible.builtin.import_tasks: tasks/read_monitoring_login.yml
      run_once: true # noqa: run-once[task]
      tags: always

    # The drill reads this result through hostvars, where the result of an empty loop causes a deprecation warning.
    - name: Forget the search if no host has that login
      ansible.builtin.set_fact:
        __monitoring_login_hosts: {}
      when: __monitoring_login_hosts.results | default(none) == []
      tags: always

- name: Look at what is installed on the hosts
  hosts: all
  strategy: ansible.builtin.linear
  gather_facts: false
  become: true
  tags: always
  tasks:
    # A host that does not answer is named later, and fails only the parts that need it.
    - name: Search the host for the parts of the drill
      ansible.builtin.import_role:
        name: custodes.security_dr.dr_drill
        tasks_from: survey

- name: Start the disaster recovery drill
  hosts: localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tags: always
  tasks:
    - name: Preflight - check that the drill may start
      ansible.builtin.import_role:
        name: custodes.security_dr.dr_drill
        tasks_from: preflight

# A refused store or a missing sandbox fails the Vault part, so that the record has the reason.
- name: Prepare the Vault part
  hosts: "{{ hostvars.localhost.__dr_drill_checked.vault_hosts | default('!all') | custodes.security_dr._call('inputs.hosts.patterns') }}"
  strategy: ansible.builtin.linear
  gather_facts: false
  tags: always
  tasks:
    - name: Inspect the kit, the sites and the backup agents, as assess_vault does
      ansible.builtin.import_tasks: tasks/inspect_kit_and_sites.yml

    - name: Choose the place of the sandbox
      ansible.builtin.import_tasks: tasks/choose_sandbox.yml
      vars:
        __choose_sandbox_is_optional: true
      when: not hostvars.localhost.__dr_drill_checked.has_dr_cluster

- name: Run the disaster recovery drill
  hosts: localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  # Tags select the drill parts (see drill/settings.py). All other tasks must run regardless of the tags.
  tags: always
  # If a host is unreachable, only the current drill part fails. The playbook must still roll back the fault and write the record.
  ignore_unreachable: true
  tasks:
    - name: Part 1 - Vault - restore the newest snapshot on one isolated node, or into the DR cluster
      ansible.builtin.include_role: &part
        name: custodes.security_dr.dr_drill
        tasks_from: part
      vars: {dr_drill_part: vault}
      when: dr_drill_part in __dr_drill_checked.scope and not __dr_drill_part_finish.abort_reason | default('')
      tags: vault

    - name: Part 2 - Logs - take the primary backend away, and find a line from every host in the secondary backend
      ansible.builtin.include_role: *part
      vars: {dr_drill_part: logs}
      when: dr_drill_part in __dr_drill_checked.scope and not __dr_drill_part_finish.abort_reason | default('')
      tags: logs

    - name: Part 3 - Certificates - take the CA away, bring it back, and renew the certificates
      ansible.builtin.include_role: *part
      vars: {dr_drill_part: certificates}
      when: dr_drill_part in __dr_drill_checked.scope and not __dr_drill_part_finish.abort_reason | default('')
      tags: certificates

    - name: Part 4 - Alerting - send DR_DRILL_TEST, and wait until it reaches the receiver
      ansible.builtin.include_role: *part
      vars: {dr_drill_part: alerting}
      when: dr_drill_part in __dr_drill_checked.scope and not __dr_drill_part_finish.abort_reason | default('')
      tags: alerting

    - name: Part 5 - Host detection - disconnect the hosts from their log store, and simulate an intruder
      ansible.builtin.include_role: *part
      vars: {dr_drill_part: host_detection}
      when: dr_drill_part in __dr_drill_checked.scope and not __dr_drill_part_finish.abort_reason | default('')
      tags: host_detection

    - name: Part 6 - Monitoring - take the primary Prometheus server away, and wait for the alert from the secondary server
      ansible.builtin.include_role: *part
      vars: {dr_drill_part: monitoring}
      when: dr_drill_part in __dr_drill_checked.scope and not __dr_drill_part_finish.abort_reason | default('')
      tags: monitoring

# The failover works on the hosts of both sites simultaneously. Without that part, this play has no hosts.
- name: Drill the failover
  hosts: "{{ hostvars.localhost.__dr_drill_checked.failover_hosts | default('!all') | custodes.security_dr._call('inputs.hosts.patterns') }}"
  strategy: ansible.builtin.linear
  gather_facts: false
  tags: always
  ignore_unreachable: true
  tasks:
    - name: Part 7 - Failover - move Vault to the second site and back
      ansible.builtin.include_role: *part
      vars: {dr_drill_part: failover}
      when: not hostvars.localhost.__dr_drill_part_finish.abort_reason | default('')
      tags: failover

- name: Finish the disaster recovery drill
  hosts: localhost
  strategy: ansible.builtin.linear
  gather_facts: false
  tags: always
  tasks:
    - name: Write the record and the report
      ansible.builtin.import_role:
        name: custodes.security_dr.dr_drill
        tasks_from: finish

- name: Report the open points and the notes
  ansible.builtin.import_playbook: plays/_end_job.yml
