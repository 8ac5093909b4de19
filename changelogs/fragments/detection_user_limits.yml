---
security_fixes:
  - >-
    host_detection role - limit the paths, link targets, excerpts and findings of each user separately from those of root.
    A local user could exhaust the time, the memory or the recorded findings of the scan.
  - >-
    host_detection role - if a user's link leads to a directory that the user does not control, record its files under the path of the link.
    The link could remove the hashes of root's units. A host with such a link reports these files once as deleted and added; write a new baseline.
  - >-
    host_detection role - do not open devices or read files in ``/proc`` and ``/sys`` through a user's link,
    and do not show the hash of a deleted file that the user's link led to.
  - >-
    host_detection role - mask key shares, Vault tokens, signed URLs and the password options of known programs in the evidence of findings.
  - >-
    host_detection role - escape control characters in the output of ``custodes detect --rebaseline``.
  - >-
    host_detection role - keep the results of the process and infrastructure scans if the file scan is slow,
    and report a pool connection even if another address has a listener on its source port.
