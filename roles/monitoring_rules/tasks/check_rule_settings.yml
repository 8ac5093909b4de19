---
- name: Fail if the rules would contain a secret
  ansible.builtin.fail:
    msg: >-
      Cannot write the rules: {{ __monitoring_rules_rule_secrets | join(', ') }} contains a secret, which every user could read in the rule files and in
      each alert. Nothing was changed. Remove the secret. If a receiver needs it, set it in Alertmanager.
  vars:
    # Annotations are prose, and alerts about Vault mention tokens and secrets. Only these forms are certain.
    __monitoring_rules_secret_pattern: >-
      ://[^/\s"]*:[^/\s"]*@|[?&]\w*token=|(\b|\\[nt])(hv[sbr]\.[\w-]{20}|[sr]\.(?=\w*[A-Z])[^\W_]{24}|b\.AAAA)|PRIVATE KEY-----
    __monitoring_rules_rule_secrets: >-
      {{ __monitoring_rules_rule_settings | zip(__monitoring_rules_rule_settings.values() | map('to_json'))
      | selectattr(1, 'search', __monitoring_rules_secret_pattern) | map('first') | list }}
  when: __monitoring_rules_rule_secrets | length > 0
