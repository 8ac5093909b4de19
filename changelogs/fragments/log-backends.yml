---
minor_changes:
  - The log playbooks and the drill derive their searches from Fluent Bit's outputs, so ``log_pipeline_backends``,
    ``dr_drill_logs_primary`` and ``dr_drill_logs_secondary`` are optional. ``log_pipeline_search`` sets a login for reading.
  - An item of ``fluent_bit_indices`` can name an ``output`` in place of its URL, index and CA file.
  - The role ``fluent_bit`` copies the ``ca_file`` of an output from the controller, unless it is an absolute path that exists
    on the host. The module ``fluent_bit_config`` has the new option ``ca_certificates`` for that.
bugfixes:
  - A relative path in ``log_pipeline_backends`` or ``fluent_bit_indices`` is found in the operator's directory.
