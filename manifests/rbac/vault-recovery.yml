---
# Permissions to assess, protect and recover Vault in pods, see docs/guides/kubernetes.md. A user with these permissions can run any command in
# every pod of the namespace, so give them only to the operators of Vault.
#
#   kubectl --namespace vault apply --filename vault-recovery.yml
#   kubectl --namespace vault create rolebinding custodes-vault-recovery --role custodes-vault-recovery --group GROUP
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: custodes-vault-recovery
rules:
  - {apiGroups: [apps], resources: [statefulsets], verbs: [get]}
  - {apiGroups: [batch], resources: [cronjobs], verbs: [get]}
  - {apiGroups: [""], resources: [pods], verbs: [get, delete]}
  # kubectl uses `get` for WebSockets, and `create` for SPDY.
  - {apiGroups: [""], resources: [pods/portforward, pods/exec], verbs: [get, create]}
  - {apiGroups: [""], resources: [pods/log, persistentvolumeclaims], verbs: [get]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, create, delete]}
