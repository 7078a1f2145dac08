"""Traces on their way: to real collectors, past those that are away, and never before a run."""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from app.config.traces import TracesSettings
from app.features.tracing import exporter as exporting
from app.features.tracing.buffer import TraceRecord
from app.features.tracing.destinations import destination_of
from app.features.tracing.exporter import TraceExporter
from engine.core.clock import SystemClock
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution, Status, Trigger
from tests.kit.certificates import Authority
from tests.kit.cluster import free_ports, wait_for
from tests.kit.collector import Collector
from tests.kit.jobs import known, spec


class Waiting(list[TraceRecord]):
    """Attempts that ended, as `TraceBuffer` hands them out."""

    dropped = 0

    def next(self, most: int) -> list[TraceRecord]:
        found = self[:most]
        del self[:most]
        return found


@pytest.fixture(autouse=True)
def quick(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(exporting, "EXPORT_INTERVAL_S", 0.01)


@pytest.fixture
def collector() -> Iterator[Collector]:
    found = Collector()
    yield found
    found.close()


def ended(number: int = 1) -> TraceRecord:
    execution = Execution(
        id=f"exe_{number}",
        job_id="job_a",
        job_version=1,
        trigger=Trigger.SCHEDULE,
        scheduled_us=1_000,
        status=Status.RUNNING,
        attempt_started_us=2_000,
    )
    result = AttemptResult(
        execution_id=execution.id,
        attempt=1,
        outcome=AttemptOutcome.FAILED,
        started_us=3_000,
        finished_us=4_000,
        error="HTTP 500",
        status_code=500,
    )
    return TraceRecord(known("job_a", spec()), execution, result, None)


class Exporting:
    """An exporter with one attempt to tell; a context."""

    def __init__(self, **settings: Any):
        said = TracesSettings.model_validate(settings)
        found = destination_of(said)
        assert found is not None
        self.waiting = Waiting([ended()])
        waiting: Any = self.waiting
        self.exporter = TraceExporter(said, found, waiting, node="n1", clock=SystemClock())

    def __enter__(self) -> Exporting:
        self.exporter.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.exporter.stop()


@pytest.mark.parametrize("way", ["http", "grpc"])
def test_a_collector_gets_the_spans_and_knows_whose_they_are(
    collector: Collector, way: str
) -> None:
    url = getattr(collector, way)()
    settings = {"endpoint": url, "protocol": way, "headers": {"X-Team": "blue"}}
    with Exporting(**settings, attributes={"deployment.environment.name": "test"}) as one:
        wait_for(lambda: one.exporter.sent == 1)
    assert [span.name for span in collector.spans()] == ["dispatch", "GET"]
    assert collector.headers[0]["x-team"] == "blue"
    resource = collector.batches[0].resource_spans[0].resource
    known_as = {one.key: one.value.string_value for one in resource.attributes}
    assert known_as["service.name"] == "chronos"
    assert known_as["service.instance.id"] == "n1"
    assert known_as["deployment.environment.name"] == "test"


def test_a_collector_with_a_certificate_of_a_private_authority(
    collector: Collector, tmp_path: Path
) -> None:
    authority = Authority(tmp_path)
    url = collector.http(certificate=authority.issue("collector"))
    with Exporting(to="honeycomb", endpoint=url, key="k", ca_file=str(authority.file)) as one:
        wait_for(lambda: one.exporter.sent == 1)
    assert collector.paths == ["/v1/traces"]
    assert collector.headers[0]["x-honeycomb-team"] == "k"
    assert collector.headers[0]["content-encoding"] == "gzip"


def test_zipkin_gets_its_own_form(collector: Collector) -> None:
    with Exporting(to="zipkin", endpoint=collector.http()) as one:
        wait_for(lambda: one.exporter.sent == 1)
    assert collector.paths == ["/api/v2/spans"]
    waited, call = json.loads(collector.bodies[0])
    assert (waited["name"], waited["timestamp"], waited["duration"]) == ("dispatch", 2_000, 1_000)
    assert (call["kind"], call["tags"]["error"]) == ("CLIENT", "HTTP 500")
    assert call["remoteEndpoint"] == {"serviceName": "127.0.0.1", "port": 9}


def test_a_collector_that_was_away_gets_what_waited(
    collector: Collector, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(exporting, "ALARM_US", 0)
    monkeypatch.setattr(exporting, "WAIT_S_MAX", 0.02)
    (port,) = free_ports(1)
    with Exporting(endpoint=f"http://127.0.0.1:{port}") as one:
        (alarm,) = wait_for(lambda: list(one.exporter.alarms()))
        assert alarm.startswith(f"some traces do not reach http://127.0.0.1:{port}/v1/traces: ")
        collector.http(port)
        wait_for(lambda: one.exporter.sent == 1)
        assert list(one.exporter.alarms()) == []
    assert len(collector.batches) == 1
    assert one.exporter.dropped == 0


def test_what_a_collector_refuses_for_good_is_counted_and_told_once(collector: Collector) -> None:
    collector.answer = 401
    with Exporting(endpoint=collector.http()) as one:
        wait_for(lambda: one.exporter.dropped == 1)
        (alarm,) = one.exporter.alarms()
    assert alarm.endswith(": HTTP 401; attempts without a trace: 1")
    assert len(collector.headers) == 1


def test_what_waits_is_sent_when_the_node_stops(
    collector: Collector, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(exporting, "EXPORT_INTERVAL_S", 60)
    with Exporting(endpoint=collector.http()) as one:
        one.waiting += [ended(number) for number in range(600)]
    assert one.exporter.sent == 601


def test_a_node_without_the_library_says_what_to_install(
    collector: Collector, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delitem(sys.modules, "app.features.tracing.spans", raising=False)
    monkeypatch.setitem(sys.modules, "opentelemetry.proto.trace.v1.trace_pb2", None)
    with Exporting(endpoint=collector.http()) as one:
        wait_for(lambda: one.exporter.dropped == 1)
        (alarm,) = one.exporter.alarms()
    assert "pip install 'chronos-cron[traces]'" in alarm
