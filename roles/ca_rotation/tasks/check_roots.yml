---
- name: Write the roots to the directory
  ansible.builtin.copy:
    content: "{{ item.value | trim }}\n"
    dest: "{{ __ca_rotation_directory }}/{{ item.key }}.pem"
    mode: "0600"
  check_mode: false
  loop: "{{ __ca_rotation_pem | combine({'both': __ca_rotation_pem.values() | map('trim') | join('\n')}) | dict2items }}"
  loop_control:
    label: "{{ item.key }}.pem"
  vars:
    __ca_rotation_root_file: "{{ __ca_rotation_directory }}/{{ item.key }}.pem"
  # In a resumed run, the files already exist. A lookup checks their content faster than the copy module does.
  when: __ca_rotation_root_file is not ansible.builtin.file or lookup('ansible.builtin.file', __ca_rotation_root_file) != item.value | trim

- name: Verify the roots
  custodes.security_dr.tls_endpoint_info:
    files: "{{ [__ca_rotation_directory] | product(__ca_rotation_pem | map('regex_replace', '$', '.pem')) | map('path_join') | list }}"
    ca_cert: "{{ __ca_rotation_directory }}/both.pem"
  register: __ca_rotation_root_check

- name: Check whether the old root has expired
  ansible.builtin.set_fact:
    __ca_rotation_old_expired: "{{ __ca_rotation_first_root.not_after | default(__ca_rotation_first_root.checked_at) < __ca_rotation_first_root.checked_at }}"
  vars:
    __ca_rotation_first_root: "{{ __ca_rotation_root_check.certificates[0] }}"

- name: Fail if the new root is not self-signed
  ansible.builtin.assert:
    that: __ca_rotation_root_check.certificates[-1].self_signed | default(true)
    fail_msg: >-
      {{ ca_rotation_new }} is not a root, because it is not signed by its own key. No host was changed. Provide the self-signed root instead of an
      intermediate or a cross-certificate.
    quiet: true

- name: Fail if a root is invalid, except for an expired old root
  ansible.builtin.assert:
    that:
      - __ca_rotation_root_check.certificates[-1].valid
      - __ca_rotation_root_check.certificates[0].valid or __ca_rotation_old_expired
    fail_msg: "{{ __ca_rotation_root_check.problems | join(' ') }} No host was changed."
    quiet: true

- name: Record the fingerprints of the roots
  ansible.builtin.set_fact:
    __ca_rotation_fingerprints: >-
      {{ dict(__ca_rotation_pem | zip(__ca_rotation_root_check.certificates | map(attribute='fingerprint_sha256'))) }}

- name: Fail if both roots are the same certificate
  ansible.builtin.fail:
    msg: "{{ ca_rotation_old }} and {{ ca_rotation_new }} are the same certificate. No host was changed. Provide two different roots."
  when: __ca_rotation_fingerprints.old | default('') == __ca_rotation_fingerprints.new

- name: Fail if the new root lacks a limit of the old root
  ansible.builtin.fail:
    msg: "{{ __ca_rotation_limit_problem }} No host was changed. Create a root with these limits."
  vars:
    __ca_rotation_limit_problem: "{{ __ca_rotation_pem.new | custodes.security_dr._lost_limits(__ca_rotation_pem.old | default('')) | join }}"
  when: __ca_rotation_limit_problem | length > 0

- name: Find the servers that do not chain to the new root yet
  custodes.security_dr.tls_endpoint_info:
    endpoints: "{{ ca_rotation_endpoints }}"
    ca_cert: "{{ __ca_rotation_directory }}/new.pem"
  register: __ca_rotation_initial_scan

# A root that replaces a lost root may expire before the lost root. In that case, servers already need the new root.
# The scan above cannot show that, because all certificates verify with a root that was renewed with the same key.
- name: Check a new root that expires before the old root
  when: __ca_rotation_root_check.certificates[-1].not_after < __ca_rotation_root_check.certificates[0].not_after
  block:
    - name: Find the servers that verify only with the new root
      custodes.security_dr.tls_endpoint_info:
        endpoints: "{{ ca_rotation_endpoints }}"
        ca_cert: "{{ __ca_rotation_directory }}/both.pem"
      register: __ca_rotation_anchor_scan

    - name: Fail if the new root expires before the old root
      ansible.builtin.assert:
        that: "[__ca_rotation_fingerprints.new] in __ca_rotation_anchor_scan.certificates | map(attribute='anchors', default=[])"
        fail_msg: >-
          {{ ca_rotation_new }} expires on {{ __ca_rotation_root_check.certificates[-1].not_after }}, before
          {{ ca_rotation_old }}. No host was changed. Create a root with another name and a longer lifetime.
        quiet: true
