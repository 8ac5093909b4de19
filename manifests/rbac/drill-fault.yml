---
# Permissions for a drill's fault of the type kubernetes. Apply and bind the Role in the workload's namespace:
#   kubectl --request-timeout=30s --namespace NAMESPACE apply --filename drill-fault.yml
#   kubectl --request-timeout=30s --namespace NAMESPACE create rolebinding custodes-drill-fault \
#     --role custodes-drill-fault --serviceaccount ACCOUNT_NAMESPACE:ACCOUNT
# To allow only one workload, add resourceNames: [NAME] to the first two rules.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: custodes-drill-fault
rules:
  - apiGroups: [apps]
    resources: [deployments, statefulsets]
    verbs: [get]
  - apiGroups: [apps]
    resources: [deployments/scale, statefulsets/scale]
    verbs: [patch]
  # The fault is in effect only when no pod is left.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
  # Only for a workload that runs Vault or OpenBao, to read its seal. Name its pods.
  # - apiGroups: [""]
  #   resources: [pods]
  #   verbs: [get]
  # - apiGroups: [""]
  #   resources: [pods/exec]
  #   resourceNames: [vault-0, vault-1, vault-2]
  #   verbs: [get, create]
