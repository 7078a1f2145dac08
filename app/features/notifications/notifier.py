"""Leader task that turns alerts into incidents, and delivers their messages with retries.

Incidents are written to the Raft log before anything is sent. The next leader can therefore send
the remaining messages under the same IDs.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Final

import structlog
from msgspec import UNSET, structs

from app.features.notifications.alerts import FRESH_US, Alert
from app.features.notifications.collector import AlertCollector
from app.features.notifications.conditions import Tally, ongoing_alerts
from app.features.notifications.delivery_threads import DeliveryThreads
from app.features.notifications.planning import plan
from app.features.notifications.rules import Rule, rules_of
from app.features.notifications.sending import Undelivered
from engine.core.alarms import Alarm
from engine.core.clock import Clock
from engine.core.containment import contained, report_item_failure
from engine.core.errors import ChronosError, OutcomeUnknown
from engine.core.ids import Instant, JobId
from engine.core.waiting import wait_for_next_poll
from engine.history.queries.recent_failures import PastFailure
from engine.history.readable import Readable
from engine.model.incident import Incident, Message
from engine.raft.batches import propose_batch
from engine.raft.store import Store
from engine.state.messages.incidents import RecordIncidents

POLL_INTERVAL_S: Final = 0.5
EVALUATION_INTERVAL_US: Final = 5_000_000
"""Minimum interval between evaluations of ongoing conditions. Longer if they are slow."""
UNNOTIFIED_INTERVAL_US: Final = 2_000_000
"""Minimum interval between updates of incidents while there is no channel to notify."""
TALLY_US: Final = 300_000_000
MONTH_US: Final = 30 * 86_400_000_000
FIRST_WAIT_US: Final = 5_000_000
WAIT_US_MAX: Final = 600_000_000
GIVE_UP_AFTER_US: Final = 86_400_000_000
"""Time (one day) after which a message that could not be delivered is abandoned."""
log = structlog.get_logger(__name__)

Send = Callable[[Incident, Message], None]


class Notifier:
    """Opens and resolves incidents, and sends their notifications.

    Args:
        node: this node's ID, recorded as the actor of its commands.
        epoch: returns the epoch of this node's leadership, or 0 if it is not the leader.
        alarms: returns the cluster's alarms.
        send: delivers a message; called in a thread.
        tallies: returns each job's run and failure counts since an instant; called in a thread.
        foreseen: returns the alerts for forecast delays, or None if not evaluated yet.
        spent: returns the alerts for cost budgets, or None if not evaluated yet.
        past_failures: `recent_failures` of this node's history; called in a thread.
        history: this node's history, for deadlines.
    """

    def __init__(
        self,
        node: str,
        store: Store,
        clock: Clock,
        *,
        epoch: Callable[[], int],
        alarms: Callable[[], list[Alarm]],
        send: Send,
        tallies: Callable[[Instant], Mapping[JobId, Tally]] = lambda _: {},
        foreseen: Callable[[], Sequence[Alert] | None] = tuple,
        spent: Callable[[], Sequence[Alert] | None] = tuple,
        past_failures: Callable[[Instant, int, int], Sequence[PastFailure] | None] = lambda *_: (),
        history: Readable | None = None,
    ):
        self._node = node
        self._store = store
        self._clock = clock
        self._epoch = epoch
        self._alarms = alarms
        self._send = send
        self._tally = tallies
        self._forecast_alerts = foreseen
        self._budget_alerts = spent
        self._past_failures = past_failures
        self._history = history
        self._collector = AlertCollector(store.view)
        self.on_committed = self._collector.on_committed
        self._failed_epoch: int | None = None
        self._reset()

    def _reset(self) -> None:
        self._number = 0
        self._unconfirmed: RecordIncidents | None = None
        self._inherited_index: int | None = None
        """The log index up to which earlier leaders recorded alerts; 0 if that is unknown."""
        self._planned_us: Instant = 0
        """When the previous round began; 0 if the next alerts may have been reported before."""
        self._ongoing_alerts: list[Alert] = []
        self._next_evaluation_us: Instant = 0
        self._tallied: tuple[Instant, Mapping[JobId, Tally]] = 0, {}
        self._sending: set[str] = set()
        self._sent: dict[str, Message] = {}

    async def run(self) -> None:
        """Process alerts until cancelled, retrying anything that fails in the next round."""
        epoch = self._epoch()
        if epoch != self._failed_epoch:  # a restart must not repeat what was sent but not recorded
            self._reset()
        self._failed_epoch = None
        threads = DeliveryThreads()
        try:
            while True:
                await wait_for_next_poll(POLL_INTERVAL_S)
                threads.release_idle()
                try:
                    await self._round(threads)
                except (ChronosError, ValueError) as error:
                    log.warning("notifier round failed", error=str(error))
        except Exception:
            self._failed_epoch = epoch
            raise
        finally:
            threads.shutdown(cancel=self._failed_epoch is None)

    async def _round(self, threads: DeliveryThreads) -> None:
        view, epoch = self._store.view, self._epoch()
        if not epoch:
            return
        if self._unconfirmed:  # if it arrived later, it could resolve what has failed again
            await propose_batch(self._store, self._unconfirmed, actor=self._node)
            self._unconfirmed = None
        if self._inherited_index is None:
            self._inherited_index = view.alerted_index
        await self._recall_skipped_entries(self._inherited_index)
        now, alerted_index = self._clock.now_us(), self._collected_index()
        number, alerts = self._collector.after(self._number, now, self._inherited_index)
        has_channels = bool(view.resources("channel"))
        if not (has_channels or self._has_work(alerts)):
            self._number = number
            return
        if not has_channels and 0 < now - self._planned_us < UNNOTIFIED_INTERVAL_US:
            return
        alerts = self._as_news(alerts, now)
        rules = rules_of(view)
        if not has_channels:
            self._ongoing_alerts = []
        elif now >= self._next_evaluation_us:
            external_alerts = self._forecast_alerts(), self._budget_alerts()
            self._ongoing_alerts = await asyncio.to_thread(
                lambda: list(
                    ongoing_alerts(
                        view,
                        rules,
                        self._alarms,
                        self._tallies(rules, now),
                        now,
                        *external_alerts,
                        history=self._history,
                    )
                )
            )
            took = self._clock.now_us() - now
            self._next_evaluation_us = now + max(EVALUATION_INTERVAL_US, 20 * took)
        sent = self._sent.copy()  # deliveries that end after this belong to the next round
        news = {
            current.id: current
            for current in view.incidents()
            if sent and any(message.id in sent for message in current.messages)
        }
        changed = plan(view, rules, (*alerts, *self._ongoing_alerts), now)
        news |= {incident.id: incident for incident in changed}
        if news or (alerted_index and not view.alerted_index):
            incidents = tuple(_updated(current, sent) for current in news.values())
            command = RecordIncidents(
                epoch=epoch, incidents=incidents, alerted_index=alerted_index or UNSET
            )
            try:
                _, rejected = await propose_batch(self._store, command, actor=self._node)
            except OutcomeUnknown:
                self._unconfirmed, self._planned_us = command, now
                raise
            for incident, error in rejected:
                report_item_failure("incident", incident.key, error)
                for message in incident.messages:  # stays in `_sent`, so that it is not resent
                    sent.pop(message.id, None)
            for identity in sent:
                del self._sent[identity]
        self._number, self._planned_us = number, now
        for incident in view.incidents():
            for message in incident.due(now):
                if not self._is_delivering(incident, message.channel):
                    self._sending.add(message.id)
                    threads.submit(message.channel, partial(self._deliver, incident, message))
                    await asyncio.sleep(0)  # starting many threads must not delay the scheduler

    def _has_work(self, alerts: Sequence[Alert]) -> bool:
        """Return whether a cluster without channels has incidents to record or resolve."""
        return bool(alerts) or any(incident.is_open for incident in self._store.view.incidents())

    def _collected_index(self) -> int:
        """Return the log index up to which all alerts are collected, or 0 to store none."""
        index = self._collector.index
        return 0 if self._collector.gaps else index

    def _as_news(self, alerts: list[Alert], now: Instant) -> list[Alert]:
        """Date alerts after the recorded recoveries, and drop those from before the first channel.

        A failure that was still being committed during the previous round has an earlier time than
        the recoveries recorded in that round, but it is new.
        """
        channels = self._store.view.resources("channel")
        since_us = min([now - FRESH_US, *(channel.created_us for channel in channels)])
        earliest_us = (
            now if self._inherited_index and not self._planned_us else self._planned_us + 1
        )
        return [
            alert._replace(observed_at=max(alert.observed_at, earliest_us))
            for alert in alerts
            if alert.observed_at >= since_us
        ]

    async def _recall_skipped_entries(self, alerted_index: int) -> None:
        """Read from the history any unreported failures whose log entries were compacted away."""
        since_us = 0 if alerted_index else self._clock.now_us() - FRESH_US
        for gap in self._collector.gaps.copy():
            after, through = max(gap[0], alerted_index), gap[1]
            failures: Sequence[PastFailure] | None = ()
            with contained("history query", "recent failures"):
                if after < through and (alerted_index or self._store.view.resources("channel")):
                    failures = await asyncio.to_thread(
                        self._past_failures, since_us, through, after
                    )
                if failures:
                    self._collector.recall(failures, through)
                    self._planned_us = 0
                if failures is not None:
                    self._collector.gaps.remove(gap)

    def _tallies(self, rules: Sequence[Rule], now: Instant) -> Mapping[JobId, Tally]:
        """Return cached 30-day run counts, refreshed only if an alert rule has an SLO."""
        if any(rule.spec.objective for rule in rules) and now - self._tallied[0] > TALLY_US:
            self._tallied = now, self._tally(now - MONTH_US)
        return self._tallied[1]

    def _is_delivering(self, incident: Incident, channel: str) -> bool:
        """Return whether an incident has a delivery to a channel that is running or unrecorded.

        Its other messages wait, or the retry of an email could overtake a later email.
        """
        return any(
            message.id in self._sending or message.id in self._sent
            for message in incident.messages
            if message.channel == channel
        )

    def _deliver(self, incident: Incident, message: Message) -> None:
        """Send one message and record the outcome. Called in a thread."""
        self._sent[message.id] = attempt_delivery(self._send, self._clock, incident, message)
        self._sending.discard(message.id)


def attempt_delivery(send: Send, clock: Clock, incident: Incident, message: Message) -> Message:
    """Send a message once, and return it with the outcome and the next retry time. Blocks.

    An email is not retried after a later one has reached any recipient, because it is outdated.
    """
    if later := _later_delivery(incident, message):
        if later.due_us is None:
            return structs.replace(message, due_us=None)
        # Abandoning it while the later email is still retried would raise the channel's alarm.
        return structs.replace(message, due_us=max(later.due_us, clock.now_us()) + FIRST_WAIT_US)
    attempts = message.attempts + 1
    try:
        send(incident, message)
    except Exception as error:  # includes bugs in a channel's library: the message is retried
        now = clock.now_us()
        failure = error if isinstance(error, Undelivered) else Undelivered("")
        backoff_us = min(FIRST_WAIT_US << min(attempts - 1, 10), WAIT_US_MAX)
        due_us = now + max(backoff_us, failure.retry_after_us)
        is_final = failure.is_final or due_us - message.made_us > GIVE_UP_AFTER_US
        return structs.replace(
            message,
            attempts=attempts,
            due_us=None if is_final else due_us,
            delivered_us=message.delivered_us or (now if failure.is_partial else 0),
            error=(str(error) or type(error).__name__)[:500],
        )
    now = clock.now_us()
    return structs.replace(message, attempts=attempts, due_us=None, delivered_us=now, error="")


def _later_delivery(incident: Incident, message: Message) -> Message | None:
    """Return the latest message that has overtaken a partly delivered one, if any."""
    for other in reversed(incident.messages) if message.delivered_us else ():
        if other.id == message.id:
            break
        if other.channel == message.channel and other.delivered_us:
            return other
    return None


def _updated(incident: Incident, sent: Mapping[str, Message]) -> Incident:
    messages = tuple(sent.get(message.id, message) for message in incident.messages)
    return structs.replace(incident, messages=messages)
