# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Set up the pager and the two **simulated** log stores."""

from __future__ import annotations

from .layout import LOG_PORT, NGINX_CONFIG, PAGER_DIRECTORY, PAGER_HOST, PAGER_PORT, PRIMARY_HOST, SECONDARY_HOST

_STORE = ("/srv/simulated_loki.py", "--data=/var/lib/log-store")
_STORE_PORT = 3101
_NGINX = f"""\
user www-data;
pid /run/nginx.pid;
events {{}}
http {{
  access_log off;
  client_max_body_size 10m;
  server {{
    listen {LOG_PORT};
    location / {{ proxy_pass http://127.0.0.1:{_STORE_PORT}; }}
  }}
}}
"""


def get_pager_url(machines):
    return f"https://{machines.address(PAGER_HOST)}:{PAGER_PORT}"


def set_up(machines, infrastructure_ca):
    identity = _install_identity(machines, infrastructure_ca, PAGER_HOST, "pager")
    machines.start_unit(PAGER_HOST, "pager", "/srv/estate/pager.py", str(PAGER_PORT), identity, PAGER_DIRECTORY)

    identity = _install_identity(machines, infrastructure_ca, PRIMARY_HOST, "log-store")
    listener = ("--address=0.0.0.0", f"--port={LOG_PORT}", f"--cert={identity}", f"--key={identity}")
    machines.start_unit(PRIMARY_HOST, "log-store", *_STORE, *listener)

    machines.start_unit(SECONDARY_HOST, "log-store", *_STORE, "--address=127.0.0.1", f"--port={_STORE_PORT}")
    machines.install_packages(SECONDARY_HOST, "nginx")
    machines.write(SECONDARY_HOST, NGINX_CONFIG, _NGINX)
    machines.hosts.run(SECONDARY_HOST, "systemctl", "restart", "nginx")


def _install_identity(machines, infrastructure_ca, host, service):
    certificate, key = infrastructure_ca.issue(service, [machines.address(host), "127.0.0.1"], days=90)
    identity = f"/etc/{service}/identity.pem"
    machines.write(host, identity, key.read_text() + certificate.read_text(), "600")
    return identity
