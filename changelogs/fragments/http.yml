---
minor_changes:
  - The step-ca client does not need the Python library ``requests``.
  - Requests to Prometheus, Alertmanager, receivers, log backends and step-ca have the user agent ``custodes``, and
    accept at most 32 KiB of response headers.
