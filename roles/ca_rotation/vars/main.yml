---
__ca_rotation_directory: "{{ ca_rotation_directory | custodes.security_dr.controller_path }}"
# Resolve relative paths against the operator's working directory. A lookup would search the role's directories instead.
__ca_rotation_old_path: "{{ ca_rotation_old_file | custodes.security_dr.controller_path }}"
__ca_rotation_new_path: "{{ ca_rotation_new_file | custodes.security_dr.controller_path }}"
# Names of the issuers in Vault, for messages.
__ca_rotation_issuer_names: >-
  {{ __ca_rotation_issuers.issuers | map(attribute='name') | zip(__ca_rotation_issuers.issuers | map(attribute='id')) | map('select')
  | map('first') | join(', ') }}
# True if the operator confirmed the retirement, and the old root is either revoked in Vault or unused by all reachable servers.
__ca_rotation_retiring: >-
  {{ ca_rotation_retire | length > 0
  and (hostvars['localhost'].__ca_rotation_initial_scan.certificates | selectattr('serial', 'defined') | rejectattr('valid') | length == 0
  or hostvars['localhost'].__ca_rotation_old_issuer | default([]) | selectattr('state', 'eq', 'retired') | length > 0) }}
# If the old root is being removed or has expired, the role does not add it to more hosts or verify that hosts trust it.
__ca_rotation_skip_old: "{{ __ca_rotation_retiring or hostvars['localhost'].__ca_rotation_old_expired }}"
__ca_rotation_base64_values: >-
  {{ hostvars['localhost'].__ca_rotation_pem.values()
  | map('regex_replace', '(?s)^.*-----BEGIN CERTIFICATE-----|-----END CERTIFICATE-----.*$', '') | map('split') | map('join') }}
__ca_rotation_base64: "{{ dict(hostvars['localhost'].__ca_rotation_pem | zip(__ca_rotation_base64_values)) }}"
__ca_rotation_bundle_text: "{{ __ca_rotation_initial_bundle.files | default([]) | map(attribute='content') | map('b64decode') | join | split | join }}"
__ca_rotation_has_old: "{{ __ca_rotation_base64.old is defined and __ca_rotation_base64.old in __ca_rotation_bundle_text }}"
__ca_rotation_has_new: "{{ __ca_rotation_base64.new in __ca_rotation_bundle_text }}"
__ca_rotation_excluded_names: "{{ [ca_rotation_old] if __ca_rotation_skip_old and not __ca_rotation_has_old else [] }}"
# This file records which root issued a host's new certificates. The endpoint scan cannot replace the file, because a host
# may have certificates that no endpoint presents.
__ca_rotation_state_file: "{{ __ca_rotation_directory }}/{{ inventory_hostname }}.reissued"
__ca_rotation_needs_reissue: >-
  {{ hostvars['localhost'].__ca_rotation_initial_scan.problems | length > 0 or __ca_rotation_state_file is not ansible.builtin.file
  or lookup('ansible.builtin.file', __ca_rotation_state_file) | trim != hostvars['localhost'].__ca_rotation_fingerprints.new }}
# One bundle is sufficient for all hosts with identical trust stores.
__ca_rotation_bundles: >-
  {{ __ca_rotation_clients | map('extract', hostvars) | selectattr('__ca_rotation_fetched_bundle', 'defined')
  | map(attribute='__ca_rotation_fetched_bundle') | groupby('checksum') | map('last') | map('first') | map(attribute='dest') | list }}
__ca_rotation_unverified_hosts: >-
  {{ __ca_rotation_clients | reject('in', __ca_rotation_clients | map('extract', hostvars)
  | selectattr('__ca_rotation_trust_check', 'defined') | selectattr('__ca_rotation_trust_check.problems', 'defined')
  | selectattr('__ca_rotation_trust_check.problems', 'eq', []) | map(attribute='inventory_hostname')) | list }}
# The operator's other roots stay in the list, because a bundle contains exactly the listed roots.
__ca_rotation_other_roots: >-
  {{ hostvars[inventory_hostname].trust_store_roots | default([]) | rejectattr('name', 'in', __ca_rotation_root_names)
  | list }}
# In check mode, Vault does not create the new root.
__ca_rotation_new_exists: "{{ hostvars['localhost'].__ca_rotation_pem.new | length > 0 }}"
__ca_rotation_recovering: "{{ 'old' not in hostvars['localhost'].__ca_rotation_pem }}"
# A recovery does not manage the old root, even if the inventory still sets ca_rotation_old.
__ca_rotation_root_names: "{{ [ca_rotation_new] if __ca_rotation_recovering else [ca_rotation_old, ca_rotation_new] }}"
# The group does not exist if only pods trust the root.
__ca_rotation_clients: "{{ groups['ca_rotation_clients'] | default([]) }}"
__ca_rotation_old_root: {name: "{{ ca_rotation_old }}", content: "{{ __ca_rotation_pem.old }}"}
__ca_rotation_new_root: {name: "{{ ca_rotation_new }}", content: "{{ __ca_rotation_pem.new }}"}
__ca_rotation_publishes_old: "{{ 'old' in __ca_rotation_pem and not __ca_rotation_skip_old }}"
__ca_rotation_configmap_check: {roots: ["{{ __ca_rotation_new_root }}"], publish: false}
