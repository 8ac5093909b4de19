---
# Creates all Roles, but binds none of them: kubectl -n NAMESPACE apply -k manifests/rbac
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - cert-manager.yml
  - drill-fault.yml
  - fluent-bit.yml
  - monitoring-rules.yml
  - monitoring.yml
  - trust-store.yml
  - vault-install.yml
  - vault-recovery.yml
  - vault-snapshot.yml
