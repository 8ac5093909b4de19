---
security_fixes:
  - Messages and drill records hide key shares, OpenBao tokens, and the arguments in a shell trace that a failed command prints.
  - alertmanager_config - warn that Alertmanager before 0.28 shows the secret URL of a webhook in its log, and before 0.26 also in its API.
  - vault_snapshot role - keep the configuration and the package list private while the role creates them, and hide tokens in the output of pip.
