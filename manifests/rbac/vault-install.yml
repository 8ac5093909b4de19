---
# Permissions with which a recovery installs the kit's Helm release in an existing namespace. They do not cover a chart's cluster-wide objects,
# such as those of `injector` and `server.authDelegator`. For these, use the account that normally installs the chart.
#
#   kubectl -n vault apply -f vault-install.yml
#   kubectl -n vault create rolebinding custodes-vault-install --role=custodes-vault-install --group=GROUP
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: custodes-vault-install
rules:
  # Helm stores the release in a Secret.
  - {apiGroups: [""], resources: [secrets], verbs: [get, list, create, update, delete]}
  - {apiGroups: [""], resources: [configmaps, serviceaccounts, services], verbs: [get, create, patch]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [get, create, patch]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [get, create, patch]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles, rolebindings], verbs: [get, create, patch]}
  # The charts let the servers label their pods, and an account can only grant permissions that it has.
  - {apiGroups: [""], resources: [pods], verbs: [get, list, watch, update, patch]}
