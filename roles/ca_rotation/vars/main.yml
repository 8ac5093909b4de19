---
__ca_rotation_files: "{{ ca_rotation_directory | custodes.security_dr.controller_path }}"
# Relative paths refer to the current directory of the operator. A lookup would search in the role.
__ca_rotation_old_path: "{{ ca_rotation_old_file | custodes.security_dr.controller_path }}"
__ca_rotation_new_path: "{{ ca_rotation_new_file | custodes.security_dr.controller_path }}"
# Names of the issuers in Vault, for messages.
__ca_rotation_issuer_names: >-
  {{ __ca_rotation_issuers.issuers | map(attribute='name') | zip(__ca_rotation_issuers.issuers | map(attribute='id')) | map('select')
  | map('first') | join(', ') }}
# True if the operator typed the name of the old root, and no reachable server uses it or Vault has revoked it.
__ca_rotation_retiring: >-
  {{ ca_rotation_retire | length > 0
  and (hostvars['localhost'].__ca_rotation_survey.certificates | selectattr('serial', 'defined') | rejectattr('good') | length == 0
  or hostvars['localhost'].__ca_rotation_old_issuer | default([]) | selectattr('state', 'eq', 'retired') | length > 0) }}
# An old root that is being removed or has expired is neither added to more hosts nor verified.
__ca_rotation_skip_old: "{{ __ca_rotation_retiring or hostvars['localhost'].__ca_rotation_old_expired }}"
__ca_rotation_bodies: >-
  {{ hostvars['localhost'].__ca_rotation_pem.values()
  | map('regex_replace', '(?s)^.*-----BEGIN CERTIFICATE-----|-----END CERTIFICATE-----.*$', '') | map('split') | map('join') }}
__ca_rotation_body: "{{ dict(hostvars['localhost'].__ca_rotation_pem | zip(__ca_rotation_bodies)) }}"
__ca_rotation_has: >-
  {{ lookup('ansible.builtin.file', __ca_rotation_before.dest) | split | join if __ca_rotation_before.checksum is defined else '' }}
__ca_rotation_has_old: "{{ __ca_rotation_body.old is defined and __ca_rotation_body.old in __ca_rotation_has }}"
__ca_rotation_has_new: "{{ __ca_rotation_body.new in __ca_rotation_has }}"
__ca_rotation_left_out: "{{ [ca_rotation_old] if __ca_rotation_skip_old and not __ca_rotation_has_old else [] }}"
# Records the root under which a host's certificates were reissued. The endpoint scan is not sufficient: a host may have
# certificates without an endpoint.
__ca_rotation_state_file: "{{ __ca_rotation_files }}/{{ inventory_hostname }}.reissued"
__ca_rotation_due: >-
  {{ hostvars['localhost'].__ca_rotation_survey.problems | length > 0 or __ca_rotation_state_file is not ansible.builtin.file
  or lookup('ansible.builtin.file', __ca_rotation_state_file) | trim != hostvars['localhost'].__ca_rotation_roots.new }}
# One bundle is sufficient for all hosts with identical trust stores.
__ca_rotation_bundles: >-
  {{ groups['ca_rotation_clients'] | map('extract', hostvars) | selectattr('__ca_rotation_read', 'defined')
  | map(attribute='__ca_rotation_read') | groupby('checksum') | map('last') | map('first') | map(attribute='dest') | list }}
__ca_rotation_unverified: >-
  {{ groups['ca_rotation_clients'] | reject('in', groups['ca_rotation_clients'] | map('extract', hostvars)
  | selectattr('__ca_rotation_proof', 'defined') | selectattr('__ca_rotation_proof.problems', 'defined')
  | selectattr('__ca_rotation_proof.problems', 'eq', []) | map(attribute='inventory_hostname')) | list }}
# The operator's other roots stay in the list, because a bundle contains exactly the listed roots.
__ca_rotation_others: >-
  {{ hostvars[inventory_hostname].trust_store_roots | default([]) | rejectattr('name', 'in', [ca_rotation_old, ca_rotation_new])
  | list }}
