---
bugfixes:
  - Every Vault path, mount and user name is percent-encoded, so ``#``, ``?`` and ``%`` are part of the name. The canary
    ``secret/dr/canary#nope`` is reported as missing. If you encoded a path yourself or appended a query to it, write the plain name instead.
  - The ``dataset`` of the ``axiom`` preset, the names of backing indices and the page cursor of step-ca are percent-encoded.
    The Kubernetes names ``.`` and ``..``, and a GCS bucket name with a character such as ``#`` or ``/``, are refused.
