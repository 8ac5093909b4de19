# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recognize cryptocurrency miners by their names, their arguments, and the ports and names of mining pools.

Sources: the miners' own documentation (xmrig, cpuminer, ccminer, T-Rex, NBMiner, lolMiner, PhoenixMiner, TeamRedMiner,
SRBMiner), the pools' help pages, and public reports on Kinsing, H2Miner, TeamTNT, WatchDog, Sysrv, 8220, Perfctl.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Iterator
from typing import Optional

from ...proc import commands

# fmt: off
NAMES = (
    # Miners.
    "xmrig", "xmrigcc", "xmrigd", "xmrigdaemon", "xmrigminer", "xmr-stak", "xmrstak", "xmr-stak-cpu", "minerd",
    "cpuminer", "ccminer", "ethminer", "t-rex", "nbminer", "lolminer", "phoenixminer", "gminer", "teamredminer",
    "nanominer", "srbminer", "cgminer", "bfgminer", "sgminer", "bminer", "bzminer", "wildrig", "onezerominer",
    "kawpowminer", "progpowminer", "nsfminer", "serpentminer", "nheqminer", "hellminer", "cryptodredge", "z-enemy",
    "claymore", "ethdcrminer64", "cnrig", "minergate", "minerstat", "rainbowminer", "multiminer", "cudaminer",
    "astrominer", "dero-miner", "tnn-miner", "moneroocean", "xmr-node-proxy",
    # Names that intruders give to their miners.
    "kinsing", "kdevtmpfsi", "kthreaddi", "kthreaddk", "kworkerds", "ksoftirqds", "khugepageds", "kerberods",
    "watchbog", "ddgs", "qw3xt", "pwnrig", "sysrv", "dbused", "perfctl", "perfcc", "zzh", "xmrig_setup",
    "c3pool_miner", "moneroocean_miner", "cryptonight",
)
"""Program names in lower case."""
# fmt: on

PORTS = frozenset((3333, 4444, 5555, 7777, 10128, 10300, 10343, 13333, 14433, 14444, 15555, 23333, 45560, 45700))
"""TCP ports of mining pools that other services seldom use."""

# fmt: off
POOLS = (
    "minexmr.com", "supportxmr.com", "nanopool.org", "moneroocean.stream", "hashvault.pro", "2miners.com",
    "f2pool.com", "ethermine.org", "nicehash.com", "unmineable.com", "c3pool.com", "c3pool.org", "herominers.com",
    "flexpool.io", "hiveon.net", "hiveon.com", "minergate.com", "xmrpool.eu", "monerohash.com", "dwarfpool.com",
    "antpool.com", "viabtc.com", "poolin.com", "woolypooly.com", "zergpool.com", "miningpoolhub.com",
    "prohashing.com", "kryptex.network", "k1pool.com", "rplant.xyz", "xmrfast.com", "skypool.org", "crypto-pool.fr",
    "monerop.com", "pool-pay.com", "moneropool.com", "xmr.pt", "zpool.ca", "ravenminer.com",
)
"""Domains of mining pools."""
# fmt: on

