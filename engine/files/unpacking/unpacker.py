"""Unpacks users' files in a subprocess, whose memory and CPU time are limited.

The subprocess receives an open file and returns its content. It never learns what is searched for.
"""

from __future__ import annotations

import os
import signal
import socket
import subprocess
import weakref
from collections.abc import Generator
from multiprocessing.connection import Connection
from typing import IO, Final

from engine.core.program import program
from engine.files.unpacking.signatures import Unsearchable

# The first byte of each message from the subprocess.
READY: Final = b"r"
CONTENT: Final = b"c"
END: Final = b"e"
"""Followed by the reason why a part of the file is unsearchable, if one is."""
MACHINE_ERROR: Final = b"m"
"""Followed by an `errno`, such as that of a full disk. It says nothing about the file."""
MESSAGE_BYTES_MAX: Final = 1 << 20


class Unpacker:
    """Unpacks one file at a time. Its methods block.

    The subprocess starts with the first file, and ends with `close` or with this object.
    """

    def __init__(self) -> None:
        self._process: _Process | None = None

    def unpack(self, file: IO[bytes]) -> Generator[bytes]:
        """Yield the content that a file on disk hides, at any depth, with text as UTF-8.

        Raises:
            Unsearchable: a part cannot be read. All parts that can were yielded before.
            OSError: this machine cannot unpack files now.
        """
        # The subprocess shares the position, on which the file's buffer relies.
        position = os.lseek(file.fileno(), 0, os.SEEK_CUR)
        process = self._process = self._process or _Process()
        try:
            process.send(file)
            while (message := process.receive()).startswith(CONTENT):
                yield message[1:]
        except BaseException:  # also when the caller stops reading
            self.close()
            raise
        finally:
            os.lseek(file.fileno(), position, os.SEEK_SET)
        if message.startswith(MACHINE_ERROR):
            number = int(message[1:])
            raise OSError(number, os.strerror(number))
        if reason := message.removeprefix(END):
            raise Unsearchable(reason.decode())

    def close(self) -> None:
        if self._process:
            self._process.stop()
            self._process = None


class _Process:
    """The subprocess, whose standard input is a socket."""

    def __init__(self) -> None:
        self._socket, theirs = socket.socketpair()
        self._socket.setblocking(True)
        with theirs:
            self._popen = subprocess.Popen(
                program("engine.files.unpacking.main"),
                stdin=theirs.fileno(),
                stdout=subprocess.DEVNULL,
            )
        self._messages = Connection(os.dup(self._socket.fileno()))
        self.stop = weakref.finalize(self, _stop, self._popen, self._socket, self._messages)
        try:
            self._messages.recv_bytes(len(READY))
        except EOFError:
            self.stop()
            raise ChildProcessError(0, "the process that unpacks files did not start") from None

    def send(self, file: IO[bytes]) -> None:
        socket.send_fds(self._socket, [READY], [file.fileno()])

    def receive(self) -> bytes:
        try:
            return self._messages.recv_bytes(1 + MESSAGE_BYTES_MAX)
        except EOFError, OSError:
            self._messages.close()
            self._socket.close()
            ending_signal = -self._popen.wait()
        if ending_signal == signal.SIGPROF:
            raise Unsearchable("unpacking it takes too long")
        if ending_signal in (signal.SIGSEGV, signal.SIGABRT, signal.SIGBUS):
            raise Unsearchable("it is damaged, or unpacking it takes too much memory")
        # Something else ended the process, such as a shutdown, so the file is not to blame.
        raise ChildProcessError(0, "the process that unpacks files was ended")


def _stop(popen: subprocess.Popen[bytes], channel: socket.socket, messages: Connection) -> None:
    popen.kill()
    popen.wait()
    channel.close()
    messages.close()
