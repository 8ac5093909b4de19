# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The places from which a host runs code automatically. The table in the documentation is generated from this one.

A path that ends with a slash is a directory, whose files are scanned. ``*/`` is each of its subdirectories, and ``~``
is each home directory. The directories of systemd units are in units.py.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import product

from ..changes.inventory import Inventory, Reader
from . import accounts

BOOT_HOOKS = """
    /usr/lib/dracut/{modules.d/*,dracut.conf.d}/ /etc/dracut.conf{,.d/} /etc/grub.d/ /etc/default/grub{,.d/}
    {/etc,/usr/lib}/kernel/install.d/ /usr/share/initramfs-tools/{hooks,scripts/*}/"""
"""The places that a baseline of release 1.1.0 or earlier lacks. See added_places.py."""

PLACES = {
    "schedule.cron": """
        /etc/{crontab,anacrontab,cron.allow,cron.deny,fcron.conf} /etc/cron.{d,hourly,daily,weekly,monthly,yearly}/
        /etc/{crontabs,incron.d}/ /etc/periodic/*/ /var/spool/{cron,cron/crontabs,cron/tabs,incron,fcron}/
        /var/spool/cron/{,crontabs/,tabs/}root""",
    "schedule.at": "/etc/at.{allow,deny} /var/spool/{cron/atjobs,atjobs,at}/",
    "persistence.authorized_keys": """
        {/etc,/usr/etc}/ssh/{sshd_config,sshd_config.d/} /etc/ssh/authorized_keys.d/ ~/.ssh/authorized_keys{,2}
        /etc/{default/ssh,sysconfig/sshd,hosts.equiv} ~/.{rhosts,shosts,k5login}""",
    "persistence.ld_preload": "/etc/ld.so.preload",
    "persistence.library": "/etc/{ld.so.conf,ld.so.conf.d/,nsswitch.conf} /usr/etc/nsswitch.conf",
    "persistence.pam": "{/etc,/usr/etc,/usr/lib}/pam.d/ /etc/{pam.conf,authselect/,security/pam_env.conf}",
    "persistence.sudoers": "{/etc,/usr/etc}/{sudoers,sudoers.d/,sudo.conf} /etc/doas.conf",
    "persistence.unit": "/etc/{rc.local,rc.d/rc.local,init.d/}",
    "persistence.kernel_module": "{/etc,/run,/usr/lib,/usr/local/lib}/{modules-load,modprobe}.d/ /etc/modules",
    "persistence.profile": """
        /etc/{profile,bash.bashrc,bashrc,bash.bash_logout,environment,ksh.kshrc,csh.cshrc,csh.login,ssh/sshrc}
        /etc/{zshenv,zshrc,zprofile,zlogin,zlogout} /etc/{profile.d,bash_completion.d,update-motd.d,zsh,skel}/
        ~/.{bashrc,bash_profile,bash_login,bash_logout,bash_aliases,profile,kshrc,cshrc,tcshrc,pam_environment,ssh/rc}
        ~/.{zshenv,zprofile,zshrc,zlogin,zlogout,config/fish/config.fish}""",
    "persistence.hook": """
        {/etc,/run,/usr/lib,/usr/local/lib}/systemd/{system,user}{-generators,-environment-generators,.conf.d}/
        /etc/systemd/{system,user}.conf /usr/lib/systemd/system-{sleep,shutdown}/
        {/etc,/run,/usr/lib,/usr/local/lib}/{environment.d,udev/rules.d,binfmt.d,sysctl.d}/ /etc/sysctl.conf
        {/etc,/run,/usr/share,/usr/local/share}/polkit-1/rules.d/ {/etc,/var/lib}/polkit-1/localauthority/*/
        {/usr,/usr/local}/share/dbus-1/{system-services,services}/ {/etc,/usr/share}/dbus-1/system.d/
        /etc/apt/apt.conf{,.d/} /etc/dpkg/dpkg.cfg{,.d/} /etc/dnf/plugins/{,*/} /etc/yum/pluginconf.d/
        /usr/lib/{yum-plugins,zypp/plugins/commit}/ /etc/kernel/postinst.d/ /etc/initramfs-tools/{hooks,scripts/*}/
        {/etc,/usr/lib}/NetworkManager/dispatcher.d/{,*/} /etc/networkd-dispatcher/*/ /etc/network/*/
        /etc/dhcp/dhclient-{enter,exit}-hooks.d/ /etc/logrotate.{conf,d/} /etc/{inetd.conf,xinetd.d/}
        /etc/{xdg/autostart,X11/Xsession.d}/ ~/.config/{autostart,environment.d}/ ~/.local/share/dbus-1/services/
        ~/.{xinitrc,xprofile,xsession,xsessionrc}"""
    + BOOT_HOOKS,
}
"""Paths by rule, with braces as in bash. Root's crontab has its own entry, because users can fill the spool."""


def scan(reader: Reader, inventory: Inventory, prefix: str) -> None:
    """Add the files of the rules whose names start with `prefix`."""
    homes = reader.run_once(accounts.read).homes
    for rule, text in PLACES.items():
        for place in expand(text) if rule.startswith(prefix) else ():
            for home in homes if place.startswith("~/") else [""]:
                _add_place(reader, inventory, home.rstrip("/"), place.lstrip("~"), rule)


def expand(text: str) -> Iterator[str]:
    """Yield the paths in a value of PLACES."""
    for word in text.split():
        parts = word.replace("}", "{").split("{")
        yield from map("".join, product(*(part.split(",") for part in parts)))


def _add_place(reader: Reader, inventory: Inventory, home: str, place: str, rule: str) -> None:
    if place.endswith("/*/"):
        directory, entries = reader.list_directory(inventory, place[:-3])
        for entry in entries:
            if entry.is_dir(follow_symlinks=False):
                reader.add_directory(inventory, f"{directory}/{entry.name}", rule)
    elif place.endswith("/"):
        reader.add_directory(inventory, home + place[:-1], rule, _is_at_job if rule == "schedule.at" else bool)
    else:
        reader.add_file(inventory, home + place, rule)


def _is_at_job(name: str) -> bool:
    """Return whether atd could run the file. This excludes the sequence counter and running jobs (queue "=")."""
    return name != ".SEQ" and not name.startswith("=")
