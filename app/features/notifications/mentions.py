"""Leader task that notifies users mentioned in comments, retrying until delivered.

The pending recipients are stored with each comment in the Raft log, so the next leader continues
from there.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from typing import Final

import structlog
from msgspec import structs

from app.features.collaboration.writes import WAITING, comments_of
from app.features.notifications.sender import Sender
from app.features.notifications.sending import NotificationContent, Undelivered, console_page_url
from engine.core.clock import Clock
from engine.core.containment import report_item_failure
from engine.core.errors import ChronosError
from engine.core.ids import Instant, new_request_id
from engine.core.waiting import wait_for_next_poll
from engine.model.incident import NotificationReason
from engine.model.jobs.job import Document
from engine.model.kinds.discussion import COMMENTS, DISCUSSION
from engine.model.kinds.rota import RotaSpec
from engine.model.references import CHANNEL, key_named
from engine.model.resource import Resource
from engine.raft.store import Store
from engine.state.messages.resources import ApplyResources, Draft

POLL_INTERVAL_S: Final = 1.0
RETRY_INTERVAL_S: Final = 30.0
"""Seconds between delivery attempts to a channel that does not respond."""
GIVE_UP_AFTER_US: Final = 86_400_000_000
DISCUSSIONS_MAX: Final = 2_000
"""Maximum number of discussions of runs and anomalies. The most recently active are kept."""
_PAGES: Final = {
    "job": ("job", "id"),
    "run": ("execution", "id"),
    "finding": ("anomalies", "finding"),
}
log = structlog.get_logger(__name__)


class MentionNotifier:
    """Delivers the pending mentions in comments to their notification channels.

    Args:
        node: this node's ID, recorded as the actor of its commands.
        sender: delivers messages to channels.
        console: the console's URL, for links. Empty if it is not configured.
    """

    def __init__(self, node: str, store: Store, clock: Clock, sender: Sender, console: str):
        self._node = node
        self._store = store
        self._clock = clock
        self._sender = sender
        self._console = console

    async def run(self) -> None:
        """Deliver pending mentions periodically, until cancelled."""
        seen_changes, again_us = -1, 0
        while True:
            await wait_for_next_poll(POLL_INTERVAL_S)
            view, now = self._store.view, self._clock.now_us()
            if view.resource_changes == seen_changes and now < again_us:
                continue
            seen_changes, again_us = view.resource_changes, now + int(RETRY_INTERVAL_S * 1e6)
            discussions = view.resources(DISCUSSION)
            try:
                for discussion in discussions:
                    try:
                        if any(comment[WAITING] for comment in comments_of(discussion)):
                            await self._deliver_pending(discussion, now)
                    except ChronosError:
                        raise
                    except Exception as error:
                        report_item_failure("discussion", discussion.key, error)
                await self._prune_discussions(discussions)
            except ChronosError as error:
                log.warning("mention delivery postponed", error=str(error))

    async def _deliver_pending(self, discussion: Resource, now: Instant) -> None:
        """Send the pending mentions of one discussion, and record which were delivered."""
        finished: set[tuple[str, str]] = set()
        for comment in comments_of(discussion):
            for key in comment[WAITING]:
                try:
                    await asyncio.to_thread(self._send, discussion, comment, key, now)
                except Undelivered as error:
                    log.warning("mention not delivered", channel=key, error=str(error))
                    if not error.is_final and now - comment["at_us"] < GIVE_UP_AFTER_US:
                        continue
                except Exception as error:
                    report_item_failure("channel", key, error)
                    if now - comment["at_us"] < GIVE_UP_AFTER_US:
                        continue
                finished.add((comment["id"], key))
        latest = self._store.view.resource(discussion.key)
        if not finished or latest is None:
            return
        comments = [
            stored
            | {WAITING: [key for key in stored[WAITING] if (stored["id"], key) not in finished]}
            for stored in comments_of(latest)
        ]
        await self._propose(ApplyResources(save=(_draft(latest, comments),)))

    def _send(self, discussion: Resource, comment: Document, key: str, now: Instant) -> None:
        """Send one mention to a channel or on-call schedule. Called in a thread."""
        about, job = str(discussion.body["about"]), discussion.body.get("job", "")
        current_job = self._store.view.job(job)
        kind, _, identity = about.partition("/")
        name = f"{current_job.namespace}/{current_job.name}" if current_job else identity
        page, parameter = _PAGES[kind]
        link = console_page_url(self._console, page, **{parameter: identity})
        title = f"{comment['by']} mentioned you on {'' if kind == 'job' else f'a {kind} of '}{name}"
        note = NotificationContent(
            id=comment["id"],
            thread=comment["id"],
            news=NotificationReason.RESOLVED,  # so that no service pages anyone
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
            self._sender.send_to_channel(channel, note)

    def _channels(self, key: str, now: Instant) -> Iterator[str]:
        """Yield the channel's key, or for an on-call schedule, that of whoever is on call."""
        kind, namespace, _ = key.split("/")
        rota = self._store.view.resource(key) if kind == "rota" else None
        if rota is None:
            yield key
            return
        if not self._store.view.suspension(key):
            yield key_named(CHANNEL, RotaSpec.model_validate(rota.body).on_call(now), namespace)

    async def _prune_discussions(self, discussions: list[Resource]) -> None:
        """Delete the least recently active discussions of runs and anomalies over the limit."""
        passing = [
            discussion
            for discussion in discussions
            if not str(discussion.body["about"]).startswith("job/")
        ]
        if len(passing) > DISCUSSIONS_MAX:
            old = sorted(passing, key=lambda discussion: discussion.updated_us)[
                : len(passing) - DISCUSSIONS_MAX
            ]
            await self._propose(ApplyResources(delete=tuple(discussion.key for discussion in old)))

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
