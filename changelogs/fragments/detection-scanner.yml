---
minor_changes:
  - host_detection role - ``process.server_shell`` also covers servers in Node.js, Bun, Deno, Java, Python, Ruby and .NET.
    If your application runs shell commands, allow its script or unit in ``host_detection_allow``.
  - host_detection role - ``persistence.hook`` covers ``.pth`` files, ``sitecustomize`` and ``usercustomize`` of the system's Python.
    Files that exist at the upgrade notify no one.
  - host_detection role - the scan reports expiring certificates of the HTTPS servers in ``host_detection_infrastructure``.
bugfixes:
  - host_detection role - a busy program in a temporary directory of a container has the severity high.
  - host_detection role - a listener of the baseline that gets another random port after a restart is no longer a finding.
  - host_detection role - the check of an endpoint includes the expiry of its intermediate and root certificates.
  - host_detection role - a new link from a multi-architecture Debian package counts as a package change.
