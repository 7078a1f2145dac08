"""Tests for the spans that are built from the events of a real log."""

from __future__ import annotations

from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest

from app.config.load import load_config
from app.features.tracing import buffer as waiting
from app.features.tracing.buffer import TraceBuffer
from app.features.tracing.conventions import describe_attempt_span
from app.features.tracing.sampling import TraceSampler
from app.features.tracing.spans import SpanBatchBuilder
from app.node.dispatch_feed import DispatchFeed
from engine.core.ids import execution_id
from engine.dispatch.http.headers import (
    identity_header_lines,
    identity_headers,
    trace_id,
    traceparent,
)
from engine.model.runs.execution import AttemptOutcome, Trigger
from engine.scheduler.events import DueBatches, prepare_batches
from engine.state.messages.events import StartBatches
from engine.state.messages.executions import CancelExecution, TriggerJob
from engine.state.messages.jobs import CreateJobs
from engine.state.messages.workflows import AnswerStep
from tests.kit.api_node import ApiNode, scratch_api_node
from tests.kit.flows import Flows
from tests.kit.jobs import known, new_job, spec
from tests.kit.sizes import sampled
from tests.kit.steps import advance, create, create_nightly, start_nightly

SECRET = "canary-5d1f"


class TraceHarness:
    """Test node whose log events are turned into spans."""

    def __init__(self, api_node: ApiNode):
        self.api_node = api_node
        self.epoch = api_node.store.view.epoch
        self.batches = SpanBatchBuilder({"service.name": "chronos"})
        self.follow()

    def follow(self, share: float = 1.0) -> TraceBuffer:
        chosen = TraceSampler(share).chosen if share < 1 else None
        self.ended = TraceBuffer(self.api_node.store.view, lambda: self.epoch, chosen)
        self.api_node.replica.subscribe(self.ended.on_committed)
        return self.ended

    def add(self, name: str = "a", **fields: Any) -> None:
        job = new_job(name, next_us=1 << 60, **fields)
        self.api_node.store.apply(CreateJobs(jobs=(job,)))

    def begin(self, run: str, job: str = "job_a", **how: Any) -> None:
        self.api_node.store.apply(TriggerJob(job_id=job, execution_id=run, **how))
        self.api_node.begin(run)

    def spans(self) -> dict[str, Any]:
        """Return the pending spans, keyed by name."""
        batch = self.batches.batch(self.ended.next(100))
        return {span.name: span for span in batch.resource_spans[0].scope_spans[0].spans}


@pytest.fixture
async def traced(tmp_path: Path) -> AsyncIterator[TraceHarness]:
    async with scratch_api_node(tmp_path) as (api_node, _):
        yield TraceHarness(api_node)


def span_attributes(span: Any) -> dict[str, Any]:
    return {
        attribute.key: getattr(attribute.value, attribute.value.WhichOneof("value"))
        for attribute in span.attributes
    }


def test_an_attempt_span_matches_the_traceparent_sent_to_the_target(traced: TraceHarness) -> None:
    traced.add(webhook={"url": "http://127.0.0.1:9/run", "method": "POST"})
    traced.begin("exe_1")
    traced.api_node.finish("exe_1")
    spans = traced.spans()
    run, call = spans["default/a"], spans["POST"]
    _, trace, span, flags = traceparent("exe_1", 1).split("-")
    assert (call.trace_id.hex(), call.span_id.hex(), flags) == (trace, span, "01")
    assert (call.parent_span_id, run.parent_span_id) == (run.span_id, b"")
    assert run.start_time_unix_nano <= call.start_time_unix_nano
    assert [event.name for event in call.events] == ["sent"]
    assert span_attributes(call) == {
        "http.request.method": "POST",
        "url.full": "http://127.0.0.1:9/run",
        "server.address": "127.0.0.1",
        "server.port": 9,
        "http.response.status_code": 200,
    }
    assert span_attributes(run)["chronos.execution.id"] == "exe_1"
    assert span_attributes(run)["chronos.execution.status"] == "success"


