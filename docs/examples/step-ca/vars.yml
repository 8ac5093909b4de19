---
# Variables of the group `all` for a rotation of step-ca. See docs/guides/pki.md#step-ca-and-acme.
ca_rotation_provider: files
ca_rotation_old_file: root-2026.pem
ca_rotation_new_file: root-2027.pem
ca_rotation_step_ca: {url: "https://ca.example.com:9000", provisioner: probe, provisioner_password: "{{ vaulted_password }}"}
ca_rotation_probes: [{name: probe.example.com}]
ca_rotation_activate_tasks: /etc/ansible/tasks/activate-step-ca.yml
ca_rotation_reissue_tasks: /etc/ansible/tasks/reissue-with-lego.yml

step_ca_host: ca-1
step_ca_config: /etc/step-ca/config/ca.json
step_ca_new_files:                         # on the CA host; the key needs the same password as the old key
  root: [/etc/step-ca/certs/root-2026.pem, /etc/step-ca/certs/root-2027.pem]
  crt: /etc/step-ca/certs/intermediate-2027.pem
  key: /etc/step-ca/secrets/intermediate-2027.key
step_ca_reload: [systemctl, reload, step-ca]

acme_url: https://ca.example.com:9000/acme/acme/directory
acme_email: pki@example.com
acme_domain: "{{ inventory_hostname }}"
acme_challenge: [--http]
acme_path: /var/lib/lego
acme_server_file: /etc/haproxy/server.pem  # key and chain; reload the server with ca_rotation_reissue_services
