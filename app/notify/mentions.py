"""The leader's messenger: tells who was mentioned in a comment, until their channel has taken it.

Who is still to hear of a comment stands with it in the log, so the next leader goes on.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from typing import Final

import structlog
from msgspec import structs

from app.gate.discussions import COMMENTS, DISCUSSION, WAITING, comments_of
from app.notify.sending import Note, Sender, Undelivered, page_at
from engine.core.clock import Clock
from engine.core.containment import report_item_failure
from engine.core.errors import ChronosError
from engine.core.ids import Instant, new_request_id
from engine.model.incident import News
from engine.model.job import Document
from engine.model.kinds.channel import EVERYBODYS
from engine.model.kinds.rota import RotaSpec
from engine.model.resource import Resource, key_of
from engine.raft.store import Store
from engine.state.messages.resources import ApplyResources, Draft

PACE_S: Final = 1.0
AGAIN_S: Final = 30.0
"""Between two attempts at a channel that does not answer."""
GIVEN_UP_US: Final = 86_400_000_000
KEPT_MAX: Final = 2_000
"""So many discussions of runs and findings are kept: those in which somebody spoke last."""
_PAGES: Final = {
    "job": ("job", "id"),
    "run": ("execution", "id"),
    "finding": ("anomalies", "finding"),
}
log = structlog.get_logger(__name__)


class Mentions:
    """See the module.

    Args:
        node: this node's id, the actor of what is proposed.
        sender: knows the channels.
        console: the URL of the console, for links; empty where nobody said it.
    """

    def __init__(self, node: str, store: Store, clock: Clock, sender: Sender, console: str):
        self._node = node
        self._store = store
        self._clock = clock
        self._sender = sender
        self._console = console

    async def run(self) -> None:
        """Tell people until cancelled."""
        seen, again_us = -1, 0
        while True:
            await asyncio.sleep(PACE_S)
            view, now = self._store.view, self._clock.now_us()
            if view.resource_changes == seen and now < again_us:
                continue
            seen, again_us = view.resource_changes, now + int(AGAIN_S * 1e6)
            discussions = view.resources(DISCUSSION)
            try:
                for discussion in discussions:
                    try:
                        if any(comment[WAITING] for comment in comments_of(discussion)):
                            await self._tell(discussion, now)
                    except ChronosError:
                        raise
                    except Exception as error:
                        report_item_failure("discussion", discussion.key, error)
                await self._forget(discussions)
            except ChronosError as error:
                log.warning("who was mentioned is told later", error=str(error))

    async def _tell(self, discussion: Resource, now: Instant) -> None:
        """Send what waits in one discussion, and note what arrived."""
        told: set[tuple[str, str]] = set()
        for comment in comments_of(discussion):
            for key in comment[WAITING]:
                try:
                    await asyncio.to_thread(self._send, discussion, comment, key, now)
                except Undelivered as error:
                    log.warning("a mention did not arrive", channel=key, error=str(error))
                    if not error.is_final and now - comment["at_us"] < GIVEN_UP_US:
                        continue
                except Exception as error:
                    report_item_failure("channel", key, error)
                    if now - comment["at_us"] < GIVEN_UP_US:
                        continue
                told.add((comment["id"], key))
        latest = self._store.view.resource(discussion.key)
        if not told or latest is None:
            return
        comments = [
            one | {WAITING: [key for key in one[WAITING] if (one["id"], key) not in told]}
            for one in comments_of(latest)
        ]
        await self._propose(ApplyResources(save=(_draft(latest, comments),)))

    def _send(self, discussion: Resource, comment: Document, key: str, now: Instant) -> None:
        """Send one message; in a thread."""
        about, job = str(discussion.body["about"]), discussion.body.get("job", "")
        known = self._store.view.job(job)
        what, _, identity = about.partition("/")
        name = f"{known.namespace}/{known.name}" if known else identity
        page, asked = _PAGES[what]
        link = page_at(self._console, page, **{asked: identity})
        title = f"{comment['by']} mentioned you on {'' if what == 'job' else f'a {what} of '}{name}"
        note = Note(
            id=comment["id"],
            thread=comment["id"],
            news=News.RESOLVED,  # so that no service calls anybody out of bed
            title=title,
            text="\n".join(filter(None, (comment["text"], link))),
            link=link,
            links=(link,),
            document={
                "event": "comment.mentioned",
                "message_id": comment["id"],
                "title": title,
                "about": about,
                "job": name,
                "by": comment["by"],
                "text": comment["text"],
                "link": link,
            },
        )
        for channel in self._channels(key, now):
            self._sender.carry(channel, note)

    def _channels(self, key: str, now: Instant) -> Iterator[str]:
        """The channel, or that of whoever is on call."""
        kind, namespace, _ = key.split("/")
        rota = self._store.view.resource(key) if kind == "rota" else None
        if rota is None:
            yield key
            return
        place, _, name = RotaSpec.model_validate(rota.body).on_call(now).rpartition("/")
        yield key_of("channel", place or namespace or EVERYBODYS, name)

    async def _forget(self, discussions: list[Resource]) -> None:
        """Remove the discussions of runs and findings that were silent for longest."""
        passing = [one for one in discussions if not str(one.body["about"]).startswith("job/")]
        if len(passing) > KEPT_MAX:
            old = sorted(passing, key=lambda one: one.updated_us)[: len(passing) - KEPT_MAX]
            await self._propose(ApplyResources(delete=tuple(one.key for one in old)))

    async def _propose(self, command: ApplyResources) -> None:
        await self._store.propose(command, actor=self._node, request_id=new_request_id())


def _draft(discussion: Resource, comments: list[Document]) -> Draft:
    return Draft(
        kind=discussion.kind,
        namespace=discussion.namespace,
        name=discussion.name,
        body=discussion.body,
        if_version=discussion.version,
        own=structs.asdict(discussion)["own"] | {COMMENTS: comments},
    )
