---
# The base of each molecule/NAME/molecule.yml. Molecule finds this path through galaxy.yml, so it also works without Git.
#
#   pip install -r tests/requirements.lock
#   molecule test -s NAME    # or converge, verify, destroy; LAB_EXTRA=1 selects the long form
#
# tests/lab/molecule.py creates the hosts and writes the inventory.
prerun: false
dependency:
  enabled: false
driver:
  name: default
ansible:
  cfg:
    defaults:
      # The step "create" links the checkout into this directory.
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
    PYTHONPATH: ${MOLECULE_PROJECT_DIRECTORY}/tests:${MOLECULE_PROJECT_DIRECTORY}/.venv/collections
  executor:
    args:
      ansible_playbook:
        - --inventory=${MOLECULE_SCENARIO_DIRECTORY}/inventory/hosts.yml
        - --inventory=${MOLECULE_PROJECT_DIRECTORY}/build/molecule-${MOLECULE_SCENARIO_NAME}/inventory.json
  playbooks:
    create: ../default/create.yml
    destroy: ../default/destroy.yml
scenario:
  test_sequence: [destroy, create, prepare, check, converge, idempotence, verify, destroy]
