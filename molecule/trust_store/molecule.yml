---
# `make molecule`, or with .venv activated: molecule test, converge, verify, login --host app-1, destroy, each with
# --scenario-name=trust_store. tests/lab/molecule.py creates the hosts and their inventory.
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
      # Seconds. The default is ten times shorter and uses much CPU time while a task waits.
      internal_poll_interval: 0.01
    ssh_connection:
      pipelining: true
      # No compression, because the hosts are on this machine. With a terminal, the raw module would return lines with
      # CR LF.
      ssh_args: -o ControlMaster=auto -o ControlPersist=60s
      usetty: false
  env:
    PYTHONPATH: ${MOLECULE_PROJECT_DIRECTORY}/tests
  executor:
    args:
      ansible_playbook:
        - --inventory=${MOLECULE_SCENARIO_DIRECTORY}/inventory/hosts.yml
        - --inventory=${MOLECULE_PROJECT_DIRECTORY}/build/molecule-trust_store/inventory.json
  playbooks:
    create: ../default/create.yml
    prepare: prepare.yml
    converge: converge.yml
    verify: verify.yml
    destroy: ../default/destroy.yml
scenario:
  test_sequence: [destroy, create, prepare, check, converge, idempotence, verify, destroy]
