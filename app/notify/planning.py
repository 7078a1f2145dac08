"""What becomes of alerts: which incidents begin and end, and who is sent a message of it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from msgspec import structs

from app.notify.alerts import Alert
from app.notify.rules import Rule
from engine.core.containment import report_item_failure
from engine.core.durations import parse_duration
from engine.core.ids import Instant, incident_id
from engine.model.execution import Status
from engine.model.incident import AlertKind, Incident, Message, News
from engine.model.kinds.channel import EVERYBODYS
from engine.model.kinds.rota import RotaSpec
from engine.model.kinds.rule import channel_keys
from engine.state.view import View

GATHERED_US: Final = 2_000_000
"""So long an incident gathers jobs before anybody is told."""
BACK_US: Final = 600_000_000
"""What is back so soon is the same incident; from then on it must be over for as long."""
NOTED_US: Final = 60_000_000
"""That it lasts is noted so often."""
ENDED_US: Final = 3_600_000_000
"""So long after its end an incident has nothing more to say."""
JOBS_MAX: Final = 1_000
APART_MAX: Final = 5
"""So many jobs of a target fail each for itself; where there are more, it is the target's."""
_LASTING: Final = frozenset(
    {
        *(AlertKind.NOT_DONE, AlertKind.LONG, AlertKind.BUDGET, AlertKind.FINDING),
        *(AlertKind.ALARM, AlertKind.FORECAST),
    }
)
_OF_A_RULE: Final = frozenset(
    {AlertKind.LONG, AlertKind.NOT_DONE, AlertKind.BUDGET, AlertKind.FORECAST}
)


def plan(
    view: View,
    rules: Sequence[Rule],
    alerts: Sequence[Alert],
    now: Instant,
    *,
    incidents: Iterable[Incident] | None = None,
) -> list[Incident]:
    """The incidents that are new or have changed, with the messages to send.

    Args:
        view: where incidents, jobs and channels are known.
        rules: who is told what.
        alerts: those that are new, and all that last.
        now: microseconds UTC.
        incidents: the existing incidents, if they are not those of `view`.
    """
    existing = view.incidents() if incidents is None else incidents
    known = {incident.key: incident for incident in existing}  # the latest of each cause
    causes: dict[str, list[Alert]] = defaultdict(list)
    for alert in _gathered(alerts, known):
        causes[alert.key].append(alert)
    changed = []
    for key in known | causes:
        before = known.get(key)
        try:
            incident = _with_alerts(before, causes.get(key, []), now)
            incident = _advance(view, incident, rules, now, lasts=key in causes)
        except Exception as error:
            report_item_failure("incident", key, error)
            continue
        if incident is not before:
            changed.append(incident)
    return changed


def _advance(
    view: View, incident: Incident, rules: Sequence[Rule], now: Instant, *, lasts: bool
) -> Incident:
    """The incident with the messages that are due, resolved if it is over."""
    if not incident.is_open and now - incident.resolved_us >= ENDED_US:
        return incident
    messages = list(_messages(view, incident, rules, now))
    if not messages and _is_over(view, incident, now, lasts=lasts):
        incident = structs.replace(incident, resolved_us=now)
        messages = list(_messages(view, incident, rules, now))
    if messages:
        incident = structs.replace(incident, messages=(*incident.messages, *messages))
    return incident


def _gathered(alerts: Sequence[Alert], known: dict[str, Incident]) -> Iterator[Alert]:
    """The alerts, those of a target under its name where too many of its jobs fail."""
    jobs: dict[str, set[str]] = defaultdict(set)
    for alert in alerts:
        jobs[alert.target].add(alert.job_id)
    for alert in alerts:
        key = f"failed:{alert.target}"
        shared = known.get(key)
        is_shared = shared is not None and shared.is_open and alert.key not in known
        if alert.target and alert.key != key and (is_shared or len(jobs[alert.target]) > APART_MAX):
            yield alert._replace(key=key, title=f"Jobs that call {alert.target} fail")
        else:
            yield alert


