---
- name: Stop one monitoring host, and let the first webhook fail
  hosts: mon-1
  gather_facts: false
  become: true
  tasks:
    - name: Make the first webhook fail
      lab_control:
        first: {status: 500}

    - name: Stop Prometheus and Alertmanager
      ansible.builtin.raw: systemctl stop prometheus prometheus-alertmanager
      changed_when: true

    - name: Remember the time of the outage
      ansible.builtin.set_fact:
        killed_at: "{{ now(utc=true).timestamp() }}"
