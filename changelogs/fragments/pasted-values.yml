---
minor_changes:
  - Key shares can be one string, or the output of ``operator init`` as text, JSON or YAML. If shares are needed, an
    invalid one is refused before any share is sent, and is named by its position.
  - Addresses of Vault, Prometheus and Alertmanager can end in the path of a web page or of the API, such as ``/ui`` or
    ``/v1``. A path prefix of a reverse proxy can therefore not end in such a path. ``HOST:PORT`` of Vault means HTTPS.
  - Token files, credentials, JSON configuration files, CA files, client certificates and their keys can have a byte
    order mark or be in UTF-16. A final line break is not part of a secret in a variable.
  - "``vault_recovery_nodes`` and a single canary can be set with ``-e NAME=VALUE``."
  - "``list_vault_snapshots``, ``diff_vault_snapshots`` and ``recover_vault_secrets`` accept the URL or the path of a snapshot."
bugfixes:
  - If Fluent Bit does not start, the error shows only the journal of this start.
  - The prompts for key shares and for an age key read all lines of a paste, so that no line reaches the shell.
  - A TLS server name with a trailing dot no longer fails the handshake with Go servers.
  - Relative paths on the controller use the real working directory if ``$PWD`` names another one.
