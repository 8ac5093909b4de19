---
# Permissions for the role fluent_bit with fluent_bit_manifest_apply. Bind them to the account that runs Ansible:
#
#   kubectl -n logging apply -f fluent-bit.yml
#   kubectl -n logging create rolebinding custodes-fluent-bit --role=custodes-fluent-bit --user=USER
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: custodes-fluent-bit
rules:
  # Kubernetes cannot limit `create` to a name.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [create]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [fluent-bit-config]
    verbs: [get, patch, delete]
