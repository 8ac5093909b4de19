---
security_fixes:
  - Diffs - hide the whole value of a named secret, including lists, heredocs, values with spaces, and Fluent Bit's classic format.
  - Snapshot stores - hide the credentials of the endpoint and the proxy, and the session token, in the agent's journal and in warnings.
  - Vault modules - hide the passwords that an error of a secrets engine quotes.
  - vault_server_log_info - do not return the command if its program cannot be started.
  - Agent - do not repeat a token that is set in place of the name of a credential.
  - monitoring_rules - refuse secrets in the ``params`` of a job, and the password parameter of InfluxDB.
