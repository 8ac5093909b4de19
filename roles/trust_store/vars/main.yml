---
# This marker is created before a change and remains until the services are reloaded, even if the run is interrupted. A
# reboot removes the marker from /run, which is safe because it also restarts the services.
__trust_store_marker: /run/custodes-trust-store.reload
__trust_store_services: "{{ trust_store_reload_services + trust_store_environment_services }}"
