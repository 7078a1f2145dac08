"""Adds and removes comments on jobs, runs and anomalies, and resolves their @mentions.

All comments on one subject form one resource. They cannot be set through a document, so that no one
can write under another user's name.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final, NamedTuple

from app.writes.gate import Gate
from app.writes.refused import Refused
from engine.core import limits
from engine.core.clock import MINUTE_US
from engine.core.errors import InvalidDocument, Problem
from engine.guard.caller import access_of
from engine.model.jobs.job import Document
from engine.model.kinds import KINDS
from engine.model.kinds.discussion import AUTHOR_DELETED, COMMENTS, DISCUSSION
from engine.model.resource import Resource, key_of

WAITING: Final = "waiting"
"""Comment field with the keys of the channels and on-call schedules still to notify."""
MENTIONS_MAX: Final = 20
_MENTION: Final = re.compile(r"(?<![\w@/.])@([A-Za-z0-9](?:[\w.-]*\w)?)")
_FALLBACK_NAMESPACE: Final = "default"


class CommentSubject(NamedTuple):
    """The subject of a comment: `job/ID`, `run/ID` or `finding/ID`, in its job's namespace."""

    name: str
    namespace: str
    job: str

    @property
    def key(self) -> str:
        """The key of the resource that holds the comments on this job, run or anomaly."""
        return key_of(DISCUSSION, self.namespace, self.name.replace("/", "-"))


class DiscussionWrites:
    """Write operations on comments."""

    def __init__(self, gate: Gate):
        self._resources = gate.resources
        self._view = gate.view
        self._clock = gate.clock

    async def add_comment(
        self, about: CommentSubject, text: str, *, actor: str, request_id: str, id: str
    ) -> None:
        """Add a comment. Its `id` must be the same when the request is repeated.

        Raises:
            InvalidDocument: the text is empty or too long.
            Refused: the caller lacks permission, or has exceeded a limit on comments.
        """
        if not text.strip() or len(text) > limits.COMMENT.maximum:
            reason = f"has {len(text):,} characters" if text.strip() else "is empty"
            raise InvalidDocument([Problem("text", reason, f"write 1 to {limits.COMMENT.amount}")])
        stored = self._view.resource(about.key)
        comments = comments_of(stored)
        if any(existing["id"] == id for existing in comments):
            return
        now = self._clock.now_us()
        _check_limits(comments, str(actor), text, now)
        called = [key for _, key in self._mentions(text, about.namespace) if key]
        comment = {"id": id, "by": str(actor), "at_us": now, "text": text, WAITING: called}
        await self._save_comments(stored, about, [*comments, comment], actor, request_id)

    async def take_back(
        self, about: CommentSubject, id: str, *, actor: str, request_id: str
    ) -> None:
        """Remove a comment. Removing another user's requires permission to delete discussions.

        Raises:
            Refused: the comment does not exist, or belongs to another user.
        """
        stored = self._view.resource(about.key)
        comments = comments_of(stored)
        comment = next((candidate for candidate in comments if candidate["id"] == id), None)
        if comment is None:
            raise Refused("NOT_FOUND", f"there is no comment {id[:60]!r} on {about.name}")
        may_delete_any = about.namespace in access_of(actor).namespaces_with(f"{DISCUSSION}:delete")
        is_author = comment["by"] == actor and not comment.get(AUTHOR_DELETED)
        if not is_author and not may_delete_any:
            raise Refused(
                "FORBIDDEN", f"this comment belongs to {comment['by']}, so you cannot remove it"
            )
        remaining = [other for other in comments if other is not comment]
        await self._save_comments(stored, about, remaining, actor, request_id)

    async def _save_comments(
        self,
        stored: Resource | None,
        about: CommentSubject,
        comments: list[Document],
        actor: str,
        request_id: str,
    ) -> None:
        data = {COMMENTS: comments}
        if stored is not None:
            options: dict[str, Any] = {"actor": actor, "request_id": request_id, "comment": ""}
            await self._resources.save_internal_data(stored, data, **options)
            return
        _, namespace, name = about.key.split("/")
        document = {"name": name, "namespace": namespace, "about": about.name, "job": about.job}
        kind = KINDS[DISCUSSION]
        await self._resources.save(
            kind, document, if_version=0, actor=actor, request_id=request_id, own=data
        )

    def unknown_mentions(self, text: str, namespace: str) -> list[str]:
        """Return the names mentioned in a text that match no channel or on-call schedule."""
        return [name for name, key in self._mentions(text, namespace) if not key]

    def _mentions(self, text: str, namespace: str) -> Iterator[tuple[str, str]]:
        """Yield each mentioned name with the key of its channel or on-call schedule, or "".

        The given namespace is searched first, and then the default namespace.
        """
        for name in list(dict.fromkeys(_MENTION.findall(text)))[:MENTIONS_MAX]:
            namespaces = dict.fromkeys((namespace, _FALLBACK_NAMESPACE))
            keys = (
                key_of(kind, candidate, name)
                for candidate in namespaces
                for kind in ("channel", "rota")
            )
            yield name, next((key for key in keys if self._view.resource(key)), "")


def comments_of(discussion: Resource | None) -> list[Document]:
    """Return the comments of a discussion, oldest first."""
    return list(discussion.own.get(COMMENTS, ())) if discussion else []


def _check_limits(comments: list[Document], actor: str, text: str, now: int) -> None:
    latest = [
        comment
        for comment in comments
        if comment["by"] == actor and comment["at_us"] > now - MINUTE_US
    ]
    if len(latest) >= limits.COMMENT_RATE.maximum:
        raise Refused(
            "RATE_LIMITED",
            f"{actor} has reached the limit of {limits.COMMENT_RATE.amount} within a minute",
        )
    size = sum(len(comment["text"]) for comment in comments) + len(text)
    if len(comments) >= limits.COMMENTS.maximum or size > limits.COMMENTS_LENGTH.maximum:
        most = f"{limits.COMMENTS.amount} or {limits.COMMENTS_LENGTH.amount}"
        problem = Problem(
            "about",
            f"the discussion is limited to {most}",
            "remove comments that are no longer needed",
        )
        raise Refused("CONFLICT", f"this discussion has reached its limit of {most}", (problem,))
