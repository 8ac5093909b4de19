---
# An execution environment with this collection, for AWX, Automation Controller and ansible-navigator. Run in a clone:
#
#   make dist
#   pip install ansible-builder
#   ansible-builder build -f docs/reference/execution-environment.yml -c build/context -t security-dr
#
# ansible-builder reads the collection's Python and system packages from its meta/execution-environment.yml.
version: 3
images:
  base_image:
    name: quay.io/centos/centos:stream9
dependencies:
  python_interpreter:
    package_system: python3.12
    python_path: /usr/bin/python3.12
  ansible_core:
    package_pip: ansible-core>=2.19,<2.23
  ansible_runner:
    package_pip: ansible-runner~=2.4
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
  # Only a Vault in Kubernetes needs kubectl. Choose a version within one minor release of your cluster.
  append_final:
    - ARG KUBECTL_VERSION=v1.34.3
    - >-
      RUN url="https://dl.k8s.io/release/$KUBECTL_VERSION/bin/linux/$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')/kubectl"
      && curl -fsSL -o /usr/local/bin/kubectl "$url"
      && echo "$(curl -fsSL "$url.sha256")  /usr/local/bin/kubectl" | sha256sum --check
      && chmod 755 /usr/local/bin/kubectl
