"""Renders the notifications for incidents, and sends them through channel backends."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from math import ceil
from typing import TYPE_CHECKING, Final, NamedTuple, TypeVar
from urllib.parse import urlencode, urlsplit

import structlog
from msgspec import structs

from app.features.notifications.acknowledgement_links import acknowledgement_path
from app.features.notifications.alarm_incidents import is_about
from app.features.notifications.alerts import job_in
from app.features.notifications.excerpts import output_tail, printable
from app.features.notifications.grouping import job_name_of
from app.node.keyring import Keyring
from engine.core.alarms import AlarmCode
from engine.core.clock import Clock, SystemClock, rfc3339
from engine.core.errors import ChronosError
from engine.core.ids import ExecutionId, Instant, JobId, incident_id
from engine.core.registry import Registry
from engine.dispatch.egress import Egress, Route
from engine.dispatch.http.outbound import HostRefused, HttpSettings
from engine.dispatch.secrets.redactor import redact
from engine.model.incident import AlertKind, Incident, Message, NotificationReason
from engine.model.jobs.job import Document
from engine.model.kinds.channel import GLOBAL_CHANNEL_NAMESPACE
from engine.state.view import View

if TYPE_CHECKING:
    from app.features.notifications.schemas import IncidentSummary


JOBS_SHOWN: Final = 10
CAUSE_SHOWN: Final = 500
OUTPUT_HEADING: Final = "\n\nOutput:\n"
TITLE_PREFIXES: Final = {
    NotificationReason.OPENED: "",
    NotificationReason.UPDATED: "More jobs affected: ",
    NotificationReason.REMINDER: "Still open: ",
    NotificationReason.ESCALATED: "Nobody answered: ",
    NotificationReason.RESOLVED: "Resolved: ",
}
log = structlog.get_logger(__name__)

K = TypeVar("K")
V = TypeVar("V")


class Undelivered(ChronosError):
    """A notification was not delivered.

    Attributes:
        is_final: retrying cannot help.
        retry_after_us: how long the service wants to receive no further requests.
        is_partial: some of the channel's recipients did receive the notification.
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
    """A file that is sent with a notification."""

    name: str
    media_type: str
    data: bytes


