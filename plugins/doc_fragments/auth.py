# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Options to log in to Vault."""

from __future__ import annotations


class ModuleDocFragment:
    """Documentation for AUTH_SPEC in module_utils/module.py."""

    DOCUMENTATION = r"""
options:
  auth_method:
    description:
      - Auth method. If the module logs in, it revokes the resulting token before it exits.
    type: str
    choices: [token, approle, kubernetes, jwt, userpass, ldap, cert, aws_iam]
    default: token
  mount_point:
    description:
      - Mount path of the auth method, if it is not the default path.
    type: str
  token:
    description:
      - Vault token for O(auth_method=token).
      - If not set, the module tries the file specified by O(token_path) and O(token_file), then the environment
        variables E(BAO_TOKEN) and E(VAULT_TOKEN), then the token helper of C(~/.bao) or C(~/.vault), and finally
        E(BAO_TOKEN_PATH) or C(~/.vault-token).
      - The shell's token is not sent if E(VAULT_ADDR) or E(BAO_ADDR) leads to another cluster than the node's.
    type: str
  token_path:
    description:
      - Directory containing the token file. Defaults to the home directory if only O(token_file) is set.
    type: path
  token_file:
    description:
      - Name of the token file. Defaults to C(.vault-token) if only O(token_path) is set.
      - The module refuses a named pipe, and a path with a link that another user could have created or renamed.
    type: str
  role_id:
    description:
      - AppRole role ID. For the V(kubernetes), V(jwt), V(cert) and V(aws_iam) auth methods, this is the role name.
    type: str
  secret_id:
    description:
      - AppRole secret ID.
    type: str
  username:
    description:
      - User name for V(userpass) and V(ldap).
    type: str
  password:
    description:
      - Password for V(userpass) and V(ldap).
    type: str
  jwt:
    description:
      - JSON Web Token for O(auth_method=jwt).
      - If O(auth_method=kubernetes), this token is used instead of the pod's service account token.
    type: str
  aws_profile:
    description:
      - AWS profile for V(aws_iam), if O(aws_access_key) is not set.
    type: str
  aws_access_key:
    description:
      - AWS access key ID for V(aws_iam). If not set, boto3 uses its default credentials.
    type: str
  aws_secret_key:
    description:
      - AWS secret access key.
    type: str
  aws_security_token:
    description:
      - AWS session token, for temporary keys.
    type: str
  aws_iam_server_id:
    description:
      - Value of the C(X-Vault-AWS-IAM-Server-ID) header, if Vault requires it.
    type: str
  region:
    description:
      - AWS region of the STS endpoint for V(aws_iam). The default is C(us-east-1), with the global endpoint.
      - For another region, the auth method in Vault needs C(sts_endpoint) and C(sts_region), or
        C(use_sts_region_from_client).
    type: str
"""
