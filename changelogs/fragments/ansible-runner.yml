---
minor_changes:
  - The environment variable ``CUSTODES_PROMPTS`` turns the questions of all playbooks off (``false``) or on (``true``).
  - The collection declares the OpenSSH client to ansible-builder, and the example of an execution environment installs ``kubectl``.
  - A recovery kit works as the project of an AWX job, with the inventory of AWX.
  - Under ansible-runner, a recovery or a failover warns before its first change if its journal may be deleted with the job.
bugfixes:
  - The playbooks ask no questions under ansible-runner, which AWX and Automation Controller use. A question waited until the job timed out.
  - protect_vault - under ansible-runner, require a ``vault_kit_directory`` that outlasts the job. AWX deleted the recovery kit with the job.
  - The controller's lock file selects a version of ``cryptography`` that has a wheel for Intel Macs.
