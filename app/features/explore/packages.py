"""Reads the locked packages of the code that compared runs had."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from app.api.problems import Refusal
from app.features.explore.sample import RunCode
from app.features.files.code_changes import packages_of
from app.features.files.transfers import fetch_content
from app.node.context import NodeContext
from engine.core.errors import NotReady
from engine.files.code_archive import open_archive
from engine.files.store import Area, ContentId


def read_packages(
    node: NodeContext, loop: asyncio.AbstractEventLoop, codes: Sequence[RunCode]
) -> dict[RunCode, dict[str, str]]:
    """Return the packages of each version of code that is available. Call it outside `loop`."""
    fetches = {code: asyncio.run_coroutine_threadsafe(_fetch(node, code), loop) for code in codes}
    packages = {}
    for code, fetch in fetches.items():
        with (
            suppress(Refusal, NotReady, FileNotFoundError),
            open_archive(fetch.result()) as archive,
        ):
            packages[code] = packages_of(archive)
    return packages


async def _fetch(node: NodeContext, code: RunCode) -> Path:
    content = ContentId(Area.CODE, code.namespace, code.digest)
    return await fetch_content(node, content, None, "the code")
