# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Define the regular expressions with which `redaction` recognizes secrets.

The patterns are compiled on demand, because most runs need only a few of them. An attacker can control the text, so
the time of a search must grow only linearly with the length of the text.
"""

from __future__ import annotations

import re

STORE_SECRETS = (
    *("secret_key", "session_token", "service_account_key", "access_token", "account_key", "sas_token"),
    *("age_identity", "log_key"),
)
"""The secret options of the stores, for the code that must not import their classes, such as a host scan."""
CONFIDENTIAL_NAME = (
    r"(?i)(?!cert_auth_private_key\Z)"  # This option holds a path.
    r"(?:.*[_.-])?(?:[^\W_]*password|passwd|pass|passphrase|pwd|secret[_-]id|[^\W_]*token|jwt|pin|"
    r"(?:src|dest)?(?:store|key)pass|"
    r"credentials|authorization|cookie|cloud_auth|clientsecret|client_assertion|oauth2-bearer|"
    # These are the credential headers of vendors.
    r"x-[\w-]{0,60}(?:key|auth)|x-honeycomb-team|uptrace-dsn|(?:app|application|license|subscription)-key|"
    # In an Alertmanager receiver, options such as url_secret hold the name of a secret.
    r"(?<!url_)(?<!key_)(?<!token_)(?<!password_)secret|"
    r"(?:api|auth|secret|private|current|previous|routing|service|account|shared|consumer|secret[_-]?access)[_-]?key)"
    r"|secrets|SetCredential|(?:.*_)?(?:age_identity|log_key)"
)
CONFIDENTIAL_PARAMETER = r"(?i)(?:.*[_.-])?(?:key|sig|signature|auth|code|secret)"
# The auth parameter of the SNMP exporter is the name of a section in its configuration, such as public_v2.
# A key that consists of words, such as queue:jobs, is also a name.
SECTION_NAME = r"auth=[A-Za-z][\w.-]{0,63}|key=[a-z]+(?:[:._-][a-z]+\d{0,2})+"
ID_HEADER = r"(?i)(?:id|tenant|host)\Z"
URL = r"""\b[A-Za-z][A-Za-z0-9+.-]{0,20}://[^\s"'<>]+"""
HOST = r"(?:[\w.-]*|\[[\w:.%]+\])(?::\d+)?"
# Go's MySQL driver writes an address without a scheme: user:password@tcp(host).
DSN_PASSWORD = r"(?<![\w.-])[\w.-]{1,80}:(\S{1,256})@(?:tcp|unix)\("  # noqa: S105 - a pattern
# The address of a proxy needs no scheme either.
PROXY_PASSWORD = r"""(?i)(?:proxy[= ]|(?<!\S)-x )["']?[\w.%-]{1,80}:(?!//|\$)(\S{1,256})@"""  # noqa: S105 - a pattern
URL_OPTION = r"(?:.*_)?(?:urls?|uri|proxy|proxies|nodes|address|endpoint)"
ORDINARY_SEGMENT = r"(?=.{0,15}\Z)[a-z._-]*\d{0,2}|\{\w+\}"
TOKEN = (
    r"\bhv[sbr]\.[\w-]+|\b(?i:[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})\b"  # noqa: S105 - a pattern
    r"|(?<![A-Za-z0-9])(?=[A-Za-z]*\d)(?=\d*[A-Za-z])[A-Za-z0-9]{20,}"
)
# In the path of a URL, a token may contain - and _. The capital letters distinguish it from a name.
PATH_TOKEN = (
    r"(?<![\w-])(?=(?:[a-z\d_-]{0,40}[A-Z]){5})(?=[\w-]{0,64}[a-z][A-Z])(?=[\w-]{0,64}\d)[\w-]{32,}"
    rf"|{TOKEN}"
)
# The tokens of OpenBao and of Vault before 1.10 have no hv. Their pattern is stricter, so that it matches no file name.
# A token can also follow an escaped line break or an encoded equals sign.
VAULT_TOKEN = (
    r"(?:\b|(?<=\\n)|(?<=%3D))hv[sbr]\.(?=[\w-]{0,40}[A-Z])[\w-]{20,}"  # noqa: S105 - a pattern
    r"|(?:(?<![\w.])|(?<=\\n)|(?<=%3D))(?:[sr]\.(?=[a-z\d]{0,23}[A-Z])[A-Za-z\d]{24,}|b\.AAAA[\w-]{20,})"
)
# A key share is 32 or 33 bytes in Base64. The capital letters distinguish it from a path.
# In hexadecimal, only 33 bytes count, because 32 bytes are usually a SHA-256 checksum.
KEY_SHARE = (
    r"(?<![\w.+/-])(?:(?=(?:[a-z\d+/]{0,40}[A-Z]){5})[A-Za-z\d+/]{43}[A-Za-z\d+/=]|[0-9a-f]{66})(?![\w+/=-]|\.\S)"
)
# Python quotes a header value that it rejects, such as a token with a line break.
REJECTED_HEADER = r"""(?<=Invalid header value )b?(?:'(?:[^'\\]|\\.)*'?|"[^"]*"?)"""
PRIVATE_KEY = r"(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----.*?(?:-----END [A-Z ]*PRIVATE KEY-----|\Z)"
# This pattern matches only the Base64 lines, so an intruder cannot use the first line of a key to hide a command.
PRIVATE_KEY_BODY = (
    r"(?<=PRIVATE KEY-----)(?:(?:\s|\\n)*[A-Za-z\d+/=]{40,})+"
    r"(?:(?:\s|\\n)+[A-Za-z\d+/=]{1,39}(?=(?:\s|\\n)*-----END ))?"
)
# A kubeconfig has its key in this form: "-----BEGIN" and the rest of the PEM file in Base64.
ENCODED_PEM = r"LS0tLS1CRUdJTi[A-Za-z\d+/=]+"
# A trace begins a line or follows JSON, and PS4 can add any text after the plus sign. "+--" is the border of a table.
TRACE_START = r"(?<![^\r\n}])\+(?![-=])"
# If a command prints no final line break, the next trace begins in the middle of a line.
SHELL_TRACE = rf"((?<!\+)\++ (?:[\w./-]+ )?|{TRACE_START}|\+(?=[^\s+]{{1,200}}[:>] )).+"
COLOR = r"\x1b\[[\d;]*m"
# When a request fails, urllib3 (and therefore pip) prints the path of the URL without the scheme and the host.
REQUEST_PATH = r"""((?:with url|\)['"]): /)\S+"""
SCHEME = r"(?i:bearer|basic|token|geniekey|apikey|splunk)"
# In escaped JSON, a value ends at the first quote that has the same escaping as its opening quote.
ESCAPED_VALUE = r'(\\{1,15})"((?:\1\\\1[\\"]|.)*?)(?=\1"|\n|\Z)'
JSON_ESCAPE = r'\\(?:["\\/nrt]|u[0-9A-Fa-f]{4})'
# An unquoted value has a limit, because the search continues inside each value that is not a secret.
VALUE = (
    r"""(?:\[ *(?=\\*["']))?"""
    rf"""(?:{ESCAPED_VALUE}|"((?:[^"\\\n]|\\.)*)"|'([^'\n]*)'|(?:{SCHEME} +)?(?P<bare>[^\s"'&,;]{{1,256}}))"""
)
REST_OF_VALUE = r"""[^\s"'&,;]*"""
# A delimiter is part of an unquoted value, unless a space or the next query parameter follows it.
REST_AFTER_DELIMITER = r"""(?:(?:[,;]|&(?!&|[\w.-]+=))[^\s"']+)?"""
HEREDOC = r"""(?ms)<<-?["']?(\w+)["']?\r?\n.*?(?:^[ \t]*\1\r?$|\Z)"""
LIST = r"\[(?!\])[^\]]*(?:.*\])?"
BLOCK_START = r"[|>][\d+-]{0,2}[ \t]*\r?\n|\r?\n(?![ \t]*[\w.-]+:\s)"
QUOTED_OR_INDIRECT = r"""["'{]|\\+"|\$(?:[{(]|[A-Z_]+\b)|%d/|(?:env|file)://|(?:null|true|false|\[\]),?(?!\S)"""
# A value that matches is not a secret: it names a file or a variable, or begins a nested structure.
# Base64 can also begin with a slash. It has many capital letters, and does not begin with a directory such as /run.
INDIRECT_VALUE = (
    r"""(?:[\\"']*\$|[%@{\[]).*|null|true|false"""
    r"|(?!(?!/[a-z]{3,}/)(?=(?:[a-z\d/]{0,40}[A-Z]){5})[A-Za-z\d/]{20,}\Z)(~|\.\.?)?(/[\w.-]+)+"
)
# The vault and bao commands print a table of keys and values by default.
TABLE_ROW = r"(?m)^([ \t]*([\w.-]{1,80})[ \t]{2,})\S[^\r\n]*"
# The match ends before the value, so that the search also finds the inner assignment of Environment=TOKEN=value.
# With the modifier :file or :env, an option of keytool takes a name instead of the password.
ASSIGNMENT = (
    r"""(?<![\w.-])(?!-\w{3,9}pass:(?:file|env)\b)([\w.-]{1,80})(?:(?:\\*["'])?[ \t]*[=:][ \t]*|(?<=\w)[ \t]+)"""
)
# The meaning of a short option depends on the program: -p is also a port, or the beginning of -print.
ARGUMENTS = r"(?: +[^\s;|&]+){0,40}?"
PASSWORD_OPTION = (
    rf"(?<![\w.-])(?:(?:mysql\w*|mariadb[\w-]*|7z[ar]?){ARGUMENTS} +(?:-p|(?='-p))|sshpass +-p *"
    rf"|(?:mongo\w*|(?:docker|podman|helm registry|oc|az) login){ARGUMENTS} +-p *"
    rf"|aws{ARGUMENTS} +set +[\w.-]{{0,80}}(?:secret_access_key|session_token) +"
    rf"|(?:redis|valkey)-cli{ARGUMENTS} +-a +|ldap[a-z]+{ARGUMENTS} +-w *|(?:ipmitool|sqlcmd){ARGUMENTS} +-P *"
    rf"""|curl{ARGUMENTS} +-[fiksLSv]*[uU] *(?=\w)[^\s:]+:)(?:'(?:-p)?([^']*)'|"([^"]*)"|([^\s"']+))"""
)
ATTACHED_PASSWORD = r"""(?<!\S)-p["']?(?!(?:[a-z-]*|[\d:.]+);?(?!\S)|[$/])([^\s"']+)"""  # noqa: S105 - a pattern


def skip(pattern: str, text: str, start: int) -> int:
    """Return the end of the match at `start`, or `start` if the pattern does not match there."""
    match = re.compile(pattern).match(text, start)
    return match.end() if match else start
