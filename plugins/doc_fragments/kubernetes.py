# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Options for the connection to Kubernetes."""

from __future__ import annotations


class ModuleDocFragment:
    """The names of the options and of their environment variables are those of the kubernetes.core collection."""

    DOCUMENTATION = r"""
options:
  kubeconfig:
    description:
      - Path of the kubeconfig. Defaults to E(K8S_AUTH_KUBECONFIG), E(KUBECONFIG), C(~/.kube/config) or the service
        account of the pod, in this order. The other connection options override its settings.
    type: path
  context:
    description:
      - Context in the kubeconfig. Defaults to E(K8S_AUTH_CONTEXT), or to the current context.
    type: str
  host:
    description:
      - URL of the API server. Defaults to E(K8S_AUTH_HOST).
    type: str
  api_key:
    description:
      - Bearer token. Defaults to E(K8S_AUTH_API_KEY).
    type: str
  ca_cert:
    description:
      - Path of the CA bundle that verifies the API server. Defaults to E(K8S_AUTH_SSL_CA_CERT).
    type: path
  client_cert:
    description:
      - Path of the client certificate. Defaults to E(K8S_AUTH_CERT_FILE).
    type: path
  client_key:
    description:
      - Path of the key of the client certificate. Defaults to E(K8S_AUTH_KEY_FILE).
    type: path
  validate_certs:
    description:
      - Whether to verify the API server. Defaults to E(K8S_AUTH_VERIFY_SSL), or to the setting in the kubeconfig.
    type: bool
  proxy:
    description:
      - URL of an HTTP proxy. Defaults to E(K8S_AUTH_PROXY).
    type: str
"""
