---
# Variables of the scenario. The commands under test do not see them: their inventory has only hosts and SSH settings.
all:
  vars:
    lab_extra: "{{ lookup('ansible.builtin.env', 'LAB_EXTRA') == '1' }}"
    lab_estate: "{{ lookup('ansible.builtin.file', lab_directory ~ '/estate.json') | from_json }}"
    lab_home: "{{ lab_estate.environment.HOME }}"
    lab_kit_password: correct horse battery staple
    lab_remove_agent: >-
      cd /etc/systemd/system && systemctl disable --now custodes-*.timer && rm -r custodes-* /etc/custodes /opt/custodes /var/lib/custodes
    lab_answers:
      "Risk: An intruder on a node": "yes"
      (?i)password: "{{ lab_kit_password }}"
      access_key for s3: "{{ lab_agent_key.access_key }}"
      secret_key for s3: "{{ lab_agent_key.secret_key }}"
      Key for the kit: "{{ lab_kit_key.access_key }} {{ lab_kit_key.secret_key }}"
      heartbeat service: ""
      key shares: "{{ lab_estate.shares | join(' ') }}"
    lab_verdicts: >-
      {{ (lookup('ansible.builtin.file', lab_home ~ '/vault-assessment.json') | from_json).disasters | items2dict(key_name='id', value_name='verdict') }}
    lab_fixes: >-
      {{ (lookup('ansible.builtin.file', lab_home ~ '/vault-assessment.json') | from_json).disasters | items2dict(key_name='id', value_name='fix') }}
