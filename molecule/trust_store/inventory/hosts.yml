---
# Variables that an operator would set. create.yml generates an inventory with the hosts and the lab_* variables.
apps:
  vars:
    root_old: {name: lab-old, content: "{{ lookup('ansible.builtin.file', lab_roots.old) }}"}
    root_new: {name: lab-new, content: "{{ lookup('ansible.builtin.file', lab_roots.new) }}"}
    trust_store_roots: ["{{ root_old }}"]
    trust_store_bundles:
      - {path: /etc/app/ca.pem, group: adm, mode: "0640"}
    trust_store_reload_services: [www.service]
