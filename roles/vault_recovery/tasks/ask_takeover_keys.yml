---
- name: Check that the kit has the keys for the takeover, or ask for them
  custodes.security_dr._vault_takeover:
    step: ask
  run_once: true # noqa: run-once[task]
  no_log: true
  register: __vault_takeover_keys
