---
bugfixes:
  - host_detection, vault_snapshot - an upgrade removes the timers and services that ran the agent under an earlier name, and moves their overrides.
  - vault_snapshot - ``vault_snapshot_requirements`` accepts a list of pip requirements.
  - fluent_bit, fluent_bit_config - an upgraded installation keeps the directory of its local file and the size of its queues, unless you set them.
  - fluent_bit_config, agent_service - the earlier names of options and results work.
  - vault_server - an upgraded host keeps its releases directory, if only root can write to it.
  - disk_space_info - the module is available, with a deprecation warning.
