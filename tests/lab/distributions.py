# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recipes for hosts that are not Debian. Unlike Debian's image, they begin with an image from a registry.

Only the job `distributions` of the GitHub workflow uses them, and it has never run.
"""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class Distribution:
    """An operating system for the hosts.

    Attributes:
        image: the base image.
        python: version of its /usr/bin/python3.
        script: shell commands that install the same programs as on Debian, and enable sshd.
        has_apt: whether it can install the packages of `hosts.debs`.
    """

    image: str
    python: str
    script: str
    has_apt: bool


_UBUNTU = """
export DEBIAN_FRONTEND=noninteractive
# The scenarios replace this file, because a host cannot reach a mirror.
rm /etc/apt/sources.list.d/ubuntu.sources
for suite in noble noble-updates; do
    echo "deb http://archive.ubuntu.com/ubuntu $suite main universe"
done > /etc/apt/sources.list
apt-get update -qq
apt-get install --yes -qq --no-install-recommends systemd systemd-sysv dbus python3 python3-apt python3-packaging \
    python3-venv sudo iproute2 procps curl ca-certificates cron openssh-server unzip bubblewrap nftables \
    logrotate
# As on a real host, a package starts its service.
rm -rf /usr/sbin/policy-rc.d /etc/apt/apt.conf.d/docker-* /var/lib/apt/lists/*
systemctl disable ssh.socket
systemctl enable ssh.service
"""
_ROCKY = """
dnf install --assumeyes --quiet --setopt=install_weak_deps=False systemd dbus-broker python3 python3-packaging sudo \
    iproute procps-ng ca-certificates cronie openssh-server openssh-clients unzip bubblewrap nftables openssl tar \
    findutils diffutils hostname util-linux logrotate
ssh-keygen -A
systemctl enable sshd.service crond.service
systemctl mask dnf-makecache.timer
# A container may not set the ID of its audit session.
sed -i '/pam_loginuid/s/required/optional/' /etc/pam.d/sshd /etc/pam.d/crond
# With its usual mode 0, the AppArmor profile unix-chkpwd of an Ubuntu machine denies each sudo.
chmod 0400 /etc/shadow
"""

DISTRIBUTIONS = {
    "ubuntu-24.04": Distribution("docker.io/library/ubuntu:24.04", "3.12", _UBUNTU, has_apt=True),
    "rocky-9": Distribution("quay.io/rockylinux/rockylinux:9", "3.9", _ROCKY, has_apt=False),
}
"""By the value of LAB_SUITE."""
