---
# The inventory as an operator would write it. The create playbook generates a second one, with the hosts and the lab_… variables.
all:
  vars:
    lab_extra: "{{ lookup('ansible.builtin.env', 'LAB_EXTRA') == '1' }}"
    lab_bucket_options:
      type: s3
      bucket: "{{ lab_bucket }}"
      prefix: prod
      region: "{{ lab_aws.AWS_REGION }}"
      endpoint_url: "{{ lab_aws.AWS_ENDPOINT_URL }}"
      addressing_style: path
      access_key: "{{ lab_aws.AWS_ACCESS_KEY_ID }}"
    lab_bucket_store: "{{ lab_bucket_options | combine({'secret_key': lab_aws.AWS_SECRET_ACCESS_KEY}) }}"
vault:
  vars:
    vault_server_install_method: binary
    vault_server_binary: "{{ lab_vault_program }}"
    vault_server_checksum: "{{ lab_checksums[lab_vault_program] }}"
    vault_server_binary_on_host: true
    vault_server_cluster_name: prod
    vault_server_ca_cert: "{{ lab_ca_file }}"
    vault_server_tls_cert: "{{ lab_cert_file }}"
    vault_server_tls_key: "{{ lab_key_file }}"
    vault_server_seal_type: awskms
    vault_server_seal_options:
      region: "{{ lab_aws.AWS_REGION }}"
      endpoint: "{{ lab_aws.AWS_ENDPOINT_URL }}"
      kms_key_id: "{{ lab_kms_key_id }}"
    vault_server_environment: "{{ lab_aws }}"

    vault_snapshot_destinations:
      - "{{ lab_bucket_options | combine({'kms_key_id': lab_kms_key_id, 'secret_key_credential': 's3'}) }}"
      - type: filesystem
        path: /var/backups/vault
        required: false
    vault_snapshot_credentials:
      s3: "{{ lab_aws.AWS_SECRET_ACCESS_KEY }}"
    # The timer takes the first snapshot within seconds. Verification is disabled so that the role does not take a
    # snapshot first.
    vault_snapshot_on_calendar: "*:*:0/5"
    vault_snapshot_verify: false
