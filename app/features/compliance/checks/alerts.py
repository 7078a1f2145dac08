"""Compliance checks that job failures trigger notifications."""

from __future__ import annotations

from typing import NamedTuple

from app.features.compliance.checks import check
from app.features.compliance.findings import Findings
from app.features.compliance.inventory import full_name, jobs_and_steps
from app.features.notifications.routing import Router
from app.features.notifications.rules import rules_of
from app.node.services import Services
from engine.core.ids import Instant
from engine.model.incident import LAST_TEST, AlertKind
from engine.model.resource import NAMESPACE, Resource, key_of
from engine.state.view import View


class _Attempt(NamedTuple):
    """The result of sending a notification or a test message to a channel."""

    at: Instant
    is_delivered: bool


@check(
    "Add a channel (chronosctl alert channel set), make sure that an enabled alert rule "
    "reports these jobs to it, and repair channels whose deliveries fail."
)
def failures_reported(services: Services, findings: Findings) -> None:
    """Check that the first failure of every job and step is routed to a working channel."""
    view = services.view
    router = Router(view, rules_of(view), services.clock.now_us())
    latest = _latest_attempts(view)
    broken = {key for key, attempt in latest.items() if not attempt.is_delivered}
    usable = {channel.key for channel in view.resources("channel") if view.is_active(channel)}
    usable -= broken
    if not usable:
        findings.failed("There is no working notification channel")
    elif not view.jobs():
        findings.unknown("There are no jobs whose alerts could be checked")
    for job in jobs_and_steps(view):
        name = full_name(job)
        kinds = [AlertKind.FAILED, *([AlertKind.MISSED] if job.spec.runs_elsewhere else [])]
        for kind in kinds:
            with findings.checking(name):
                routes = [(rule, key) for rule, key in router.routes(job, kind) if key in usable]
                prompt = {key for rule, key in routes if rule.after == 1 and not rule.quiet}
                if not routes:
                    findings.failed(f"No working channel is notified of {kind} runs of", name)
                elif not prompt:
                    findings.manual("Quiet hours or a threshold can hide failures of", name)
                elif prompt.isdisjoint(latest):
                    text = (
                        "Test these channels, which have no delivery under their current settings"
                    )
                    findings.manual(text, *(key.partition("/")[2] for key in prompt))
                else:
                    findings.passed(
                        "A channel that accepted its last message is notified for", name
                    )


def _latest_attempts(view: View) -> dict[str, _Attempt]:
    """Return the last attempt on each channel, if it still shows whether the channel works.

    An attempt counts until the channel is edited. A delivery also stops counting when a namespace
    with egress rules is edited, because the rules may now block the channel.
    """
    attempts = [
        (message.channel, _Attempt(max(message.made_us, at), is_delivered=bool(at)))
        for incident in view.incidents()
        for message in incident.messages
        if (at := message.delivered_us) or message.error
    ]
    channels = {channel.key: channel for channel in view.resources("channel")}
    for key, channel in channels.items():
        if LAST_TEST in channel.own:
            attempts.append((key, _Attempt(**channel.own[LAST_TEST])))
    latest = dict(sorted(attempts, key=lambda pair: pair[1].at))
    return {
        key: attempt
        for key, attempt in latest.items()
        if key in channels and attempt.at >= _valid_from(view, channels[key], attempt)
    }


def _valid_from(view: View, channel: Resource, attempt: _Attempt) -> Instant:
    namespace = view.resource(key_of(NAMESPACE, "", channel.namespace))
    if attempt.is_delivered and namespace and view.reach(channel.namespace):
        return max(channel.updated_us, namespace.updated_us)
    return channel.updated_us
