---
# One host controls the restarts and needs the results of all other hosts.
- name: Fail if the hosts of this play do not run each task together
  custodes.security_dr._call:
    on_controller: hosts.play.require_linear_strategy

- name: Fail if the role would make site B a cluster of its own
  ansible.builtin.fail:
    msg: "Cannot deploy a host of the group vault_site_b without a plan for both sites. Nothing was changed. Use the playbook deploy_vault."
  when: "'vault_site_b' in group_names and not __vault_server_site"

- name: Fail if a required option is missing
  ansible.builtin.assert:
    that:
      - __vault_server_api_addr is match('https://[^/]+:[0-9]+$')
      - inventory_hostname in __vault_server_hosts
      - vault_server_wait_timeout | custodes.security_dr._call('inputs.texts.duration', 'vault_server_wait_timeout') is number
      - vault_server_install_method != 'archive' or (vault_server_archive | length > 0 and vault_server_checksum is match('sha256:'))
      - vault_server_install_method != 'binary' or (vault_server_binary | length > 0 and vault_server_checksum | length > 0)
      - (vault_server_tls_cert | length > 0) == (vault_server_tls_key | length > 0)
      # YAML reads {NAME:SECRET} as a name, and systemd would log that invalid assignment.
      - vault_server_environment | reject('match', '\w+$') | list == []
      # The error about a missing file would show the key.
      - "'PRIVATE KEY-----' not in vault_server_tls_cert ~ vault_server_tls_key ~ vault_server_ca_cert"
      # Any other URL would be treated as a path, and the error would show its credentials.
      - "[__vault_server_archive, vault_server_kms_plugin.archive | default('')] | select('search', '://') | reject('match', 'https?://') | list == []"
    quiet: true
    fail_msg: >-
      Cannot deploy Vault: a required option is missing or invalid. Nothing was changed. Each host has to be in the
      group {{ __vault_server_group }} and needs vault_api_addr (https://HOST:PORT). The installation method 'archive' needs
      vault_server_archive and vault_server_checksum (sha256:…). The method 'binary' needs vault_server_binary and that checksum. Set both
      vault_server_tls_cert and vault_server_tls_key to paths, or set neither. vault_server_ca_cert is a path too.
      The URL of an archive must start with https:// or http://. A name in vault_server_environment has only letters, digits and underscores.

# Each node's configuration contains the addresses of all nodes. The role also queries all nodes before and after each
# restart.
- name: Fail if a node of the cluster has no address
  ansible.builtin.fail:
    msg: >-
      Cannot reach the whole cluster: {{ __vault_server_unknown | join(', ') }} in the group {{ __vault_server_group }}
      has no vault_api_addr with both https:// and a port (https://HOST:PORT). Nothing was changed. Set the address in the inventory. If
      vault_api_addr uses facts, gather the facts of the whole group first. The facts of some hosts may be missing if you use
      --limit or serial, or if gather_facts is disabled.
  vars:
    __vault_server_unknown: >-
      {{ __vault_server_hosts | zip(__vault_server_hosts | map('extract', hostvars) | map(attribute='vault_api_addr', default='')
      | map('custodes.security_dr._call', 'inputs.texts.server_address')) | rejectattr(1, 'match', 'https://[^/]+:[0-9]+$') | map('first') | list }}
  when: __vault_server_unknown | length > 0

- name: Fail if the seal options contain a secret
  ansible.builtin.assert:
    that: __vault_server_exposed_options | length == 0
    quiet: true
    fail_msg: >-
      Cannot write the seal stanza: vault_server_seal_options contains
      {{ __vault_server_exposed_options | join(', ') }}, which must stay secret.
      Nothing was changed. Put secrets into vault_server_environment (AWS_SECRET_ACCESS_KEY, AZURE_CLIENT_SECRET,
      VAULT_TOKEN for transit, …). The role writes these variables to a file that only root can read. For a static seal, refer to
      the variable with current_key: env://NAME.

- name: Fail if the product does not support the seal or its plugin
  ansible.builtin.assert:
    that:
      - vault_server_seal_type in __vault_server_traits.seals
      - >-
        not vault_server_kms_plugin or (vault_server_seal_type in __vault_server_traits.plugin_seals
        and vault_server_kms_plugin | sort == ['archive', 'checksum', 'command'] and vault_server_kms_plugin.checksum is match('sha256:[0-9a-f]{64}$'))
    quiet: true
    fail_msg: >-
      Cannot configure the {{ vault_server_seal_type }} seal for {{ __vault_server_traits.title }}. Nothing was changed. The static
      seal and vault_server_kms_plugin need vault_product: openbao. The plugin is only for cloud KMS seals, and needs the keys archive, checksum
      (sha256:…) and command.

- name: Read the existing configuration
  custodes.security_dr._call:
    on_host: services.safe_files.read_files
    paths: ["{{ __vault_server_config_file }}"]
    return_content: true
  register: __vault_server_old
  # Another tool may have written the seal key into the file, so the task uses no_log.
  no_log: true
  failed_when: false

- name: Fail if the existing configuration cannot be read
  ansible.builtin.fail:
    msg: "{{ __vault_server_old.msg | default('Cannot read ' ~ __vault_server_config_file ~ ': the module failed without a message.') }} Nothing was changed."
  when: __vault_server_old.files is not defined

- name: Fail if the existing or the additional configuration cannot be parsed
  ansible.builtin.fail:
    msg: "{{ __vault_server_old_settings.problem or __vault_server_extra_settings.problem }} Nothing was changed."
  when: __vault_server_old_settings.problem | length > 0 or __vault_server_extra_settings.problem | length > 0

- name: Fail if a node with data would lose its data directory, its node ID or its seal
  custodes.security_dr._call:
    on_host: vault.node.role_tasks.check_node
    service: "{{ vault_server_service }}"
    port: "{{ vault_server_listen_address | regex_search('[0-9]+$') }}"
    config_file: "{{ __vault_server_config_file }}"
    environment_file: "{{ __vault_server_environment_file }}"
    former_environment_file: "{{ __vault_server_former_environment_file }}"
    data_path: "{{ vault_server_data_path }}"
    node_id: "{{ vault_server_node_id | string }}"
    seal_types: >-
      {{ [vault_server_seal_type] + __vault_server_extra_settings.seal_types
      + vault_server_environment | dictsort | selectattr(0, 'in', ['VAULT_SEAL_TYPE', 'BAO_SEAL_TYPE']) | map('last') | select | list }}
    protects_seal: "{{ vault_server_protect_data | bool }}"
  register: __vault_server_checked

- name: Check whether the host has Raft data
  ansible.builtin.stat:
    path: "{{ vault_server_data_path }}/vault.db"
    get_checksum: false
  register: __vault_server_data
