bugfixes:
  - S3 stores - with botocore 1.45.16, every error lost its code. A wrong clock read as a missing permission, and an upload
    with a bad digest was repeated without a checksum. The store now uses only the public API of botocore.
