"""Dispatcher factories for the protocols that need this node's settings or services."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from typing import Final

from app.config.component_settings import command_settings, http_settings
from app.config.node import Config
from engine.dispatch.commands.leases import CommandLeases
from engine.dispatch.dispatcher import MakeDispatcher, dispatcher_with_options
from engine.dispatch.http.preconnect import EgressOf
from engine.dispatch.protocols.command import ClusterFiles, CommandDispatcher
from engine.dispatch.protocols.http import HttpDispatcher

PRELOADED_PROTOCOLS: Final = ("aws", "cloudrun", "container", "http_job", "kubernetes", "lambda")
"""Protocols that every node imports once a job uses them. They need no library but httpx."""


def node_dispatcher_factories(
    config: Config,
    *,
    alone: Callable[[], bool],
    leases: CommandLeases,
    egress_of: EgressOf,
    files: Callable[[], ClusterFiles | None],
) -> Mapping[str, MakeDispatcher]:
    """Return the dispatcher factories that depend on this node, by protocol name.

    Args:
        config: this node's settings.
        alone: returns whether the node has no peers.
        leases: the leases of the commands that run on this node.
        egress_of: returns the hosts that a job may call.
        files: returns the node's access to code and files.
    """
    http = http_settings(config)
    return {
        "command": partial(
            CommandDispatcher, settings=command_settings(config), leases=leases, files=files
        ),
        "container": dispatcher_with_options(
            "container",
            socket=config.dispatcher.containers.socket,
            is_alone=alone,
            files=files,
        ),
        "kubernetes": dispatcher_with_options("kubernetes", files=files),
        "aws": dispatcher_with_options("aws", settings=http),
        "cloudrun": dispatcher_with_options("cloudrun", settings=http),
        "http": partial(HttpDispatcher, settings=http, egress_of=egress_of),
        "http_job": dispatcher_with_options("http_job", settings=http),
        "lambda": dispatcher_with_options("lambda", settings=http),
    }
