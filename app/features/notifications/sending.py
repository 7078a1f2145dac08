"""The content of a notification, and the registry of the channel backends that deliver it."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from enum import Enum, auto
from typing import Final, NamedTuple
from urllib.parse import urlencode, urlsplit

from engine.core.errors import ChronosError
from engine.core.registry import Registry
from engine.dispatch.egress import Route
from engine.model.incident import NotificationReason
from engine.model.jobs.job import Document

OUTPUT_HEADING: Final = "\n\nOutput:\n"


class Undelivered(ChronosError):
    """A notification was not delivered.

    Attributes:
        is_final: retrying cannot help.
        retry_after_us: how long the service wants to receive no further requests.
        is_partial: the notification did reach some recipients, or arrived without its attachment.
    """

    def __init__(
        self,
        reason: str,
        *,
        is_final: bool = False,
        retry_after_us: int = 0,
        is_partial: bool = False,
    ):
        super().__init__(reason)
        self.is_final = is_final
        self.retry_after_us = retry_after_us
        self.is_partial = is_partial


class Attachment(NamedTuple):
    """A file that is sent with a notification. With `is_mail_only`, Apprise does not get it."""

    name: str
    media_type: str
    data: bytes
    is_mail_only: bool = False


class Operation(Enum):
    """The effect of a notification on the alert with its `thread`. A notice has no alert."""

    OPEN = auto()
    UPDATE = auto()
    RESOLVE = auto()
    TEST = auto()
    NOTICE = auto()


class NotificationContent(NamedTuple):
    """A rendered notification: text for people, and `document` for programs.

    Attributes:
        id: the message ID, which stays the same on retries.
        thread: an ID shared by all messages about one incident.
        link: the incident's URL in the console, or else in the REST API.
        answer: the REST API path that acknowledges the open incident without an API key.
        command: the Slack command that acknowledges the open incident, if a Slack chat is set up.
        output: an excerpt of the run's output or response, which `text` also ends with. It is
            untrusted, so a channel that renders markup must escape it.
        job_name: the job that the incident is about, or "" if there is no single one. It is the
            same in all messages of an incident.
        links: the URLs in `text` that may be shown as links. The rest of `text`, and `title`, can
            come from users and targets and must be escaped.
        is_test: whether a user is testing the channel.
        attachments: files for the channels that can carry them.
        html: `text` as an HTML document, or "".
        recipients: replace those of an email channel. A name without a domain stands for them.
    """

    id: str
    thread: str
    news: NotificationReason
    title: str
    text: str
    link: str
    document: Document
    answer: str = ""
    command: str = ""
    output: str = ""
    job_name: str = ""
    links: tuple[str, ...] = ()
    is_test: bool = False
    attachments: tuple[Attachment, ...] = ()
    html: str = ""
    recipients: tuple[str, ...] = ()

    @property
    def operation(self) -> Operation:
        """The notification's step in the life cycle. `news` is RESOLVED for tests and notices."""
        if self.is_test:
            return Operation.TEST
        if self.news is NotificationReason.RESOLVED:
            return Operation.RESOLVE if self.is_about_incident else Operation.NOTICE
        is_first = self.news in (NotificationReason.OPENED, NotificationReason.ESCALATED)
        return Operation.OPEN if is_first else Operation.UPDATE

    @property
    def is_about_incident(self) -> bool:
        """False for a mention, a success and the message of a `notification` job."""
        return "opened_at" in self.document

    @property
    def summary(self) -> str:
        """The notification's text without the run's output."""
        return self.text.removesuffix(OUTPUT_HEADING + self.output)


ChannelBackend = Callable[[str, NotificationContent], None]
"""Delivers a notification to an address over `current_route`.

Raises `Undelivered` or a network error on failure.
"""

_route: Final[ContextVar[Route]] = ContextVar("route")
"""The current network route. Not an argument of `ChannelBackend`, which extensions implement."""


def current_route() -> Route:
    """Return the network route of the channel being sent to, or a default route if none."""
    return _route.get(None) or Route()


@contextmanager
def using_route(route: Route) -> Iterator[None]:
    """Use a network route for all notifications sent within this context."""
    token = _route.set(route)
    try:
        yield
    finally:
        _route.reset(token)


CHANNEL_BACKENDS: Final[Registry[ChannelBackend]] = Registry(
    "channel", package="app.features.notifications.channels", group="chronos.channels"
)
"""Registry of channel backends, by the URL scheme of their addresses."""
FALLBACK_BACKEND: Final = "apprise"
"""The backend for all address schemes that have no backend of their own."""


def console_page_url(console: str, name: str, **asked: str) -> str:
    """Return the URL of a console page, or "" if the console's URL is not configured."""
    return f"{console.rstrip('/')}/{name}?{urlencode(asked)}" if console else ""


def sensitive_parts(address: str) -> Iterator[str]:
    """Yield the parts of a channel's address to redact. The path often contains the key."""
    url, _, key = address.partition("#")
    parts = urlsplit(url)
    yield from (address, url, f"{parts.path}?{parts.query}", parts.path, parts.query, key)
    yield parts.password or ""


def backend_for(address: str) -> ChannelBackend:
    """Return the channel backend that delivers to an address."""
    scheme = urlsplit(address).scheme.lower()
    return CHANNEL_BACKENDS.get(scheme if scheme in CHANNEL_BACKENDS.names() else FALLBACK_BACKEND)
