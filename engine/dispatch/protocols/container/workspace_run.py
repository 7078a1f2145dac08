"""The container of an attempt that runs a command with code and files."""

from __future__ import annotations

import math
from contextlib import suppress
from functools import partial
from http import HTTPStatus
from typing import Any

from engine.dispatch.dispatcher import MaySend, Request
from engine.dispatch.protocols.container.engine import Engine, Refused
from engine.dispatch.protocols.container.run import ContainerRun
from engine.dispatch.remote.start_script import RESULTS, ROOT, START
from engine.dispatch.remote.upload import Upload
from engine.dispatch.remote.workspace import RemoteWorkspace
from engine.dispatch.replies import Refusal
from engine.logs.writer import LogWriter


class WorkspaceRun(ContainerRun):
    """A container that is filled before it starts, and read after it has exited."""

    workspace: RemoteWorkspace
    _upload: Upload

    def __init__(
        self,
        engine: Engine,
        request: Request,
        may_send: MaySend,
        log: LogWriter,
        workspace: RemoteWorkspace,
    ):
        super().__init__(engine, request, may_send, log)
        self.workspace = workspace

    async def start(self) -> None:
        self._upload = await self.workspace.upload(ROOT.removeprefix("/"))
        await super().start()

    def _config(self) -> dict[str, Any]:
        return super()._config() | {"Entrypoint": ["/bin/sh"], "Cmd": [f"{ROOT}/{START}"]}

    async def _prepare(self, identity: str) -> None:
        # By now, another leader may have given the name to a container that is running.
        self.waits_for = "its code and files were still being copied"
        try:
            await self._engine.copy_in(identity, self._upload.chunks())
        except Refused as refusal:
            raise Refusal(f"its code and files could not be copied: {refusal}") from None
        self.waits_for = ""

    async def halt(self) -> bool:
        with suppress(Refused):  # it may be gone already
            await self._engine.stop(self.name, math.ceil(self.grace_s))
        return True

    async def fetch_files(self) -> None:
        fetch_archive = partial(self._engine.copy_out, self.name, f"{ROOT}/{RESULTS}")
        container = self._container  # after a timeout, this is from when it was running
        has_succeeded = bool(container and container.has_ended and self._is_success(container))
        try:
            await self.workspace.store(fetch_archive, self._secrets, has_succeeded=has_succeeded)
        except Refused as refusal:
            if refusal.status == HTTPStatus.INTERNAL_SERVER_ERROR:  # it may still be cleaning up
                raise ConnectionError(str(refusal)) from None
            raise
