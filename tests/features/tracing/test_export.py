"""Tests for exporting traces to collectors, including outages and rejections."""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import jwt
import pytest

from app.features.tracing import exporter as exporting
from app.features.tracing.buffer import TraceRecord
from app.features.tracing.destinations import destination_of
from app.features.tracing.exporter import TraceExporter
from app.features.tracing.settings import TracesSettings
from engine.core.clock import SystemClock
from engine.core.extras import install_advice
from tests.kit.certificates import Authority
from tests.kit.cluster import free_ports, wait_for
from tests.kit.collector import Collector
from tests.kit.features.tracing import failed_attempt
from tests.kit.servers.clouds import ACCOUNT, Clouds


class FakeTraceBuffer(list[TraceRecord]):
    """List of finished attempts with the interface of `TraceBuffer`."""

    dropped = 0

    def next(self, most: int) -> list[TraceRecord]:
        records = self[:most]
        del self[:most]
        return records


@pytest.fixture(autouse=True)
def quick(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(exporting, "EXPORT_INTERVAL_S", 0.01)


@pytest.fixture
def collector() -> Iterator[Collector]:
    server = Collector()
    yield server
    server.close()


class RunningExporter:
    """Context manager that runs an exporter with one attempt queued."""

    def __init__(self, **settings: Any):
        config = TracesSettings.model_validate(settings)
        destination = destination_of(config)
        assert destination is not None
        self.waiting = FakeTraceBuffer([failed_attempt()])
        waiting: Any = self.waiting
        self.exporter = TraceExporter(config, destination, waiting, node="n1", clock=SystemClock())

    def __enter__(self) -> RunningExporter:
        self.exporter.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.exporter.stop()


@pytest.mark.parametrize("way", ["http", "grpc"])
@pytest.mark.main_path
def test_a_collector_receives_spans_with_resource_attributes(
    collector: Collector, way: str
) -> None:
    url = getattr(collector, way)()
    settings = {"endpoint": url, "protocol": way, "headers": {"X-Team": "blue"}}
    with RunningExporter(**settings, attributes={"deployment.environment.name": "test"}) as running:
        wait_for(lambda: running.exporter.sent == 1)
    assert [span.name for span in collector.spans()] == ["dispatch", "GET"]
    assert collector.headers[0]["x-team"] == "blue"
    resource = collector.batches[0].resource_spans[0].resource
    known_as = {attribute.key: attribute.value.string_value for attribute in resource.attributes}
    assert known_as["service.name"] == "chronos"
    assert known_as["service.instance.id"] == "n1"
    assert known_as["deployment.environment.name"] == "test"


@pytest.mark.parametrize("way", ["http", "grpc"])
def test_a_google_service_account_authenticates_the_export(collector: Collector, way: str) -> None:
    google = Clouds()
    google.stop()  # only its key is needed, because the token is self-signed
    settings = {"endpoint": getattr(collector, way)(), "protocol": way, "key": google.account()}
    with RunningExporter(to="google", **settings) as running:
        wait_for(lambda: running.exporter.sent == 1)
    token = collector.headers[0]["authorization"].removeprefix("Bearer ")
    assert jwt.decode(token, options={"verify_signature": False})["iss"] == ACCOUNT


def test_a_collector_can_use_a_private_certificate_authority(
    collector: Collector, tmp_path: Path
) -> None:
    authority = Authority(tmp_path)
    url = collector.http(certificate=authority.issue("collector"))
    with RunningExporter(
        to="honeycomb", endpoint=url, key="k", ca_file=str(authority.file)
    ) as running:
        wait_for(lambda: running.exporter.sent == 1)
    assert collector.paths == ["/v1/traces"]
    assert collector.headers[0]["x-honeycomb-team"] == "k"
    assert collector.headers[0]["content-encoding"] == "gzip"


def test_zipkin_receives_its_own_format(collector: Collector) -> None:
    with RunningExporter(to="zipkin", endpoint=collector.http()) as running:
        wait_for(lambda: running.exporter.sent == 1)
    assert collector.paths == ["/api/v2/spans"]
    waited, call = json.loads(collector.bodies[0])
    assert (waited["name"], waited["timestamp"], waited["duration"]) == ("dispatch", 2_000, 1_000)
    assert (call["kind"], call["tags"]["error"]) == ("CLIENT", "HTTP 500")
    assert call["remoteEndpoint"] == {"serviceName": "127.0.0.1", "port": 9}


def test_queued_spans_are_sent_after_a_collector_outage(
    collector: Collector, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(exporting, "ALARM_US", 0)
    monkeypatch.setattr(exporting, "WAIT_S_MAX", 0.02)
    (port,) = free_ports(1)
    with RunningExporter(endpoint=f"http://127.0.0.1:{port}") as running:
        (alarm,) = wait_for(lambda: list(running.exporter.alarms()))
        assert alarm.message.startswith(
            f"some traces did not reach http://127.0.0.1:{port}/v1/traces: "
        )
        collector.http(port)
        wait_for(lambda: running.exporter.sent == 1)
        assert list(running.exporter.alarms()) == []
    assert len(collector.batches) == 1
    assert running.exporter.dropped == 0


def test_permanently_rejected_spans_are_dropped_with_one_alarm(collector: Collector) -> None:
    collector.answer = 401
    with RunningExporter(endpoint=collector.http()) as running:
        wait_for(lambda: running.exporter.dropped == 1)
        (alarm,) = running.exporter.alarms()
    assert alarm.message.endswith(": HTTP 401; dropped traces: 1")
    assert len(collector.headers) == 1


def test_queued_spans_are_flushed_on_shutdown(
    collector: Collector, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(exporting, "EXPORT_INTERVAL_S", 60)
    with RunningExporter(endpoint=collector.http()) as running:
        running.waiting += [failed_attempt(number) for number in range(600)]
    assert running.exporter.sent == 601


def test_a_missing_library_raises_an_alarm_with_the_install_command(
    collector: Collector, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delitem(sys.modules, "app.features.tracing.spans", raising=False)
    monkeypatch.setitem(sys.modules, "opentelemetry.proto.trace.v1.trace_pb2", None)
    with RunningExporter(endpoint=collector.http()) as running:
        wait_for(lambda: running.exporter.dropped == 1)
        (alarm,) = running.exporter.alarms()
    assert install_advice("traces") in alarm.message
