---
# The guide of release 1.4.0 also asks for both roots in the controller's CA file.
- name: Replace the intermediate, and add the new root to the controller's CA file
  ansible.builtin.shell: |
    set -e
    if bao read pki_int/issuer/intermediate-2027 > /dev/null; then exit; fi
    root=$(bao read -field=certificate pki/issuer/root-2027)
    echo "$root" >> "$VAULT_CACERT"
    old=$(bao read -field=default pki_int/config/issuers)
    bao pki issue -issuer_name=intermediate-2027 pki/issuer/root-2027 pki_int common_name=intermediate-2027 key_type=ec ttl=43800h
    bao write pki_int/config/issuers default=intermediate-2027
    bao patch "pki_int/issuer/$old" usage=read-only,crl-signing,ocsp-signing
  register: __replacement
  changed_when: __replacement.stdout | length > 0
