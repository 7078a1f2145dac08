"""Prepares named outputs for their readers: later steps, and the history of a workflow run."""

from __future__ import annotations

from collections.abc import Collection, Mapping

import msgspec

from engine.core.errors import InvalidDocument
from engine.core.numbers import near_number_problem
from engine.model.credentials.recognition import is_token_name
from engine.model.credentials.redaction import HIDDEN
from engine.model.credentials.token_fields import TOKEN_LENGTH_MIN
from engine.model.expressions.errors import ExpressionError, RedactedValue
from engine.model.expressions.expression import Work, as_text
from engine.model.jobs.job import Job
from engine.model.runs.masking import (
    Path,
    concealed_texts,
    is_credential_name,
    paths_below,
    without_repeats,
)
from engine.model.runs.redaction_marks import as_redacted, without_marks
from engine.model.runs.report import NO_REPORT, TEXT_MARK
from engine.model.runs.sealed import Masked, Sealer
from engine.model.workflows.step_output import Bundle
from engine.model.workflows.workflow import graph_of
from engine.scheduler.run_values import workflow_variables
from engine.scheduler.variables import combined
from engine.state.flow_progress import Progress
from engine.state.messages.workflows import RunOutputs
from engine.state.view import View


def masked_outputs(
    view: View, workflow: Job, step: str, values: Mapping[str, Masked]
) -> dict[str, Masked]:
    """Redact those named outputs of a step that its workflow uses in a credential."""
    return _masked(values, paths_below(view.sensitive_paths(workflow), "steps", step, "outputs"))


def _masked(values: Mapping[str, Masked], paths: Collection[Path]) -> dict[str, Masked]:
    """Hide the outputs at some paths, those named like a token, and every repeat of either."""
    length_min = 0 if paths else TOKEN_LENGTH_MIN
    hidden = [
        name
        for name, given in values.items()
        if paths_below(paths, name) or (is_token_name(name) and len(str(given.value)) >= length_min)
    ]
    if not hidden:
        return dict(values)
    texts = [text for name in hidden for text in concealed_texts(values[name].value, HIDDEN)]
    return {
        name: Masked(given.value, HIDDEN if name in hidden else without_repeats(given.shown, texts))
        for name, given in values.items()
    }


def bundled(values: Mapping[str, Masked], output: str | None, sealer: Sealer | None) -> str:
    """Return a step's stored output with its named outputs. Without a sealer, they are redacted."""
    named = {name: sealer.seal(value) if sealer else value.shown for name, value in values.items()}
    return Bundle(named, output).encoded()


def run_outputs(view: View, progress: Progress) -> RunOutputs:
    """Evaluate the outputs that a workflow declares. One that fails becomes a warning."""
    values, warnings = dict[str, Masked](), []
    for name, written in graph_of(progress.workflow).workflow.outputs.items():
        try:
            with Work(progress.workflow.namespace):
                value = workflow_variables(view, progress).resolve(written)
        except RedactedValue as error:  # a parent that tests for it must not take it for absent
            warnings.append(f"the output {name!r} cannot be read: {error}")
            value = Masked(as_redacted(HIDDEN), as_redacted(HIDDEN))
        except (ExpressionError, InvalidDocument) as error:
            warnings.append(f"the output {name!r} is missing: {error}")
            continue
        values[name] = Masked(value.value, HIDDEN) if is_credential_name(name) else value
    part, sealer = progress.run.part, None
    parent = view.execution(part.run) if part else None
    if part and parent and (workflow := view.sent_by(parent)):
        paths = paths_below(view.sensitive_paths(workflow), "steps", part.node, "output")
        paths = paths_below(paths, part.item) if part.item >= 0 else paths
        values = masked_outputs(view, workflow, part.node, _masked(values, paths))
        sealer = view.sealer(workflow.id)
    texts = {name: as_text(without_marks(value.shown)) for name, value in values.items()}
    # A text that only resembles a number has had its warning at the step that reported it.
    report = NO_REPORT.with_warnings(*warnings).with_values(
        (name + TEXT_MARK * bool(near_number_problem(text)), text, f"the output {name!r}")
        for name, text in texts.items()
    )
    if not progress.run.captures_output:
        return RunOutputs(report=report)
    values = {name: values[name] for name in report.outputs}
    whole = sealer.seal(combined(values)) if sealer else combined(values).shown
    output = bundled(values, msgspec.json.encode(whole).decode(), sealer)
    return RunOutputs(report=report, output=output)
