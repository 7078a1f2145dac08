"""Decrypts a run's request for sending, and keeps its sensitive values out of the result."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

import msgspec
from msgspec import UNSET, structs

from engine.core.memory_budget import BUDGET, LARGE_BYTES
from engine.dispatch.dispatcher import Request
from engine.dispatch.response_capture import LOG_PROTOCOLS
from engine.dispatch.secrets.redactor import redact_data, redact_result
from engine.logs.store import LogStore
from engine.model.credentials.recognition import generated_words, is_ordinary_name
from engine.model.credentials.redaction import HIDDEN
from engine.model.credentials.sealed_jobs import spec_to_send
from engine.model.credentials.token_fields import token_fields
from engine.model.events.event import JOB_SUCCEEDED, matches_event_type
from engine.model.jobs.hidden_commands import commands_of, sensitive_texts
from engine.model.jobs.job import Job, JobSpec
from engine.model.jobs.success_condition import FALSE_CONDITION
from engine.model.runs.attempt_trace import with_replaced_error
from engine.model.runs.change import job_with_change, opened_change
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution
from engine.model.runs.masking import (
    SEARCHED_MAX,
    Path,
    aligned,
    concealed_texts,
    paths_below,
    redacted_value,
    without_repeats,
)
from engine.model.runs.redaction_marks import as_redacted
from engine.model.runs.report import NO_REPORT
from engine.model.runs.sealed import Masked
from engine.model.workflows.step_output import (
    NestedTooDeeply,
    parse_output,
    typed_output,
    unavailable,
)
from engine.model.workflows.workflow import graph_of
from engine.scheduler.named_outputs import bundled, masked_outputs
from engine.state.view import View


def request_to_send(view: View, run: Execution, job: Job) -> Request:
    """Return the request of a run's attempt, with its real values.

    Raises:
        Undecryptable: this node lacks the key.
    """
    change, texts = run.change, list[str]()
    if change and change.sealed:
        change, texts = opened_change(change, view.sealer(job.id))
    job = view.as_upgraded(job_with_change(job, change))
    if job.spec.sealed:
        spec, credentials = spec_to_send(job.spec, view.cipher)
        job, texts = structs.replace(job, spec=spec), [*credentials, *texts]
    # An adopted or stored command may have passwords, which it can print, as with `set -x`.
    passwords = sensitive_texts(commands_of(job.spec.target).values())
    sensitive = (*passwords, *texts)[:SEARCHED_MAX]
    return Request(
        execution=run,
        job=job,
        neighbor_secrets=None if job.spec.labels else neighbor_secrets(view, run, job),
        sensitive=sensitive,
        credential_paths=_credential_paths(view, run),
        gates_others=job.spec.as_cron and _gates_others(view, run, job),
        lends_folder=job.spec.keeps_folder and bool(view.waited_for_by(job.id)),
    )


def neighbor_secrets(
    view: View, run: Execution, step: Job, may_run_here: Callable[[JobSpec], bool] = lambda _: True
) -> set[str] | None:
    """Return the secrets that the other commands of a workflow may leave for a step to find.

    A node considers all commands. A worker is sent only the secrets that it can get anyway.
    """
    if run.part is None or step.spec.protocol not in LOG_PROTOCOLS:
        return None
    names = set[str]()
    for _, workflow in view.enclosing_runs(run):
        for other in workflow.spec.steps.values() if workflow.spec.secrets else ():
            if other.secrets and other.protocol in LOG_PROTOCOLS and may_run_here(other):
                names.update(other.secrets)
    return names.difference(step.spec.secrets)


def _credential_paths(view: View, run: Execution) -> tuple[Path, ...]:
    """Return the parts of a step's outputs that are used as a credential, as `("output", "t")`."""
    parent = view.execution(run.part.run) if run.part else None
    if run.part is None or parent is None or (workflow := view.sent_by(parent)) is None:
        return ()
    found = list[Path]()
    for field in ("output", "outputs"):
        paths = paths_below(view.sensitive_paths(workflow), "steps", run.part.node, field)
        if field == "output" and run.part.item >= 0:
            paths = paths_below(paths, run.part.item)
        # A path in a variable such as `S3_KEY` is hidden as a precaution, and is not worth the log.
        found += [
            (field, *path) for path in paths if not (path and is_ordinary_name(str(path[-1])))
        ]
    return tuple(found)


def _gates_others(view: View, run: Execution, job: Job) -> bool:
    """Return whether a command may have a guard, and its success stands for real work.

    That is so if a period must be delivered, or if a step, job or trigger awaits the success.
    """
    if not (job.spec.target and "&&" in job.spec.target.options.get("run", "")):
        return False
    if job.spec.covers or job.spec.follows_upstream:
        return True
    return bool(run.part or view.waited_for_by(job.id)) or any(
        matches_event_type(JOB_SUCCEEDED, trigger.body.get("event_types", ()))
        for trigger in view.resources("trigger")
        if trigger.namespace == job.namespace
    )


