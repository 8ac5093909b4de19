---
# This marker is created before a change and remains until the services are reloaded, even if the run is interrupted. A
# reboot removes the marker from /run, which is safe because it also restarts the services.
__trust_store_marker: /run/custodes-trust-store.reload
__trust_store_key: "{{ trust_store_configmap.key | default('ca.crt') }}"
__trust_store_namespace: "{{ trust_store_configmap.namespace | default('default') }}"
__trust_store_services: "{{ trust_store_reload_services + trust_store_environment_services }}"
__trust_store_configmap: "{{ __trust_store_configmap_info.resources | default([]) | first | default({}) }}"
# Current content of the key, or an empty string if there is none. The module refuses binary data, which is in Base64.
__trust_store_external_bundle: >-
  {{ (__trust_store_configmap.binaryData | default({}) | combine(__trust_store_configmap.data | default({})))[__trust_store_key] | default('') }}
