---
- name: Wait until all targets of this Prometheus are up
  ansible.builtin.raw: |
    for attempt in $(seq 120); do
      if {{ lab_curl }} 'https://localhost:9090/api/v1/query?query=sum(up)==4' | grep --quiet '"value"'; then exit 0; fi
      sleep 0.5
    done
    exit 1
  changed_when: false
