---
security_fixes:
  - vault_raft_restore - send nothing while several nodes of the cluster report that they are the leader.
  - vault_raft_restore - do not report success for the HTML page of a proxy, or before the leader reaches the Raft index of the snapshot.
  - vault_raft_restore - check the cluster ID and the recovery lock again before an upload is repeated.
  - dr_drill - wipe a temporary cluster only if each node that reports its ID accepts the drill's root token.
  - S3 stores - refuse a timestamp of more than 64 characters, which could block all threads, and limit the time to read a manifest.
  - http_request - do not send credentials from ``~/.netrc``.
  - alerting modules - hide a token that the server echoes before the response is shortened for a message.
  - vault_recovery - with a Shamir seal, send the snapshot to the leader that the plan found, instead of the first node.