def _with_alerts(known: Incident | None, alerts: list[Alert], now: Instant) -> Incident:
    """The incident with these alerts; the same one where they say nothing new."""
    if known is not None and not known.is_open:
        alerts = [one for one in alerts if one.seen > known.resolved_us]
    if known is not None and not alerts:
        return known
    before = known.jobs if known is not None and known.is_open else ()
    jobs = tuple(dict.fromkeys((*before, *(one.job_id for one in alerts if one.job_id))))
    last_us = max(one.at for one in alerts)
    latest = alerts[-1]
    news = {
        "jobs": jobs[:JOBS_MAX],
        "jobs_total": len(jobs),
        "last_us": last_us,
        "cause": latest.cause,
        "execution_id": latest.execution_id,
    }
    if known is not None and known.is_open:
        is_news = len(jobs) > len(known.jobs) or last_us - known.last_us >= NOTED_US
        return structs.replace(known, **news) if is_news else known
    # A forecast is of one day's batch, whenever it changes.
    is_same = latest.kind is AlertKind.FORECAST
    if known is not None and (is_same or now - known.resolved_us < BACK_US):
        openings = known.openings + 1
        return structs.replace(known, **news, openings=openings, resolved_us=0, acknowledged_us=0)
    begun = Incident(
        id=incident_id(latest.key, now),
        key=latest.key,
        kind=latest.kind,
        title=latest.title,
        cause=latest.cause,
        opened_us=now,
        last_us=last_us,
    )
    return structs.replace(begun, **news)


def _is_over(view: View, incident: Incident, now: Instant, *, lasts: bool) -> bool:
    """Whether what was wrong is well again."""
    if not incident.is_open or now - incident.opened_us < GATHERED_US:
        return False
    if incident.kind in _LASTING:
        return not lasts
    if incident.openings > 1 and now - incident.last_us < BACK_US:
        return False
    jobs = [job for key in incident.jobs if (job := view.job(key)) and job.enabled]
    runs = [last for job in jobs if (last := view.last_run(job.id))]
    latest = max(runs, key=lambda last: (last.scheduled_us, last.failures), default=None)
    return not jobs or (
        latest is not None
        and latest.status is Status.SUCCESS
        and latest.scheduled_us > incident.last_us
    )


def _messages(
    view: View, incident: Incident, rules: Sequence[Rule], now: Instant
) -> Iterator[Message]:
    """What is to be said now and was not said before."""
    made = {one.id: one for one in incident.messages}
    for channel, news in _news(view, incident, rules, made, now):
        message = incident.message(channel, news, now)
        if message.id not in made:
            made[message.id] = message
            yield message


def _news(
    view: View,
    incident: Incident,
    rules: Sequence[Rule],
    made: dict[str, Message],
    now: Instant,
) -> Iterator[tuple[str, News]]:
    """What each channel should have heard by now."""
    if not incident.is_open:
        for one in incident.messages:
            if one.id == incident.message(one.channel, one.news, now).id:  # not of an earlier time
                yield one.channel, News.RESOLVED
        return
    if incident.acknowledged_us or now - incident.opened_us < GATHERED_US:
        return
    near = tuple(_near(view, incident))
    for rule in rules:
        try:
            if not _wants(view, rule, incident, now):
                continue
            spec = rule.spec
            channels = tuple(_on_call(view, channel_keys(spec.channels, rule.namespace), now))
            channels = channels or near
            yield from ((channel, News.OPENED) for channel in channels)
            if spec.escalate_after:
                opened = [made.get(incident.message(key, News.OPENED, now).id) for key in channels]
                since = min((one.made_us for one in opened if one), default=now)
                if now - since >= parse_duration(spec.escalate_after):
                    escalated = _on_call(view, channel_keys(spec.escalate_to, rule.namespace), now)
                    yield from ((channel, News.ESCALATED) for channel in escalated)
        except Exception as error:
            report_item_failure("alert rule", rule.key, error)


def _near(view: View, incident: Incident) -> Iterator[str]:
    """The channels that hear of an incident where a rule names none.

    Those of `default` hear of all, others of the jobs of their own namespace.
    """
    jobs = (view.job(key) for key in incident.jobs)
    places = {EVERYBODYS, *(job.namespace for job in jobs if job is not None)}
    for channel in view.resources("channel"):
        if channel.namespace in places:
            yield channel.key


def _on_call(view: View, keys: Iterable[str], now: Instant) -> Iterator[str]:
    """Channels, and for a rota the one that is on call: a change of turn is news to the next."""
    for key in keys:
        rota = view.resource(key)
        if rota is not None and rota.kind == "rota":
            name = RotaSpec.model_validate(rota.body).on_call(now)
            yield from channel_keys((name,), rota.namespace)
        else:
            yield key


def _wants(view: View, rule: Rule, incident: Incident, now: Instant) -> bool:
    """Whether a rule is about an incident, and somebody is to be told now."""
    spec, kind = rule.spec, incident.kind
    if kind not in spec.on or spec.is_quiet(now):
        return False
    if kind in _OF_A_RULE:
        return incident.key.startswith(f"{kind}:{rule.key}:")
    if not incident.jobs:
        return not (spec.jobs or spec.tags)
    covered = (job.id for key in incident.jobs if (job := view.job(key)) and spec.covers(job))
    if kind is AlertKind.FAILED and spec.after > 1:
        return any((last := view.last_run(key)) and last.failures >= spec.after for key in covered)
    return next(covered, None) is not None
