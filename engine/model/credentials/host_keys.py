"""Parses the trusted host keys of an SSH server, in the formats that OpenSSH prints."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

_FINGERPRINT: Final = re.compile(r"(?:[0-9]+ )?(SHA256:[A-Za-z0-9+/]{43})=?(?: .*)?")
_LINE: Final = re.compile(
    r"(?:(@cert-authority|@revoked)\s+)?(?:(\S+)\s+)??"
    r"((?:ssh|ecdsa|sk)-[A-Za-z0-9@.-]+\s+AAAA[A-Za-z0-9+/]+=*)(?:\s.*)?"
)
_FORMS: Final = "use a SHA256:... fingerprint from ssh-keygen -lf, or a known_hosts line"


class HostKeys(NamedTuple):
    """The trusted keys of an SSH server, as `fingerprints` and as known_hosts `lines`."""

    fingerprints: frozenset[str] = frozenset()
    lines: tuple[str, ...] = ()


def read_host_keys(text: str) -> HostKeys:
    """Parse SSH host keys, one per line. A key without a host name matches any host.

    >>> read_host_keys("256 SHA256:" + "a" * 43 + " root@db1 (ED25519)").lines
    ()
    >>> read_host_keys("ssh-ed25519 AAAAC3Nz root@db1").lines
    ('* ssh-ed25519 AAAAC3Nz',)

    Raises:
        ValueError: a line is neither a fingerprint nor a known_hosts entry.
    """
    fingerprints, lines = set(), []
    for number, line in enumerate(text.splitlines(), 1):
        line = line.strip()  # noqa: PLW2901  # only the stripped line is used
        if not line or line.startswith("#"):  # ssh-keyscan prints hosts as comments
            continue
        if match := _FINGERPRINT.fullmatch(line):
            fingerprints.add(match[1])
        elif match := _LINE.fullmatch(line):
            lines.append(" ".join(filter(None, (match[1], match[2] or "*", match[3]))))
        else:
            raise ValueError(f"line {number} is not a host key; {_FORMS}")
    return HostKeys(frozenset(fingerprints), tuple(lines))
