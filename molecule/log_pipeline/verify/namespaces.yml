---
- name: Log in a journal namespace that appears after the deployment
  hosts: app-1
  gather_facts: false
  become: true
  tasks:
    - name: Log a line from a transient unit, and wait until the timer has made Fluent Bit read it
      ansible.builtin.raw: |
        set -e
        systemd-run --quiet --wait --property=LogNamespace=job echo line-of-a-namespace
        timeout 120 sh -c 'until grep -q "line-of-a-namespace\"" /var/lib/fluent-bit/local/all.log; do sleep 1; done'
      changed_when: true

    - name: Check that the timer restarts Fluent Bit only for a new namespace
      ansible.builtin.raw: |
        set -e
        before=$(systemctl show --property=InvocationID fluent-bit)
        systemctl start custodes-dead-letters.service
        test "$before" = "$(systemctl show --property=InvocationID fluent-bit)"
        test -z "$(systemctl list-jobs --no-legend fluent-bit.service)"
      changed_when: false

    - name: Exceed the rate limit of a unit in the namespace
      ansible.builtin.raw: |
        set -e
        systemd-run --quiet --wait --unit=noisy -p RuntimeMaxSec=60 -p LogNamespace=job -p LogRateLimitIntervalSec=2s -p LogRateLimitBurst=5 \
          sh -c 'until journalctl --quiet --namespace=job --grep=^Suppressed >/dev/null; do seq 100; sleep 1; done'
        date +%s000000000
      changed_when: true
      register: __now

    - name: Read the losses for the account
      custodes.security_dr._call:
        on_host: logs.proof.host.count
        period: "{{ [__now.stdout | int - 60 * 10**9, __now.stdout | int] }}"
        run: "0123456789abcdef"
        logged_at: 0
      register: __counted

    - name: Check that the account names only the suppressed lines
      ansible.builtin.assert:
        that:
          - __counted.pipeline.rotation_losses | length == 1
          - "'noisy.service' in __counted.pipeline.rotation_losses[0]"
