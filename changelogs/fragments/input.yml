---
breaking_changes:
  - >-
    A secret, a key share or a root certificate that the lookup ``ansible.builtin.file`` has read from a UTF-16 file is refused.
    Add the filter ``custodes.security_dr.file_text`` to the lookup, or save the file as UTF-8.
  - >-
    The webhooks of a drill choose their proxy as all other requests do. Loopback addresses need no entry in ``no_proxy``,
    and never use the proxy.
