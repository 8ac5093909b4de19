---
bugfixes:
  - Failover - after a failover or a failback of OpenBao, the result states the number of voters. It showed a Python list in place of that number.
