# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the marked functions, and the entry point of anything that runs on a host."""

import importlib
import re
from functools import cache, partial

from ansible_collections.custodes.security_dr.plugins.module_utils import loader
from ansible_collections.custodes.security_dr.plugins.module_utils.base.door.marks import Place
from ansible_collections.custodes.security_dr.plugins.plugin_utils.door import functions
from tools.checkout import get_import_name


@cache
def read_plugins():
    return {path.relative_to(functions.PLUGINS): path.read_text() for path in functions.PLUGINS.rglob("*.py")}


def list_marked():
    places = "|".join(place.value for place in Place)
    for path, text in read_plugins().items():
        found = re.findall(rf"(?m)^@({places})\ndef (\w+)", text)
        found += [(place, name) for name, place in re.findall(rf"(?m)^(\w+) = ({places})\(", text)]
        for place, name in found:
            yield ".".join([*path.with_suffix("").parts[1:], name]), Place(place)


def list_host_functions():
    return sorted(name for name, place in list_marked() if place is Place.HOST)


def load_main(name):
    """Return the entry point of a module, or of a function with a dotted name."""
    if "." in name:
        return partial(loader.run, loader.load(name))
    return importlib.import_module(get_import_name(name)).main
