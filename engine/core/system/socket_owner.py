"""Finds the user at the other end of a TCP connection within this machine."""

from __future__ import annotations

import ipaddress
import os
import shutil
import socket
import struct
import subprocess
from pathlib import Path
from typing import Final, NamedTuple

_NETLINK_SOCK_DIAG: Final = 4
_SOCK_DIAG_BY_FAMILY: Final = 20
_NLM_F_REQUEST: Final = 1
_ANY: Final = 0xFFFFFFFF
"""As a state mask, every TCP state; as a cookie, no particular socket."""
_TCP_ESTABLISHED: Final = 1
_TCP_LISTEN: Final = 10
_LSOF_PATH: Final = "/usr/sbin:/usr/bin:/usr/local/sbin"
_LSOF_TIMEOUT_S: Final = 5.0
_HEADER: Final = struct.Struct("=IHHII")
"""`struct nlmsghdr`: length, type, flags, sequence number and port ID."""
_RESPONSE: Final = struct.Struct("=xB62xII")
"""The state, uid and inode in `struct inet_diag_msg`."""


class _Endpoint(NamedTuple):
    address: bytes
    """4 bytes for IPv4, including IPv4-mapped addresses, and 16 for IPv6."""
    port: int


class _Entry(NamedTuple):
    """A socket in the kernel's table."""

    state: int
    uid: int
    inode: int


def peer_uid(connection: socket.socket) -> int | None:
    """Return the uid that owns the other end of a connection, or None if it is unknown.

    It is unknown when the peer is on another machine, is in another network namespace, or has
    already closed its socket. On systems other than Linux, only root can identify other users.
    """
    if connection.family not in (socket.AF_INET, socket.AF_INET6):
        return None
    try:
        peer = _endpoint(*connection.getpeername()[:2])
        local = _endpoint(*connection.getsockname()[:2])
        entry = _query_netlink(peer, local)
        if entry is None and _query_netlink(local, peer) is None:  # sock_diag is unavailable
            search = _search_proc if os.path.exists("/proc/net/tcp") else _run_lsof
            entry = search(peer, local)
        # This fails after a reset, when another user's new connection may have reused the port.
        connection.getpeername()
    except OSError, subprocess.TimeoutExpired:
        return None
    # A closed socket has no inode and reports uid 0. If no connection matches, sock_diag returns
    # a listener on the peer's port instead.
    if entry is None or not entry.inode or entry.state == _TCP_LISTEN:
        return None
    return entry.uid


def listener_uid(host: str, port: int) -> int | None:
    """Return the uid that listens at an IP address of this machine, or None if it is unknown."""
    try:
        listener = _endpoint(host, port)
    except ValueError:
        return None
    entry = _query_netlink(listener, listener._replace(port=0))
    return entry.uid if entry and entry.state == _TCP_LISTEN else None


def _endpoint(host: str, port: int) -> _Endpoint:
    address = ipaddress.ip_address(host)
    return _Endpoint((getattr(address, "ipv4_mapped", None) or address).packed, port)


def _query_netlink(source: _Endpoint, destination: _Endpoint) -> _Entry | None:
    """Look up one socket with sock_diag(7)."""
    if not hasattr(socket, "AF_NETLINK"):
        return None
    family = socket.AF_INET if len(source.address) == 4 else socket.AF_INET6
    request = (
        struct.pack("=BBxxI", family, socket.IPPROTO_TCP, _ANY)
        + struct.pack(
            "!HH16s16s", source.port, destination.port, source.address, destination.address
        )
        + struct.pack("=III", 0, _ANY, _ANY)
    )
    header = _HEADER.pack(_HEADER.size + len(request), _SOCK_DIAG_BY_FAMILY, _NLM_F_REQUEST, 0, 0)
    try:
        with socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM, _NETLINK_SOCK_DIAG) as kernel:
            kernel.connect((0, 0))  # from now on, only the kernel can send to this socket
            kernel.send(header + request)
            response = kernel.recv(4096, socket.MSG_DONTWAIT)
    except OSError:
        return None
    if _HEADER.unpack_from(response)[1] != _SOCK_DIAG_BY_FAMILY:
        return None
    return _Entry(*_RESPONSE.unpack_from(response, _HEADER.size))


def _search_proc(source: _Endpoint, destination: _Endpoint) -> _Entry | None:
    """Look up one socket in /proc/net, which lists all of them and is therefore much slower."""
    for table, prefix in (("tcp", b""), ("tcp6", bytes(10) + b"\xff\xff")):
        endpoints = [_proc_format(endpoint, prefix) for endpoint in (source, destination)]
        for line in Path("/proc/net", table).read_text("ascii").splitlines():
            fields = line.split()
            if fields[1:3] == endpoints:
                return _Entry(int(fields[3], 16), int(fields[7]), int(fields[9]))
    return None


def _proc_format(endpoint: _Endpoint, ipv4_prefix: bytes) -> str:
    address = ipv4_prefix + endpoint.address if len(endpoint.address) == 4 else endpoint.address
    hex_address = "".join(f"{chunk:08X}" for (chunk,) in struct.iter_unpack("=I", address))
    return f"{hex_address}:{endpoint.port:04X}"


def _run_lsof(source: _Endpoint, destination: _Endpoint) -> _Entry | None:
    """Look up one socket with lsof(8), on a system without /proc, such as macOS."""
    if (lsof := shutil.which("lsof", path=_LSOF_PATH)) is None:
        return None
    command = [lsof, "-nPw", f"-iTCP:{source.port}", "-Fun"]
    listed = subprocess.run(
        command, capture_output=True, text=True, env={}, timeout=_LSOF_TIMEOUT_S, check=False
    )
    # Each process has a line with its uid, which is followed by one for each of its sockets.
    uid, wanted = None, f"n{_lsof_format(source)}->{_lsof_format(destination)}"
    for line in listed.stdout.splitlines():
        if line.startswith("u"):
            uid = int(line[1:])
        elif line == wanted and uid is not None:
            return _Entry(_TCP_ESTABLISHED, uid, inode=1)  # a process has it open
    return None


def _lsof_format(endpoint: _Endpoint) -> str:
    address = ipaddress.ip_address(endpoint.address)
    return f"[{address}]:{endpoint.port}" if address.version == 6 else f"{address}:{endpoint.port}"
