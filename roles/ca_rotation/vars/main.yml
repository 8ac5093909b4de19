---
# The Rotation of pki/rotation/state.py.
__ca_rotation_state: "{{ hostvars['localhost'].__ca_rotation.rotation }}"
__ca_rotation_directory: "{{ __ca_rotation_state.settings.directory }}"
# The result of hosts.plan_trust for this host.
__ca_rotation_host: "{{ hostvars['localhost'].__ca_rotation.trust[inventory_hostname] }}"
# The operator's other roots stay in the list, because a bundle contains exactly the listed roots.
__ca_rotation_listed_roots: "{{ hostvars[inventory_hostname].trust_store_roots | default([]) }}"
__ca_rotation_other_roots: "{{ __ca_rotation_listed_roots | rejectattr('name', 'in', __ca_rotation_host.names) | list }}"

__ca_rotation_has_pods: "{{ ca_rotation_configmaps | length > 0 or ca_rotation_cert_manager | length > 0 }}"
# The roots of the ConfigMaps. A recovery does not manage the old root, even if the inventory still sets ca_rotation_old.
__ca_rotation_root_names: "{{ [ca_rotation_new] + ([] if __ca_rotation_state.is_recovery else [__ca_rotation_state.old_name]) }}"
__ca_rotation_pod_roots: "{{ __ca_rotation_listed_roots | rejectattr('name', 'in', __ca_rotation_root_names) | list }}"
__ca_rotation_old_root: {name: "{{ __ca_rotation_state.old_name }}", content: "{{ __ca_rotation_state.old_roots | first }}"}
__ca_rotation_new_root: {name: "{{ ca_rotation_new }}", content: "{{ __ca_rotation_state.new_root }}"}
__ca_rotation_configmap_check: {roots: ["{{ __ca_rotation_new_root }}"], publish: false}
