# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Options to connect to Vault."""

from __future__ import annotations


class ModuleDocFragment:
    """Documentation for CONNECTION_SPEC in module_utils/module.py."""

    DOCUMENTATION = r"""
requirements:
  - hvac (Python library) 2.1.0 or newer
options:
  url:
    description:
      - Address of a Vault node, with scheme and port. A path such as C(/ui) or C(/v1) is ignored, and a path prefix
        of a reverse proxy is kept.
      - If not set, the module tries E(BAO_ADDR), then E(VAULT_ADDR), then E(VAULT_AGENT_ADDR).
      - The token, the certificates and the namespace come only from variables with the prefix of that address.
    type: str
  ca_cert:
    description:
      - CA certificates used to verify Vault's certificate. Specify the path to a PEM file or to a directory of
        PEM files.
      - This option overrides E(REQUESTS_CA_BUNDLE) and E(CURL_CA_BUNDLE).
      - If not set, the module tries E(BAO_CACERT), E(VAULT_CACERT), E(VAULT_CACERT_BYTES) and E(VAULT_CAPATH).
        Without them, it uses the system trust store, E(SSL_CERT_FILE) and E(SSL_CERT_DIR).
    type: path
    aliases: [cacert]
  validate_certs:
    description:
      - Whether to verify Vault's certificate. Do not disable verification if the module sends a token.
    type: bool
    default: true
  namespace:
    description:
      - Namespace in Vault Enterprise, HCP Vault or OpenBao.
      - If not set, the module tries E(BAO_NAMESPACE), then E(VAULT_NAMESPACE).
    type: str
  timeout:
    description:
      - Read timeout in seconds.
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 30.0
  connect_timeout:
    description:
      - Connection timeout in seconds.
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 5.0
  retries:
    description:
      - Number of retries for a request that is safe to repeat. A write that Vault processed is never repeated.
      - Unless this is V(0), the module also retries each rate-limited request for up to 90 seconds.
    type: int
    default: 2
  proxies:
    description:
      - Dictionary that maps URL schemes to proxy URLs.
      - If not set, the module uses E(VAULT_PROXY_ADDR), or else E(HTTPS_PROXY) and E(NO_PROXY). V({}) disables proxies.
    type: dict
  tls_server_name:
    description:
      - Name that the certificate of every node must have, instead of the host in the node's address. Set it if the
        leader advertises an address that is not in its certificate, such as the IP address of a pod.
      - If not set, the module tries E(BAO_TLS_SERVER_NAME), then E(VAULT_TLS_SERVER_NAME).
    type: str
  cert_auth_public_key:
    description:
      - Client certificate, as a PEM file. The module sends it on every connection.
      - Set it for a listener that requires client certificates, and for the C(cert) auth method.
      - If not set, the module tries E(BAO_CLIENT_CERT), then E(VAULT_CLIENT_CERT).
    type: path
  cert_auth_private_key:
    description:
      - Private key of the client certificate, as a PEM file.
      - If not set, the module tries E(BAO_CLIENT_KEY), then E(VAULT_CLIENT_KEY).
    type: path
  resolve:
    description:
      - Dictionary that maps the C(HOST:PORT) of a node's address to the C(HOST:PORT) to connect to, like
        C(curl --connect-to). The certificate must still have the name of the node. These connections use no proxy.
    type: dict
  kubernetes:
    description:
      - StatefulSet that runs the nodes. If set, the module connects with C(kubectl port-forward). The host name of a
        node must start with the name of its pod, as in C(https://vault-0.vault-internal:8200).
      - The certificate must then be valid for C(127.0.0.1), as for the client in the pod, or for O(tls_server_name).
    type: dict
    suboptions:
      namespace:
        description: Kubernetes namespace.
        type: str
        required: true
      statefulset:
        description: Name of the StatefulSet.
        type: str
        default: vault
      kubeconfig:
        description: Path of the kubeconfig. If not set, C(kubectl) uses its default.
        type: path
      context:
        description: Context in the kubeconfig. If not set, C(kubectl) uses the current context.
        type: str
"""
