---
product: openbao
program: bao
podManagementPolicy: OrderedReady
retryJoin: false
serviceRegistration: true
livenessProbe: false
# A ClusterRoleBinding, which only one release with this name can have.
authDelegator: false
# An upgrade fails after it has applied its objects.
failingHook: false
# https needs the Secret RELEASE-tls.
scheme: http
# The options by the type of the seal, and the variables that it needs from the Secret RELEASE-seal.
seal: {}
sealVariables: []
