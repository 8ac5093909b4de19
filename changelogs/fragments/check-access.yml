---
bugfixes:
  - agent - ``custodes snapshot --check-access`` reports a damaged site record with a message instead of a traceback.
