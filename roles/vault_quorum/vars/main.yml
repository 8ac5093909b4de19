---
__vault_quorum_directory: "{{ vault_quorum_directory | custodes.security_dr.controller_path }}"
__vault_quorum_in_pods: "{{ hostvars['localhost'].__vault_recovery_pods.pods is defined }}"
__vault_quorum_nodes: >-
  {{ __vault_quorum_pods.pods if __vault_quorum_in_pods else groups['vault'] | map('extract', hostvars) | map(attribute='__vault_quorum_node') | list }}
__vault_quorum_urls: "{{ __vault_quorum_nodes | items2dict(key_name='name', value_name='url') }}"
__vault_quorum_controller_plan: "{{ hostvars['localhost'].__vault_quorum_plan }}"
# Every run of the same recovery has the same timestamp, so that the data is copied only once.
__vault_quorum_timestamp: "{{ hostvars['localhost'].__vault_quorum_run.journal.started_at | regex_replace('[-:]|[.].*$', '') }}Z"
__vault_quorum_survivor_urls: "{{ __vault_quorum_plan.survivors | map('extract', __vault_quorum_urls) | list }}"
__vault_quorum_rejoin_urls: "{{ __vault_quorum_plan.to_rejoin | map('extract', __vault_quorum_urls) | list }}"
# Use the key shares from the prompt if the variable is not set.
__vault_quorum_key_shares: >-
  {{ vault_recovery_key_shares | default(__vault_recovery_prompt.user_input | default('') | split, true) }}
