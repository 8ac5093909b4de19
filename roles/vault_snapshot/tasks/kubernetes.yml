---
# These tasks run on the controller. The CronJob runs the same snapshot code as the hosts.
- name: Fail if a store needs an image of your own
  ansible.builtin.fail:
    msg: >-
      Cannot write the CronJob: Google Cloud Storage, Azure and age need compiled packages. Nothing was written. Set
      vault_snapshot_kubernetes_image to an image with Python and the packages in the role's requirements.lock and optional.lock.
  when: not vault_snapshot_kubernetes_image and __vault_snapshot_needs_optional | bool

- name: Fail if the objective needs the Raft log
  ansible.builtin.fail:
    msg: >-
      Cannot write the CronJob: a vault_rpo below 2m needs the archive of the Raft log, and the agent cannot read the files of a pod.
      Nothing was written. Set vault_rpo to 2m or more.
  when: __vault_snapshot_plan.log_rpo is not none

- name: Fail if the ConfigMap would contain a secret
  ansible.builtin.fail:
    msg: >-
      Cannot write the CronJob: its ConfigMap would contain the secrets in {{ __vault_snapshot_inline_secrets | join(', ') }}.
      Nothing was written. Store each secret in the Kubernetes Secret that vault_snapshot_kubernetes_secret names. Then add
      the suffix _credential to the name of the option, and set the option to the key in that Secret, such as secret_id_credential: vault-secret-id.
  vars:
    __vault_snapshot_inline_secrets: >-
      {{ __vault_snapshot_kubernetes_config | custodes.security_dr.inline_secrets
      | union(['heartbeat.url'] if vault_snapshot_heartbeat is not mapping or 'url' in vault_snapshot_heartbeat else []) | sort }}
  when: __vault_snapshot_inline_secrets | length > 0

# YAML reads {url:SECRET}, and the end of an unquoted password with a comma, as a name without a value.
- name: Fail if an option has no value
  ansible.builtin.fail:
    msg: >-
      Cannot write the CronJob: an option in vault_snapshot_vault, vault_snapshot_destinations or vault_snapshot_heartbeat has no value, and its name
      may be a secret. Nothing was written. Put a space after each colon, quote each value that has a comma, and omit the options that you do not need.
  when: "[vault_snapshot_vault, vault_snapshot_destinations, vault_snapshot_heartbeat] | to_json is search('\": null')"

- name: Apply the recovery point objective to the CronJob
  ansible.builtin.import_tasks: objective.yml
  vars:
    __vault_snapshot_deployed_files: ["{{ vault_snapshot_kubernetes_manifest | custodes.security_dr.controller_path }}"]

- name: Create a temporary directory for the agent
  ansible.builtin.tempfile:
    state: directory
    prefix: custodes-
  register: __vault_snapshot_build_directory
  changed_when: false
  check_mode: false

- name: Build the agent and write the manifest
  block:
    - name: Build the agent
      custodes.security_dr.agent_install:
        path: "{{ __vault_snapshot_build_directory.path }}/custodes"
        interpreter: /usr/bin/python3
        snapshot_only: true
      changed_when: false
      check_mode: false
      diff: false

    - name: Read the built agent
      ansible.builtin.slurp:
        src: "{{ __vault_snapshot_build_directory.path }}/custodes"
      register: __vault_snapshot_archive

    - name: Write the CronJob and its resources
      ansible.builtin.template:
        src: cronjob.yml.j2
        dest: "{{ vault_snapshot_kubernetes_manifest | custodes.security_dr.controller_path }}"
        mode: "0644"
      register: __vault_snapshot_manifest
      # The previous manifest may contain secrets.
      diff: false
  always:
    - name: Remove the temporary directory
      ansible.builtin.file:
        path: "{{ __vault_snapshot_build_directory.path }}"
        state: absent
      changed_when: false
      check_mode: false
