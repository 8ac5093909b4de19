---
# Permissions to apply, run and remove the snapshot CronJob. The CronJob itself needs no permissions in Kubernetes. protect_vault also needs
# vault-recovery.yml. An account with these permissions can read every Secret in its namespace. Bind them to the account that runs kubectl:
#
#   kubectl -n vault apply -f vault-snapshot.yml
#   kubectl -n vault create rolebinding custodes-vault-snapshot --role=custodes-vault-snapshot --user=USER
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: custodes-vault-snapshot
rules:
  # Kubernetes cannot limit `create` to a name.
  - {apiGroups: [""], resources: [secrets, serviceaccounts], verbs: [get, create]}
  - {apiGroups: [""], resources: [secrets, serviceaccounts], resourceNames: [vault-snapshot], verbs: [patch, delete]}
  - {apiGroups: [batch], resources: [cronjobs], verbs: [get, list, create]}
  - {apiGroups: [batch], resources: [cronjobs], resourceNames: [vault-snapshot], verbs: [patch, delete]}
  # Each revision has new, immutable ConfigMaps.
  - {apiGroups: [""], resources: [configmaps], verbs: [get, list, create, patch, delete]}
  # The playbooks run one Job, and report why it fails.
  - {apiGroups: [batch], resources: [jobs], verbs: [get, list, create, delete]}
  - {apiGroups: [""], resources: [pods, pods/log], verbs: [get]}
  - {apiGroups: [""], resources: [pods, events], verbs: [list]}
  # protect_vault checks whether a Service leads to the leader.
  - {apiGroups: [""], resources: [services], verbs: [get]}
  # Helm stores the release, which the kit saves, in a Secret.
  - {apiGroups: [""], resources: [secrets], verbs: [list]}
