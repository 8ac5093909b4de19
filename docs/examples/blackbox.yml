---
modules:
  # The alert rules interpret the health status, so the probe accepts every status.
  vault_health:
    prober: http
    http: {valid_status_codes: [200, 429, 472, 473, 474, 501, 503, 530]}
  http_2xx:
    prober: http
