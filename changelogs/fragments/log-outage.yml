---
minor_changes:
  - dr_drill - the logs part holds its fault for ``dr_drill_logs_outage``, 75 seconds by default, so a shipper with few retries fails it.
    The wait for the backlog grows by three times that value. A rehearsal reports such outputs of ``fluent-bit.service`` as a finding.
  - deploy_log_pipeline - ``--check`` reports a missing Fluent Bit, a port in use, an unreachable output, a failing search and an unusable marker file.
  - host_detection - watch dracut's modules, ``/etc/grub.d`` and other boot hooks. With an existing baseline, the first scan adopts these files.
    It reports those that are newer than the baseline as ``baseline.incomplete``, with low severity.
bugfixes:
  - fluent_bit - refuse a secret that Fluent Bit would change, such as a password with ``${...}``. For a manifest, warn of an unknown variable in a setting.
  - fluent_bit - ``uri`` sets the subpath of an ``opensearch`` or ``es`` output. Remove a ``uri`` that you have set by mistake.
  - fluent_bit - the error for an unknown type of input or output names the type, and not one of its options.
