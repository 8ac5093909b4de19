---
vault: {hosts: {vault-1: {}, vault-2: {}, vault-3: {}}}
vault_dr: {hosts: {dr-1: {}}}
prometheus: {hosts: {mon-1: {}, mon-2: {monitoring_rules_components: [alertmanager]}}}
alertmanager: {hosts: {mon-1: {}, mon-2: {}}}
watchdog: {hosts: {bastion: {}}}
vault_canary: {hosts: {bastion: {}}}
apps: {hosts: {app-1: {}, app-2: {}}}