def protected_result(view: View, request: Request, result: AttemptResult) -> AttemptResult:
    """Redact a result. A step's outputs are encrypted instead, because later steps need them."""
    run, texts = request.execution, request.sensitive
    if not request.stores_output or result.lease:
        return redact_result(result, texts)
    is_success, named = result.outcome is AttemptOutcome.SUCCESS, _named_outputs(result, texts)
    parent = view.execution(run.part.run) if run.part else None
    if run.part is None or parent is None or (workflow := view.sent_by(parent)) is None:
        result = redact_result(result, texts)
        if is_success and named and result.output:
            # A step that is repeated on its own passes its outputs to a later resume.
            return structs.replace(result, output=bundled(named, result.output, None))
        return result
    result = _within_memory_budget(view, run, result)
    step, graph, output = run.part.node, graph_of(workflow), result.output or result.response
    stored, found = output, list[str]()
    if is_success:
        stored, found = stored_output(view, workflow, step, output, run.part.item, texts)
    elif paths_below(view.sensitive_paths(workflow), "steps", step):
        if result.error.startswith(FALSE_CONDITION):
            result = _without_condition_values(request, result)
        # A login may print its token before it fails, and only a success shows where that is.
        found = generated_words(result.response)
    if graph.reads_named_outputs:
        named = masked_outputs(view, workflow, step, named)
        found += [text for value in named.values() for text in concealed_texts(*value)]
        result = _with_shown_outputs(result, named)
        whole = stored if step in graph.read_whole else None
        stored = bundled(named, whole, view.sealer(workflow.id))
    if stored == output and not (texts or found):
        return result
    result = redact_result(result, (*texts, *found[:SEARCHED_MAX]))
    response = HIDDEN if len(found) > SEARCHED_MAX else result.response
    return structs.replace(result, output=stored if is_success else UNSET, response=response)


def _without_condition_values(request: Request, result: AttemptResult) -> AttemptResult:
    """Remove the values from the error of a false condition. Redaction misses short ones."""
    error = FALSE_CONDITION + request.job.spec.success_condition
    trace = with_replaced_error(result.trace, result.error, error)
    return structs.replace(result, error=error, trace=trace)


def _within_memory_budget(view: View, run: Execution, result: AttemptResult) -> AttemptResult:
    """Drop a step output that does not fit, if no request that could be refused began its run."""
    size = len(result.output or "")
    if size > LARGE_BYTES:
        for root, workflow in view.enclosing_runs(run)[:1]:
            if root.trigger.has_fire_time and (reason := BUDGET.refusal(workflow.namespace, size)):
                return structs.replace(result, output=unavailable(f"was not stored: {reason}"))
    return result


def _named_outputs(result: AttemptResult, sent: tuple[str, ...]) -> dict[str, Masked]:
    """Return an attempt's named outputs, given the sensitive texts of its request."""
    values, report = {}, result.report or NO_REPORT
    for name, text in report.outputs.items():
        if name in report.redacted_outputs:
            part = as_redacted(redact_data(text, sent))
            values[name] = Masked(part, part)
        else:
            value = typed_output(text)
            values[name] = Masked(value, aligned(value, typed_output(redact_data(text, sent))))
    return values


def _with_shown_outputs(result: AttemptResult, named: dict[str, Masked]) -> AttemptResult:
    """Replace the sensitive outputs in a result's report, however short they are."""
    hidden = [(name, HIDDEN, name) for name, value in named.items() if value.is_sensitive]
    if not (hidden and result.report):
        return result
    return structs.replace(result, report=result.report.with_values(hidden))


async def reported_result(
    view: View,
    request: Request,
    result: AttemptResult,
    logs: LogStore | None = None,
    secrets: tuple[str, ...] | None = (),
) -> AttemptResult:
    """Check and redact a result that a worker or a target has reported through the API.

    `secrets` are those that have already been redacted in it, or None if they cannot be read.
    """
    if request.checks_response or result.may_have_error_lines:
        from engine.dispatch.response_check import checked_result  # few jobs need it

        result = await asyncio.to_thread(checked_result, request, result, logs, secrets)
    return protected_result(view, request, result)


def marked_output(view: View, workflow: Job, step: str, output: str) -> str:
    """Return the stored form of an output that a user supplies. An object is also `outputs`."""
    stored, value = stored_output(view, workflow, step, output)[0], typed_output(output)
    graph = graph_of(workflow)
    if not (graph.reads_named_outputs and isinstance(value, dict)):
        return stored
    named = {name: Masked(member, member) for name, member in value.items()}
    whole = stored if step in graph.read_whole else None
    return bundled(masked_outputs(view, workflow, step, named), whole, view.sealer(workflow.id))


def stored_output(
    view: View, workflow: Job, step: str, output: str, item: int = -1, sent: tuple[str, ...] = ()
) -> tuple[str, list[str]]:
    """Return the stored form of a step's output, and the sensitive texts in it.

    `item` is the index of a fan-out entry, and `sent` has the sensitive texts of its request.
    """
    paths = paths_below(view.sensitive_paths(workflow), "steps", step, "output")
    paths = paths_below(paths, item) if item >= 0 else paths
    # The response of a login has a token, however it is used.
    paths.update((name,) for name, _ in token_fields(output))
    redacted, sealer = redact_data(output, sent), view.sealer(workflow.id)
    if (not paths and redacted == output) or not sealer.is_enabled:
        return output, []
    try:
        value, shown = parse_output(output), parse_output(redacted)
    except NestedTooDeeply:  # no step can read it
        return redacted, []
    masked = Masked(value, aligned(value, redacted_value(shown, paths) if paths else shown))
    if not masked.is_sensitive:
        return output, []
    found = [*concealed_texts(*masked)]
    sealed = sealer.seal(Masked(value, without_repeats(masked.shown, found)))
    return msgspec.json.encode(sealed).decode(), found
