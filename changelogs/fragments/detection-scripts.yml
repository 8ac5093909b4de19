---
minor_changes:
  - host_detection - allow a process or a listener by its ``script`` or its systemd ``unit``. Findings show both values.
bugfixes:
  - host_detection - do not report programs that the kernel contains, such as ``bpfilter_umh``.
    Do not take helpers that the kernel starts, such as ``modprobe``, for imitations of kernel threads.
