---
bugfixes:
  - host_detection - compare the host with a baseline of version 1. The finding ``baseline.incomplete`` reports what that version lacks.
  - host_detection, watchdog - migrate the state of earlier releases, and send its waiting alerts.
  - host_detection, watchdog - accept the earlier configuration keys, and provide the earlier report keys and the earlier metric.
  - host_detection, watchdog - refuse a baseline, a state or a sweep result of a later format version, and leave the file unchanged.