def test_a_failed_attempt_is_exported_at_once_and_its_run_is_always_sampled(
    traced: TraceHarness,
) -> None:
    traced.follow(share=0.0)
    traced.add(retry_policy={"max_attempts": 2, "initial_interval": "1ms"})
    traced.begin("exe_1")
    traced.api_node.finish("exe_1", AttemptOutcome.FAILED)
    (first,) = (span for name, span in traced.spans().items() if name == "GET")
    assert (first.status.code, span_attributes(first)["error.type"]) == (2, "500")
    traced.api_node.begin("exe_1")
    traced.api_node.finish("exe_1")
    spans = traced.spans()
    assert spans["default/a"].span_id == first.parent_span_id
    assert span_attributes(spans["GET"])["chronos.attempt"] == 2
    traced.begin("exe_2")
    traced.api_node.finish("exe_2")
    assert not traced.spans(), "it went well at once, and none of those are wanted"


def test_a_trace_links_to_the_replayed_run_and_the_previous_run(traced: TraceHarness) -> None:
    traced.add()
    traced.begin("exe_1")
    traced.api_node.finish("exe_1")
    root = traced.spans()["default/a"]
    traced.begin("exe_2", trigger=Trigger.REPLAY, replay_of="exe_1")
    traced.api_node.finish("exe_2")
    links = traced.spans()["default/a"].links
    assert {(link.trace_id, link.span_id) for link in links} == {(root.trace_id, root.span_id)}
    assert [link.attributes[0].value.string_value for link in links] == ["replay_of", "before"]


def test_a_cancelled_run_includes_its_attempt_span(traced: TraceHarness) -> None:
    traced.add()
    traced.begin("exe_1")
    traced.api_node.store.apply(CancelExecution(id="exe_1"))
    spans = traced.spans()
    assert span_attributes(spans["default/a"])["chronos.execution.status"] == "cancelled"
    assert spans["GET"].status.code == 0


def test_a_follower_exports_nothing(traced: TraceHarness) -> None:
    traced.epoch = 0
    ended = traced.follow()
    traced.add()
    traced.begin("exe_1")
    traced.api_node.finish("exe_1")
    assert len(ended) == 0


