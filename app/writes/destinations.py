"""Rejects jobs that would call a host that their namespace or their secrets do not allow.

The sending node checks again, covering hosts that come from a secret, the addresses that a name
resolves to, and the locations that responses point to.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final
from urllib.parse import urljoin

from app.writes.refused import Refused
from engine.core.errors import Problem
from engine.model.connection import Connection, connection_of
from engine.model.credentials.hosts import SecretHostRestriction, host_restriction_error
from engine.model.credentials.references import parse_vault_reference
from engine.model.egress import combined_egress_policy
from engine.model.jobs.job import JobSpec
from engine.model.resource import CONNECTION, SECRET, VAULT, key_of
from engine.model.runs.change import job_with_change
from engine.model.targets import options_of
from engine.model.targets.server import Server, hosts_of
from engine.state.messages import Command
from engine.state.messages.executions import TriggerJob
from engine.state.messages.jobs import CreateJobs, UpdateJob
from engine.state.view import View

_TEMPLATED_HOST: Final = re.compile(r"(?:[^/?#]*//[^/?#]*)?\$\{|/")
"""Matches a URL whose host is not known until the request is sent, or a path on it."""
_SECRET_HOST_HINT: Final = (
    "call a host that the secret allows, or allow this one with chronosctl config secret set --host"
)


def check_destinations(view: View, command: Command) -> None:
    """Check that the jobs in a command call only allowed hosts, as far as their URLs show.

    Raises:
        Refused: a job's namespace may not call the host, or the job uses a secret that may not be
            sent to it.
    """
    specs = specs_with_new_destinations(view, command)
    for spec in (part for job_spec in specs for part in job_spec.parts):
        bounds = _secret_host_limits(view, spec)
        reach = combined_egress_policy(view.reach, spec.namespace, spec.connection)
        if not bounds and reach is None and not spec.webhook.connection:
            continue
        webhook = spec.webhook
        named = [value for name, value in webhook.headers.items() if name.lower() == "host"]
        named = [value for value in named if "${" not in value]
        for field, url in _urls(view, spec):
            if _TEMPLATED_HOST.match(url):
                continue
            if reach is not None and (reason := reach.refusal_of(url)):
                raise _refused(
                    spec, field, reason, "check the namespace's allowed_hosts and denied_hosts"
                )
            if reason := host_restriction_error(bounds, url, named):
                raise _refused(spec, field, reason, _SECRET_HOST_HINT)


def _refused(spec: JobSpec, field: str, reason: str, hint: str) -> Refused:
    problem = Problem(field, reason, hint)
    return Refused("CONFLICT", f"{spec.name} cannot call this host: {reason}", (problem,))


def _urls(view: View, spec: JobSpec) -> Iterator[tuple[str, str]]:
    """Yield (field, URL) for each address that a job calls, skipping missing connections.

    Raises:
        Refused: the job's webhook uses a connection that is not HTTP.
    """
    connection = view.resource(f"{CONNECTION}/{spec.connection}") if spec.connection else None
    server = Connection(str(connection.body["url"])) if connection else None
    if spec.target is not None:
        options = options_of(spec.target)
        if isinstance(options, Server) and (server or options.url):
            field = f"dispatch.{spec.protocol}.{'url' if options.url else 'connection'}"
            for host in hosts_of(server or connection_of(options.url)):
                yield field, f"http://{host}/"
        return
    webhook = spec.webhook
    if server is not None:
        if not server.url.startswith("http"):
            reason = f"points to {server.url}, which is not an HTTP or HTTPS URL"
            raise _refused(
                spec,
                "webhook.connection",
                reason,
                "use a connection whose URL starts with https://",
            )
        yield "webhook.connection", server.at(webhook.url)
    elif webhook.url and not webhook.connection:
        yield "webhook.url", webhook.url
        yield "webhook.status_url", urljoin(webhook.url, webhook.status_url)


def specs_with_new_destinations(view: View, command: Command) -> Iterator[JobSpec]:
    """Yield the job specs whose destinations a command creates or changes.

    Destinations that a job already had are not checked again.
    """
    if isinstance(command, CreateJobs):
        yield from (new.spec for new in command.jobs)
    elif isinstance(command, UpdateJob):
        job, spec = view.job(command.id), command.spec
        if (
            job is None
            or job.namespace != spec.namespace
            or not job.spec.has_same_request(spec)
            or job.spec.secrets != spec.secrets
        ):
            yield spec
    elif isinstance(command, TriggerJob) and command.change and (job := view.job(command.job_id)):
        yield job_with_change(job, command.change).spec


def _secret_host_limits(view: View, spec: JobSpec) -> list[SecretHostRestriction]:
    """Return the host restrictions of those of a job's secrets that have any."""
    resources = ((name, view.resource(_host_rule_key(name))) for name in spec.secrets)
    bounds = (
        SecretHostRestriction(name, tuple(resource.body.get("hosts", ())))
        for name, resource in resources
        if resource
    )
    return [bound for bound in bounds if bound.hosts]


def _host_rule_key(name: str) -> str:
    """Return the key of the resource that limits a secret's hosts: itself or its vault."""
    reference = parse_vault_reference(name)
    return key_of(VAULT, "", reference.vault) if reference else f"{SECRET}/{name}"
