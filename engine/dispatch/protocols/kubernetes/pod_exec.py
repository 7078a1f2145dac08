"""Runs a shell script in a pod's container, through the API server's WebSocket protocol."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, AsyncIterator
from contextlib import suppress
from typing import Any, Final

import httpcore
from websockets.frames import DATA_OPCODES, Frame, Opcode
from websockets.protocol import Protocol, Side

from engine.dispatch.credentials.grants import json_object
from engine.dispatch.protocols.kubernetes.api import ERROR_CHARS_MAX, Api
from engine.dispatch.replies import Refusal

SUBPROTOCOL: Final = "v4.channel.k8s.io"
"""Every server has this version. It cannot end standard input, so a script reads a known size."""
STDIN, STDOUT, STDERR, STATUS = range(4)
"""The channels. The first byte of a message names one."""
SILENCE_S: Final = 60.0
MESSAGE_BYTES: Final = 1 << 16


class ScriptFailed(Refusal):
    """A script could not be started, or has not exited with 0."""


async def run_script(
    api: Api, pod_path: str, container: str, script: str, stdin: AsyncIterator[bytes] | None = None
) -> AsyncGenerator[bytes]:
    """Yield a script's standard output.

    Raises:
        ConnectionError: the connection has ended before the script.
        Refusal: the server does not allow it, or the script has failed.
    """
    query = {"container": container, "command": ["/bin/sh", "-c", script], "stdin": bool(stdin)}
    query |= {"stdout": True, "stderr": True}
    async with api.websocket(f"{pod_path}/exec", query, SUBPROTOCOL) as stream:
        session = _Session(stream)
        sending = asyncio.create_task(session.send(stdin))
        try:
            async for data in session.receive(sending):
                yield data
        finally:
            sending.cancel()
            await asyncio.gather(sending, return_exceptions=True)
    session.check_status()


class _Session:
    """One connection. It reads while it sends, because a script may fail before it has read all."""

    def __init__(self, stream: Any):
        self._stream = stream
        self._protocol = Protocol(Side.CLIENT, max_size=16 << 20)
        self._writing = asyncio.Lock()
        self._channel = -1
        self._stderr = self._status = b""

    async def send(self, stdin: AsyncIterator[bytes] | None) -> None:
        if stdin is None:
            return
        async for chunk in stdin:
            for start in range(0, len(chunk), MESSAGE_BYTES):
                self._protocol.send_binary(bytes([STDIN]) + chunk[start : start + MESSAGE_BYTES])
            await self._flush()

    async def _flush(self) -> None:
        if data := b"".join(self._protocol.data_to_send()):
            async with self._writing:
                await self._stream.write(data, SILENCE_S)

    async def receive(self, sending: asyncio.Task[None]) -> AsyncIterator[bytes]:
        while not json_object(self._status):
            try:
                data = await self._read(sending)
            except httpcore.NetworkError, httpcore.TimeoutException:
                return
            if not data:
                return
            self._protocol.receive_data(data)
            for frame in self._protocol.events_received():
                assert isinstance(frame, Frame)
                if output := self._take(frame):
                    yield output
            if sending.done():  # otherwise, the response to a ping goes out with the next chunk
                with suppress(httpcore.NetworkError, httpcore.TimeoutException):
                    await self._flush()

    async def _read(self, sending: asyncio.Task[None]) -> bytes:
        """Return the next bytes. Silence is no error while the script's input is being sent."""
        while True:
            was_sent = sending.done()
            if was_sent and isinstance(error := sending.exception(), Refusal):
                raise error
            try:
                data: bytes = await self._stream.read(1 << 20, SILENCE_S if was_sent else 1.0)
            except httpcore.ReadTimeout:
                if was_sent:
                    raise
            else:
                return data

    def _take(self, frame: Frame) -> bytes:
        """Return the standard output in a frame, and remember what other channels have."""
        if frame.opcode not in DATA_OPCODES or not frame.data:
            return b""
        data = bytes(frame.data)
        if frame.opcode is not Opcode.CONT:
            self._channel, data = data[0], data[1:]
        if self._channel == STDERR:
            self._stderr = (self._stderr + data)[:ERROR_CHARS_MAX]
        elif self._channel == STATUS:
            self._status = (self._status + data)[:MESSAGE_BYTES]
        return data if self._channel == STDOUT else b""

    def check_status(self) -> None:
        if not (status := json_object(self._status)):
            raise ConnectionError("the connection to the pod was interrupted")
        if status.get("status") != "Success":
            reason = self._stderr.decode(errors="replace") or str(status.get("message"))
            raise ScriptFailed(" ".join(reason.split())[:ERROR_CHARS_MAX])
