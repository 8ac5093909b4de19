#!/usr/bin/env bash
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The baseline of rebuild.py: from blank hosts to running backups, with ssh, curl, openssl and the server's CLI.
# HOME has a directory for each host, with its configuration, unit, plugin and CA.
#
# NAMES, ADDRESSES, SHARES  lists, separated by spaces     SET_UP  the commands for the user and the directories
# BUCKET, BUCKET_KEY  the store's URL and its key          SNAPSHOT  the object to restore
# CHECKSUM  the SHA-256 of the program                     TOKEN  a token of the lost cluster
# BALANCER  the name that the clients verify
set -euo pipefail
cd

read -ra names <<<"${NAMES:?}"
read -ra addresses <<<"${ADDRESSES:?}"
read -ra shares <<<"${SHARES:?}"
program=/opt/secrets/bin/vault
first=https://${addresses[0]}:8200
export VAULT_ADDR=$first VAULT_CACERT=$HOME/trusted.pem VAULT_TOKEN=$TOKEN VAULT_MAX_RETRIES=0

# wait_until COMMAND: retry the command. On timeout, print its last output.
wait_until() {
  local last deadline=$((SECONDS + 120))
  until last=$("$@" 2>&1); do
    if ((SECONDS >= deadline)); then
      printf 'Timeout at %s: %s\n%s\n' "$VAULT_ADDR" "$*" "$last"
      return 1
    fi
    sleep 0.2
  done
}

# on_nodes FUNCTION: call the function in parallel, with the name and the address of each node
on_nodes() {
  local node pid pids=()
  for node in "${!names[@]}"; do
    VAULT_ADDR=https://${addresses[node]}:8200 "$1" "${names[node]}" "${addresses[node]}" &
    pids+=($!)
  done
  for pid in "${pids[@]}"; do
    wait "$pid"
  done
}

remote() { ssh -F "$SSH_CONFIG" -o "ControlPath=$HOME/%h" "$1" "sudo sh -ec ${2@Q}"; }
# For polling, curl needs less CPU time than the CLI.
api() { curl -fsS --cacert "$VAULT_CACERT" -H @<(echo "X-Vault-Token: $VAULT_TOKEN") "$VAULT_ADDR/v1/$1" "${@:2}"; }
has_status() { [[ $(api sys/seal-status) == *"$1"* ]]; }
all_vote() { [ "$(api sys/storage/raft/configuration | grep -o '"voter":true' | wc -l)" = "${#names[@]}" ]; }
unseal() { for share in "$@"; do api sys/unseal -d @- <<<"{\"key\": \"$share\"}"; done; }

install_node() {
  local tls=$1/etc/secrets/tls
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" -addext "subjectAltName=IP:$2" \
    -keyout "$tls/node.key" -out "$tls/node.crt"
  cp store.curl "$1/etc/secrets"
  printf '%s\n' "VAULT_ADDR=$VAULT_ADDR" VAULT_CACERT=/etc/secrets/tls/ca.crt "VAULT_TOKEN=$TOKEN" >"$1/etc/secrets/backup.env"
  cat >"$1/etc/systemd/system/backup.service" <<UNIT
[Service]
Type=oneshot
PrivateTmp=yes
EnvironmentFile=/etc/secrets/backup.env
ExecCondition=curl -fsS --cacert /etc/secrets/tls/ca.crt $VAULT_ADDR/v1/sys/health
ExecStart=$program operator raft snapshot save /tmp/new.snap
ExecStart=curl -K /etc/secrets/store.curl -T /tmp/new.snap $BUCKET/script/\${INVOCATION_ID}.snap
UNIT
  printf '[Timer]\nOnCalendar=*:0/15\n[Install]\nWantedBy=timers.target\n' >"$1/etc/systemd/system/backup.timer"
  tar -C "$1" -c --mode=u=rwX,go=rX etc opt | remote "$1" "
    tar -C / -x --no-same-owner
    mkdir ${program%/*}
    curl -K /etc/secrets/store.curl -o $program $BUCKET/script/program
    echo '$CHECKSUM  $program' | sha256sum --check
    $SET_UP"
}

sign_certificate() {
  openssl req -new -key "$1/etc/secrets/tls/node.key" -subj "/CN=$1" -addext "subjectAltName=DNS:$1,DNS:$BALANCER,IP:$2" |
    VAULT_ADDR=$first vault write -field=certificate pki/sign/servers csr=- |
    remote "$1" 'cat >/etc/secrets/tls/node.crt'
}

join_node() {
  if [ "$VAULT_ADDR" != "$first" ]; then
    remote "$1" 'systemctl start secrets'
    wait_until has_status '"initialized":true'
    unseal "${shares[@]}"
  fi
  wait_until api custodes/data/canary
  remote "$1" 'systemctl enable --now backup.timer; systemctl start backup.service'
}

cat >store.curl <<OPTIONS
fail
no-progress-meter
aws-sigv4 = "aws:amz:eu-central-1:s3"
header = "x-amz-content-sha256: UNSIGNED-PAYLOAD"
user = "$BUCKET_KEY"
OPTIONS
curl -K store.curl -o snapshot "$BUCKET/$SNAPSHOT"
on_nodes install_node
cat "${names[0]}"/etc/secrets/tls/*.crt >trusted.pem

remote "${names[0]}" 'systemctl start secrets'
wait_until has_status '"initialized":false'
keys=$(vault operator init -key-shares=1 -key-threshold=1)
unseal "$(sed -n 's/^Unseal Key 1: //p' <<<"$keys")"
wait_until api sys/health
VAULT_TOKEN=$(sed -n 's/^Initial Root Token: //p' <<<"$keys") vault operator raft snapshot restore -force snapshot
wait_until has_status '"sealed":true'

# The other nodes can join only after a restart of the restored node.
remote "${names[0]}" 'systemctl restart secrets'
wait_until has_status '"sealed":true'
unseal "${shares[@]}"
wait_until api sys/health

on_nodes sign_certificate
remote "${names[0]}" 'systemctl reload secrets'
on_nodes join_node
wait_until all_vote
