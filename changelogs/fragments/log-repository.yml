---
breaking_changes:
  - >-
    Logs: the role ``fluent_bit`` refuses a ``fluent_bit_repository`` with a token in its path, which it has shown and has written to a
    file that every user can read. A UUID or a hash there counts as a token too. Add such a repository yourself, set the variable to an
    empty string, and replace a token that you have used.
