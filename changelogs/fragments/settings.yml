---
bugfixes:
  - "Recovery: the work on the nodes uses the ``interpreter_python`` of your ``ansible.cfg``. It used the Python that Ansible found on the node."
