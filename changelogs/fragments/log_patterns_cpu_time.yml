---
trivial:
  - Translate each redaction pattern of the log pipeline to Lua only once per process.
