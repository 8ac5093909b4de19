---
# Permissions for the playbooks with monitoring_kubernetes. Only deploy_monitoring needs the ClusterRole and the last four rules of the Role.
# If Alertmanager has another namespace, bind the Role there too.
#
#   kubectl -n monitoring apply -f monitoring.yml
#   kubectl -n monitoring create rolebinding custodes-monitoring --role=custodes-monitoring --user=USER
#   kubectl create clusterrolebinding custodes-monitoring-discovery --clusterrole=custodes-monitoring-discovery --user=USER
apiVersion: v1
kind: List
items:
  - apiVersion: rbac.authorization.k8s.io/v1
    kind: Role
    metadata:
      name: custodes-monitoring
    rules:
      - {apiGroups: [monitoring.coreos.com], resources: [prometheuses, alertmanagers], verbs: [list]}
      - {apiGroups: [""], resources: [pods, services], verbs: [get]}
      # kubectl uses `get` for WebSockets, and `create` for SPDY.
      - {apiGroups: [""], resources: [pods/portforward], verbs: [get, create]}
      - {apiGroups: [monitoring.coreos.com], resources: [podmonitors], verbs: [get, list, create, patch, delete]}
      # Kubernetes cannot limit `create` to a name.
      - {apiGroups: [monitoring.coreos.com, ""], resources: [prometheusrules, configmaps], verbs: [create]}
      - {apiGroups: [monitoring.coreos.com], resources: [prometheusrules], resourceNames: [monitoring-health], verbs: [get, patch, delete]}
      - {apiGroups: [""], resources: [configmaps], resourceNames: [custodes-vault-ca], verbs: [patch, delete]}
  # A part of the built-in ClusterRole `view`. The ConfigMaps have Vault's configuration and the objective of its backups.
  - apiVersion: rbac.authorization.k8s.io/v1
    kind: ClusterRole
    metadata:
      name: custodes-monitoring-discovery
    rules:
      - {apiGroups: [apps], resources: [statefulsets, daemonsets], verbs: [get, list]}
      - {apiGroups: [batch], resources: [cronjobs], verbs: [list]}
      - {apiGroups: [""], resources: [configmaps, namespaces], verbs: [get]}
