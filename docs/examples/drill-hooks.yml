---
# Open an incident when a drill starts, and close it when the drill ends. Add these variables to drill.yml, and select a service.
# The requests follow the vendors' documentation. They are not tested against the live services.
dr_drill_hooks: "{{ incident_io_hooks }}"

# incident.io, with an HTTP alert source
incident_io_hooks:
  start:
    url: "https://api.incident.io/v2/alert_events/http/SOURCE-ID"
    headers: {Authorization: "Bearer {{ incident_io_token }}"}
    body: {title: Disaster recovery drill, status: firing, deduplication_key: "dr-drill-{{ dr_drill_environment }}"}
  end:
    url: "https://api.incident.io/v2/alert_events/http/SOURCE-ID"
    headers: {Authorization: "Bearer {{ incident_io_token }}"}
    body: {title: Disaster recovery drill, status: resolved, deduplication_key: "dr-drill-{{ dr_drill_environment }}"}

# FireHydrant, with a generic webhook from Signals, Sources
firehydrant_hooks:
  start:
    url: "{{ firehydrant_signals_url }}"
    body: {summary: Disaster recovery drill, status: OPEN, idempotency_key: "dr-drill-{{ dr_drill_environment }}"}
  end:
    url: "{{ firehydrant_signals_url }}"
    body: {summary: Disaster recovery drill, status: CLOSED, idempotency_key: "dr-drill-{{ dr_drill_environment }}"}
