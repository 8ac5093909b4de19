---
# Permissions to publish roots with trust_store_configmap or ca_rotation_configmaps. Replace internal-ca with the name of your ConfigMap.
# Apply this file with `kubectl apply -n NAMESPACE -f`, and bind only one of the three roles.
#
# For a ConfigMap in one namespace:
#   kubectl -n NAMESPACE create rolebinding custodes-trust-store --role=custodes-trust-store --serviceaccount=ACCOUNT_NAMESPACE:ACCOUNT
apiVersion: v1
kind: List
items:
  - apiVersion: rbac.authorization.k8s.io/v1
    kind: Role
    metadata:
      name: custodes-trust-store
    rules:
      # The module creates objects with server-side apply, so resourceNames also restricts the verb create.
      - {apiGroups: [""], resources: [configmaps], resourceNames: [internal-ca], verbs: [get, create, patch]}

  # For namespace_selector with trust-manager. Namespaces and Bundles are cluster-wide, so a Role is not enough:
  #   kubectl create clusterrolebinding custodes-trust-store --clusterrole=custodes-trust-store-bundle --serviceaccount=ACCOUNT_NAMESPACE:ACCOUNT
  - apiVersion: rbac.authorization.k8s.io/v1
    kind: ClusterRole
    metadata:
      name: custodes-trust-store-bundle
    rules:
      - {apiGroups: [""], resources: [namespaces], verbs: [list]}
      - {apiGroups: [""], resources: [configmaps], resourceNames: [internal-ca], verbs: [list]}
      - {apiGroups: [trust.cert-manager.io], resources: [bundles], resourceNames: [internal-ca], verbs: [get, create, patch]}

  # For namespace_selector without trust-manager:
  #   kubectl create clusterrolebinding custodes-trust-store --clusterrole=custodes-trust-store-configmaps --serviceaccount=ACCOUNT_NAMESPACE:ACCOUNT
  - apiVersion: rbac.authorization.k8s.io/v1
    kind: ClusterRole
    metadata:
      name: custodes-trust-store-configmaps
    rules:
      - {apiGroups: [""], resources: [namespaces], verbs: [list]}
      - {apiGroups: [""], resources: [configmaps], resourceNames: [internal-ca], verbs: [list, create, patch]}
