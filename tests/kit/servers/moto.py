"""Runs moto, an emulator of AWS, in the test process."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

import httpx


@contextmanager
def running_moto() -> Iterator[int]:
    """Start a server that has no resources and checks no signatures, and yield its port.

    All moto servers of a process share their state, so run only one at a time.
    """
    from moto.server import ThreadedMotoServer

    server = ThreadedMotoServer("127.0.0.1", 0, verbose=False)
    server.start()
    try:
        port = server.get_host_and_port()[1]
        api = f"http://127.0.0.1:{port}/moto-api"
        httpx.post(f"{api}/reset").raise_for_status()
        httpx.post(f"{api}/reset-auth", content=b"inf").raise_for_status()
        yield port
    finally:
        server.stop()
