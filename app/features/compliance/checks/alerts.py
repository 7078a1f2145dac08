"""Compliance checks that job failures trigger notifications."""

from __future__ import annotations

from app.features.compliance.checks import check
from app.features.compliance.findings import Findings
from app.features.compliance.inventory import full_name, jobs_and_steps
from app.features.notifications.routing import Router
from app.features.notifications.rules import rules_of
from app.node.services import Services
from engine.model.incident import AlertKind, Message
from engine.state.view import View


@check(
    "Add a channel (chronosctl alert channel set), make sure that an enabled alert rule "
    "reports these jobs to it, and repair channels whose deliveries fail."
)
def failures_reported(services: Services, findings: Findings) -> None:
    """Check that the first failure of every job and step is routed to a working channel."""
    view = services.view
    router = Router(view, rules_of(view), services.clock.now_us())
    latest = _latest_attempts(view)
    broken = {key for key, message in latest.items() if not message.delivered_us}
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
                    text = "No delivery is on record for these channels; test them"
                    findings.manual(text, *(key.partition("/")[2] for key in prompt))
                else:
                    findings.passed(
                        "A channel that accepted its last message is notified for", name
                    )


def _latest_attempts(view: View) -> dict[str, Message]:
    """Return the last message attempted on each channel since the channel was edited."""
    edited = {channel.key: channel.updated_us for channel in view.resources("channel")}
    messages = [
        message
        for incident in view.incidents()
        for message in incident.messages
        if (message.delivered_us or message.error)
        and message.channel in edited
        and max(message.made_us, message.delivered_us) >= edited[message.channel]
    ]
    messages.sort(key=lambda message: max(message.made_us, message.delivered_us))
    return {message.channel: message for message in messages}
