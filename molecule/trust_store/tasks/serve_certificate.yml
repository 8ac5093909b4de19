---
# serve_root: old or new - the root that issued the new certificate of the application.
- name: Restart the application with a certificate from another root, and wait until it listens
  ansible.builtin.raw: |
    set -e
    cp /etc/app/{{ serve_root }}.pem /etc/app/www.pem
    systemctl restart www
    for attempt in $(seq 100); do
      if ss --listening --no-header --tcp sport = :8443 | grep --quiet .; then exit 0; fi
      sleep 0.1
    done
    exit 1
  changed_when: true
