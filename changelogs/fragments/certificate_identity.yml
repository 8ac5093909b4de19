---
bugfixes:
  - tls_endpoint_info - also verify the second certificate of a server with an RSA and an ECDSA key, and report a bundle that OpenSSL cannot load.
  - trust_store, rotate_root_ca - remove an old root if the certificates also verify with a root that stays, such as a root that was renewed with the same key.
  - trust_store, rotate_root_ca - refuse a cross-certificate that has the name of its issuer. The hosts now need the openssl program.
  - >-
    tls_endpoint_info - match internationalized host names, and reject what OpenSSL rejects (a CA that is limited to clients, a wrong key usage,
    an address in a DNS name). A damaged root no longer hides the other results.
