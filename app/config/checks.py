"""Validation of node settings that are valid individually but conflict with each other."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from app.config.auth import AuthSettings
from app.config.node import Config
from app.config.sections import ListenerSettings, TlsSettings
from app.config.values import SECRET_LENGTH_MIN, split_address
from engine.core.certificates import (
    accepts_own_certificate,
    certificate_file_problems,
    certificate_key_problem,
)
from engine.core.errors import Problem


def _listeners(config: Config) -> dict[str, ListenerSettings]:
    listeners = {"server.http": config.server.http, "cluster.raft": config.cluster.raft}
    if config.server.keda.address is not None:
        listeners["server.keda"] = ListenerSettings(address=config.server.keda.address)
    return listeners


def with_default_auth(config: Config) -> Config:
    """Return the settings with authentication enabled by default where it is needed.

    It is needed if the node listens on a non-loopback address or has an identity provider. An
    explicit `auth.type` is left unchanged.
    """
    auth = config.auth
    is_alone = not any(listener.exposed_address for listener in _listeners(config).values())
    if "type" in auth.model_fields_set or (is_alone and not _has_provider(auth)):
        return config
    auth = auth.model_copy(update={"type": "api_key"})
    return config.model_copy(update={"auth": auth})


def _exposure(section: str, listener: ListenerSettings) -> str:
    """Return the setting that exposes a listener to other machines, with its value."""
    key = "listen" if listener.exposed_address == listener.listen else "address"
    return f"{section}.{key} is {listener.exposed_address}"


def _has_provider(auth: AuthSettings) -> bool:
    return bool(auth.oidc.issuer or auth.oidc.issuers)


def find_setting_conflicts(config: Config) -> list[Problem]:
    """Return a problem for each unsafe or conflicting setting, under its dotted key."""
    problems = [*_tls_problems(config)]
    http = config.server.http
    hint = "remove auth.type to require authentication, or listen on 127.0.0.1"
    for section, listener in _listeners(config).items():
        bound = listener.bind_address
        if listener is not http and bound == http.bind_address and split_address(bound)[1]:
            reason = f"is {bound}, which server.http.{http.bind_key} already uses"
            field = f"{section}.{listener.bind_key}"
            problems.append(Problem(field, reason, "use a different port"))
        if config.auth.type == "none" and listener.exposed_address:
            reason = (
                f"type none needs every listener on loopback, but {_exposure(section, listener)}"
            )
            problems.append(Problem("auth.type", reason, hint))
    if config.auth.type == "none" and "*" in config.server.http.cors_origins:
        reason = "'*' would let any web page control this node, because authentication is off"
        problems.append(Problem("server.http.cors_origins", reason, "list the allowed origins"))
    if config.auth.type == "none" and _has_provider(config.auth):
        reason = "is set, but auth.type none turns authentication off"
        problems.append(Problem("auth.oidc", reason, "remove auth.type"))
    raft = config.cluster.raft
    if config.cluster.standby and raft.peers:
        reason = "only applies to a single node, but cluster.raft.peers lists other nodes"
        problems.append(
            Problem("cluster.standby", reason, "set peers: [], or start the node with --standby")
        )
    if raft.exposed_address and len(raft.secret) < SECRET_LENGTH_MIN:
        reason = f"is required when {_exposure('cluster.raft', raft)}"
        hint = f"use at least {SECRET_LENGTH_MIN} random characters, the same on every node"
        problems.append(Problem("cluster.raft.secret", reason, hint))
    if raft.previous_secret and len(raft.previous_secret) < SECRET_LENGTH_MIN:
        hint = "use the secret that the other nodes still have, or remove this setting"
        problems.append(Problem("cluster.raft.previous_secret", "is too short", hint))
    if raft.previous_secret and not raft.secret:
        hint = "set secret to the new secret and previous_secret to the old one"
        problems.append(Problem("cluster.raft.previous_secret", "is set, but secret is not", hint))
    if raft.election_timeout_us <= raft.heartbeat_timeout_us:
        problems.append(
            Problem(
                "cluster.raft.election_timeout",
                "is not longer than heartbeat_timeout",
                "make it longer than heartbeat_timeout, for example ten times as long",
            )
        )
    policy = config.scheduler.default_retry_policy
    if policy.max_interval_us < policy.initial_interval_us:
        problems.append(
            Problem(
                "scheduler.default_retry_policy.max_interval",
                "is shorter than initial_interval",
                "at least initial_interval",
            )
        )
    return problems


def _tls_problems(config: Config) -> Iterator[Problem]:
    """Yield problems with the TLS settings, which would make client connections fail."""
    section, tls = "server.http.tls", config.server.http.tls
    if tls == TlsSettings():
        return
    needed = {"cert_file": tls.cert_file, "key_file": tls.key_file}
    if tls.client_auth != "none":
        needed["client_ca_file"] = tls.client_ca_file
    for field, path in needed.items():
        if path is None:
            yield Problem(f"{section}.{field}", "is missing", "name a PEM file")
    if tls.client_ca_file is not None and tls.client_auth == "none":
        reason = "is none, so client_ca_file has no effect"
        yield Problem(f"{section}.client_auth", reason, "set it to optional or required")
    files = tls.files
    if files is None or None in needed.values():
        return
    problems = [*certificate_file_problems(files)]
    if not problems and (key_mismatch := certificate_key_problem(files)) is not None:
        problems = [key_mismatch]
    yield from (replace(problem, field=f"{section}.{problem.field}") for problem in problems)
    is_asked = tls.client_auth == "required" and config.cluster.raft.peers
    if is_asked and not problems and not accepts_own_certificate(files):
        reason = f"does not trust {files.cert}, which nodes present to each other"
        hint = (
            "issue the nodes' certificates from this CA and allow client use, or set "
            "client_auth: optional"
        )
        yield Problem(f"{section}.client_ca_file", reason, hint)
