---
# Each task on the hosts performs the request of the task before it. Pods, and survivors that already serve, need none.
- name: Stop the survivors
  ansible.builtin.import_tasks: on_hosts.yml

- name: Step 4 - Create a cluster of the survivors
  custodes.security_dr._call:
    on_controller: recovery.step.advance
    through: 4
    previous: "{{ vault_quorum_result | default({}) }}"
    answers: "{{ __vault_quorum_answers.results | default([]) }}"
  register: vault_quorum_result

- name: Copy the data of the survivors aside
  ansible.builtin.import_tasks: on_hosts.yml

- name: Check that every survivor has its copy
  custodes.security_dr._call:
    on_controller: recovery.step.advance
    through: 4
    previous: "{{ vault_quorum_result | default({}) }}"
    answers: "{{ __vault_quorum_answers.results | default([]) }}"
  register: vault_quorum_result

- name: Write peers.json
  ansible.builtin.import_tasks: on_hosts.yml

- name: Check that every survivor has peers.json
  custodes.security_dr._call:
    on_controller: recovery.step.advance
    through: 4
    previous: "{{ vault_quorum_result | default({}) }}"
    answers: "{{ __vault_quorum_answers.results | default([]) }}"
  register: vault_quorum_result

- name: Start the survivors
  ansible.builtin.import_tasks: on_hosts.yml