class NotificationContent(NamedTuple):
    """A rendered notification: text for people, and `document` for programs.

    Attributes:
        id: the message ID, which stays the same on retries.
        thread: an ID shared by all messages about one incident.
        link: the incident's URL in the console, or else in the REST API.
        answer: the REST API path that acknowledges the open incident without an API key.
        command: the Slack command that acknowledges the open incident, if a Slack chat is set up.
        output: the end of the run's output or response, which `text` also ends with. It is
            untrusted, so a channel that renders markup must escape it.
        job_name: the job that the incident is about, or "" if there is no single one. It is the
            same in all messages of an incident.
        links: the URLs in `text` that may be shown as links. The rest of `text`, and `title`, can
            come from users and targets and must be escaped.
        is_test: whether a user is testing the channel.
        attachments: files for the channels that can carry them.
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


class Sender:
    """Renders and sends the messages of incidents.

    Args:
        view: the cluster state, with channels and jobs.
        keyring: decrypts channel addresses.
        console: the console's URL, for links. Empty if it is not configured.
        api: the REST API's URL as recipients reach it. Empty if it is not configured.
        successes: returns when each job last succeeded.
        trace: returns the URL of a run's trace, or "" if there is none.
        output: returns the recorded output or response of a run, with secrets already redacted.
        node_url: the URL of this node's API, for links when no other URL is configured.
        egress: provides network routes. The default uses the proxies of the environment.
        outstanding: describes the work that some jobs still lack.
    """

    def __init__(
        self,
        view: View,
        keyring: Keyring,
        console: str = "",
        api: str = "",
        successes: Callable[[Collection[JobId]], Mapping[JobId, Instant]] = lambda _: {},
        trace: Callable[[ExecutionId], str] = lambda _: "",
        output: Callable[[ExecutionId], str] = lambda _: "",
        node_url: str = "",
        egress: Egress | None = None,
        clock: Clock | None = None,
        outstanding: Callable[[Collection[JobId]], list[str]] = lambda _: [],
    ):
        self._outstanding = outstanding
        self._view = view
        self._keyring = keyring
        self._console = console
        self._api = api.rstrip("/")
        self._successes = successes
        self._trace = trace
        self._output = output
        self._node_url = node_url
        self._egress = egress or Egress(HttpSettings(), view.reach)
        self._clock = clock or SystemClock()
        self._rate_limits: dict[str, tuple[str, int]] = {}
        """For each rate-limited channel, its encrypted address and when the limit ends."""

    def send(self, incident: Incident, message: Message) -> None:
        """Send one message of an incident, and return once its channel has accepted it.

        Raises:
            Undelivered: the channel did not accept it, or no longer exists.
        """
        note = self.note(incident, message)
        if is_about(incident, AlarmCode.RESOURCES_SUSPENDED):
            # even if the channel is suspended, or alerts could stop unnoticed
            self._deliver(message.channel, note)
        else:
            self.send_to_channel(message.channel, note)

    def has(self, channel: str) -> bool:
        """Return whether a channel with this key exists."""
        return self._view.resource(channel) is not None

    def send_to_channel(self, channel: str, note: NotificationContent) -> None:
        """Send a notification to the channel with this key. Raises the same errors as `send`."""
        if reason := self._view.suspension(channel):
            raise Undelivered(f"the channel is {reason}")
        self._deliver(channel, note)

    @contextmanager
    def opened(self, channel: str) -> Iterator[str]:
        """Provide a channel's address, and apply its network route within the context.

        After a service has responded with `Retry-After`, this fails until that time has passed,
        because a rate limit covers all messages of the channel.

        Raises:
            Undelivered: for any error within the context, with the address redacted.
        """
        resource = self._view.resource(channel)
        if resource is None:
            raise Undelivered("the notification channel was deleted", is_final=True)
        sealed = resource.sealed["address"]
        limited_address, until_us = self._rate_limits.get(channel, ("", 0))
        if limited_address == sealed and (wait_us := until_us - self._clock.monotonic_us()) > 0:
            reason = f"the service accepts no messages for another {ceil(wait_us / 1e6)} s"
            raise Undelivered(f"{reason} (Retry-After)", retry_after_us=wait_us)
        address = self._keyring.open(sealed, f"{channel}.address")
        try:
            with using_route(self._egress.route(resource.namespace)):
                yield address
        except Exception as error:  # a server's error may quote the secret address
            reason = redact(str(error) or type(error).__name__, sensitive_parts(address))
            if not isinstance(error, Undelivered):
                raise Undelivered(reason, is_final=isinstance(error, HostRefused)) from None
            if wait_us := error.retry_after_us:
                self._rate_limits[channel] = sealed, self._clock.monotonic_us() + wait_us
            raise Undelivered(
                reason, is_final=error.is_final, retry_after_us=wait_us, is_partial=error.is_partial
            ) from None

    def _deliver(self, channel: str, note: NotificationContent) -> None:
        with self.opened(channel) as address:
            backend_for(address)(address, note)

    def test(self, channel: str, actor: str, now: Instant) -> None:
        """Send a test message to a channel. Raises the same errors as `send`."""
        cause = f"{actor} sent a test message to this channel"
        incident = Incident(
            id=incident_id(f"test:{actor}", now),
            key="test",
            kind=AlertKind.ALARM,
            title="Chronos can reach you here",
            cause=cause,
            opened_us=now,
            last_us=now,
            resolved_us=now,  # so that no alert stays open
        )
        note = self.note(incident, incident.message(channel, NotificationReason.RESOLVED, now))
        self.send_to_channel(channel, note._replace(title=incident.title, text=cause, is_test=True))

    def note(self, incident: Incident, message: Message) -> NotificationContent:
        """Render a message of an incident. Blocks while it reads the history."""
        if incident.kind is AlertKind.SUCCEEDED:
            return self._success_note(incident, message)
        names = self._names(incident, message)
        jobs = list(names.values())[:JOBS_SHOWN]
        omitted = incident.jobs_total - len(jobs)
        omitted_text = f" and {omitted} more" if omitted > 0 else ""
        job_name = job_name_of(self._view, incident)
        incident = _focused(incident, message)
        is_over = message.news is NotificationReason.RESOLVED
        # An incident of an earlier release may be about a run in another namespace.
        has_run = not is_over and bool(incident.execution_id) and len(names) == len(incident.jobs)
        run = incident.execution_id if has_run else ""
        output = output_tail(_optional(self._output, run) or "") if run else ""
        link = self._page("notifications", incident=incident.id)
        link = link or self._resource(f"incidents/{incident.id}")
        answer = (
            acknowledgement_path(self._keyring, incident, message.channel)
            if incident.is_open
            else ""
        )
        joined = [names[job] for job in message.jobs if job in names]
        recovered = [name for job, name in names.items() if incident.recovered_us(job)][:JOBS_SHOWN]
        help_lines = [] if is_over else list(self._troubleshooting_lines(incident, run, answer))
        if is_over and incident.kind in (AlertKind.FAILED, AlertKind.MISSED, AlertKind.NOT_DONE):
            help_lines = _optional(self._outstanding, [*names][:JOBS_SHOWN]) or []
        lines = [
            printable(incident.cause)[:CAUSE_SHOWN],
            f"Newly affected: {', '.join(joined)}"
            if message.news is NotificationReason.UPDATED
            else "",
            f"Jobs: {', '.join(jobs)}{omitted_text}" if jobs else "",
            f"Recovered: {', '.join(recovered)}" if recovered and not is_over else "",
            f"Since {_to_the_second(incident.opened_us)}",
            f"Resolved at {_to_the_second(incident.resolved_us)}" if incident.resolved_us else "",
            *help_lines,
            link,
        ]
        text = "\n".join(line for line in lines if line)
        document = {
            **incident_document(incident, jobs),
            "event": f"incident.{message.news}",
            "message_id": message.id,
            "link": link,
            "output": output,
            **({"outstanding": help_lines} if is_over and help_lines else {}),
        }
        chats = self._view.resources("chat") if incident.is_open else ()
        has_slack = any(chat.body["service"] == "slack" for chat in chats)
        return NotificationContent(
            id=message.id,
            thread=incident.id,
            news=message.news,
            title=TITLE_PREFIXES[message.news] + incident.title,
            text=f"{text}{OUTPUT_HEADING}{output}" if output else text,
            link=link,
            document=document,
            answer=answer,
            command=f"ack {incident.id}" if has_slack else "",
            output=output,
            job_name=job_name,
            links=(link, *(word for line in help_lines for word in line.split() if "://" in word)),
        )

    def _success_note(self, record: Incident, message: Message) -> NotificationContent:
        run = record.execution_id
        output = output_tail(_optional(self._output, run) or "")
        link = self._page("execution", id=run) or self._resource(f"executions/{run}")
        text = f"{record.cause}\n{link}".rstrip()
        document = {
            "event": "run.succeeded",
            "message_id": message.id,
            "title": record.title,
            "job": record.job_name,
            "execution_id": run,
            "scheduled_time": rfc3339(record.last_us),
            "link": link,
            "output": output,
        }
        return NotificationContent(
            id=message.id,
            thread=record.id,
            news=message.news,
            title=record.title,
            text=f"{text}{OUTPUT_HEADING}{output}" if output else text,
            link=link,
            document=document,
            output=output,
            links=(link,),
        )

    def _troubleshooting_lines(
        self, incident: Incident, run: ExecutionId, answer: str
    ) -> Iterator[str]:
        """Yield lines that help a responder: the last successful run, and related links."""
        successes = _optional(self._successes, incident.jobs) if incident.jobs_total == 1 else None
        if successes and (success_us := successes.get(incident.jobs[0])):
            yield f"Last successful run: {_to_the_second(success_us)}"
        if run and self._console:
            yield f"The run: {self._page('execution', id=run)}"
            if incident.kind is not AlertKind.APPROVAL:
                yield f"Step by step: {self._page('replay', id=run)}"
                yield f"Run it again: {self._page('again', id=run)}"
        elif run and (resource := self._resource(f"executions/{run}")):
            yield f"The run: {resource}"
        if run and incident.kind is AlertKind.FAILED and (trace := self._trace(run)):
            yield f"Its trace: {trace}"
        if self._api and answer:
            yield f"Acknowledge: {self._api}{answer}"

    def _page(self, name: str, **query: str) -> str:
        return console_page_url(self._console, name, **query)

    def _resource(self, path: str) -> str:
        """Return a REST API URL, for use when the console's address is unknown."""
        base = self._api or self._node_url
        return f"{base}/api/v1/{path}" if base else ""

    def _names(self, incident: Incident, message: Message) -> dict[JobId, str]:
        """Return the names of an incident's jobs, starting with those in the message.

        If the jobs are in several namespaces, a channel gets only those of its own.
        """
        namespace = message.channel.split("/")[1]
        jobs = {key: job_in(self._view, incident, key) for key in (*message.jobs, *incident.jobs)}
        if (
            len({job.namespace for job in jobs.values() if job}) > 1
            and namespace != GLOBAL_CHANNEL_NAMESPACE
        ):
            jobs = {key: job for key, job in jobs.items() if job and job.namespace == namespace}
        return {key: f"{job.namespace}/{job.name}" if job else key for key, job in jobs.items()}


