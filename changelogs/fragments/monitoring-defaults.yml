---
breaking_changes:
  - >-
    Monitoring - An alert that reaches only a mail or a chat has the new verdict ``notified``, and no longer ``paged`` or ``late``.
    ``monitoring_assess_fail_on=late`` fails on it. Route the alert to a pager, or omit its row with ``monitoring_assess_skip``.
bugfixes:
  - >-
    Drills - A drill that is interrupted or killed before it has done anything, such as at its first prompt, leaves no record.
    Ctrl-C at a later prompt aborts the drill, which went on with its next part.
