"""Adds messages to an incident, and limits how often a channel receives one."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

from msgspec import structs

from engine.core.ids import Instant, JobId
from engine.model.incident import AffectedJob, Incident, Message, NotificationReason

UPDATE_FIRST_US: Final = 2_000_000
"""Delay for collecting jobs that join an incident. It doubles with each update to a channel."""
UPDATE_MAX_US: Final = 300_000_000
JOBS_NAMED: Final = 10
REPEATS_MAX: Final = 10
"""Maximum finished updates, and reminders, that an incident retains for each channel."""


class Outbox:
    """Adds messages to an incident."""

    def __init__(self, incident: Incident, now: Instant):
        self.incident = incident
        self._now = now

    def add(self, channel: str, news: NotificationReason, jobs: Sequence[JobId] = ()) -> None:
        """Add a new message to an incident, and drop the oldest repeated ones over the limit."""
        if self.incident.find_message(channel, news) is not None:
            return
        message = self.incident.message(channel, news, self._now)
        messages = [*self.incident.messages, structs.replace(message, jobs=(*jobs[:JOBS_NAMED],))]
        if news in (NotificationReason.UPDATED, NotificationReason.REMINDER):
            finished = [
                old for old in self._sent_to(channel) if old.news is news and old.due_us is None
            ]
            messages = [
                existing for existing in messages if existing not in finished[:-REPEATS_MAX]
            ]
        self.incident = structs.replace(self.incident, messages=tuple(messages))

    def announce(self, channel: str, jobs: list[JobId]) -> None:
        """Send a channel an incident's first message, or an update on jobs that joined since."""
        affected, acknowledged_us = self.incident.affected, self.incident.acknowledged_us
        new = {
            job_id: job
            for job_id in jobs
            if (job := affected.get(job_id)) and channel not in job.notified
        }
        # The first message has named the dependents, so they cause no update.
        failed = {job_id: job.joined_us for job_id, job in new.items() if not job.is_blocked}
        if (first := self.incident.find_message(channel, NotificationReason.OPENED)) is None:
            if acknowledged_us and all(map(self._is_acknowledged, new.values())):
                return
            self.add(channel, NotificationReason.OPENED, jobs)
        elif failed and self._is_update_due(first, min(failed.values())):
            self.add(channel, NotificationReason.UPDATED, list(failed))
        elif failed or not new:
            return
        notified = {
            job_id: structs.replace(job, notified=(*job.notified, channel))
            for job_id, job in new.items()
        }
        self.incident = structs.replace(self.incident, affected=affected | notified)

    def _is_acknowledged(self, job: AffectedJob) -> bool:
        """Return whether a job was affected at the time, and not left out of the messages."""
        is_known = bool(job.notified) or not self.incident.messages
        return is_known and job.joined_us <= self.incident.acknowledged_us

    def _is_update_due(self, first: Message, joined_us: Instant) -> bool:
        if all(job.recovered_us for job in self.incident.affected.values()):
            return True  # the incident is about to be resolved
        if self.incident.is_snoozed(self._now):
            return False
        updates = sum(
            message.news is NotificationReason.UPDATED and message.made_us >= first.made_us
            for message in self._sent_to(first.channel)
        )
        return self._now - joined_us >= min(UPDATE_FIRST_US << min(updates, 10), UPDATE_MAX_US)

    def remind(self, channel: str, jobs: list[JobId], interval_us: int) -> None:
        """Send a reminder if the channel's last message is old enough and no longer waiting."""
        sent = self._sent_to(channel)
        is_waiting = not sent or (sent[-1].due_us is not None and not sent[-1].delivered_us)
        if not is_waiting and self._now - sent[-1].made_us >= interval_us:
            self.add(channel, NotificationReason.REMINDER, jobs)

    def end_snooze(self, channel: str, jobs: list[JobId]) -> None:
        """Send a reminder if a snooze has ended since the channel's last message."""
        sent = self._sent_to(channel)
        if sent and sent[-1].made_us < (self.incident.snoozed_until_us or 0) <= self._now:
            self.add(channel, NotificationReason.REMINDER, jobs)

    def resolve(self) -> None:
        """Report an incident's resolution to the channels notified since it last opened."""
        openers = NotificationReason.OPENED, NotificationReason.ESCALATED
        for channel in dict.fromkeys(message.channel for message in self.incident.messages):
            if any(self.incident.find_message(channel, news) for news in openers):
                self.add(channel, NotificationReason.RESOLVED)

    def age(self, channels: Iterable[str], jobs: Iterable[JobId]) -> int:
        """Return the microseconds since one of these channels learned of one of these jobs."""
        opened = (
            self.incident.find_message(channel, NotificationReason.OPENED) for channel in channels
        )
        opened_us = min((message.made_us for message in opened if message), default=self._now)
        joined = (job.joined_us for job in map(self.incident.affected.get, jobs) if job)
        return self._now - max(opened_us, min(joined, default=0))

    def _sent_to(self, channel: str) -> list[Message]:
        return [message for message in self.incident.messages if message.channel == channel]
