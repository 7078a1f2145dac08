"""The report about its effective settings that a node sends to its peers."""

from __future__ import annotations

import asyncio
import hashlib
import os
from functools import cached_property
from typing import Any

import msgspec

from app.config.generated import OVERRIDDEN
from app.config.inheritance import SENSITIVE, cluster_wide_values
from app.config.machine import allowed_commands
from app.config.node import Config
from engine.core.alarms import Alarm
from engine.model.machine import Machine


class Capabilities(msgspec.Struct, frozen=True):
    """The settings that decide whether a node can run a job at all."""

    machine: Machine
    runs_containers: bool
    secret_variables: frozenset[str]
    secret_folders: frozenset[str]
    identity_namespaces: frozenset[str]


class SettingsReport(msgspec.Struct, frozen=True):
    """A node's effective settings.

    Attributes:
        values: the cluster-wide settings that any of its sources sets, with hashes for secrets.
        secrets: the hashes of the Raft secrets that it accepts, starting with the one in use.
        pending: the keys of the cluster-wide settings that a restart would change.
    """

    values: dict[str, Any]
    capabilities: Capabilities
    secrets: tuple[str, ...] = ()
    pending: tuple[str, ...] = ()


class NodeSettings:
    """The state of a node's settings, which the feature `cluster_settings` keeps up to date."""

    def __init__(self, config: Config):
        self._config, raft = config, config.cluster.raft
        self.secrets = [raft.secret, *filter(None, [raft.previous_secret])]
        self.pending: tuple[str, ...] = ()
        self.alarms: list[Alarm] = []
        self.has_cluster_values = (config.cluster.data_dir / OVERRIDDEN).exists()
        self.checked = asyncio.Event()
        """Set once the node no longer expects to restart for the cluster's settings."""
        self.restart_requested = asyncio.Event()
        """Set by an administrator, or if the node started without settings that the cluster had."""
        self.stored_version = 0
        """The version of the cluster-wide settings that the next start would use."""

    def report(self) -> SettingsReport:
        secrets = tuple(map(secret_hash, self.secrets))
        return SettingsReport(self._values, self.capabilities, secrets, self.pending)

    @cached_property
    def capabilities(self) -> Capabilities:
        dispatcher = self._config.dispatcher
        return Capabilities(
            allowed_commands(dispatcher.commands.modes, dispatcher.commands.users),
            dispatcher.containers.socket is not None,
            frozenset(dispatcher.secrets.env),
            frozenset(
                str(path)
                for folder in dispatcher.secrets.files
                for path in (folder, os.path.realpath(folder))
            ),
            frozenset(dispatcher.node_identity.namespaces),
        )

    @cached_property
    def _values(self) -> dict[str, Any]:
        # The hash is short, so that it cannot confirm a guessed password.
        return {
            key: f"hash:{secret_hash(value)[:4]}" if key in SENSITIVE else value
            for key, value in cluster_wide_values(self._config).items()
        }


def secret_hash(value: object) -> str:
    return hashlib.sha256(f"chronos setting {value}".encode()).hexdigest()[:16]
