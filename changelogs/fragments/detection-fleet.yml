---
major_changes:
  - assess_hosts - the new playbook shows which hosts are clean, have findings, or are blind. ``host_detection_since`` adds a period.
minor_changes:
  - deploy_host_detection - ``host_detection_accept`` accepts single findings by their ID. On one host, use ``custodes detect --accept``.
  - host_detection role - the units that the collection writes cause no finding.
  - host_detection role - a host that is up to date is skipped without building the agent.
bugfixes:
  - deploy_host_detection - hosts that are unreachable from the start no longer stop the rollout. It fails for them at its end.
  - deploy_host_detection - a host whose scans fail or are old is no longer reported as unchanged.
  - deploy_host_detection - with ``--check``, the summary no longer includes the results of an earlier rollout.
  - host_detection role - the metrics go to the directory of the running node_exporter. The role warns if a host cannot notify anybody.
