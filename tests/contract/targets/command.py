"""Test target for commands: a local program that writes its run ID to a pipe."""

from __future__ import annotations

import os
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Any

from engine.dispatch.commands import CommandSettings
from engine.dispatch.protocols.command import CommandDispatcher
from tests.contract.targets import LARGE, RESPONSE_LIMIT

PROGRAM = '#!/bin/sh\necho "$CHRONOS_EXECUTION_ID" > {pipe}\n'


class CommandTarget:
    def __init__(self, folder: Path):
        self.seen: list[str] = []
        self.own = {
            "command": partial(CommandDispatcher, settings=CommandSettings(modes=("host",)))
        }
        self._program = folder / "program"
        self._pipe = folder / "pipe"
        os.mkfifo(self._pipe)
        self._file = os.fdopen(os.open(self._pipe, os.O_RDWR), "r+b", buffering=0)
        self._thread = threading.Thread(target=self._listen, daemon=True)
        self._thread.start()
        self.revive()

    def _listen(self) -> None:
        while (line := self._file.readline().decode().strip()) != "over":
            self.seen.append(line)

    def revive(self) -> None:
        self._program.write_text(PROGRAM.format(pipe=self._pipe))
        self._program.chmod(0o755)

    def kill(self) -> None:
        self._program.unlink()

    def close(self) -> None:
        self._file.write(b"over\n")
        self._thread.join()
        self._file.close()

    def good(self) -> dict[str, Any]:
        return self._job("")

    def refusing(self) -> dict[str, Any]:
        return self._job("; exit 3")

    def silent(self) -> dict[str, Any]:
        return self._job("; sleep 60")

    def talkative(self) -> dict[str, Any]:
        return self._job(f"; head -c {LARGE} /dev/zero | tr '\\0' x", output=RESPONSE_LIMIT)

    def warning(self) -> dict[str, Any]:
        return self._job("; echo 1.10; echo deprecated >&2")

    def absent(self) -> dict[str, Any]:
        return self._job("-of-nobody")

    def secretive(self) -> dict[str, Any]:
        return self._job('; echo "$TOKEN"; cat', env={"TOKEN": "${secret:a}"}, input="${secret:a}")

    def _job(self, more: str, **options: Any) -> dict[str, Any]:
        command = {"run": f"{self._program}{more}", **options}
        return {"webhook": None, "dispatch": {"type": "command", "command": command}}


@contextmanager
def target(folder: Path) -> Iterator[CommandTarget]:
    instance = CommandTarget(folder)
    try:
        yield instance
    finally:
        instance.close()
