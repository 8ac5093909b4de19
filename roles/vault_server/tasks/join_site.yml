---
- name: Check whether nft is installed
  ansible.builtin.command: nft --version
  register: __vault_server_nft
  changed_when: false
  failed_when: false
  check_mode: false

- name: Install nftables, with which a failover blocks the other site
  ansible.builtin.package:
    name: nftables
    state: present
  environment:
    NEEDRESTART_SUSPEND: "1" # Ubuntu would restart other services, such as Vault.
  when: __vault_server_nft.rc != 0

# A package may have enabled the service, so it is stopped again.
- name: Record the site, and keep a standby stopped
  custodes.security_dr._call:
    on_host: vault.node.site_tasks.manage_site
    actions: "{{ ['record', 'stop'] if __vault_server_stays_stopped else ['record'] }}"
    record: "{{ __vault_server_site.record | combine({'service': vault_server_service, 'data_path': vault_server_data_path}) }}"
    service: "{{ vault_server_service }}"

- name: Note that the server stays stopped
  custodes.security_dr._call:
    on_controller: terminal.remarks.note
    text: "{{ __vault_server_traits.title }} is configured and stopped. Only fail_over_vault or fail_back_vault starts it on this host."
  when: __vault_server_stays_stopped
