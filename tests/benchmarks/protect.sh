#!/usr/bin/env bash
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The baseline of protect.py: logins, timers, a verified first snapshot, the saved servers and an encrypted kit.
#
# NAMES, ADDRESSES  lists, separated by spaces     BUCKET, BUCKET_KEY  the store's URL and its key
# VAULT_ADDR, VAULT_CACERT, VAULT_TOKEN  an administrator's login     KIT_PASSWORD  encrypts the kit
set -euo pipefail
cd

read -ra names <<<"${NAMES:?}"
read -ra addresses <<<"${ADDRESSES:?}"
program=/opt/secrets/bin/vault

remote() { ssh -F "$SSH_CONFIG" -o "ControlPath=$HOME/%h" "$1" "sudo sh -ec ${2@Q}"; }

protect_node() {
  mkdir -p "$1/etc/backup" "$1/etc/systemd/system"
  cp store.curl role_id "$1/etc/backup"
  cat >"$1/etc/backup/run" <<SCRIPT
export VAULT_ADDR=https://$2:8200 VAULT_CACERT=/etc/secrets/tls/ca.crt
curl -fs --cacert \$VAULT_CACERT \$VAULT_ADDR/v1/sys/health || exit 0
cd /etc/backup
VAULT_TOKEN=\$($program write -field=token auth/backup/login role_id=@role_id secret_id=@secret_id)
export VAULT_TOKEN
$program operator raft snapshot save /tmp/new.snap
curl -K store.curl -T /tmp/new.snap $BUCKET/script/\$INVOCATION_ID.snap
curl -K store.curl $BUCKET/script/\$INVOCATION_ID.snap | cmp - /tmp/new.snap
SCRIPT
  printf '[Service]\nType=oneshot\nPrivateTmp=yes\nExecStart=sh -e /etc/backup/run\n' >"$1/etc/systemd/system/backup.service"
  printf '[Timer]\nOnCalendar=*:0/15\n[Install]\nWantedBy=timers.target\n' >"$1/etc/systemd/system/backup.timer"
  tar -C "$1" -c --mode=u=rwX,go= etc/backup etc/systemd/system/backup.{service,timer} | remote "$1" '
    tar -C / -x --no-same-owner
    systemctl enable --now backup.timer
    systemctl start backup.service'
  remote "$1" 'cd /; tar -cz etc/secrets etc/systemd/system/secrets.service*' >"kit/$1.tar.gz"
}

cat >store.curl <<OPTIONS
fail
no-progress-meter
aws-sigv4 = "aws:amz:eu-central-1:s3"
header = "x-amz-content-sha256: UNSIGNED-PAYLOAD"
user = "$BUCKET_KEY"
OPTIONS

vault secrets enable -path=canary kv-v2
vault auth enable -path=backup approle
vault policy write backup - <<<'path "sys/storage/raft/snapshot" { capabilities = ["read"] }'
vault write auth/backup/role/agent token_policies=backup
vault read -field=role_id auth/backup/role/agent/role-id >role_id
vault kv put canary/value "value=$RANDOM"

mkdir kit
pids=()
for node in "${!names[@]}"; do
  mkdir -p "${names[node]}/etc/backup"
  vault write -force -field=secret_id auth/backup/role/agent/secret-id >"${names[node]}/etc/backup/secret_id"
done
for node in "${!names[@]}"; do
  protect_node "${names[node]}" "${addresses[node]}" &
  pids+=($!)
done
for pid in "${pids[@]}"; do
  wait "$pid"
done

remote "${names[0]}" "sha256sum $program; curl -K /etc/backup/store.curl -T $program $BUCKET/script/program" >kit/checksum
cp store.curl "$VAULT_CACERT" kit
tar -c kit | openssl enc -aes-256-cbc -pbkdf2 -pass env:KIT_PASSWORD -out kit.tar.enc
