---
minor_changes:
  - deploy_host_detection - prints its table as plain text, after the last batch or a failure. The other batches print one line of totals.
  - deploy_monitoring - no longer warns about default groups that the inventory lacks, and prints fewer skipped tasks.
