#!/usr/bin/env bash
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Creates .venv for all layers of the tests, unless it is up to date.
# A change of tests/requirements.lock, of the Python version or of the directory rebuilds it.
# The lock has the newest ansible-core for each Python. ANSIBLE_CORE=2.16 replaces it with the newest release of that series.
set -euo pipefail

root="$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)"
venv="$root/.venv"
stamp="$venv/.made-from"
lock="$root/tests/requirements.lock"

# Install packages into .venv even if pip.conf sets `user` or `prefix`. Symbolic links would break when the user cleans uv's cache.
export PIP_USER=0 PIP_PREFIX="$venv" UV_LINK_MODE=hardlink
# Ansible does not start with a locale that is not installed.
export LC_ALL=C.UTF-8

say() { printf 'setup: %s\n' "$*" >&2; }
die() { printf 'setup: %s\n' "$@" >&2; exit 1; }

[ "$(uname -s)" = Linux ] ||
    die "Cannot set up the tests on $(uname -s): the lab's servers and hosts need Linux. Use a virtual machine or a container with Linux."

# If make runs twice in one checkout, the second run waits for the first.
if command -v flock >/dev/null; then
    exec 9>"$root/.venv.lock"
    flock -n 9 || { say "waiting for another make that creates .venv"; flock 9; }
fi

hash_of() { "$1" -c 'import hashlib, sys; print(hashlib.sha256(sys.stdin.buffer.read()).hexdigest())'; }
wanted() { { cat "$lock" "$root/.python-version"; printf '%s\n' "$root${ANSIBLE_CORE:-}" "$("$1" -VV)"; } | hash_of "$1"; }

if [ -x "$venv/bin/python" ] && [ -f "$stamp" ] && [ "$(cat "$stamp")" = "$(wanted "$venv/bin/python" 2>/dev/null)" ]; then
    exit 0
fi

# The tests use the Python of .python-version. PYTHON_BIN chooses another one, as tests/matrix does: the lock also has
# wheels for the older Pythons of a controller. The candidate is run, because version managers leave stubs on PATH. The
# result is the base interpreter, because an activated .venv is about to be removed.
series="$(cat "$root/.python-version")"
python="$("${PYTHON_BIN:-python$series}" -c '
import os, sys, ensurepip, venv
print(os.path.realpath(sys.executable))' 2>/dev/null)" ||
    die "Cannot run ${PYTHON_BIN:-python$series} with its venv and ensurepip modules. Put Python $series on PATH, for example with" \
        "'uv python install $series', or name it in PYTHON_BIN. Then run make again."

if ! command -v git >/dev/null; then
    if [ "$(id -u)" -ne 0 ] || ! command -v apt-get >/dev/null; then
        die "git is missing on this machine. Install it, then run make again."
    fi
    say "installing from Debian: ca-certificates git"
    export DEBIAN_FRONTEND=noninteractive
    apt-get update -qq >&2
    apt-get install --yes -qq --no-install-recommends --no-upgrade ca-certificates git >&2
fi

say "creating .venv with $("$python" -V) ($python)"
rm -rf "$venv"
# ensurepip takes several seconds. Instead, pip runs from Python's own wheel until the lock file has installed it.
"$python" -m venv --without-pip "$venv"
pip_wheel="$("$python" -c '
import ensurepip, glob, sysconfig
directories = filter(None, (sysconfig.get_config_var("WHEEL_PKG_DIR"), f"{ensurepip.__path__[0]}/_bundled"))
print(next(wheel for directory in directories for wheel in glob.glob(f"{directory}/pip-*.whl")))')"
# --no-compile: Python compiles modules at their first import, so unused ones are not compiled.
# --only-binary: hashes do not cover the requirements of a build.
locked=(--require-hashes --only-binary=:all:)
pip=("$venv/bin/python" "$pip_wheel/pip" install --quiet --disable-pip-version-check --no-compile "${locked[@]}")

# pip installs uv from the lock file, and uv installs the packages. If that fails, for example because uv cannot reach the package
# index, pip installs the same lock file. --no-config: uv must not use configuration files in parent directories.
install_with_uv() {
    local problem
    # A real file, because pip cannot read a process substitution on some systems.
    awk '/^[^ ]/ { ours = /^uv==/ } ours' "$lock" >"$venv/uv.lock"
    problem="$("${pip[@]}" --no-deps --requirement "$venv/uv.lock" 2>&1)" &&
        problem="$("$venv/bin/uv" pip install --no-config --quiet --python "$venv/bin/python" "${locked[@]}" --requirement "$lock" 2>&1)" &&
        return
    say "uv cannot install the packages:"
    printf '    %s\n' "$problem" >&2
    return 1
}

say "installing the packages of tests/requirements.lock with uv (about 10 seconds)"
if ! install_with_uv; then
    say "installing the same packages with pip instead (about 90 seconds)"
    "${pip[@]}" --requirement "$lock" >&2
fi

[ -z "${ANSIBLE_CORE:-}" ] ||
    "$venv/bin/python" -m pip install --quiet --disable-pip-version-check --no-compile --only-binary=:all: "ansible-core==$ANSIBLE_CORE.*" >&2

# Make the checkout available under its collection name: to Ansible through ansible.cfg, to Python through the .pth file.
mkdir -p "$venv/collections/ansible_collections/custodes"
ln -s ../../../.. "$venv/collections/ansible_collections/custodes/security_dr"
packages="$("$venv/bin/python" -c 'import sysconfig; print(sysconfig.get_path("purelib"))')"
# The path is relative, because Python reads this file in the encoding of the locale.
printf '%s\n' ../../../collections >"$packages/custodes_checkout.pth"

# Check that ansible-core runs before .venv is marked as complete. It refuses non-blocking input and output.
version="$(ANSIBLE_HOME="$venv/ansible-home" "$venv/bin/ansible" --version </dev/null 2>&1)" ||
    die "Cannot run 'ansible --version' in $venv. Its output:" "$version" "Fix this error, then run make again. It recreates .venv."
wanted "$venv/bin/python" >"$stamp"
say "ready: $(grep -m 1 '^ansible' <<<"$version")"
