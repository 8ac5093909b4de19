---
- name: Fail if the rules would contain a secret
  ansible.builtin.fail:
    msg: >-
      Cannot write the rules: {{ __monitoring_rules_rule_secrets | join(', ') }} contains a secret, which every user could read in the rule files and in
      each alert. Nothing was changed. Remove the secret. If a receiver needs it, set it in Alertmanager.
  vars:
    __monitoring_rules_rule_secrets: "{{ __monitoring_rules_rule_settings | custodes.security_dr.inline_secrets }}"
  when: __monitoring_rules_rule_secrets | length > 0
