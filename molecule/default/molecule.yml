---
# `make molecule`, or with .venv activated: molecule test, converge, verify, login --host vault-1, destroy.
# tests/lab/molecule.py creates the hosts and writes the inventory.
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
      # In seconds. The default polls ten times as often and uses a whole CPU core while a task waits.
      internal_poll_interval: 0.01
    ssh_connection:
      pipelining: true
      # No compression, because the hosts are on this machine. No terminal, because the output of raw would have CR LF line ends.
      ssh_args: -o ControlMaster=auto -o ControlPersist=60s
      usetty: false
  env:
    PYTHONPATH: ${MOLECULE_PROJECT_DIRECTORY}/tests
  executor:
    args:
      ansible_playbook:
        - --inventory=${MOLECULE_SCENARIO_DIRECTORY}/inventory/hosts.yml
        - --inventory=${MOLECULE_PROJECT_DIRECTORY}/build/molecule-default/inventory.json
  playbooks:
    create: create.yml
    converge: converge.yml
    verify: verify.yml
    destroy: destroy.yml
scenario:
  test_sequence: [destroy, create, check, converge, idempotence, verify, destroy]
