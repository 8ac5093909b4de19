---
# The README's path, on a cluster that was installed by hand: see tests/lab/estate.py. Each command runs on a terminal,
# and build/molecule-protect/terminal.log shows its output.
# The shared settings are in extensions/molecule/config.yml.
ansible:
  env:
    # The hosts run Vault, even if this machine has OpenBao on PATH.
    LAB_SERVER: vault
scenario:
  name: protect
  # In the long form, converge itself runs protect_vault with --check, and a second time.
  test_sequence: [destroy, create, converge, verify, destroy]
