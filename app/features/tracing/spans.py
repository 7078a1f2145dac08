"""Builds OTLP spans for finished runs and attempts.

run       |-----------------------------|   from the fire time to the end
claim     |--|                              until the Raft log committed the run
dispatch     |---|                          until a slot was free for the attempt
POST             |----------------------|   the attempt, parent of the target's own spans

A workflow's steps are children of the workflow's run.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import lru_cache
from typing import Any, Final

import msgspec
import structlog
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from opentelemetry.proto.trace.v1.trace_pb2 import Span

from app.features.tracing.buffer import TraceRecord
from app.features.tracing.conventions import INTERNAL, SpanDescription, describe_attempt_span
from engine.core.clock import SECOND_US
from engine.core.ids import Instant, JobId
from engine.core.version import VERSION
from engine.dispatch.http.headers import span_id, trace_id
from engine.model.jobs.job import Job
from engine.model.runs.change import job_with_change
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Status, Trigger
from engine.model.workflows.workflow import StepStatus
from engine.state.messages.workflows import StepSettled

log = structlog.get_logger(__name__)

ERROR: Final = 2
"""OTLP's status code for a failed span."""
RUN: Final = "run"
LATE_US_MAX: Final = 3600 * SECOND_US
"""If a run starts later than this, as in a backfill, its trace begins at its actual start."""
STATUS_MESSAGE_MAX: Final = 1_000
JOB_CACHE_SIZE: Final = 20_000
NO_ATTRIBUTES: Final[Mapping[str, str | float]] = {}
NUMERIC_ATTRIBUTES: Final = ("http.response.status_code", "process.exit.code")
"""Status attributes that are integers. OpenTelemetry defines the others as strings."""
SPAN_EVENT_NAMES: Final = {"request": "sent", "response": "answered"}
"""Span event names, by the kind of step in an attempt's timeline."""


class SpanBatchBuilder:
    """Builds OTLP batches of spans. Used from a single thread.

    Args:
        attributes: the OpenTelemetry resource attributes, which describe this node's scheduler.
    """

    def __init__(self, attributes: Mapping[str, str]):
        empty = ExportTraceServiceRequest()
        resource = empty.resource_spans.add()
        _add_attributes(resource.resource.attributes, attributes)
        scope = resource.scope_spans.add().scope
        scope.name, scope.version = "chronos", VERSION
        self._empty: bytes = empty.SerializeToString()
        self._jobs: dict[tuple[JobId, int], tuple[SpanDescription, bytes, bytes]] = {}
        self._previous_runs: dict[JobId, tuple[bytes, bytes]] = {}

    def batch(self, ended: Iterable[TraceRecord]) -> Any:
        """Return an `ExportTraceServiceRequest` with the spans of these finished attempts."""
        batch = ExportTraceServiceRequest.FromString(self._empty)
        spans = batch.resource_spans[0].scope_spans[0].spans
        for record in ended:
            try:
                self._add_spans(spans, record)
            except Exception:  # one bad record must not block the others
                log.exception("spans for run could not be built", execution=record.execution.id)
        return batch

    def _add_spans(self, spans: Any, ended: TraceRecord) -> None:
        execution = ended.execution
        call, of_call, of_run = self._cached_templates(ended)
        trace, root = trace_id(execution.root or execution.id), span_id(execution.id, RUN)
        result = ended.result
        if result is not None and not ended.job.spec.runs_elsewhere:
            begun_us = execution.attempt_started_us
            if begun_us < result.started_us:
                waited = span_id(execution.id, f"dispatch/{result.attempt}")
                _add_span(spans, trace, waited, root, begun_us, result.started_us, _DISPATCH)
            identity = span_id(execution.id, result.attempt)
            span = _add_span(
                spans, trace, identity, root, result.started_us, result.finished_us, of_call
            )
            _describe(span, call, result)
        if ended.step is not None:
            _add_step_span(spans, ended.step, trace, root)
        if ended.run is not None:
            self._add_run_spans(spans, ended, trace, root, of_run)

    def _add_run_spans(
        self, spans: Any, ended: TraceRecord, trace: bytes, root: bytes, template: bytes
    ) -> None:
        execution, run = ended.execution, ended.run
        assert run is not None
        due_us = execution.planned_us or execution.scheduled_us
        begun_us = execution.started_us or run.completed_us
        since_us = due_us if 0 <= begun_us - due_us <= LATE_US_MAX else begun_us
        if since_us < begun_us:
            claim = span_id(execution.id, "claim")
            _add_span(spans, trace, claim, root, since_us, begun_us, _CLAIM)
        part = execution.part
        parent = span_id(part.run, RUN) if part and execution.root else b""
        span = _add_span(
            spans, trace, root, parent, since_us, max(since_us, run.completed_us), template
        )
        span.MergeFromString(
            _run_outcome_template(run.status, execution.trigger, execution.attempt)
        )
        late_s = (begun_us - due_us) / SECOND_US
        _add_attributes(
            span.attributes,
            {"chronos.execution.id": execution.id, "chronos.execution.lateness": late_s},
        )
        if run.status not in (Status.SUCCESS, Status.CANCELLED):
            reason = run.reason or (run.result.error if run.result else "")
            span.status.code, span.status.message = ERROR, reason[:STATUS_MESSAGE_MAX]
        if part is not None:
            step = {"chronos.workflow.run_id": part.run, "chronos.workflow.step": part.node}
            _add_attributes(span.attributes, step)
            if part.item >= 0:
                _add_attributes(span.attributes, {"chronos.workflow.item": part.item})
        if execution.traceparent:
            _, caller_trace, caller_span, _ = execution.traceparent.split("-")
            _link(span, bytes.fromhex(caller_trace), bytes.fromhex(caller_span), "caller")
        if original := execution.replay_of:
            _link(span, trace_id(original), span_id(original, RUN), "replay_of")
        if before := self._previous_runs.get(ended.job.id):
            _link(span, *before, "before")
        if len(self._previous_runs) >= JOB_CACHE_SIZE:
            self._previous_runs.clear()
        self._previous_runs[ended.job.id] = trace, root

    def _cached_templates(self, ended: TraceRecord) -> tuple[SpanDescription, bytes, bytes]:
        """Return the cached span templates of a job version. Parsing is faster than rebuilding."""
        job, change = ended.job, ended.execution.change
        if change is not None:
            return _job_templates(job_with_change(job, change))
        key = job.id, job.version
        templates = self._jobs.get(key)
        if templates is None:
            if len(self._jobs) >= JOB_CACHE_SIZE:
                self._jobs.clear()
            templates = self._jobs[key] = _job_templates(job)
        return templates


