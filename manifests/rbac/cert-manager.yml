---
# Permissions to renew cert-manager Certificates in a rotation, a recovery or a drill. Replace api-tls and web-tls with the Secrets of your
# Certificates. Apply this file with `kubectl apply -n NAMESPACE -f` in each namespace of a Certificate, and bind the Role there:
#   kubectl -n NAMESPACE create rolebinding custodes-cert-manager --role=custodes-cert-manager --serviceaccount=ACCOUNT_NAMESPACE:ACCOUNT
apiVersion: v1
kind: List
items:
  - apiVersion: rbac.authorization.k8s.io/v1
    kind: Role
    metadata:
      name: custodes-cert-manager
    rules:
      - {apiGroups: [cert-manager.io], resources: [certificates, issuers], verbs: [get]}
      - {apiGroups: [cert-manager.io], resources: [certificates/status], verbs: [update]}
      - {apiGroups: [cert-manager.io], resources: [certificaterequests], verbs: [list]}
      - {apiGroups: [""], resources: [secrets], resourceNames: [api-tls, web-tls], verbs: [get]}

  # Only for a ClusterIssuer. For an external issuer, add a rule with its group, its resource and the verb get.
  #   kubectl create clusterrolebinding custodes-cert-manager --clusterrole=custodes-cert-manager --serviceaccount=ACCOUNT_NAMESPACE:ACCOUNT
  - apiVersion: rbac.authorization.k8s.io/v1
    kind: ClusterRole
    metadata:
      name: custodes-cert-manager
    rules:
      - {apiGroups: [cert-manager.io], resources: [clusterissuers], verbs: [get]}
