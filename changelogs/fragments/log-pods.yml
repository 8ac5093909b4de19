---
minor_changes:
  - With ``fluent_bit_kubernetes=NAMESPACE``, ``deploy_log_pipeline`` needs no inventory. It writes the values for Fluent Bit's
    Helm chart, asks before it applies the ConfigMap and the Secret, and restarts outdated pods. The module ``fluent_bit_config``
    has the new option ``namespace`` for that.
  - With the same variable, ``prove_log_pipeline`` logs its marker from one pod on each node, and searches a backend in the cluster
    through a port-forward. ``log_pipeline_nodes`` selects the nodes.
bugfixes:
  - The input ``containers`` skipped all pods of a namespace whose name begins with ``fluent-bit-``.
