---
security_fixes:
  - alertmanager_config - with ``state=absent``, amtool does not read a previous configuration that another user can change. The module warns instead.
  - trust_store - the search for other files that contain a root follows no link that another user controls.
bugfixes:
  - alertmanager_config - with ``state=absent``, amtool checks the relative ``templates`` of the previous configuration.
  - A list of step-ca provisioners with more than 100 pages is an error, instead of being truncated.
  - alert_receiver_info - the module warns if the alert may be beyond the first 100 open alerts.
  - The HTML recovery report and the table of a host detection rollout show where a list is truncated.
  - agent_install - the module no longer takes the interpreter from a file that is not an agent, such as a shell script.
  - vault_origin_info - the module accepts CA certificates with comments that are not ASCII.
