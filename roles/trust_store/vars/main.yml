---
# This marker is created before a change and remains until the services are reloaded, even if the run is interrupted. A
# reboot removes the marker from /run, which is safe because it also restarts the services.
__trust_store_marker: /run/custodes-trust-store.reload
__trust_store_key: "{{ trust_store_configmap.key | default('ca.crt') }}"
__trust_store_namespace: "{{ trust_store_configmap.namespace | default('default') }}"
# Current content of the ConfigMap, or an empty string if there is no ConfigMap.
__trust_store_external_bundle: >-
  {{ ((__trust_store_configmap_info.resources | default([]) | first | default({})).data | default({}))[__trust_store_key] | default('') }}
