---
- name: Prepare the hosts
  hosts: all
  gather_facts: false
  become: true
  tasks:
    - name: Wait until the hosts answer
      ansible.builtin.wait_for_connection:
        timeout: 60

    - name: Install the CA certificate of the log stores
      ansible.builtin.copy:
        src: "{{ lab_ca_file }}"
        dest: "{{ lab_ca_on_host }}"
        mode: "0644"

- name: Prepare the application hosts
  hosts: apps
  gather_facts: false
  become: true
  tasks:
    - name: Install the log writer
      ansible.builtin.copy:
        src: writer.py
        dest: /root/writer.py
        mode: "0600"

    - name: Create the log directory
      ansible.builtin.file:
        path: /var/log/app
        state: directory
        mode: "0755"

- name: Prepare the log stores
  hosts: log_stores
  gather_facts: false
  become: true
  tasks:
    - name: Create the directory of the proxy for Loki
      ansible.builtin.file:
        path: /etc/gate
        state: directory
        mode: "0700"

    - name: Install the proxy with its certificate and key
      ansible.builtin.copy:
        src: "{{ item.src }}"
        dest: "/etc/gate/{{ item.dest }}"
        mode: "0600"
      loop:
        - {src: "{{ lab_cert_file }}", dest: cert.pem}
        - {src: "{{ lab_key_file }}", dest: key.pem}
        - {src: gate.py, dest: gate.py}
        - {src: complete.py, dest: complete.py}

    - name: Install the tokens that the proxy accepts
      ansible.builtin.copy:
        content: "{{ lab_read_token }}\n{{ lab_tokens.first }}\n"
        dest: /etc/gate/tokens
        mode: "0600"
      no_log: true

    - name: Configure Loki
      ansible.builtin.copy:
        content: "{{ lab_loki_config | to_json }}"
        dest: /etc/loki.json
        mode: "0644"

    - name: Create the units of Loki and the proxy
      ansible.builtin.copy:
        content: |
          [Service]
          ExecStart={{ item.command }}
        dest: "/etc/systemd/system/{{ item.name }}.service"
        mode: "0644"
      loop:
        - {name: loki, command: /srv/loki -config.file=/etc/loki.json}
        - {name: gate, command: /usr/bin/python3 /etc/gate/gate.py 0.0.0.0 3443 3100}

    - name: Start Loki and the proxy
      ansible.builtin.systemd_service:
        name: "{{ item }}"
        state: started
        daemon_reload: true
      loop: [loki, gate]

    - name: Wait until Loki is ready
      ansible.builtin.uri:
        url: http://127.0.0.1:3100/ready
      register: __ready
      until: __ready is succeeded
      retries: 60
      delay: 1
