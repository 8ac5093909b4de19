---
minor_changes:
  - >-
    Host detection: The scanner can be deployed before the other components. It no longer reports the ports of a server whose unit a playbook of the
    collection has written, or the collection's logrotate files. Another program in such a unit is still reported.
  - >-
    Host detection: The scanner knows the packaged ``blackbox_exporter`` on port 9115.
  - >-
    Host detection: host_detection - the new variable ``host_detection_endpoints`` takes the listeners that ``rotate_root_ca --check`` has found.
