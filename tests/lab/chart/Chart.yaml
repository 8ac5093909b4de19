---
apiVersion: v2
name: lab-vault
description: Vault or OpenBao for the tests, see ../vault_pods.py.
version: 1.0.0
