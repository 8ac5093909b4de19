# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the tasks that differ between distributions. RHEL and SUSE are simulated on a Debian host.

Real: rpm with the database path of each distribution, dnf, zypper, apt, signatures, and p11-kit's bundle.
Simulated: /etc/os-release, the packages (which are empty), and the scripts that call p11-kit. There is no SELinux.
Debian's rpm lacks SUSE's database format ndb, so both databases use SQLite.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
from lab.binaries import binary
from lab.hosts import Hosts, debs, wheels
from lab.kubernetes import COLLECTION
from lab.pki import Authority
from matrix.host import check, run_role
from month.test_ordinary_work import Host

TOOLS = ("rpm", "dnf", "zypper", "createrepo-c", "p11-kit", "gnupg", "apt-utils", "python3-rpm")
PREPARE = f"""
echo 'deb [trusted=yes] file:/debs ./' > /etc/apt/sources.list
apt update; apt install {" ".join(TOOLS)}
mkdir -p /srv/repo /etc/rpm /etc/yum.repos.d /etc/dnf/vars
gpg --batch --passphrase '' --quick-generate-key lab rsa2048
gpg --armor --export > /srv/repo/fluentbit.key
"""
RPM_REPOSITORIES = """
publish() {
    mkdir -p $1
    printf '%s\\n' "Name: $2" 'Version: 1' 'Release: 1' 'Summary: x' 'License: MIT' 'BuildArch: noarch' \\
        '%description' '%files' > /opt/empty.spec
    rpmbuild -bb --define "_rpmdir $1" /opt/empty.spec
    rpmsign --addsign --define '_gpg_name lab' --define '__gpg /usr/bin/gpg' $1/noarch/$2-1-*
    createrepo_c $1
}
publish /srv/repo/rockylinux/9 fluent-bit
for name in python3 python3-packaging python311-packaging; do publish /srv/base $name; done
mkdir -p /etc/zypp/repos.d
printf '[base]\\nname=base\\nbaseurl=file:///srv/base\\ngpgcheck=0\\n' | tee /etc/{yum.,zypp/}repos.d/base.repo
echo 9 > /etc/dnf/vars/releasever
rm -r /etc/debian_version /usr/bin/apt-get /usr/sbin/update-ca-certificates /usr/local/share/ca-certificates
"""
APT_REPOSITORY = """
. /etc/os-release
mkdir -p /opt/deb/DEBIAN /srv/repo/debian/$VERSION_CODENAME; cd $_
printf 'Package: fluent-bit\\nVersion: 1\\nArchitecture: all\\nMaintainer: x\\nDescription: x\\n' \\
    > /opt/deb/DEBIAN/control
dpkg-deb --build /opt/deb .
mkdir -p dists/$VERSION_CODENAME/main/binary-$(dpkg --print-architecture); apt-ftparchive packages . > $_/Packages
apt-ftparchive release dists/$VERSION_CODENAME | gpg --clearsign > InRelease; mv InRelease dists/$VERSION_CODENAME
"""
UPDATE = r"""
mv /var/lib/dpkg/status /var/lib/dpkg/status.hidden
build() {
    printf '%s\n' 'Name: tool' "Version: $1" 'Release: 1' 'Summary: x' 'License: MIT' 'BuildArch: noarch' \
        '%description' '%install' 'mkdir -p %{buildroot}/{etc/cron.d,usr/bin,usr/share/tool}' \
        "for f in etc/cron.d/tool usr/bin/tool{,-suid} usr/share/tool/data; do echo $1 > %{buildroot}/\$f; done" \
        '%files' /etc/cron.d/tool /usr/share/tool '%attr(755,-,-) /usr/bin/tool' \
        '%attr(4755,-,-) /usr/bin/tool-suid' > /opt/tool.spec
    rpmbuild -bb --define '_buildshell /bin/bash' /opt/tool.spec
    rpm --upgrade --nodeps /root/rpmbuild/RPMS/noarch/tool-$1-1.noarch.rpm
}
build 1; custodes detect --rebaseline --yes; build 2
"""
RELEASES = {
    "rhel": """
        printf 'NAME="Red Hat Enterprise Linux"\\nID=rhel\\nVERSION_ID=9.6\\n' > /etc/os-release
        echo 'Red Hat Enterprise Linux release 9.6 (Plow)' > /etc/redhat-release
        printf '%%_dbpath /var/lib/rpm\\n%%_db_backend sqlite\\n' > /etc/rpm/macros; rm /usr/bin/zypper
    """,
    "suse": """
        printf 'NAME="SLES"\\nID=sles\\nID_LIKE=suse\\nVERSION_ID="15.6"\\n' > /etc/os-release
        printf '%%_dbpath /usr/lib/sysimage/rpm\\n%%_db_backend sqlite\\n' > /etc/rpm/macros; rm /usr/bin/dnf*
        mkdir -p /usr/lib/sysimage/rpm; rm -rf /var/lib/rpm; ln -s ../../usr/lib/sysimage/rpm /var/lib/rpm; rpm --initdb
    """,
}
TRUST = {
    "rhel": (
        "update-ca-trust",
        "/etc/pki/ca-trust/source/anchors",
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
    ),
    "suse": ("update-ca-certificates", "/etc/pki/trust/anchors", "/var/lib/ca-certificates/ca-bundle.pem"),
}
"""Update command, directory of custom roots, and bundle."""