def _focused(incident: Incident, message: Message) -> Incident:
    """Return a multi-job incident with the cause and run of a notification's first job."""
    job = incident.affected.get(message.jobs[0]) if message.jobs else None
    if job is None or not job.cause or incident.jobs_total == 1:
        return incident
    return structs.replace(incident, cause=job.cause, execution_id=job.execution_id)


def _optional(query: Callable[[K], V], key: K) -> V | None:
    """Run a history query, returning None on error so that it cannot block a notification."""
    try:
        return query(key)
    except Exception as error:
        log.warning("notification sent without history details", error=str(error))
        return None


def _to_the_second(instant: Instant) -> str | None:
    return rfc3339(instant - instant % 1_000_000)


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


def incident_document(incident: Incident, jobs: list[str]) -> IncidentSummary:
    """Return the public JSON form of an incident, with the names of its first jobs."""
    return {
        "id": incident.id,
        "kind": incident.kind,
        "state": incident.state,
        "title": incident.title,
        "cause": incident.cause,
        "jobs": jobs,
        "jobs_total": incident.jobs_total,
        "execution_id": incident.execution_id,
        "opened_at": rfc3339(incident.opened_us),
        "last_at": rfc3339(incident.last_us),
        "acknowledged_at": rfc3339(incident.acknowledged_us or None),
        "resolved_at": rfc3339(incident.resolved_us or None),
        "by": incident.by,
        "note": incident.note,
    }
