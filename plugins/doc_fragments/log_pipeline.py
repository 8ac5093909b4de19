# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The sources and destinations of the log pipeline."""

from __future__ import annotations


class ModuleDocFragment:
    """Options that define the path of a log line."""

    DOCUMENTATION = r"""
options:
  inputs:
    description:
      - Log sources, as a list of dictionaries. C(type) is V(containers), V(journal), V(files), V(syslog) or
        V(opentelemetry).
      - For V(files) and V(containers), C(path) names the files to read, and C(exclude) the paths, directories or file
        names to ignore. Each is a list of patterns, or a string with commas between the patterns.
        The module also excludes the names that the host's logrotate configuration gives to rotated files.
      - For V(files), C(content) is V(vault_audit) or V(detection_alerts). Such a file may appear later, and Fluent Bit
        catches up after its rotation. With V(vault_audit), the redaction rule V(key_value) keeps Vault's HMACs.
      - For V(journal), C(read_from_tail) skips existing journal entries on the first start.
      - V(syslog) and V(opentelemetry) take C(listen) (default V(127.0.0.1)), C(port), C(tls), C(cert_file), C(key_file)
        and C(client_ca_file). V(syslog) requires C(framing), which is V(newline) or V(octet_counting).
      - Required for O(state=present).
    type: list
    elements: dict
    default: []
  primary:
    description:
      - The first backend. Set either C(preset) or C(type), plus the connection settings.
      - C(preset) is V(grafana_cloud), V(axiom) or V(better_stack). C(type) is V(loki), V(http), V(es), V(opensearch) or
        V(opentelemetry). V(http) sends a JSON array.
      - The connection settings are C(host), C(port), C(tls) (default V(true)), C(ca_file), C(user), C(token_env) (the
        name of an entry in O(secrets)), C(uri), C(compress) and C(queue_max_bytes).
      - C(uri) is the whole path of a request. For V(es) and V(opensearch), you can omit the final C(/_bulk).
      - V(loki) also takes C(labels), C(hour_label) and C(tenant), which sets the header C(X-Scope-OrgID).
        V(es) and V(opensearch) take C(index), which can contain a date such as C(%Y.%m.%d). V(http) takes C(time_key),
        and V(axiom) takes C(dataset). An option of another type is a risk.
    type: dict
  secondary:
    description:
      - The second backend, which should run on separate infrastructure. Takes the same options as O(primary).
    type: dict
  redact:
    description:
      - Rules that remove secrets from every line before it is queued. The built-in rules are V(vault_token),
        V(aws_key), V(authorization), V(jwt), V(url_password), V(key_value) and V(private_key). V(all) selects them all.
      - Your own rule is a dictionary with C(name) and C(pattern). C(docs/reference/log-limits.md) describes
        the supported regular expressions.
    type: list
    elements: raw
    default: []
  snippet:
    description:
      - Your own C(parsers), C(filters) and C(outputs), each a list of dictionaries with Fluent Bit's option names.
      - An output gets the queue and retry options of O(primary), unless it sets them. Write a secret as C(${NAME}),
        and add it to O(secrets).
    type: dict
    default: {}
  s3:
    description:
      - Bucket for a third copy of every line. C(bucket) and C(region) are required. The other options are C(endpoint),
        C(ca_file), C(prefix) (default V(logs)), C(storage_class) and C(upload_seconds) (default 300).
      - Fluent Bit uses C(AWS_ACCESS_KEY_ID) and C(AWS_SECRET_ACCESS_KEY) from O(secrets), or the host's role.
    type: dict
    default: {}
  dead_letter_max_bytes:
    description:
      - Maximum size of the dead-letter queue, in bytes. That queue keeps the lines that a backend rejects, or does not
        accept within O(outage_seconds). V(0) turns it off.
      - Fluent Bit 5.1 does not enforce this limit. The C(fluent_bit) role installs a timer that does. Do not set this
        option without that timer, because the queue could fill the disk.
    type: int
    default: 0
  local_file:
    description:
      - Local copy of all lines, written to C(all.log) in the C(path) directory (default C(/var/lib/fluent-bit/local)).
        Fluent Bit rotates the file when it reaches C(max_bytes) (default 100 MB). C(keep) is the number of rotated
        files to keep (default 10). An upgraded installation keeps its directory.
      - With the default of C(keep) and with a dead-letter queue, Fluent Bit compresses the rotated files and keeps more
        of them. The timer of the dead-letter queue limits their size.
    type: dict
    default: {}
    aliases: [buffer]
"""
