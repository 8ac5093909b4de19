---
minor_changes:
  - >-
    fluent_bit - ``path`` and ``exclude`` take lists, and the ``index`` of an OpenSearch output can contain a date. An option without effect causes a warning.
  - >-
    fluent_bit - the role warns before it replaces a running pipeline, keeps the previous unit, and fails if a drop-in runs another configuration.
security_fixes:
  - >-
    fluent_bit - a list, a file name or a directory in ``exclude`` excluded nothing, so those files were shipped. Check your backends for their lines.
  - >-
    fluent_bit - a parsed line can no longer name another host as its sender. Its own key ``hostname`` becomes ``untrusted_hostname``.
bugfixes:
  - monitoring_rules - the first installation on Debian raises no alert about the targets of the package's configuration.
