---
# Permissions for the role monitoring_rules with monitoring_rules_kubernetes_apply. Bind them to the account that runs Ansible:
#
#   kubectl -n monitoring apply -f monitoring-rules.yml
#   kubectl -n monitoring create rolebinding custodes-monitoring-rules --role=custodes-monitoring-rules --user=USER
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: custodes-monitoring-rules
rules:
  # Kubernetes cannot limit `create` to a name.
  - apiGroups: [monitoring.coreos.com]
    resources: [prometheusrules]
    verbs: [create]
  - apiGroups: [monitoring.coreos.com]
    resources: [prometheusrules]
    resourceNames: [monitoring-health]
    verbs: [get, patch, delete]
