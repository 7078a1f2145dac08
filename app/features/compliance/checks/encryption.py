"""Compliance checks of encryption in transit and at rest."""

from __future__ import annotations

from typing import Final

from app.config.component_settings import http_settings
from app.features.assistant.settings import AssistantSettings
from app.features.compliance.checks import check
from app.features.compliance.findings import Findings
from app.features.compliance.inventory import full_name, jobs_and_steps
from app.features.tracing.settings import TracesSettings
from app.node.services import Services
from app.writes.resources import sealed_connection
from engine.core.hosts import is_this_machine
from engine.dispatch.http.outbound import HttpSettings
from engine.dispatch.http.redirects import follows_redirects_for
from engine.model.connection import Connection, connection_of
from engine.model.jobs.job import COMMAND, COMMAND_PROTOCOLS, JobSpec
from engine.model.resource import CONNECTION, Resource, key_of
from engine.model.targets import PROTOCOLS
from engine.model.targets.server import WEB, Server, protocol_of
from engine.state.view import View

_UNENCRYPTED: Final = "Sent to another machine without encryption"
_ENCRYPTED: Final = "Encrypted, or sent only within the machine"
_UNOBSERVED: Final = "Chronos cannot see whether these encrypt what they send"
_LOCAL_PROTOCOLS: Final = ("report", "notification", COMMAND)
"""Protocols that connect to no server. Notification channels are checked as resources."""


@check("Set server.http.tls.")
def encrypted_api(services: Services, findings: Findings) -> None:
    """Check that traffic between callers and the REST API is encrypted."""
    http = services.config.server.http
    if http.tls.files is not None:
        findings.passed(f"This node's API at {http.address} uses TLS")
    elif not http.exposed_address:
        findings.manual(
            f"This node's API listens at {http.address} without TLS, and Chronos cannot see "
            "whether a proxy in front of it uses TLS"
        )
    else:
        findings.failed(f"This node's API at {http.exposed_address} does not use TLS")


@check("Set cluster.raft.secret on every node.")
def sealed_log(services: Services, findings: Findings) -> None:
    """Check that Raft replication between nodes is encrypted."""
    raft = services.config.cluster.raft
    if services.view.voter_count() == 1 and not raft.peers:
        findings.passed("This node has no peers, so it replicates nothing")
    elif raft.secret:
        findings.passed("Replication between nodes is encrypted with cluster.raft.secret")
    else:
        findings.failed("Replication is not encrypted, because cluster.raft.secret is not set")


@check()
def encrypted_disks(services: Services, findings: Findings) -> None:
    """Ask for manual evidence that run history and the Raft log are encrypted at rest.

    Only the operating system can encrypt them.
    """
    findings.manual("Chronos cannot see whether the disks of its nodes and backups are encrypted")


@check("Use TLS addresses, such as https://, amqps://, or a database URL with ?sslmode=require.")
def encrypted_targets(services: Services, findings: Findings) -> None:
    """Check that jobs, workflow steps and integrations encrypt traffic to other machines."""
    view, config = services.view, services.config
    http = http_settings(config)
    traffic = _Traffic(view, findings)
    for job in jobs_and_steps(view):
        with findings.checking(name := full_name(job)):
            traffic.check_job(name, job.spec, http)
    for resource in view.resources():
        if resource.kind != CONNECTION and resource.body.get("enabled", True):
            name = f"{resource.kind} {resource.namespace}/{resource.name}".replace(" /", " ")
            with findings.checking(name):
                traffic.check_resource(name, resource)
    traces = config.section(TracesSettings)
    for setting, url in {
        "assistant.url": config.section(AssistantSettings).url,
        "notifications.watcher_url": config.notifications.watcher_url,
        "traces.endpoint": traces.endpoint if traces.is_on else "",
    }.items():
        traffic.check_url(f"setting {setting}", url)


class _Traffic:
    """Records for each destination whether traffic to it is encrypted."""

    def __init__(self, view: View, findings: Findings):
        self._view = view
        self._findings = findings

    def check_job(self, name: str, spec: JobSpec, http: HttpSettings) -> None:
        """Check whether the request that a job or step sends is encrypted."""
        if not spec.has_target:
            return
        if spec.connection:
            self._check_connection(name, spec.connection, spec.protocol)
        if spec.calls_a_url:
            self.check_url(name, spec.webhook.url)
            self.check_url(name, spec.webhook.status_url)
            if follows_redirects_for(spec.webhook, http):
                self._findings.manual("These follow redirects, which may lead to plain HTTP", name)
        elif _server_type(spec.protocol) is None and spec.protocol not in _LOCAL_PROTOCOLS:
            self._findings.manual(_UNOBSERVED, name)
        elif spec.target and (url := spec.target.options.get("url")):
            self._check_server(name, connection_of(url), spec.protocol)
        if spec.protocol in COMMAND_PROTOCOLS:
            self._findings.manual(_UNOBSERVED, name)

    def check_resource(self, name: str, resource: Resource) -> None:
        """Check whether a resource, such as a channel, vault or backup, encrypts its traffic."""
        body = resource.body
        if resource.kind == "channel":
            self._check_channel(name, body["where"])
        self.check_url(name, body.get("url", ""))
        for connection in filter(None, map(body.get, ("connection", "forge_connection"))):
            qualified = connection if "/" in connection else f"{resource.namespace}/{connection}"
            self._check_connection(name, qualified)

    def check_url(self, name: str, url: str) -> None:
        """Record whether an HTTP URL is encrypted or local, and ignore other URLs.

        A bare path is skipped, because its server has already been checked.
        """
        scheme = url.partition("://")[0].lower()
        if scheme in WEB:
            self._record(name, scheme == "https" or is_this_machine(url))

    def _check_channel(self, name: str, destination: str) -> None:
        url = destination.partition(" ")[0]
        scheme, separator, host = url.partition("://")
        transport = scheme.rpartition("+")[2]
        if separator and transport in WEB:
            self.check_url(name, f"{transport}://{host}")
        elif scheme in ("smtps", "pagerduty") or is_this_machine(url):
            self._record(name, True)
        else:  # smtp:// uses STARTTLS only if the server offers it, and Apprise decides by itself
            self._findings.manual(_UNOBSERVED, name)

    def _check_connection(self, name: str, connection: str, protocol: str = "") -> None:
        namespace, _, short_name = connection.partition("/")
        resource = self._view.resource(key_of(CONNECTION, namespace, short_name))
        if resource is None:
            self._findings.unknown("These use a connection that does not exist", name)
            return
        server = sealed_connection(resource)
        self.check_url(name, server.token_url)
        self._check_server(name, server, protocol or protocol_of(server.scheme))

    def _check_server(self, name: str, server: Connection, protocol: str) -> None:
        if server.scheme in WEB:  # certificates do not turn http:// into TLS
            self.check_url(name, server.url)
        elif all(is_this_machine(f"//{host}") for host in server.hosts(1)):
            self._record(name, True)
        elif server_type := _server_type(protocol):
            self._record(name, server_type.is_encrypted(server))
        else:
            self._findings.manual(_UNOBSERVED, name)

    def _record(self, name: str, is_protected: bool) -> None:
        if is_protected:
            self._findings.passed(_ENCRYPTED, name)
        else:
            self._findings.failed(_UNENCRYPTED, name)


def _server_type(protocol: str) -> type[Server] | None:
    options = PROTOCOLS.get(protocol)
    return options if options and issubclass(options, Server) else None
