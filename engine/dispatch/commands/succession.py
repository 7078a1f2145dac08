"""The shim's side of a handover: it keeps a command's files and result for the next worker.

Nothing is on disk while a worker owns the command. Without one, the shim listens on a socket in the
worker's data directory, and saves the result there when the command ends. `handover.py` is the
worker's side. The two can be of different releases, so their messages may only gain fields.

Every shim is a fork of `fork_server.py`, so this module imports only what is small.
"""

from __future__ import annotations

import fcntl
import marshal
import os
import time

from engine.core.system.descriptors import receive_descriptors, send_descriptors

TYPE_CHECKING = False
if TYPE_CHECKING:
    import socket
    from typing import Any
else:
    import _socket as socket

WAIT_S = 20.0
"""How long a command waits for a worker. It must have ended before the cluster repeats it."""
SOCKET, RESULT = ".socket", ".result"
SAVED_BYTES_MAX = 16 << 20


class Succession:
    """Offers one command to the worker that starts next.

    Args:
        spec: the command's description.
        kept: the read ends of its two streams, the worker's note, and its output file if any.
        lock: the file whose lock makes a new worker wait. It is released while the offer stands.

    Attributes:
        listener: the socket on which a worker is awaited, or None while one owns the command.
        deadline: the `time.monotonic()` at which the wait ends.
    """

    def __init__(self, spec: dict[str, Any], kept: list[int], lock: int):
        self._spec = spec
        self._kept = kept
        self._lock = lock
        self._folder, self._name = os.path.split(spec["handover_path"])
        self.listener: socket.socket | None = None
        self.deadline = float("inf")

    @property
    def has_secrets(self) -> bool:
        """Whether the output must be redacted, so that it cannot be saved as it is."""
        return bool(self._spec["note_without_secrets"])

    def offer(self) -> None:
        """Begin to wait for a worker, or raise `OSError`."""
        self._enter_folder()
        listener = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        listener.bind(self._name + SOCKET)
        self.listener, self.deadline = listener, time.monotonic() + WAIT_S
        fcntl.flock(self._lock, fcntl.LOCK_UN)

    def _enter_folder(self) -> None:
        os.makedirs(self._folder, mode=0o700, exist_ok=True)
        os.chdir(self._folder)  # the whole path may be too long for a socket's address

    def accept(self, facts: dict[str, Any]) -> tuple[socket.socket, int] | None:
        """Hand the command to the worker that asks for it.

        Return that worker's control socket and lock, or None if it has gone again.
        """
        assert self.listener is not None
        _, (channel, owner_lock) = receive_descriptors(self.listener)
        control, message = socket.socket(fileno=channel), marshal.dumps(facts)
        fcntl.flock(self._lock, fcntl.LOCK_SH)
        try:
            send_descriptors(control, len(message), self._kept)
            control.sendall(message)
        except OSError:
            fcntl.flock(self._lock, fcntl.LOCK_UN)
            control.close()
            os.close(owner_lock)
            return None
        self.withdraw()
        _remove(self._name + RESULT)
        return control, owner_lock

    def withdraw(self) -> None:
        """Stop waiting for a worker."""
        if self.listener is not None:
            _remove(self._name + SOCKET)
            self.listener.close()
            self.listener, self.deadline = None, float("inf")

    def save(self, facts: dict[str, Any]) -> bool:
        """Write the result of a command that has ended to a file. Return whether that worked."""
        stdout, stderr, note, *output_file = self._kept
        if self.has_secrets:
            saved = {"note": self._spec["note_without_secrets"], "unread": (b"", b"")}
            has_values = any(os.fstat(file).st_size for file in output_file)
            saved["values"] = None if has_values else b""
        else:
            saved = {"note": _content(note), "unread": (_unread(stdout), _unread(stderr))}
            saved["values"] = b"".join(map(_content, output_file))
        partial = self._spec["handover_path"] + ".partial"
        try:
            self._enter_folder()
            with open(partial, "wb") as file:
                marshal.dump(facts | saved | {"had_secrets": self.has_secrets}, file)
            os.rename(partial, self._name + RESULT)
        except OSError:  # as on a full disk
            _remove(partial)
            if any(saved["unread"]):  # without the progress, the next worker reports the gap
                os.ftruncate(note, len(saved["note"].partition(b"\n")[0]))
            return False
        return True


def _content(file: int) -> bytes:
    return os.pread(file, min(os.fstat(file).st_size, SAVED_BYTES_MAX), 0)


def _unread(pipe: int) -> bytes:
    os.set_blocking(pipe, False)
    try:
        return os.read(pipe, 1 << 20)
    except BlockingIOError:  # a background process keeps it open
        return b""


def _remove(path: str) -> None:
    try:
        os.unlink(path)
    except OSError:
        return
