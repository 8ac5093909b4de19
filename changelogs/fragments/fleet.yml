---
minor_changes:
  - "Host detection: ``assess_hosts`` and ``deploy_host_detection`` upload no code to a host whose agent has this version."
  - "Host detection: a rollout that changes nothing needs about a quarter of the controller's CPU time for each host, also in a fleet of thousands."
  - "Host detection: by default, a rollout has at most three batches for up to 24 hosts. ``host_detection_batches`` with ``[1, '10%', '25%']`` gives the earlier sizes."
  - "Host detection: after the first host of a rollout, each host has five times as long as that one took, between 2 and 10 minutes. A hanging host held up the next batch for 10 minutes."
