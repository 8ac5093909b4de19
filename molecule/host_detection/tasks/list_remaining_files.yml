---
# remaining_files.stdout_lines: remaining files of host detection. Directories are ignored: the agent's other commands may use them.
- name: Look for files of host detection
  ansible.builtin.shell:
    cmd: >-
      find /etc /opt /run /usr /var -not -type d -a "(" -path "*custodes*" -o -path "*degraded*" -o -path "*host_detection*"
      -o -path "/var/log/security/*" ")" -not -path "/var/log/journal/*" 2>/dev/null || true
  register: remaining_files
  changed_when: false
