---
- name: Kill the primary log store
  hosts: opensearch
  gather_facts: false
  become: true
  tasks:
    - name: Kill OpenSearch
      ansible.builtin.command: systemctl kill --signal=KILL log-store
      changed_when: true

- name: Verify that the secondary gets new lines immediately
  hosts: apps
  gather_facts: false
  become: true
  tasks:
    - name: Log a line
      custodes.security_dr._call:
        on_host: logs.tasks.write_marker
      register: __marker

    - name: Search for the line in the secondary
      custodes.security_dr._call:
        on_host: logs.tasks.find_marker
        marker: "{{ __marker.marker }}"
        since: "{{ __marker.time }}"
        backends: "{{ lab_backends[1:] }}"
        wait: 5
      delegate_to: localhost
      become: false
      register: __secondary

    - name: Check that the primary does not have the line
      custodes.security_dr._call:
        on_host: logs.tasks.find_marker
        marker: "{{ __marker.marker }}"
        backends: "{{ lab_backends[:1] }}"
        wait: 0
        required: false
      delegate_to: localhost
      become: false
      register: __primary
      failed_when: __primary.backends.primary.found

- name: Restore the primary log store
  hosts: opensearch
  gather_facts: false
  become: true
  tasks:
    - name: Continue the outage for 8 seconds
      ansible.builtin.pause:
        seconds: 8

    - name: Start OpenSearch
      ansible.builtin.systemd_service:
        name: log-store
        state: started

- name: Verify that the primary gets the missing line
  hosts: apps
  gather_facts: false
  become: true
  tasks:
    - name: Search for the line in the primary
      custodes.security_dr._call:
        on_host: logs.tasks.find_marker
        marker: "{{ __marker.marker }}"
        since: "{{ __marker.time }}"
        backends: "{{ lab_backends[:1] }}"
        wait: 300
      delegate_to: localhost
      become: false
      register: __recovered_primary

    - name: Show how long the delivery took
      ansible.builtin.debug:
        msg: "during the outage: {{ __secondary.summary }}; after the outage: {{ __recovered_primary.summary }}"
