---
# The integration tests have the other refusals, but they do not let the role write the main configuration of a running Prometheus.
- name: Deploy an invalid configuration
  hosts: mon-2
  gather_facts: false
  become: true
  tasks:
    - name: Read the process and the configuration before the refused deployment
      ansible.builtin.raw: &state pidof prometheus; find /etc/prometheus -type f -exec sha256sum {} + | sort
      changed_when: false
      register: __before

    - name: Deploy an invalid scrape interval, and record the error
      block:
        - name: Run the role
          ansible.builtin.include_role:
            name: custodes.security_dr.monitoring_rules
          vars:
            monitoring_rules_config: {global: {scrape_interval: often}}
      rescue:
        - name: Record the error
          ansible.builtin.set_fact:
            __error: "{{ ansible_failed_result | to_json }}"

    - name: Check that the error names the cause, and that process and configuration did not change
      ansible.builtin.raw: *state
      changed_when: false
      register: __after
      failed_when: __after.stdout != __before.stdout or 'not a valid duration' not in __error | default('')
