"""The subprocess of an `Unpacker`. It serves files until its standard input is closed."""

from __future__ import annotations

import logging
import os
import resource
import signal
import socket
import warnings
from contextlib import suppress
from multiprocessing.connection import Connection
from typing import IO, Final

from engine.core.system.limits import limit_memory
from engine.files.unpacking.nested import NestedReader
from engine.files.unpacking.unpacker import CONTENT, END, MACHINE_ERROR, MESSAGE_BYTES_MAX, READY

MEMORY_BYTES: Final = 2 << 30
CPU_S: Final = 60
CPU_S_PER_BYTE: Final = 2e-6
UNPACKED_BYTES: Final = 256 << 20
UNPACKED_BYTES_PER_BYTE: Final = 200
"""The limits for one file are a fixed amount and one that grows with its size."""


def main() -> None:
    os.environ.update(OMP_NUM_THREADS="1", OPENBLAS_NUM_THREADS="1")
    os.environ["ARROW_DEFAULT_MEMORY_POOL"] = "system"  # the others reserve gigabytes at once
    limit_memory(resource.RLIMIT_DATA, MEMORY_BYTES)
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    # The parsers' complaints quote the file, and would end up in the log of the node or worker.
    logging.disable()
    warnings.simplefilter("ignore")
    with (
        socket.socket(fileno=os.dup(0)) as requests,
        Connection(os.dup(0)) as responses,
        suppress(ConnectionError),
    ):
        responses.send_bytes(READY)
        while descriptors := socket.recv_fds(requests, len(READY), 1)[1]:
            with open(descriptors[0], "rb") as file:
                responses.send_bytes(_send_content(file, responses))


def _send_content(file: IO[bytes], responses: Connection) -> bytes:
    """Send the content of a file, and return the message that ends it."""
    size = file.seek(0, os.SEEK_END)
    file.seek(0)
    # The signal ends the process. Unlike the time of day, CPU time ignores a busy machine.
    signal.setitimer(signal.ITIMER_PROF, CPU_S + CPU_S_PER_BYTE * size)
    reader = NestedReader(UNPACKED_BYTES + UNPACKED_BYTES_PER_BYTE * size)
    try:
        for content in reader.read(file):
            for start in range(0, len(content), MESSAGE_BYTES_MAX):
                responses.send_bytes(CONTENT + content[start : start + MESSAGE_BYTES_MAX])
    except OSError as error:
        return MACHINE_ERROR + str(error.errno).encode()
    return END + reader.problem.encode()


if __name__ == "__main__":
    main()
