---
# Permissions for deploy_log_pipeline and prove_log_pipeline. Bind them to the account that runs Ansible:
#
#   kubectl -n logging apply -f fluent-bit.yml
#   kubectl -n logging create rolebinding custodes-fluent-bit --role=custodes-fluent-bit --user=USER
apiVersion: v1
kind: List
items:
  - apiVersion: rbac.authorization.k8s.io/v1
    kind: Role
    metadata:
      name: custodes-fluent-bit
    rules:
      # Kubernetes cannot limit `create` to a name.
      - {apiGroups: [""], resources: [configmaps], verbs: [create]}
      - {apiGroups: [""], resources: [configmaps], resourceNames: [fluent-bit-config], verbs: [get, patch, delete]}

  # With fluent_bit_kubernetes, also bind the next two. The namespace allows hostPath volumes, so this Role can give root access to the nodes.
  #   kubectl -n logging create rolebinding custodes-fluent-bit-chart --role=custodes-fluent-bit-chart --user=USER
  - apiVersion: rbac.authorization.k8s.io/v1
    kind: Role
    metadata:
      name: custodes-fluent-bit-chart
    rules:
      - {apiGroups: [""], resources: [secrets], resourceNames: [fluent-bit-secrets], verbs: [get, create, patch, delete]}
      - {apiGroups: [apps], resources: [daemonsets], verbs: [get, list, patch]}
      - {apiGroups: [""], resources: [pods], verbs: [list, create, delete]}
      - {apiGroups: [""], resources: [events], verbs: [list]}

  #   kubectl create clusterrolebinding custodes-fluent-bit-nodes --clusterrole=custodes-fluent-bit-nodes --user=USER
  - apiVersion: rbac.authorization.k8s.io/v1
    kind: ClusterRole
    metadata:
      name: custodes-fluent-bit-nodes
    rules:
      - {apiGroups: [""], resources: [nodes], verbs: [list]}

  # If the host of a backend is a Service, apply this file in that namespace too:
  #   kubectl -n NAMESPACE create rolebinding custodes-log-search --role=custodes-log-search --user=USER
  - apiVersion: rbac.authorization.k8s.io/v1
    kind: Role
    metadata:
      name: custodes-log-search
    rules:
      - {apiGroups: [""], resources: [services, pods], verbs: [get]}
      - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list]}
      - {apiGroups: [""], resources: [pods/portforward], verbs: [get, create]}