def test_successes_do_not_evict_failures_from_the_buffer(
    traced: TraceHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(waiting, "QUEUE_SIZE_MAX", 2)
    ended = traced.follow()
    ended._successes = type(ended._successes)(maxlen=2)
    traced.add(retry_policy={"max_attempts": 1})
    for number, outcome in enumerate(["failed", "success", "success", "success"]):
        traced.begin(f"exe_{number}")
        traced.api_node.finish(f"exe_{number}", AttemptOutcome(outcome))
    assert ended.dropped == 1
    assert [record.execution.id for record in ended.next(9)] == ["exe_0", "exe_2", "exe_3"]


def test_no_secret_is_in_a_trace(traced: TraceHarness) -> None:
    traced.add(
        webhook={
            "url": f"http://bob:{SECRET}@127.0.0.1:9/run?token={SECRET}",
            "method": "POST",
            "headers": {"Authorization": f"Bearer {SECRET}"},
            "body": f'{{"password": "{SECRET}"}}',
        }
    )
    traced.begin("exe_1")
    traced.api_node.finish("exe_1")
    serialized = traced.batches.batch(traced.ended.next(9)).SerializeToString()
    assert b"127.0.0.1:9/run" in serialized
    assert SECRET.encode() not in serialized


def test_the_sampled_flag_matches_the_exported_traces(traced: TraceHarness) -> None:
    sent: list[Any] = []

    class Hands:
        def submit(self, requests: list[Any]) -> None:
            sent.extend(requests)

    hands: Any = Hands()
    sampling = TraceSampler(0.5)
    feed = DispatchFeed(traced.api_node.store.view, hands, lambda: traced.epoch, sampling.chosen)
    traced.api_node.replica.subscribe(feed.on_committed)
    traced.follow(share=0.5)
    traced.add(concurrency="allow")
    for number in range(40):
        traced.begin(f"exe_{number}")
        traced.api_node.finish(f"exe_{number}")
    exported = {record.execution.id for record in traced.ended.next(100)}
    flagged = {
        request.execution.id
        for request in sent
        if identity_headers(request)["traceparent"].endswith("-01")
    }
    assert exported == flagged
    assert 5 < len(exported) < 35


def test_the_sample_ratio_is_honored() -> None:
    runs = [execution_id("job_a", 1, fire_time) for fire_time in range(4000)]
    assert 350 < sum(map(TraceSampler(0.1).chosen, runs)) < 450
    assert not any(map(TraceSampler(0.0).chosen, runs))


@pytest.mark.parametrize(
    ("protocol", "options", "name", "attributes"),
    [
        (
            "nats",
            {"url": "nats://127.0.0.1:4222", "subject": "shop.orders"},
            "publish shop.orders",
            {"messaging.system": "nats", "messaging.destination.name": "shop.orders"},
        ),
        (
            "grpc",
            {"url": "grpc://127.0.0.1:5000", "method": "shop.Orders/Close"},
            "shop.Orders/Close",
            {"rpc.system.name": "grpc", "server.port": 5000},
        ),
        (
            "sql",
            {"url": "postgresql://127.0.0.1/shop", "statement": "CALL clean(:days)"}
            | {"parameters": {"days": "7"}},
            "shop",
            {"db.system.name": "postgresql", "db.query.text": "CALL clean(:days)"},
        ),
        ("command", {"run": "pg_dump shop"}, "run pg_dump", {"process.executable.name": "pg_dump"}),
        (
            "ssh",
            {"connection": "db1", "run": "pg_dump shop"},
            "run pg_dump",
            {"process.executable.name": "pg_dump"},
        ),
        ("redis", {"connection": "cache", "key": "jobs"}, "publish jobs", {}),
    ],
)
def test_spans_follow_the_semantic_conventions_of_each_protocol(
    protocol: str, options: dict[str, Any], name: str, attributes: dict[str, Any]
) -> None:
    job = known("job_a", spec(webhook=None, dispatch={"type": protocol, protocol: options}))
    call = describe_attempt_span(job)
    assert call.name == name
    assert attributes.items() <= call.attributes.items()


CALLER = f"00-{'a' * 32}-{'b' * 16}-01"


@pytest.fixture
async def api(tmp_path):
    config = load_config(None, {"traces": {"to": "jaeger", "endpoint": "http://127.0.0.1:9"}})
    async with scratch_api_node(tmp_path, config) as (api_node, client):
        await create_nightly(client)
        yield TraceHarness(api_node), client


def all_spans(traced):
    return traced.batches.batch(traced.ended.next(100)).resource_spans[0].scope_spans[0].spans


def run_spans(spans):
    return [span for span in spans if "chronos.execution.id" in span_attributes(span)]


async def test_a_workflow_run_is_one_trace_with_its_steps_as_children(api):
    traced, client = api
    run, requests = await start_nightly(traced.api_node, client)
    for request in requests:
        traced.api_node.finish(request.execution.id)
    advance(traced.api_node)
    spans = all_spans(traced)
    assert {span.trace_id for span in spans} == {trace_id(run)}
    names = {span.span_id: span.name for span in spans}
    assert {span.name: names.get(span.parent_span_id) for span in run_spans(spans)} == {
        "default/nightly": None,
        "default/nightly.load": "default/nightly",
        "default/nightly.fan": "default/nightly",
        "default/plain": "default/nightly",
        "default/inner": "default/nightly",
        "default/inner.deep": "default/inner",
    }
    fan = [span_attributes(span) for span in spans if span.name == "default/nightly.fan"]
    assert {(row["chronos.workflow.run_id"], row["chronos.workflow.item"]) for row in fan} == {
        (run, 0),
        (run, 1),
    }
    for request in requests:
        context = identity_headers(request)["traceparent"]
        _, trace, span, _ = context.split("-")
        assert (trace, names[bytes.fromhex(span)]) == (trace_id(run).hex(), "GET")
        assert context in identity_header_lines(request)
    assert traced.api_node.history.wait_for(traced.api_node.store.index, 60)
    deepest = (await client.get(f"/api/v1/executions/{requests[0].execution.id}")).json()["data"]
    assert trace_id(run).hex() in deepest["trace_url"]


async def test_a_failed_step_and_its_ancestors_are_always_sampled(api):
    traced, client = api
    ended = traced.follow(share=0.0)
    run, (deepest, *others) = await start_nightly(traced.api_node, client)
    traced.api_node.finish(deepest.execution.id, AttemptOutcome.FAILED)
    traced.api_node.begin(deepest.execution.id)
    for request in (deepest, *others):
        traced.api_node.finish(request.execution.id)
    advance(traced.api_node)
    names = [span.name for span in run_spans(all_spans(traced))]
    assert names == ["default/inner.deep", "default/inner", "default/nightly"]
    assert ended.root_of(deepest.execution.id) == run


@pytest.mark.parametrize(
    "way", sampled(["job", "workflow", "event attribute", "event header", "invalid"], quick=1)
)
async def test_a_trace_links_to_the_span_of_its_caller(api, way):
    traced, client = api
    api_node, view = traced.api_node, traced.api_node.store.view
    context = {"traceparent": "00-wrong" if way == "invalid" else CALLER}
    if way.startswith("event"):
        await create(client, "triggers", {"name": "paid", "job": "plain"})
        event = {"id": "e1", "source": "/shop", "type": "paid", "data": {}}
        if way == "event header":
            await create(client, "events", event, headers=context)
        else:
            await create(client, "events", event | context)
        due = DueBatches(view)
        due.rebuild()
        now = api_node.store.now_us()
        batches = prepare_batches(api_node.store.view, due.pop_startable(now))
        api_node.store.apply(StartBatches(epoch=view.epoch, batches=batches))
    else:
        path = "workflows/default/inner" if way == "workflow" else "jobs/default/plain"
        await create(client, f"{path}/trigger", {}, headers=context)
    (request,) = advance(api_node)
    api_node.finish(request.execution.id)
    advance(api_node)
    links = [link for span in all_spans(traced) for link in span.links]
    contexts = [f"00-{link.trace_id.hex()}-{link.span_id.hex()}-01" for link in links]
    assert contexts == ([] if way == "invalid" else [CALLER])


@pytest.mark.parametrize("is_sampled", [True, False])
def test_steps_without_a_request_are_part_of_the_trace(is_sampled):
    flows = Flows()
    records = TraceBuffer(flows.view, lambda: flows.state.epoch, lambda _: is_sampled)
    steps = {
        "wait": {"type": "delay", "config": {"duration": "5s"}},
        "review": {"type": "approval"},
        "check": {"type": "condition", "config": {"expression": "1 / 0 > 0"}},
    }
    flows.workflow(steps, "wait -> review", "review -> check")
    flows.subscribers.append(records.on_committed)
    run = flows.begin()
    flows.finish()
    flows.now += 5_000_000
    flows.finish()
    flows.ok(AnswerStep(run=run, node="review", is_approved=True))
    flows.finish()
    batch = SpanBatchBuilder({}).batch(records.next(100))
    spans = {span.name: span for span in batch.resource_spans[0].scope_spans[0].spans}
    root = spans["default/nightly"]
    children = {name.partition(".")[2]: span for name, span in spans.items() if "." in name}
    assert children.keys() == (steps.keys() if is_sampled else {"check"})
    for name, span in children.items():
        assert (span.trace_id, span.parent_span_id) == (root.trace_id, root.span_id)
        assert bool(span.status.message) == (name == "check")
        assert (span.end_time_unix_nano - span.start_time_unix_nano >= 5e9) == (name == "wait")