@pytest.fixture
def hosts(distribution: str, tmp_path: Path) -> Iterator[Hosts]:
    with Hosts(tmp_path / "hosts", ["host"], {debs(*TOOLS, "python3-debian"): "/debs"}) as running:
        setup = APT_REPOSITORY if distribution == "debian" else RELEASES[distribution] + RPM_REPOSITORIES
        Host(running).run(PREPARE + setup)
        yield running


@pytest.mark.parametrize(("distribution", "query"), [("debian", "dpkg -s"), ("rhel", "rpm -q"), ("suse", "")])
def test_fluent_bit_repository(hosts: Hosts, query: str) -> None:
    for arguments in (["--check"], [], []):
        run = run_role(hosts, "fluent_bit", "install", *arguments, fluent_bit_repository="file:///srv/repo")
        if not query:
            assert "Cannot add the repository on SLES" in run.flat_output
            return
        check(run)
    assert "changed=0" in run.output
    assert "fluent-bit" in Host(hosts).run(f"{query} fluent-bit")


@pytest.mark.parametrize(("distribution", "package"), [("rhel", "python3-packaging"), ("suse", "python311-packaging")])
def test_python_of_the_snapshot_agent(hosts: Hosts, package: str) -> None:
    # The module zypper is in community.general, which the same package of PyPI contains.
    collections = str(binary(COLLECTION).parents[3])
    check(run_role(hosts, "vault_snapshot", "python", collections=collections, vault_snapshot_wheels=str(wheels())))
    assert package in Host(hosts).run("/opt/custodes/venv/bin/python -c 'import hvac, boto3'; rpm -qa")


@pytest.mark.parametrize("distribution", RELEASES)
def test_trust_store(hosts: Hosts, distribution: str, tmp_path: Path) -> None:
    command, anchors, bundle = TRUST[distribution]
    # Debian's p11-kit reads only this one file.
    script = f"""#!/bin/sh
        find /usr/share/ca-certificates {anchors} -type f -exec cat {{}} + > /etc/ssl/certs/ca-certificates.crt
        trust extract --format=pem-bundle --filter=ca-anchors --purpose=server-auth --comment --overwrite {bundle}"""
    host, authority = Host(hosts), Authority(tmp_path / "ca")
    host.run(
        f"mkdir -p {anchors} $(dirname {bundle}); echo '{script}' | install /dev/stdin /usr/sbin/{command}; {command}"
    )
    leaf = authority.issue("web", ["web"])[0].read_text()
    verify = f"echo '{leaf}' | openssl verify -no-CApath -no-CAstore -CAfile {bundle} || true"
    assert "OK" not in host.run(verify)
    check(run_role(hosts, "trust_store", trust_store_roots=[{"name": "lab", "content": authority.ca_file.read_text()}]))
    assert "OK" in host.run(verify)


@pytest.mark.parametrize("distribution", RELEASES)
def test_host_detection_distinguishes_an_update_from_tampering(hosts: Hosts) -> None:
    check(run_role(hosts, "host_detection"))
    host = Host(hosts)
    host.run(f"systemctl stop custodes-detection.timer custodes-sweep.timer\n{UPDATE}")
    accepted = {one["subject"] for one in host.scan() if one["rule"] == "package.changed"}
    assert (accepted, host.list_alerts()) == ({"/etc/cron.d/tool", "/usr/bin/tool-suid"}, [])

    host.run("for f in /etc/cron.d/tool /usr/bin/tool /usr/share/tool/data; do echo >> $f; done")
    host.run("custodes detect --sweep || [ $? = 1 ]")
    assert {alert[:2] for alert in host.list_alerts()} == {
        ("schedule.cron", "/etc/cron.d/tool"),
        ("file.modified", "/usr/bin/tool"),
        ("file.modified", "/usr/share/tool/data"),
    }