# Compiled on demand: most hosts never need them.
_ALGORITHMS = (
    r"(?:rx/\w+|random(?:x|wow|arq|sfx|keva|epic|xl|yada)\w*|cn(?:-\w+)?/[\w-]+|cryptonight[\w/-]*|ghostrider|argon2/"
    r"(?:chukwa\w*|ninja|wrkz)|astrobwt\w*|ethash|etchash|kawpow|progpow\w*|firopow|autolykos2?|kheavyhash|verushash|"
    r"equihash[\w/]*|beamhash\w*|cuck(?:oo|aroo|atoo)\w*|lyra2\w+|x1[1-9][a-z]*|x2[125][a-z]*|yescryptr\d+|"
    r"yespower\w*|neoscrypt\w*|nexapow|karlsenhash\w*|pyrinhash\w*|verthash|ubqhash|zelhash|heavyhash)"
)
# fmt: off
_FLAGS = frozenset((
    "--donate-level", "--donate-over-proxy", "--nicehash", "--rig-id", "--randomx-init", "--randomx-mode",
    "--randomx-1gb-pages", "--randomx-wrmsr", "--randomx-no-rdmsr", "--randomx-no-numa", "--randomx-cache-qos",
    "--cpu-max-threads-hint", "--cpu-no-yield", "--cpu-memory-pool", "--huge-pages-jit", "--argon2-impl",
    "--health-print-time", "--pause-on-battery", "--pause-on-active", "--self-select",
))
"""Options that only miners have."""
_ALGORITHM_OPTIONS = frozenset(("-a", "--algo", "--algorithm"))
_SERVER_OPTIONS = frozenset(("-o", "--url", "--pool", "--pools", "-pool", "-pool1", "--server", "--server1", "-s"))
_WALLET_OPTIONS = frozenset(("-u", "--user", "--wallet", "-wal", "--wal", "-w"))
_COINS = frozenset((
    "xmr", "monero", "wow", "wownero", "zeph", "zephyr", "eth", "ethereum", "etc", "rvn", "ravencoin", "erg", "ergo",
    "kas", "kaspa", "arq", "arqma", "sal", "salvium",
))
# fmt: on
_URL = (
    r"(?:stratum\d?s?(?:\+[a-z0-9]+)*|ethproxy(?:\+\w+)?|ethstratum\w*(?:\+\w+)?|daemon\+https?)://[^\s/*]{0,300}[\w\]]"
)
_HOST = r"(?:([a-z][a-z0-9+]{0,20})://)?(?:[^\s@/]{1,300}@)?([a-z0-9][a-z0-9.-]{2,252})(?::(\d{1,5}))?(?:/\S{0,300})?"
_WEB_SCHEMES = ("http", "https", "ssh", "git", "ftp")
_MONERO = r"[48][1-9A-HJ-NP-Za-km-z]{94}(?:[1-9A-HJ-NP-Za-km-z]{11})?(?:[.+/:].*)?"
_ADDRESS = r"(?:[a-z]{2,8}:)?(?:0x[0-9a-fA-F]{40}|bc1[0-9a-z]{25,60}|[13][1-9A-HJ-NP-Za-km-z]{25,34})(?:[.+/:].*)?"
# These prefilters quickly rule out most command lines. Both patterns start with a fixed byte, which makes them fast.
_OPTION_PREFILTER = re.compile(
    rb"-(?:-(?:donate-|nicehash|rig-id|randomx|cpu-|huge-pages-jit|argon2-impl|health-print|pause-on|self-select|coin|algo|"
    rb"server|url)|a(?:[\0 ]|rx/|cn/)|o[\0 ]|(?:u|-user|w|-wallet|-?wal)[\0= ]?(?:[a-z]{2,8}:)?[48013b][0-9a-z]{24})"
)
_ADDRESS_PREFILTER = re.compile(rb":(?://|[0-9]{2,5}(?:[\0/ ]|$))")
_SCHEMES = (b"stratum", b"ethproxy", b"daemon+http")


class NameMatcher:
    """Recognizes names of mining programs."""

    def __init__(self, names: Iterable[str]) -> None:
        """Set the names to match (case-insensitive)."""
        sorted_names = sorted({name.lower() for name in names if name}, key=len, reverse=True)
        # The kernel truncates a process's name to 15 bytes.
        parts = [re.escape(name) for name in sorted_names] + [
            f"{re.escape(name[:15])}$" for name in sorted_names if len(name) > 15
        ]
        self._pattern = re.compile(rf"(?<![a-z0-9])(?:{'|'.join(parts)})(?![a-z])") if parts else None
        self._cache: dict[str, Optional[str]] = {}

    def match(self, name: str) -> Optional[str]:
        """Return the miner's name if `name` contains one as a separate word, optionally followed by digits."""
        if self._pattern is None or not name:
            return None
        if name in self._cache:
            return self._cache[name]
        match = self._pattern.search(name[:4096].lower())
        result = match.group() if match else None
        if len(self._cache) < 4096 and len(name) < 128:
            self._cache[name] = result
        return result


