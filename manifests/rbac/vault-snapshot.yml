---
# Permissions to apply the snapshot CronJob. The CronJob itself needs no permissions in Kubernetes. An account that can create
# a CronJob can read every Secret in its namespace through a pod. Bind the permissions to the account that runs kubectl:
#
#   kubectl -n vault apply -f vault-snapshot.yml
#   kubectl -n vault create rolebinding custodes-vault-snapshot --role=custodes-vault-snapshot --user=USER
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: custodes-vault-snapshot
rules:
  # Kubernetes cannot limit `create` to a name.
  - apiGroups: [""]
    resources: [serviceaccounts]
    verbs: [create]
  - apiGroups: [batch]
    resources: [cronjobs]
    verbs: [create]
  - apiGroups: [""]
    resources: [serviceaccounts]
    resourceNames: [vault-snapshot]
    verbs: [get, patch]
  - apiGroups: [batch]
    resources: [cronjobs]
    resourceNames: [vault-snapshot]
    verbs: [get, patch]
  # Each revision has a new, immutable ConfigMap.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get, create]
