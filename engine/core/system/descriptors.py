"""Passes file descriptors between processes through a Unix socket.

Unlike `socket.send_fds`, this does not need the `socket` module, which is too large for a shim.
"""

from __future__ import annotations

import os
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    import socket
    from collections.abc import Sequence
else:
    import _socket as socket

_INT_BYTES = 4
_DESCRIPTORS_MAX = 16


def send_descriptors(channel: socket.socket, number: int, descriptors: Sequence[int]) -> None:
    """Send a number together with copies of up to 16 descriptors."""
    rights = socket.SOL_SOCKET, socket.SCM_RIGHTS, b"".join(map(_encode, descriptors))
    channel.sendmsg([_encode(number)], [rights] if descriptors else [])


def receive_descriptors(channel: socket.socket) -> tuple[int, list[int]]:
    """Receive what `send_descriptors` sent. Descriptors beyond the limit on open files are lost.

    Raises:
        ConnectionError: the other end is closed.
    """
    space = socket.CMSG_SPACE(_DESCRIPTORS_MAX * _INT_BYTES)
    data, rights, _, _ = channel.recvmsg(_INT_BYTES, space)
    if not data:
        raise ConnectionResetError("the other process has closed the socket")
    descriptors = [number for _, _, numbers in rights for number in memoryview(numbers).cast("i")]
    for descriptor in descriptors:
        os.set_inheritable(descriptor, False)
    return int.from_bytes(data, sys.byteorder, signed=True), descriptors


def _encode(number: int) -> bytes:
    return number.to_bytes(_INT_BYTES, sys.byteorder, signed=True)
