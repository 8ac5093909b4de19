---
product: openbao
program: bao
podManagementPolicy: OrderedReady
retryJoin: false
# https needs the Secret RELEASE-tls.
scheme: http
# The options by the type of the seal, and the variables that it needs from the Secret RELEASE-seal.
seal: {}
sealVariables: []