class ArgumentMatcher:
    """Recognizes arguments that only miners use."""

    def __init__(self, pools: Iterable[str]) -> None:
        """Set the pool domains. Subdomains also match."""
        self._pools = frozenset(name.lower().strip(".") for name in pools if name.strip("."))
        self._indicators = (*_SCHEMES, *map(os.fsencode, self._pools))

    def match(self, command: bytes, needed: int = 2) -> Optional[str]:
        """Return one strong indicator or `needed` weak ones, or None. Passwords in them are replaced by ``***``."""
        lowercase = command.lower()
        if b"pool" in lowercase or _OPTION_PREFILTER.search(lowercase):
            return self._find_indicators(command, needed)
        if _ADDRESS_PREFILTER.search(lowercase):
            for indicator in self._indicators:
                if indicator in lowercase:
                    return self._find_indicators(command, needed)
        return None

    def _find_indicators(self, command: bytes, needed: int) -> Optional[str]:
        weak_indicators: dict[str, str] = {}
        for option, value, text in _parse_options(command):
            if self._is_strong_indicator(option, value):
                return commands.mask_secrets(text)
            kind = (
                "server"
                if self._is_pool_address(option, value.lower(), strict=False)
                else _classify_indicator(option, value)
            )
            if kind:
                weak_indicators.setdefault(kind, text)
            if len(weak_indicators) >= needed:
                return commands.mask_secrets(" ".join(weak_indicators.values()))
        return None

    def _is_strong_indicator(self, option: str, value: str) -> bool:
        if option in _FLAGS or (option in _WALLET_OPTIONS and re.fullmatch(_MONERO, value)):
            return True
        lowercase = value.lower()
        # In "ls -a x11", the name of an algorithm is the name of a directory.
        if (
            option in _ALGORITHM_OPTIONS
            and re.fullmatch(_ALGORITHMS, lowercase)
            and (option != "-a" or lowercase[0] != "x")
        ):
            return True
        if "://" in lowercase and re.match(_URL, lowercase):
            return True
        return self._is_pool_address(option, lowercase, strict=True)

    def _is_pool_address(self, option: str, value: str, *, strict: bool) -> bool:
        """Return whether the value names a pool. If `strict`, it must be the mining endpoint, not the web site."""
        match = re.fullmatch(_HOST, value) if "." in value or ":" in value else None
        if not match:
            return False
        scheme, host, port = match.groups()
        labels = host.split(".")
        if not any(".".join(labels[index:]) in self._pools for index in range(min(len(labels), 9))):
            return False
        if scheme is None:
            return port is not None or option in _SERVER_OPTIONS - {"-s"} or (not strict and bool(option))
        return not strict or scheme not in _WEB_SCHEMES or port not in (None, "80", "443")


def _parse_options(command: bytes) -> Iterator[tuple[str, str, str]]:
    """Yield each option, its value (either may be empty), and their original text."""
    option = ""
    for full_argument in commands.split_arguments(command):
        argument = full_argument[:4096]
        if not argument.startswith("-"):
            yield option, argument, f"{option} {argument}" if option else argument
            option = ""
            continue
        name, equals, value = argument.partition("=")
        if not equals and argument[:2] in ("-a", "-o", "-u"):
            name, value = argument[:2], argument[2:]
        yield name, value, argument
        option = "" if equals or value else name


def _classify_indicator(option: str, value: str) -> str:
    if option in _ALGORITHM_OPTIONS and re.fullmatch(_ALGORITHMS, value.lower()):
        return "algorithm"
    if option == "--coin" and value.lower() in _COINS:
        return "coin"
    if option in _WALLET_OPTIONS and re.fullmatch(_ADDRESS, value):
        return "wallet"
    if option in _SERVER_OPTIONS and re.fullmatch(_HOST, value.lower()) and re.search(r":\d{1,5}$", value):
        return "server"
    return ""
