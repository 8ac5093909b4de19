---
security_fixes:
  - Messages and drill records hide secrets in colored output, in shell traces that begin in the middle of a line, and in the retry warnings of pip.
  - host_detection role - mask passwords in the excerpts of sudoers files and in the quoted arguments of systemd units.
  - If the option for a TLS key, a client key or an SSH signing key contains the key instead of its path, the error does not show the key.