def _add_step_span(spans: Any, event: StepSettled, trace: bytes, parent: bytes) -> None:
    """Add the span of a workflow step that has no run of its own, such as a delay."""
    step, job = event.settled, event.job
    attributes = {
        "chronos.workflow.run_id": step.run,
        "chronos.workflow.step": step.node,
        "chronos.execution.status": step.status.value,
    }
    template = _template(f"{job.namespace}/{job.name}.{step.node}", INTERNAL, attributes)
    identity = span_id(step.run, f"step/{step.node}/{event.at}")  # a retry repeats the step
    span = _add_span(spans, trace, identity, parent, event.started_us, event.at, template)
    if step.status is StepStatus.FAILED:
        span.status.code, span.status.message = ERROR, step.error[:STATUS_MESSAGE_MAX]


def _job_templates(job: Job) -> tuple[SpanDescription, bytes, bytes]:
    call = describe_attempt_span(job)
    named: dict[str, str | float] = {
        "chronos.job.id": job.id,
        "chronos.job.name": job.name,
        "chronos.job.namespace": job.namespace,
        "chronos.job.version": job.version,
    }
    run = _template(f"{job.namespace}/{job.name}", INTERNAL, named)
    return call, _template(call.name, call.kind, call.attributes), run


def _template(name: str, kind: Any, attributes: Mapping[str, str | float] = NO_ATTRIBUTES) -> bytes:
    span = Span(name=name, kind=kind)
    _add_attributes(span.attributes, attributes)
    return bytes(span.SerializeToString())


def _add_span(
    spans: Any,
    trace: bytes,
    identity: bytes,
    parent: bytes,
    since_us: Instant,
    until_us: Instant,
    template: bytes,
) -> Any:
    span = spans.add(
        trace_id=trace,
        span_id=identity,
        parent_span_id=parent,
        start_time_unix_nano=since_us * 1000,
        end_time_unix_nano=until_us * 1000,
    )
    span.MergeFromString(template)
    return span


def _add_attributes(container: Any, attributes: Mapping[str, str | float]) -> None:
    for name, value in attributes.items():
        any_value = container.add(key=name).value
        if isinstance(value, str):
            any_value.string_value = value
        elif isinstance(value, int):
            any_value.int_value = value
        else:
            any_value.double_value = value


def _link(span: Any, trace: bytes, target: bytes, relation: str) -> None:
    link = span.links.add(trace_id=trace, span_id=target)
    link.attributes.add(key="chronos.link").value.string_value = relation


def _describe(span: Any, call: SpanDescription, result: AttemptResult) -> None:
    """Add an attempt's response code, error, and request and response times to its span."""
    code = str(result.status_code) if result.status_code else ""
    for kind, offset_us, detail in _steps(result.trace):
        if kind == "response" and call.status and not code:
            code = str(_decode_detail(detail).get("code", ""))
        if kind in SPAN_EVENT_NAMES:
            at_us = min(max(0, offset_us) + result.started_us, result.finished_us)
            span.events.add(name=SPAN_EVENT_NAMES[kind], time_unix_nano=at_us * 1000)
    has_failed = result.outcome not in (AttemptOutcome.SUCCESS, AttemptOutcome.CANCELLED)
    error = (code or result.outcome.value) if has_failed else ""
    span.MergeFromString(_attempt_outcome_template(call.status, code, error, result.attempt))
    if has_failed:
        span.status.code, span.status.message = ERROR, result.error[:STATUS_MESSAGE_MAX]


def _steps(trace: str) -> list[tuple[str, int, msgspec.Raw]]:
    try:
        return _decode(trace)
    except msgspec.DecodeError:  # a third-party protocol's own format
        return []


@lru_cache(maxsize=1024)
def _run_outcome_template(status: Status, trigger: Trigger, attempts: int) -> bytes:
    """Return the serialized span attributes for a run's outcome, cached as many are alike."""
    attributes = {
        "chronos.execution.status": status.value,
        "chronos.execution.trigger": trigger.value,
        "chronos.execution.attempts": attempts,
    }
    return _template("", 0, attributes)


@lru_cache(maxsize=1024)
def _attempt_outcome_template(name: str, code: str, error: str, attempt: int) -> bytes:
    """Return the serialized span attributes for an attempt's outcome, cached for reuse."""
    attributes: dict[str, str | float] = {}
    if name and code:
        attributes[name] = int(code) if name in NUMERIC_ATTRIBUTES else code
    if error:
        attributes["error.type"] = error
    if attempt > 1:
        attributes["chronos.attempt"] = attempt
    return _template("", 0, attributes)


_decode = msgspec.json.Decoder(list[tuple[str, int, msgspec.Raw]]).decode
_decode_detail = msgspec.json.Decoder(dict[str, Any]).decode
_CLAIM: Final = _template("claim", INTERNAL)
_DISPATCH: Final = _template("dispatch", INTERNAL)
