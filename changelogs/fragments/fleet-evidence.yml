---
minor_changes:
  - host_detection - ``custodes detect --prepare-image`` prepares a machine image. Each machine from it takes its own baseline after its first boot.
  - host_detection - a finding shows the added and the removed lines of every text file, and says what it omits. For a changed file, the lines in
    ``evidence.lines`` begin with ``+``, ``-`` or ``@@``.
  - host_detection - the units that snapd writes at a refresh have the severity low.
  - assess_hosts - the report names the findings that no webhook has accepted, and inventory names that reach the same machine.
bugfixes:
  - assess_hosts - an ID accepts only the change that its row shows. Hosts with the same change share a row, even if their comments, other lines,
    numeric user IDs or own addresses differ. Open findings get new IDs.
  - assess_hosts - a host whose last scan has failed stays blind after a reboot or ``systemctl reset-failed``. So does a host whose scan is confined
    by a drop-in such as ``PrivateTmp=yes``.
  - assess_hosts - an inventory source that fails, or a group that matches no host, makes the view incomplete, which counts as blind.
  - deploy_host_detection - a host that was broken before, for example with a full disk or a hanging Python, does not stop the rollout.
  - deploy_host_detection - ``summary.json`` keeps the finished hosts when a rollout is resumed.
