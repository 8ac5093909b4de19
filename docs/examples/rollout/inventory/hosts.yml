---
vault: {hosts: {vault-1: {}, vault-2: {}, vault-3: {}}}
prometheus: {hosts: {mon-1: {}, mon-2: {}}}
alertmanager: {children: {prometheus: {}}}
watchdog: {hosts: {bastion: {}}}
vault_canary: {children: {watchdog: {}}}
apps: {hosts: {app-1: {}, app-2: {}}}
