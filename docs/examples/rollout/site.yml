---
# Vault comes first, because the canary and the backups need their logins. protect_vault comes last, so that
# its first snapshot and its kit have everything else. The other playbooks work in any order.
- name: Deploy Vault
  ansible.builtin.import_playbook: custodes.security_dr.deploy_vault

- name: Deploy host detection
  ansible.builtin.import_playbook: custodes.security_dr.deploy_host_detection

- name: Deploy the monitoring
  ansible.builtin.import_playbook: custodes.security_dr.deploy_monitoring

- name: Deploy the log pipeline
  ansible.builtin.import_playbook: custodes.security_dr.deploy_log_pipeline

- name: Protect Vault
  ansible.builtin.import_playbook: custodes.security_dr.protect_vault
