---
# An execution environment with this collection, for AWX, Automation Controller and ansible-navigator. Run in a clone:
#
#   make dist
#   pip install ansible-builder
#   ansible-builder build -f docs/reference/execution-environment.yml -c build/context -t security-dr
#
# ansible-builder reads the collection's Python requirements from its meta/execution-environment.yml.
version: 3
images:
  base_image:
    name: quay.io/centos/centos:stream9
dependencies:
  python_interpreter:
    package_system: python3.12
    python_path: /usr/bin/python3.12
  ansible_core:
    package_pip: ansible-core>=2.19,<2.22
  ansible_runner:
    package_pip: ansible-runner~=2.4
  system:
    - openssh-clients [platform:rpm]
  galaxy:
    collections:
      - name: dist/collection.tar.gz
        type: file
additional_build_files:
  - src: ../../build/dist/custodes-security_dr-*.tar.gz
    dest: dist
additional_build_steps:
  prepend_galaxy:
    - COPY _build/dist/*.tar.gz /build/dist/collection.tar.gz
