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
    - name: Create the directory of the proxy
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

    - name: Create the units of the log store and the proxy
      ansible.builtin.copy:
        content: |
          [Service]
          StateDirectory={{ item.name }}
          ExecStart={{ item.command }}
        dest: "/etc/systemd/system/{{ item.name }}.service"
        mode: "0644"
      loop:
        - {name: log-store, command: "{{ lab_store.command }}"}
        - {name: gate, command: /usr/bin/python3 /etc/gate/gate.py 0.0.0.0 3443 3100}

    - name: Start the log store and the proxy
      ansible.builtin.systemd_service:
        name: "{{ item }}"
        state: started
        daemon_reload: true
      loop: [log-store, gate]

    - name: Show whether the log store is real or simulated
      ansible.builtin.debug:
        var: lab_store.description

    - name: Wait until the log store is ready
      ansible.builtin.uri:
        url: http://127.0.0.1:3100{{ lab_store.ready_path }}
      register: __ready
      until: __ready is succeeded
      retries: 180
      delay: 1
