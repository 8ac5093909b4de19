---
# The variables that an operator sets. The playbook "create" writes the hosts and lab_… to its own inventory.
all:
  vars:
    lab_ca_on_host: /etc/ssl/lab-ca.pem
    lab_backends:
      - name: primary
        type: opensearch
        url: "https://{{ hostvars['opensearch'].ansible_host }}:3443"
        ca_cert: "{{ lab_ca_file }}"
        token: "{{ lab_read_token }}"
      - name: secondary
        type: loki
        url: "https://{{ hostvars['loki'].ansible_host }}:3443"
        ca_cert: "{{ lab_ca_file }}"
        token: "{{ lab_read_token }}"
apps:
  vars:
    fluent_bit_binary: /srv/fluent-bit/fluent-bit
    fluent_bit_inputs:
      - {type: journal}
      - {type: files, path: "/var/log/app/*.log"}
    # One CA file is only on the controller, and the other only on the hosts. The controller cannot resolve the names of the log stores.
    log_pipeline_search:
      primary: {url: "{{ lab_backends[0].url }}", token: "{{ lab_read_token }}"}
      secondary: {url: "{{ lab_backends[1].url }}", token: "{{ lab_read_token }}", ca_cert: "{{ lab_ca_file }}"}
    fluent_bit_primary: {type: opensearch, host: opensearch, port: 3443, user: fluent-bit, ca_file: "{{ lab_ca_file }}", token_env: PRIMARY_TOKEN}
    fluent_bit_secondary: {type: loki, host: loki, port: 3443, ca_file: "{{ lab_ca_on_host }}", token_env: SECONDARY_TOKEN}
    fluent_bit_secrets:
      PRIMARY_TOKEN: "{{ lab_tokens.first }}"
      SECONDARY_TOKEN: "{{ lab_tokens.first }}"
    fluent_bit_outage_hours: 1
    fluent_bit_bytes_per_second: 10000
    fluent_bit_queue_max_bytes: 350000000
