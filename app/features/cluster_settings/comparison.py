"""Compares the settings that the nodes report, and raises alarms for differences that matter."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Mapping
from pathlib import PurePath
from typing import Final

from app.features.cluster_settings.record import settings_reports
from app.node.context import NodeContext
from app.node.node_settings import Capabilities, SettingsReport
from engine.core.alarms import Alarm, AlarmCode
from engine.model.jobs.job import JobSpec
from engine.model.resource import CONNECTION
from engine.state.view import View

POLL_INTERVAL_S: Final = 2.5
RESTART_DELAY_FACTOR: Final = 10
"""A change may wait for a restart this many times as long as a node may be absent."""


class SettingsMonitor:
    """Repeats the comparison whenever a report, job or connection has changed.

    The alarm about a needed restart waits until no node has restarted for a while.
    """

    def __init__(self, node: NodeContext):
        self._node = node
        self._compared: object = None
        self._differences: list[Alarm] = []
        self._pending: dict[str, tuple[str, ...]] = {}
        self._pending_since_us = 0

    async def run(self) -> None:
        while True:
            reports = settings_reports(self._node)
            await asyncio.to_thread(self._compare, reports)
            alarms = [*self._restart_alarms(reports), *self._differences]
            self._node.replication.settings.alarms = alarms
            await asyncio.sleep(POLL_INTERVAL_S)

    def _compare(self, reports: Mapping[str, SettingsReport]) -> None:
        view = self._node.view
        differs = len({report.capabilities for report in reports.values()}) > 1
        inputs = reports, differs and (view.jobs(), view.resources(CONNECTION))
        if inputs != self._compared:
            alarms = _difference_alarms(reports, view) if differs else ()
            self._differences = list({alarm.key: alarm for alarm in alarms}.values())
        self._compared = inputs

    def _restart_alarms(self, reports: Mapping[str, SettingsReport]) -> Iterator[Alarm]:
        now_us = self._node.clock.monotonic_us()
        pending = {name: report.pending for name, report in reports.items() if report.pending}
        if pending != self._pending:
            self._pending, self._pending_since_us = pending, now_us
        delay_us = RESTART_DELAY_FACTOR * self._node.config.cluster.absence_alarm_us
        if pending and now_us - self._pending_since_us >= delay_us:
            keys = sorted(set().union(*pending.values()))
            yield Alarm(
                AlarmCode.RESTART_NEEDED,
                f"the cluster needs a restart: the change of {', '.join(keys)} is not in effect "
                f"on {', '.join(pending)}; run chronosctl cluster restart",
            )


def _difference_alarms(reports: Mapping[str, SettingsReport], view: View) -> Iterator[Alarm]:
    for job in view.jobs():
        for spec in (
            part for part in job.spec.parts if part.target or part.secrets or part.connection
        ):
            lacking = {
                node: set(_lacking_settings(report.capabilities, spec, view))
                for node, report in reports.items()
            }
            # A failover changes nothing about a setting that all nodes lack.
            common = set.intersection(*lacking.values())
            yield from (
                Alarm(
                    AlarmCode.SETTINGS_DIFFER,
                    f"jobs such as {job.namespace}/{job.name} fail whenever {node} is the leader: "
                    f"its setting {key} differs from another node's; change it, and restart {node}",
                    f"{node}/{key}",
                    job.namespace,
                )
                for node, keys in lacking.items()
                for key in sorted(keys - common)
            )


def _lacking_settings(node: Capabilities, spec: JobSpec, view: View) -> Iterator[str]:
    """Yield the keys of the settings that keep a node from sending a job's request."""
    options = spec.target.options if spec.target else {}
    # A command with labels runs on a worker, so the node's settings do not matter for it.
    if spec.protocol == "command" and not spec.labels and node.machine.refusal(options):
        has_mode = options.get("mode", "host") in node.machine.modes
        yield f"dispatcher.commands.{'users' if has_mode else 'modes'}"
    if spec.protocol == "container" and not node.runs_containers:
        yield "dispatcher.containers.socket"
    for kind, _, name in (secret.partition(":") for secret in spec.secrets):
        if kind == "env" and name not in node.secret_variables:
            yield "dispatcher.secrets.env"
        if kind == "file" and not any(map(PurePath(name).is_relative_to, node.secret_folders)):
            yield "dispatcher.secrets.files"
    connection = view.resource(f"{CONNECTION}/{spec.connection}")
    if (
        connection
        and connection.body.get("node_identity")
        and node.identity_namespaces.isdisjoint(("*", connection.namespace))
    ):
        yield "dispatcher.node_identity.namespaces"
