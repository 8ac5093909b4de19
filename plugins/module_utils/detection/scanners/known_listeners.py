# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List the packaged programs that listen on a host in ordinary operation.

Source: the Linux exception lists of chainguard-dev/osquery-defense-kit (commit 84bdcdb1a51f), rebuilt as our own data
and extended with common server daemons. Never add a shell, an interpreter or a general-purpose network tool.

Each line has three columns, separated by whitespace. The last two columns are comma-separated lists.

1. The executable as /proc/PID/exe shows it. A path that contains "*" is an fnmatch glob, where "*" also matches "/".
2. Globs for Debian and RPM package names. Root must own the executable, and one of these packages must contain it.
3. Ports: tcp/5432, udp/53, tcp/5432-5439, tcp/*, udp/*, packet (AF_PACKET socket) or raw (raw IP socket).
"""

from __future__ import annotations

KNOWN_LISTENERS = """
/usr/*bin/sshd                           openssh-server,openssh                   tcp/*
/usr/lib/systemd/systemd                 systemd  tcp/22,tcp/111,udp/111,tcp/631,tcp/9090
/usr/lib/systemd/systemd-resolved  systemd,systemd-resolved,systemd-network  tcp/53,udp/53,tcp/5355,udp/5353,udp/5355
/usr/lib/systemd/systemd-networkd        systemd,systemd-network*                 udp/67-68,udp/546-547,packet,raw
/usr/lib/systemd/systemd-timesyncd       systemd,systemd-timesyncd,systemd-udev,udev udp/1024-65535
/usr/*bin/NetworkManager                 network-manager,NetworkManager           udp/68,udp/546,packet,raw
/usr/*bin/dhclient                       isc-dhcp-client,dhcp-client,dhclient     udp/*,packet
/usr/*bin/dhcpcd                         dhcpcd,dhcpcd-base,dhcpcd5               udp/68,udp/546,packet,raw
/usr/lib*/wicked/bin/wickedd-*           wicked                                   udp/68,udp/546,packet,raw
/usr/*bin/wpa_supplicant                 wpasupplicant,wpa_supplicant             packet
/usr/*bin/lldpd                          lldpd                                    packet
/usr/*bin/keepalived                     keepalived                               packet,raw
/usr/bin/ping                            iputils-ping,inetutils-ping,iputils      raw
/usr/*bin/mtr-packet                     mtr,mtr-tiny                             raw
/usr/bin/atop                            atop                                     raw
/usr/*bin/tailscaled                     tailscale  tcp/443,tcp/32768-65535,udp/41641,packet,raw
/usr/*bin/chronyd                        chrony                                   udp/123,udp/323,tcp/4460
/usr/*bin/ntpd                           ntp,ntpsec,openntpd                      udp/123,tcp/4460
/usr/*bin/dnsmasq                        dnsmasq,dnsmasq-base*  tcp/53,udp/53,udp/67,udp/69,udp/547,raw
/usr/*bin/named                          bind9,bind,bind9.*                       tcp/53,udp/53,tcp/853,tcp/953
/usr/*bin/unbound                        unbound                                  tcp/53,udp/53,tcp/853,tcp/8953
/usr/*bin/coredns                        coredns  tcp/53,udp/53,tcp/8080,tcp/8181,tcp/9153
/usr/*bin/avahi-daemon                   avahi-daemon,avahi                       udp/5353
/usr/*bin/rpcbind                        rpcbind                                  tcp/111,udp/111,udp/600-1023
/usr/*bin/rpc.statd                      nfs-common,nfs-utils,nfs-client          tcp/32768-65535,udp/600-1023
/usr/*bin/nginx                          nginx,nginx-*  tcp/80,tcp/443,udp/443,tcp/8080,tcp/8443
/usr/sbin/apache2                        apache2-bin                              tcp/80,tcp/443,tcp/8080,tcp/8443
/usr/*bin/httpd*                         httpd,httpd-core,apache2*                tcp/80,tcp/443,tcp/8080,tcp/8443
/usr/bin/caddy                           caddy                                    tcp/80,tcp/443,udp/443,tcp/1025-65535
/usr/*bin/traefik                        traefik,traefik2  tcp/80,tcp/443,tcp/8080,tcp/8443,tcp/9000
/usr/*bin/haproxy                        haproxy                                  tcp/*,udp/443
/usr/*bin/php-fpm*                       php*-fpm                                 tcp/9000
/usr/lib/postgresql*/bin/postgres        postgresql-[0-9]*,postgresql*-server     tcp/5432-5439
/usr/pgsql-*/bin/postgres                postgresql*-server                       tcp/5432-5439
/usr/bin/postgres                        postgresql*-server                       tcp/5432-5439
/usr/*bin/pgbouncer                      pgbouncer                                tcp/6432
/usr/*/mariadbd                          mariadb,mariadb*-server*,MariaDB-server  tcp/3306,tcp/4567-4568
/usr/*/mysqld                            mysql*-server*,mariadb,mariadb-server*,percona-server-server tcp/3306,tcp/33060
/usr/bin/redis-check-rdb                 redis-tools                              tcp/6379,tcp/16379,tcp/26379
/usr/*bin/redis-server                   redis,redis7,redis-server,redis-tools    tcp/6379,tcp/16379,tcp/26379
/usr/bin/valkey-*                        valkey,valkey-server,valkey-tools        tcp/6379,tcp/16379,tcp/26379
/usr/*bin/memcached                      memcached                                tcp/11211
/usr/bin/influxd                         influxdb,influxdb2                       tcp/8086,tcp/8088
/usr/*bin/etcd                           etcd,etcd-server                         tcp/2379-2380
/usr/lib*/postfix/*master                postfix,postfix-bdb                      tcp/25,tcp/465,tcp/587
/usr/lib*/postfix/*smtpd                 postfix,postfix-bdb                      tcp/25,tcp/465,tcp/587
/usr/*bin/exim*                          exim4-daemon-*,exim                      tcp/25,tcp/465,tcp/587
/usr/*bin/dovecot                        dovecot-core,dovecot,dovecot2*  tcp/110,tcp/143,tcp/993,tcp/995,tcp/4190
/usr/*bin/cupsd                          cups-daemon,cups                         tcp/631
/usr/*bin/cups-browsed                   cups-browsed,cups-filters                udp/631
/usr/*bin/rsyslogd                       rsyslog  tcp/514,udp/514,tcp/601,tcp/1601,tcp/6514
/usr/*bin/snmpd                          snmpd,net-snmp                           udp/161,tcp/199
/usr/*bin/apcupsd                        apcupsd                                  tcp/3551
/usr/libexec/passimd                     passim                                   tcp/27500
/usr/*/docker-proxy                      docker,docker.io,docker-ce,moby-engine   tcp/*,udp/*
/usr/*bin/dockerd                        docker,docker.io,docker-ce,moby-engine   tcp/2376-2377,tcp/7946,udp/7946,packet
/opt/docker-desktop/bin/com.docker.backend docker-desktop                           tcp/1025-65535,raw
/usr/*bin/containerd                     containerd,containerd.io,moby-containerd tcp/1338,tcp/10010,tcp/32768-65535
/usr/*/conmon                            conmon                                   tcp/*,udp/*
/usr/lib*/podman/rootlessport            podman                                   tcp/1025-65535
/usr/lib*/podman/aardvark-dns            aardvark-dns                             tcp/53,udp/53
/usr/bin/rootlesskit                     rootlesskit,docker-ce-rootless-extras    tcp/1025-65535
/usr/bin/*registry                       docker-registry,docker-distribution,distribution-registry tcp/5000-5001
/usr/bin/crane                           crane                                    tcp/1025-65535
/usr/bin/kubelet*                        kubelet,kubernetes*                      tcp/10248,tcp/10250
/usr/bin/kube-proxy                      kubernetes*                              tcp/10249,tcp/10256
/usr/bin/kube-apiserver                  kubernetes*                              tcp/6443,tcp/8443
/usr/bin/kubectl*                        kubectl,kubernetes*-client               tcp/1025-65535
/usr/bin/qemu-system-*                   qemu-system-*,qemu-x86,qemu-arm          tcp/1025-65535
/usr/libexec/qemu-kvm                    qemu-kvm,qemu-kvm-core                   tcp/1025-65535
/usr/*bin/libvirtd                       libvirt-daemon                           tcp/16514,packet
/usr/bin/prometheus                      prometheus,prometheus2,golang-github-prometheus* tcp/9090
/usr/bin/*node[-_]exporter               *node[-_]exporter                        tcp/9100
/usr/bin/*blackbox[-_]exporter           *blackbox[-_]exporter                    tcp/9115
/usr/bin/*alertmanager                   *alertmanager                            tcp/9093-9094,udp/9094
/usr/*/grafana*                          grafana,grafana-enterprise               tcp/3000
/usr/bin/vault                           vault,vault-enterprise*                  tcp/8200-8201
/usr/bin/bao                             bao,bao-hsm,openbao,openbao-hsm          tcp/8200-8201
/opt/fluent-bit/bin/fluent-bit           fluent-bit  tcp/2020-2021,tcp/5140,udp/5140,tcp/24224
/usr/bin/fluent-bit                      fluent-bit  tcp/2020-2021,tcp/5140,udp/5140,tcp/24224
/usr/share/packetbeat/bin/packetbeat     packetbeat                               packet
/var/lib/elastic-agent/data/*/components/agentbeat elastic-agent                            packet
/opt/datadog-agent/embedded/bin/system-probe datadog-agent                            packet
/opt/nessus/sbin/nessusd                 nessus,Nessus                            tcp/8834
/usr/bin/syncthing                       syncthing                                tcp/8384,tcp/22000,udp/21027,udp/22000
/usr/bin/hugo                            hugo                                     tcp/1025-65535
/usr/*/kdeconnectd                       kdeconnect,kdeconnectd,kdeconnect-kde    tcp/1716,udp/1716
/usr/bin/kdenlive                        kdenlive                                 tcp/1337
/usr/lib*/dleyna-renderer-service        dleyna,dleyna-renderer*                  tcp/32768-65535
/usr/share/spotify*/spotify              spotify-client                           tcp/32768-65535
/usr/bin/synergy-core                    synergy                                  tcp/24800
/opt/Synergy/synergy-*                   synergy                                  tcp/24800,tcp/24802
"""
