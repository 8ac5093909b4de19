---
- name: Add a plugin directory
  hosts: vault
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    # The running nodes do not need the setting, so this changes only the files that the role has written.
    - name: Add a file in place of a plugin
      ansible.builtin.raw: |
        mkdir -p /usr/local/lib/vault-plugins && echo plugin > /usr/local/lib/vault-plugins/example
        echo 'plugin_directory = "/usr/local/lib/vault-plugins"' >> /etc/vault.d/vault.hcl
        sed -i 's|extra_config": ""|extra_config": "plugin_directory = \\"/usr/local/lib/vault-plugins\\""|' /etc/custodes/vault-server.json
      changed_when: true

- name: Create an age key
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Generate the private and the public key
      ansible.builtin.command:
        argv: ["{{ ansible_playbook_python }}", -c, "import pyrage; print(key := pyrage.x25519.Identity.generate(), key.to_public())"]
      changed_when: false
      register: age

- name: Save the configuration
  ansible.builtin.import_playbook: ../../../playbooks/back_up_configuration.yml
  vars:
    vault_recovery_store: "{{ lab_bucket_store | combine({'log_key': '11' * 32}) }}"
    configuration_age_recipients: "{{ hostvars['localhost'].age.stdout.split()[1:] }}"

- name: Destroy the cluster
  hosts: vault
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Remove Vault with its data, configuration, certificates and plugins
      ansible.builtin.raw: |
        systemctl disable --now vault && userdel vault &&
          rm -r /opt/vault /etc/vault.d /etc/custodes /usr/local/bin/vault /usr/local/lib/vault-* /etc/systemd/system/vault.service &&
          rm -r /etc/vault-environment && rm -rf /var/log/vault
      changed_when: true

    - name: Give the blank host a drop-in of the operator
      ansible.builtin.raw: |
        mkdir -p /etc/systemd/system/vault.service.d && printf '[Service]\nNice=3\n' > /etc/systemd/system/vault.service.d/local.conf
      changed_when: true

# The second inventory has only the hosts, and none of the variables of vault_server.
- name: Rebuild the cluster from its store
  hosts: localhost
  gather_facts: false
  any_errors_fatal: true
  environment:
    ANSIBLE_FORCE_COLOR: "false"
  vars:
    command:
      - "{{ ansible_playbook_python | dirname }}/ansible-playbook"
      - --inventory={{ ansible_inventory_sources | select('search', 'inventory.json') | first }}
      - --extra-vars=@{{ lab_directory }}/rebuild.json
      - "{{ playbook_dir }}/../../../playbooks/rebuild_vault.yml"
    keys: !unsafe >-
      {"vault_server_tls_key": "{{ lab_key_file }}", "vault_server_environment": "{{ lab_aws }}",
      "vault_server_node_id": "new-{{ inventory_hostname }}"}
  tasks:
    - name: Write the operator's variables
      ansible.builtin.copy:
        content: "{{ variables | to_json }}"
        dest: "{{ lab_directory }}/rebuild.json"
        mode: "0600"
      vars:
        variables:
          vault_recovery_store: "{{ lab_bucket_store | combine({'log_key': '11' * 32}) }}"
          vault_recovery_age_identity: "{{ age.stdout.split()[0] }}"
          vault_recovery_directory: "{{ lab_directory }}/recovery"
          vault_key_shares: "{{ (lookup('ansible.builtin.file', lab_directory ~ '/init.json') | from_json).recovery_keys_b64 }}"
          vault_recovery_nodes: "{{ groups['vault'] | reverse | map('extract', hostvars, 'vault_api_addr') | list }}"
          vault_recovery_canaries: [secret/dr/canary]
          vault_recovery_method: write

    - name: Verify that check mode names the missing keys
      ansible.builtin.command:
        argv: "{{ command + ['--check'] }}"
      changed_when: false
      register: listed
      failed_when: listed.rc != 0 or 'vault_server_tls_key' not in listed.stdout or 'AWS_SECRET_ACCESS_KEY' not in listed.stdout

    - name: Run the playbook with the keys
      ansible.builtin.command:
        argv: "{{ command + ['--extra-vars', keys] }}"
      changed_when: true
      register: rebuilt

    - name: Verify that the result names the missing backups, and that no download remains
      ansible.builtin.assert:
        that:
          - "'THE NEW HOSTS HAVE NO BACKUP' in rebuilt.stdout"
          - (lab_directory ~ '/recovery/downloads') is not exists

- name: Verify the rebuilt servers
  hosts: vault
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Check the plugin and its setting
      ansible.builtin.raw: grep -x plugin /usr/local/lib/vault-plugins/example && grep plugin_directory /etc/vault.d/vault.hcl
      changed_when: false

    - name: Check the node ID and the drop-in
      ansible.builtin.raw: grep 'node_id.*"new-{{ inventory_hostname }}"' /etc/vault.d/vault.hcl && systemctl show vault | grep -x Nice=3
      changed_when: false

- name: Verify the recovered data
  hosts: localhost
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Read the canary with a token from before the loss
      ansible.builtin.uri:
        url: "{{ hostvars[item].vault_api_addr }}/v1/secret/data/dr/canary"
        ca_path: "{{ lab_ca_file }}"
        headers:
          X-Vault-Token: "{{ (lookup('ansible.builtin.file', lab_directory ~ '/init.json') | from_json).root_token }}"
      loop: "{{ groups['vault'] }}"
      register: canary
      failed_when: canary.json.data.data.value | default('') != lab_kms_key_id

    # The playbook records these steps only if its commands have worked over SSH, with systemd.
    - name: Verify that the playbook wrote the data directory and needed no restart
      ansible.builtin.assert:
        that:
          - "'Write the data directories' in steps"
          - steps | select('match', 'Restart every node') | list | length == 0
      vars:
        record: "{{ q('ansible.builtin.fileglob', lab_directory ~ '/recovery/recovery-*.json') | sort | last }}"
        steps: "{{ (lookup('ansible.builtin.file', record) | from_json).steps | map(attribute='name') | list }}"
