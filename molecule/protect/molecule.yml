---
# The README's path, on a cluster that was installed by hand: see tests/lab/estate.py. Each command runs on a terminal,
# and build/molecule-protect/terminal.log shows its output. See molecule/default/molecule.yml for how to run a scenario.
prerun: false
dependency:
  enabled: false
driver:
  name: default
ansible:
  cfg:
    defaults:
      collections_path: ${MOLECULE_PROJECT_DIRECTORY}/.venv/collections
      action_plugins: ${MOLECULE_PROJECT_DIRECTORY}/tests/lab/actions
      interpreter_python: auto_silent
      localhost_warning: false
      callback_result_format: yaml
      # Poll interval in seconds. The default polls ten times as often and uses a whole CPU core while a task waits.
      internal_poll_interval: 0.01
    ssh_connection:
      pipelining: true
      # Compression is off because the hosts are local. No terminal is allocated, because the raw module would then return CRLF line endings.
      ssh_args: -o ControlMaster=auto -o ControlPersist=60s
      usetty: false
  env:
    PYTHONPATH: ${MOLECULE_PROJECT_DIRECTORY}/tests
  executor:
    args:
      ansible_playbook:
        - --inventory=${MOLECULE_SCENARIO_DIRECTORY}/inventory/hosts.yml
        - --inventory=${MOLECULE_PROJECT_DIRECTORY}/build/molecule-protect/inventory.json
  playbooks:
    create: ../default/create.yml
    converge: converge.yml
    verify: verify.yml
    destroy: ../default/destroy.yml
scenario:
  # In the long form, converge itself runs protect_vault with --check, and a second time.
  test_sequence: [destroy, create, converge, verify, destroy]
