---
# Assess the monitoring from the first host of the play, which needs promtool but not root.
# With __assess_monitoring_optional, an assessment that cannot run is only a warning.
- name: Predict who is paged for each failure
  custodes.security_dr._monitoring_assessment:
    settings:
      is_optional: "{{ __assess_monitoring_optional | default(false) }}"
      has_prometheus: "{{ __assess_monitoring_has_prometheus | default(true) }}"
  run_once: true # noqa: run-once[task]
