"""Where jobs would go: refused where their namespace may not call it, or a secret is not for it.

The node that sends looks again: at what a secret has put into the host, where a name leads, and
where answers point.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final
from urllib.parse import urljoin

from app.gate.refused import Refused
from engine.core.errors import Problem
from engine.model.change import changed
from engine.model.connection import Connection, connection_of
from engine.model.hosts import Bound, withheld
from engine.model.job import JobSpec
from engine.model.reach import reach_through
from engine.model.references import in_vault
from engine.model.resource import CONNECTION, SECRET, VAULT, key_of
from engine.model.targets import options_of
from engine.model.targets.server import Server, hosts_of
from engine.state.messages import Command
from engine.state.messages.executions import TriggerJob
from engine.state.messages.jobs import CreateJobs, UpdateJob
from engine.state.view import View

_NAMED_HOST: Final = re.compile(r"[^/?#]*//[^/?#]*\$\{")
"""A URL whose host is not known before it is sent."""
_HOSTS: Final = "call a host of the secret, or let it go there: chronosctl secret set --host"


def check_destinations(view: View, command: Command) -> None:
    """Let pass what goes where it may, as far as its URLs say it.

    Raises:
        Refused: its namespace may not call that host, or it names a secret which is not for it.
    """
    for spec in (part for one in _specs(view, command) for part in one.parts):
        bounds = _bounds(view, spec)
        reach = reach_through(view.reach, spec.namespace, spec.connection)
        if not bounds and reach is None and not spec.webhook.connection:
            continue
        webhook = spec.webhook
        named = [value for name, value in webhook.headers.items() if name.lower() == "host"]
        named = [value for value in named if "${" not in value]
        for field, url in _urls(view, spec):
            if _NAMED_HOST.match(url):
                continue
            if reach is not None and (reason := reach.refusal_of(url)):
                raise _refused(spec, field, reason, "allowed_hosts and denied_hosts say so")
            if reason := withheld(bounds, url, named):
                raise _refused(spec, field, reason, _HOSTS)


def _refused(spec: JobSpec, field: str, reason: str, hint: str) -> Refused:
    problem = Problem(field, reason, hint)
    return Refused("CONFLICT", f"{spec.name} cannot call this: {reason}", (problem,))


def _urls(view: View, spec: JobSpec) -> Iterator[tuple[str, str]]:
    """What a job calls, each under its field; a connection that is not there leads nowhere.

    Raises:
        Refused: its webhook has a connection of another kind.
    """
    known = view.resource(f"{CONNECTION}/{spec.connection}") if spec.connection else None
    server = Connection(str(known.body["url"])) if known else None
    if spec.target is not None:
        options = options_of(spec.target)
        if isinstance(options, Server) and (server or options.url):
            field = f"dispatch.{spec.protocol}.{'url' if options.url else 'connection'}"
            for place in hosts_of(server or connection_of(options.url)):
                yield field, f"http://{place}/"
        return
    webhook = spec.webhook
    if server is not None:
        if not server.url.startswith("http"):
            reason = f"leads to {server.url}, which is no web server"
            raise _refused(spec, "webhook.connection", reason, "one whose URL begins with https://")
        yield "webhook.connection", server.at(webhook.url)
    elif webhook.url and not webhook.connection:
        yield "webhook.url", webhook.url
        yield "webhook.status_url", urljoin(webhook.url, webhook.status_url)


def _specs(view: View, command: Command) -> Iterator[JobSpec]:
    """The jobs that a command writes or runs otherwise; what one called before is its own."""
    if isinstance(command, CreateJobs):
        yield from (new.spec for new in command.jobs)
    elif isinstance(command, UpdateJob):
        job, spec = view.job(command.id), command.spec
        if (
            job is None
            or job.namespace != spec.namespace
            or not job.spec.calls_like(spec)
            or job.spec.secrets != spec.secrets
        ):
            yield spec
    elif isinstance(command, TriggerJob) and command.change and (job := view.job(command.job_id)):
        yield changed(job, command.change).spec


def _bounds(view: View, spec: JobSpec) -> list[Bound]:
    """Those of its secrets that are for some hosts only."""
    found = ((name, view.resource(_keeper(name))) for name in spec.secrets)
    bounds = (Bound(name, tuple(one.body.get("hosts", ()))) for name, one in found if one)
    return [bound for bound in bounds if bound.hosts]


def _keeper(name: str) -> str:
    """The key of what says where a secret may go: itself, or its vault."""
    found = in_vault(name)
    return key_of(VAULT, "", found.vault) if found else f"{SECRET}/{name}"
