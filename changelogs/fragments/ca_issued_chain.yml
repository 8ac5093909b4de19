---
minor_changes:
  - ca_issue_probe - add the option ``root``, which verifies the signatures of the issued chain.
  - ca_rotation - add ``ca_rotation_step_ca``. The probes run for every provider, and also in ``recover_ca.yml``.
  - ca_rotation - stop the reissue after a batch of hosts if clients reject a new certificate.
bugfixes:
  - ca_rotation - verify test certificates with the new root alone, instead of believing the chain that Vault lists.
  - ca_rotation - refuse a new root that is the old root under another name, and a same-key root that expires first.
  - ca_issuer - retire a Vault root that was renewed with the same key without listing it on the shared CRL.
  - ca_issuer - do not retire a Vault root while a role uses one of its intermediates, prepare a retired root, or activate an issuer that may not issue.
  - dr_drill - count only a certificate that was just issued as renewed, and check the endpoints after the failed renewal.
  - dr_drill, vault_recovery - recognize a node's address in another spelling. The drill also checks port 443 of an address without a port.
  - vault_server - compare the old and the new data directory by the database that they contain, not as text.
  - prometheus_reload - accept paths of rule files that contain ``//``.
