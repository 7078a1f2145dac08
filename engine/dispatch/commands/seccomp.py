"""The seccomp filter that blocks system calls that sandboxed commands do not need.

It covers what namespaces do not isolate: kernel keyrings, sockets to a virtual machine's host, and
interfaces that are new or have a history of vulnerabilities.
"""

from __future__ import annotations

import errno
import platform
import struct
from functools import lru_cache
from typing import Final, NamedTuple

from engine.dispatch.commands.launch import Refused

_LOAD, _EQUAL, _AT_LEAST, _RETURN = 0x20, 0x15, 0x35, 0x06
_ALLOW, _ERROR = 0x7FFF0000, 0x00050000
_NUMBER, _MACHINE, _FIRST_ARGUMENT = 0, 4, 16
"""Offsets of the fields in the `seccomp_data` structure that a filter reads."""

_BLOCKED_ON_ALL_ARCHITECTURES: Final = (
    *range(425, 428),  # io_uring
    *range(428, 434),  # open_tree, move_mount, fsopen, fsconfig, fsmount, fspick
    442,  # mount_setattr
)


class _Architecture(NamedTuple):
    """The system call numbers of one CPU architecture.

    `refused` lists add_key, request_key, keyctl, bpf, perf_event_open, userfaultfd, unshare, setns,
    mount, umount2, pivot_root, open_by_handle_at and kexec_file_load.
    """

    audit: int
    socket: int
    refused: tuple[int, ...]


_GENERIC: Final = (217, 218, 219, 280, 241, 282, 97, 268, 40, 39, 41, 265, 294)
_ARCHITECTURES: Final = {
    "x86_64": _Architecture(
        0xC000003E, 41, (248, 249, 250, 321, 298, 323, 272, 308, 165, 166, 155, 304, 320)
    ),
    "aarch64": _Architecture(0xC00000B7, 198, _GENERIC),
    "riscv64": _Architecture(0xC00000F3, 198, _GENERIC),
}
_X32_SYSCALL_BIT: Final = 0x40000000
"""The first system call number of the x32 ABI on x86-64."""
_ALLOWED_SOCKET_FAMILIES: Final = (1, 2, 10, 16)
"""The allowed socket families: Unix, IPv4, IPv6, and netlink for listing addresses."""


@lru_cache(1)
def seccomp_filter() -> bytes:
    """Return the compiled seccomp filter for this machine's architecture.

    Raises:
        Refused: the architecture is not supported.
    """
    machine = _ARCHITECTURES.get(platform.machine())
    if machine is None:
        raise Refused(f"sandboxes are not supported on the {platform.machine()} architecture")
    refused = (*machine.refused, *_BLOCKED_ON_ALL_ARCHITECTURES)
    lines: list[tuple[int, int, int, int]] = [
        (_LOAD, 0, 0, _MACHINE),
        (_EQUAL, 1, 0, machine.audit),
        (_RETURN, 0, 0, _ERROR | errno.ENOSYS),
        (_LOAD, 0, 0, _NUMBER),
        (_AT_LEAST, 0, 1, _X32_SYSCALL_BIT),
        (_RETURN, 0, 0, _ERROR | errno.ENOSYS),
    ]
    for number in refused:
        lines += [(_EQUAL, 0, 1, number), (_RETURN, 0, 0, _ERROR | errno.EPERM)]
    lines += [(_EQUAL, 1, 0, machine.socket), (_RETURN, 0, 0, _ALLOW)]
    lines += [(_LOAD, 0, 0, _FIRST_ARGUMENT)]
    for family in _ALLOWED_SOCKET_FAMILIES:
        lines += [(_EQUAL, 0, 1, family), (_RETURN, 0, 0, _ALLOW)]
    lines += [(_RETURN, 0, 0, _ERROR | errno.EAFNOSUPPORT)]
    return b"".join(struct.pack("=HBBI", *line) for line in lines)
