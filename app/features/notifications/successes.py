"""Plans the notifications about successful runs, and about what runs printed.

Their messages are stored in an incident that is never open, so that they are retried like others.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from msgspec import UNSET, structs

from app.features.notifications.alerts import (
    Alert,
)
from app.features.notifications.on_call_services import takes_only_alerts
from app.features.notifications.routing import Router
from app.features.notifications.rules import Rule
from app.writes.job_checks import mail_channels
from engine.core.ids import Instant, incident_id
from engine.model.incident import AlertKind, Incident, NotificationReason
from engine.state.view import View


def success_records(
    view: View, rules: Sequence[Rule], alerts: Sequence[Alert], now: Instant
) -> Iterator[Incident]:
    """Yield a resolved incident with the messages for each success that an alert rule reports."""
    router = Router(view, [rule for rule in rules if not rule.spec.is_quiet(now)], now)
    usable = {
        channel.key
        for channel in view.resources("channel")
        if not takes_only_alerts(channel.body.get("where", ""))
    }
    for alert in alerts:
        assert alert.job is not None
        record = Incident(
            id=incident_id(alert.key, alert.at),
            key=alert.key,
            recorded_identity=alert.identity,
            kind=alert.kind,
            title=alert.title,
            cause=alert.cause,
            opened_us=now,
            last_us=alert.at,
            resolved_us=now,
            jobs=(alert.job_id,),
            jobs_total=1,
            execution_id=alert.execution_id,
            namespace=alert.namespace,
            job_name=f"{alert.namespace}/{alert.job.name}",
            mail_output=alert.mail_output or UNSET,
        )
        routes = router.routes(alert.job, alert.kind)
        if alert.mail_output:
            routes = Router(view, rules, now).routes(alert.job, AlertKind.FAILED)
        channels = usable & {channel for _, channel in routes}
        if isinstance(alert.mail_output, str):
            servers = mail_channels(view, alert.namespace)
            channels = {*sorted(servers, key=lambda key: key not in channels)[:1]}
        # A message of type RESOLVED does not page anyone.
        messages = [
            record.message(key, NotificationReason.RESOLVED, now) for key in sorted(channels)
        ]
        if messages:
            yield structs.replace(record, messages=tuple(messages))
