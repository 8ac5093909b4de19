---
# Assess the monitoring from the first host of the play, which needs promtool but not root.
# Its report has the open points and the notes of the run. If it cannot run after a deployment, it adds an open point instead.
- name: Find the login of the monitoring
  ansible.builtin.import_tasks: read_monitoring_login.yml
  run_once: true # noqa: run-once[task]

- name: Predict who is paged for each failure
  custodes.security_dr._call:
    on_controller: monitoring.assessment.assess
    ends_deployment: "{{ __assess_monitoring_ends_deployment | default(false) }}"
  run_once: true # noqa: run-once[task]
