"""Takes the metrics that a job defines from an attempt's response and log."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from typing import Final

from msgspec import UNSET, structs

from engine.core.numbers import plain_number
from engine.dispatch.response_capture import LOG_PROTOCOLS
from engine.dispatch.secrets.redaction_effects import has_redaction, response_with
from engine.logs.store import LogId, LogStore
from engine.model.credentials.redaction import HIDDEN
from engine.model.expressions.errors import ExpressionError
from engine.model.jobs.job import JobSpec
from engine.model.jobs.success_condition import response_value
from engine.model.runs.execution import AttemptOutcome, AttemptResult, WholeResponse
from engine.model.runs.report import NO_REPORT
from engine.model.workflows.step_output import output_text

SEARCHED_BYTES_MAX: Final = 64 << 20
"""How much of the end of a log is searched. The attempt's timeout runs meanwhile."""
LINE_CHARS_MAX: Final = 10_000
"""In a longer line, the first match counts, because finding all can take quadratic time."""
_DEPENDS_ON_SECRET: Final = (
    "it depends on a secret that is redacted; use a plain variable for that value if it is not "
    "confidential"
)
_ANSI: Final = re.compile(r"\x1b\[[0-?]*[ -/]*[@-~]")


def with_job_metrics(
    spec: JobSpec,
    result: AttemptResult,
    whole: WholeResponse,
    logs: LogStore | None,
    redacted: Sequence[str] = (),
) -> AttemptResult:
    """Add a job's metrics to a result. Those that a success lacks become warnings.

    A metric that depends on one of the `redacted` secrets becomes an output that no step can read.
    """
    texts = partial(_searched_texts, spec, result, whole, logs)
    found, problems = _metric_values(spec, result.status_code, whole, texts())
    before, changed = result.report or NO_REPORT, set[str]()
    # A log does not record whether its asterisks are its own.
    if redacted and (has_redaction(whole, before) or any(HIDDEN in text for text in texts())):
        for secret in redacted:
            restored = (text.replace(HIDDEN, secret) for text in texts())
            other, _ = _metric_values(
                spec, result.status_code, response_with([secret], whole), restored
            )
            changed.update(name for name, value in other.items() if value != found.get(name))
    for name in changed:
        found.pop(name, None)
        problems[name] = _DEPENDS_ON_SECRET
    missing = sorted(problems.keys() - found.keys())
    warnings = (f"the metric {name!r} is missing: {problems[name]}" for name in missing)
    report = before.with_metrics(found.items()).with_warnings(*warnings)
    if changed:
        hidden = ((name, HIDDEN, name) for name in sorted(changed))
        report = report.with_values(hidden).as_redaction_of(report)
    if result.outcome is not AttemptOutcome.SUCCESS:
        report = structs.replace(report, warnings=before.warnings)
    return structs.replace(result, report=UNSET if report == NO_REPORT else report)


def _metric_values(
    spec: JobSpec, status: int, whole: WholeResponse, texts: Iterable[str]
) -> tuple[dict[str, str], dict[str, str]]:
    """Return the text of each metric that is found, and the reason for each that is not."""
    patterns = {metric.name: metric.pattern for metric in spec.metrics if metric.pattern}
    found, problems = dict[str, str](), dict.fromkeys(patterns, "no line matches its pattern")
    for text in texts if patterns else ():
        for name, pattern in patterns.items():
            try:
                if (group := last_match(pattern, text)) is not None:
                    # Programs that group the digits in their messages write a decimal point.
                    found[name] = plain_number(group.strip(), ".") or group.strip()
            except ValueError as error:  # RE2 rejects a few patterns that pass validation
                problems[name] = str(error)
    for metric in spec.metrics:
        if metric.expression:
            try:
                value = response_value(metric.expression, spec, status, whole, {})
                found[metric.name] = value.strip() if isinstance(value, str) else json.dumps(value)
            except ExpressionError as error:
                problems[metric.name] = str(error)
    return found, problems


def _searched_texts(
    spec: JobSpec, result: AttemptResult, whole: WholeResponse, logs: LogStore | None
) -> Iterator[str]:
    """Yield the texts in which patterns are searched. A match in a later one takes precedence."""
    yield whole.body or result.response
    if spec.protocol in LOG_PROTOCOLS:
        yield output_text(whole.output)[0]
    if logs is None or not (result.report and result.report.log):
        return
    with suppress(OSError):
        if (log := logs.open(LogId(result.execution_id, result.attempt))) is None:
            return
        with log:
            start = log.size - SEARCHED_BYTES_MAX
            # A copy that is still arriving may lack the last match.
            frames = [frame for frame in log.frames if log.is_finished and frame.offset >= start]
            for block in log.blocks_of(frames):
                yield block.text.decode(errors="replace")


def last_match(pattern: str, text: str) -> str | None:
    r"""Return the group of a pattern's last match in the lines of a text, without their colours.

    >>> last_match(r"(\d+) rows", "1 rows\n20 rows, 35 rows\ndone"), last_match("^(a)", "ba")
    ('35', None)
    """
    import pyarrow as pa  # large, and needed only for patterns
    import pyarrow.compute as pc

    from engine.history.storage.columns import arrow_array

    texts = arrow_array([_ANSI.sub("", text).replace("\r", "\n")], "VARCHAR", pa.string())
    lines = pc.split_pattern(texts, "\n").flatten()
    if not len(lines := lines.filter(pc.match_substring_regex(lines, pattern))):
        return None
    line = lines[-1:]
    if len(line.to_pylist()[0]) > LINE_CHARS_MAX:
        pattern = f"(?:{pattern}).*"
    marked: str = pc.replace_substring_regex(line, pattern, "\n\\1\n").to_pylist()[0]
    return marked.split("\n")[-2]
