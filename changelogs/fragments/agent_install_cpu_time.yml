---
minor_changes:
  - agent_install - use less CPU time to find the source files of the agent.
