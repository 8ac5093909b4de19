---
- name: Prepare the hosts
  hosts: apps
  gather_facts: false
  become: true
  tasks:
    - name: Create the directory of an application
      ansible.builtin.raw: mkdir /etc/app
      changed_when: true

    - name: Copy certificates of both roots to the application, each with its key
      ansible.builtin.raw: |
        umask 077
        cat > /etc/app/{{ item.root }}.pem <<'END'
        {{ lookup('ansible.builtin.file', item.cert) }}
        {{ lookup('ansible.builtin.file', item.key) }}
        END
      changed_when: true
      loop:
        - {root: old, cert: "{{ lab_old_cert_file }}", key: "{{ lab_old_key_file }}"}
        - {root: new, cert: "{{ lab_new_cert_file }}", key: "{{ lab_new_key_file }}"}
      no_log: true

    - name: Start the application on port 8443 with the old certificate and on port 8444 with the new one
      ansible.builtin.raw: |
        set -e
        cp /etc/app/old.pem /etc/app/www.pem
        unit() { printf '[Service]\nExecStart=/usr/bin/openssl s_server -www -accept %s -cert /etc/app/%s.pem\n' "$2" "$3" > "/etc/systemd/system/$1.service"; }
        unit www 8443 www
        unit www-new 8444 new
        systemctl daemon-reload
        systemctl start www www-new
      changed_when: true

    - name: Create a bundle with both roots for the endpoint scan
      ansible.builtin.copy:
        content: "{{ root_old.content }}\n{{ root_new.content }}\n"
        dest: "{{ lab_directory }}/both.pem"
        mode: "0644"
      delegate_to: localhost
      become: false
      run_once: true
