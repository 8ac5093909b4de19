---
# Input: __dr_drill_hook (an entry of dr_drill_hooks) and __dr_drill_text (the message to send).
- name: Send the request to the webhook
  custodes.security_dr._call:
    on_host: services.requests.send
    url: "{{ __dr_drill_hook.url }}"
    method: "{{ __dr_drill_hook.method | default('POST') }}"
    headers: "{{ __dr_drill_hook.headers | default({}) }}"
    body: "{{ __dr_drill_hook.body | default({'text': __dr_drill_text, 'drill': __dr_drill_marker}) }}"
    ca_cert: "{{ __dr_drill_hook.ca_cert | default('') | custodes.security_dr._call('inputs.paths.operator_path') | default(omit, true) }}"
  # The headers and the URL contain secrets.
  no_log: true
  register: __dr_drill_hook_response
  # The drill must continue if the webhook is unavailable.
  failed_when: false
  # failed_when does not apply if the task times out.
  ignore_errors: true
  timeout: 120

- name: Report a failed webhook request
  custodes.security_dr._call:
    on_controller: terminal.remarks.open_point
    text: "A webhook request failed with status {{ __dr_drill_hook_response.status | default('none') }}. Check dr_drill_hooks."
  when: __dr_drill_hook_response.msg is defined
