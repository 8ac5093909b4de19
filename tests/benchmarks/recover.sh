#!/usr/bin/env bash
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The baseline of recover.py: restore on one node with the vault CLI, which can be OpenBao's bao.
# The nodes are running and empty, have retry_join, and unseal automatically with the key of the snapshot.
#
# NODES, CANARIES  lists, separated by spaces     SNAPSHOT  the file to restore
# STOP, START  the commands that stop and start the server, one line per node
# ROLE_ID, SECRET_ID_FILE  the AppRole that reads the canaries after the restore
set -euo pipefail

read -ra addresses <<<"$NODES"
read -ra paths <<<"$CANARIES"
mapfile -t stop_commands <<<"$STOP"
mapfile -t start_commands <<<"$START"
# The CLI would pause for more than a second between its own retries.
export VAULT_ADDR=${addresses[0]} VAULT_MAX_RETRIES=0 VAULT_CLIENT_TIMEOUT=600

# wait_until WHAT COMMAND: retry the command. On timeout, print its last output.
wait_until() {
  local what=$1 last deadline=$((SECONDS + 300))
  shift
  until last=$("$@" 2>&1); do
    if ((SECONDS >= deadline)); then
      printf 'Timeout while waiting until %s. The last output was:\n%s\n' "$what" "$last"
      return 1
    fi
    sleep 0.2
  done
}

# on_nodes FIRST FUNCTION: call the function in parallel for each node from this index on
on_nodes() {
  local node pid pids=()
  for ((node = $1; node < ${#addresses[@]}; node++)); do
    VAULT_ADDR=${addresses[node]} "$2" "$node" &
    pids+=($!)
  done
  for pid in "${pids[@]}"; do
    wait "$pid"
  done
}

require_empty() {
  local status=0
  vault operator init -status || status=$?
  [ "$status" -eq 2 ] || { echo "$VAULT_ADDR is not an empty node."; return 1; }
}

stop_node() { bash -c "${stop_commands[$1]}"; }
start_node() { bash -c "${start_commands[$1]}"; }

# A token that Vault issues while the node reloads its data can become invalid. Therefore, each try logs in again.
read_canaries() {
  local VAULT_TOKEN
  VAULT_TOKEN=$(vault write -field=token auth/approle/login role_id="$ROLE_ID" secret_id=@"$SECRET_ID_FILE") || return 1
  export VAULT_TOKEN
  for path in "${paths[@]}"; do
    vault kv get "$path" || return 1
  done
}

wait_for_canaries() { wait_until "$VAULT_ADDR returns the canaries" read_canaries; }

on_nodes 0 require_empty
on_nodes 1 stop_node

VAULT_TOKEN=$(vault operator init -format=json -recovery-shares=1 -recovery-threshold=1 | sed -n 's/.*"root_token": "\(.*\)".*/\1/p')
export VAULT_TOKEN
wait_until "$VAULT_ADDR is active" vault operator raft list-peers

# Without -force, the server verifies the sealed checksums. It applies the snapshot after it has answered.
vault operator raft snapshot restore "$SNAPSHOT"
unset VAULT_TOKEN
wait_for_canaries

# The other nodes can join only after a restart of the restored node.
stop_node 0
on_nodes 0 start_node
on_nodes 0 wait_for_canaries
