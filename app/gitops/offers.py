"""Offers to Git what others changed here, as one pull request that says who set which field."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Mapping
from hashlib import sha256
from pathlib import Path
from typing import Any, Final

from app.files.document import parse
from app.files.text import decode
from app.gitops.asked import Checkout
from app.gitops.comment import code
from app.gitops.digests import location_of
from app.gitops.documents import flatten
from app.gitops.drift import Drift
from app.gitops.fetcher import Fetcher, ref_of
from app.gitops.forges import Forge
from app.gitops.git import opened
from app.gitops.plan import drifted, is_switched, live_resource, version_of
from app.gitops.rewriting import rewritten
from engine.core.errors import InvalidDocument
from engine.model.document import Defaults
from engine.model.job import Job
from engine.model.kinds.repository import RepositorySpec
from engine.model.resource import Resource
from engine.model.synced import Held
from engine.state.view import View

TITLE: Final = "Say what was changed in the cluster"
ABOUT: Final = """Merge this, and Git says what is so in the cluster. Close it, and both stay.
All fields that are not listed are as Git says."""
SHOWN_MAX: Final = 100
VALUE_MAX: Final = 200
Live = Job | Resource | None


class Offers:
    """See the module.

    Args:
        view: the present.
        drift: says who changed what.
        defaults: what a job gets where its document says nothing.
        fetcher: knows how to reach repositories.
    """

    def __init__(self, view: View, drift: Drift, defaults: Defaults, fetcher: Fetcher):
        self._view = view
        self._drift = drift
        self._defaults = defaults
        self._fetcher = fetcher
        self._tried: dict[str, str] = {}
        self._done: dict[str, str] = {}
        """By repository: of what it was tried to make an offer, and of what there is one."""

    def forget(self) -> None:
        """Know nothing: another node leads."""
        self._tried.clear()
        self._done.clear()

    async def is_due(self, one: Resource) -> bool:
        """Whether something else differs than when it was tried last."""
        if one.body.get("drift") != "offer" or not self._is_synced(one):
            return False
        return (await asyncio.to_thread(self._mark, one))[0] != self._tried.get(one.name)

    def _is_synced(self, one: Resource) -> bool:
        """Whether what differs can only have been changed here."""
        synced = self._view.synced(one.name)
        is_on = self._view.is_active(one)
        return bool(is_on and synced.commit == synced.tried and not synced.fault)

    def _mark(self, one: Resource) -> tuple[str, dict[str, Held]]:
        """What stands for all that differs, on each node the same, and that."""
        things = self._view.synced(one.name).things
        lost = {key: things[key] for key in sorted(drifted(self._view, things))}
        text = "".join(f"{key} {version_of(self._view, key)}\n" for key in lost)
        text += "".join(key for key, held in lost.items() if is_switched(self._view, key, held))
        return f"<!-- chronos:{one.name}:{sha256(text.encode()).hexdigest()[:16]} -->", lost

    async def look(self, one: Resource, spec: RepositorySpec, forge: Forge) -> None:
        """Offer what differs, unless it was: who closed that meant it.

        Raises:
            ChronosError: the repository or its server refuses it.
        """
        if spec.drift != "offer" or not self._is_synced(one):
            return
        mark, lost = await asyncio.to_thread(self._mark, one)
        self._tried[one.name] = mark
        if self._done.get(one.name) == mark:
            return
        branch = f"chronos/{one.name}-drift"
        known = await forge.pulls(spec.branch, branch)
        is_open = next((pull for pull in known if pull.is_open), None)
        if not any(pull.text.startswith(mark) for pull in known):
            asked = await self._fetcher.checkout(spec)
            if await self._fetcher.head(asked) != self._view.synced(one.name).commit:
                return  # its files may say something else by now
            lines = await self._written(asked, lost, ref_of(branch)) if lost else []
            text = "\n".join([mark, *lines])
            if lines and is_open:
                await forge.revise(is_open, text)
            elif lines:
                await forge.propose(branch, spec.branch, TITLE, text)
            elif is_open:
                await forge.close(is_open)
        self._done[one.name] = mark

    async def _written(self, asked: Checkout, lost: Mapping[str, Held], ref: str) -> list[str]:
        """Have a branch say what is so here; what people are told of it, if any of it can be."""
        live = {key: live_resource(self._view, key) for key in lost}
        wanted = {location_of(held.digest): live[key] for key, held in lost.items()}
        refused = await asyncio.to_thread(
            write, self._fetcher.folder, asked, wanted, self._defaults, ref
        )
        if refused is None:
            return []
        return await asyncio.to_thread(lambda: [*self._lines(lost, live, refused)])

    def _lines(
        self, lost: Mapping[str, Held], live: Mapping[str, Live], refused: Mapping[str, str]
    ) -> Iterator[str]:
        yield f"{ABOUT}\n"
        for key, held in [*lost.items()][:SHOWN_MAX]:
            about = "" if live[key] else ": deleted here"
            yield f"- {code(key)}{about}"
            if reason := refused.get(location_of(held.digest)):
                yield f"  - **Not in this change**: {code(reason)}"
            for edit in self._drift.edits(key, held):
                here = f"{_value(edit.here)} here, set by {code(edit.by)}"
                yield f"  - {code(edit.field)}: {here}; {_value(edit.git)} in Git"
        if len(lost) > SHOWN_MAX:
            yield f"- … and {len(lost) - SHOWN_MAX:,} more"


def _value(value: Any) -> str:
    text = "nothing" if value in (None, "", [], {}) else str(value)
    return code(text if len(text) <= VALUE_MAX else f"{text[:VALUE_MAX]}…")


def write(
    folder: Path, asked: Checkout, wanted: Mapping[str, Live], defaults: Defaults, ref: str
) -> dict[str, str] | None:
    """Have a branch say what is so here, behind the one that is asked.

    Args:
        folder: where this node keeps what it fetched.
        asked: the repository.
        wanted: what documents should say, by their digests; None where the thing is gone.
        defaults: what a job gets where its document says nothing.
        ref: the branch.

    Returns:
        Why some cannot be written, by their digests; None where nothing was to be.

    Raises:
        InvalidDocument: the server refuses it.
    """
    refused, edited = dict[str, str](), dict[str, str | None]()
    blobs = {digest.partition(".")[0] for digest in wanted}
    with opened(folder, asked) as git:
        head = git.head()
        git.fetch()
        files = git.files(head, asked.path).files
        there = {path: blob for path, blob in files.items() if blob in blobs}
        for path, data in git.contents(there):
            text = before = decode(data, path)
            documents = flatten(parse(text, path))
            for number, said in enumerate(documents):
                digest = f"{there[path]}.{number}"
                if digest in wanted:
                    try:
                        text = rewritten(text, said, wanted[digest], defaults)
                    except InvalidDocument as error:
                        refused[digest] = str(error)
            if text != before:
                edited[path] = text if parse(text, path) else None
        if not edited:
            return None
        git.push(git.commit(edited, TITLE, head), ref, force=True)
    return refused
