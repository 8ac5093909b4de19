---
minor_changes:
  - Every time span in a module, a role or the agent's configuration accepts a duration, such as ``90s``, ``15m``, ``1h30m`` or ``30d``. A number keeps the unit of its option.
