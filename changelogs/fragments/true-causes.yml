---
bugfixes:
  - >-
    A login that ``token_bound_cidrs``, ``secret_id_bound_cidrs`` or the ``cidr_list`` of a secret ID refuses is no longer blamed on the age of
    the credentials or on a policy. The recoveries, the snapshot agent and the assessment report a token that Vault refuses right after the login.
