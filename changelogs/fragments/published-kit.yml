major_changes:
  - A copy of the recovery kit stays valid. Each run that changes the kit publishes its content to the stores, encrypted and
    authenticated with a key that no node has, and each playbook of a copy first fetches it. Replace the copies only after a
    change of the stores, their reading keys or the password.
  - protect_vault - the playbook works from any directory, with a token and the kit's password, so a pipeline can run it.
minor_changes:
  - recover_vault - a recovery of an earlier time installs the saved servers or the Helm release of that time. The variable
    ``vault_kit_time`` chooses another one.
  - protect_vault - the kit remembers that you want no heartbeat.
breaking_changes:
  - protect_vault - a missing directory no longer makes a second kit, but stops at the risk ``new_kit``. After the upgrade, run
    the playbook once beside your kit, and replace its copies. Earlier releases cannot update the converted kit.
  - protect_vault - the playbook keeps the secret ``custodes/kit``. A token that may not manage the login ``setup`` needs
    ``create``, ``read`` and ``update`` on ``custodes/data/kit``. A bucket policy that lists folders needs ``kit/``.
