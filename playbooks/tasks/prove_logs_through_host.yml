---
# A task has one connection, so the steps alternate between the host and log_pipeline_query_host.
- name: Log a marker line
  custodes.security_dr._call:
    on_controller: logs.proof.mark
  register: __log_proof

- name: Search for the marker line in every backend
  custodes.security_dr._call:
    on_controller: logs.proof.find
  delegate_to: "{{ __log_pipeline_query_host }}"
  become: false
  register: __log_proof

- name: Count the lines in the queue and in the local copy
  custodes.security_dr._call:
    on_controller: logs.proof.count
  register: __log_proof

- name: Read the lines of the period in every backend
  custodes.security_dr._call:
    on_controller: logs.proof.search
  delegate_to: "{{ __log_pipeline_query_host }}"
  become: false
  register: __log_proof

- name: Compare the lines with the local copy
  custodes.security_dr._call:
    on_controller: logs.proof.compare
  register: __log_proof
