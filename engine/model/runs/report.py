"""The report of an attempt: its log, its numbers, its outputs, its files and its warnings."""

from __future__ import annotations

import math
import re
from collections.abc import Iterable
from typing import Final

from msgspec import field, structs

from engine.core import limits
from engine.core.numbers import PLAIN, near_number_problem
from engine.core.value import Value
from engine.model.runs.tables import TableProfile

OUTPUT_VARIABLE: Final = "CHRONOS_OUTPUT"
"""The environment variable that names the file to which a command appends its values."""
FILES_VARIABLE: Final = "CHRONOS_FILES"
"""The environment variable that names the folder whose files are stored with the run."""
WARNING: Final = "warning"
"""The name under which a run reports a warning instead of an output."""
WARNINGS_MAX: Final = 20
WARNING_CHARS_MAX: Final = 500
NUMBER_CHARS_MAX: Final = 100
BUILT_IN_METRICS: Final = ("duration_ms", "cpu_ms", "peak_memory_bytes")
NAME: Final = re.compile(r"[A-Za-z_][A-Za-z0-9_./@-]{0,63}")
TEXT_MARK: Final = ":text"
"""Follows the name of an output that is no metric, whatever it looks like."""
_NOT_FINITE: Final = re.compile(r"[+-]?(?:nan|inf|infinity)", re.IGNORECASE | re.ASCII)
_COMMIT: Final = re.compile(r"[0-9e]{7,}")


class LogSummary(Value, frozen=True, kw_only=True):
    """The size of an attempt's log. `missing_bytes` were written, but could not be stored."""

    size_bytes: int
    missing_bytes: int = 0


class StoredFile(Value, frozen=True, kw_only=True):
    """A file that an attempt has left in `CHRONOS_FILES`. `name` is its path in that folder.

    A file that was withheld has no `digest`, and its `problem` says why. A stored Parquet or CSV
    file has a `table`, or else a `table_problem` that says why it was not read.
    """

    name: str
    size_bytes: int
    digest: str = ""
    problem: str = ""
    table: TableProfile | None = None
    table_problem: str = ""

    def withheld(self, problem: str) -> StoredFile:
        return structs.replace(self, digest="", problem=problem)


class AttemptReport(Value, frozen=True, kw_only=True):
    """The facts that an attempt's machine or target reported. All text is redacted.

    Attributes:
        outputs: the reported values as they were written, by name.
        redacted_outputs: the names of those that had a secret, which no step can read.
        metrics: the outputs that are numbers.
        cause_line: the block of the log that explains a failure, joined into one line.
        cause_line_number: the position of its main line in the log, from 1.
        lost_outputs: why the outputs are incomplete. That fails an attempt which has succeeded.
    """

    outputs: dict[str, str] = field(default_factory=dict)
    metrics: dict[str, float] = field(default_factory=dict)
    warnings: tuple[str, ...] = ()
    cpu_us: int | None = None
    peak_memory_bytes: int | None = None
    log: LogSummary | None = None
    cause_line: str = ""
    cause_line_number: int = 0
    files: tuple[StoredFile, ...] = ()
    redacted_outputs: tuple[str, ...] = ()
    lost_outputs: str = ""

    def as_redaction_of(self, original: AttemptReport) -> AttemptReport:
        """Return a copy that notes which of its outputs differ from those before a redaction."""
        changed = (
            name for name, text in self.outputs.items() if original.outputs.get(name) != text
        )
        names = sorted({*original.redacted_outputs, *changed})
        return structs.replace(self, redacted_outputs=tuple(names))

    def with_files(self, files: Iterable[StoredFile]) -> AttemptReport:
        return structs.replace(self, files=tuple(files))

    @property
    def withheld_text(self) -> str:
        """The words that name the first withheld file and its problem, or "" if all are stored."""
        withheld = [file for file in self.files if file.problem]
        if not withheld:
            return ""
        others = f" (and {len(withheld) - 1:,} more)" if len(withheld) > 1 else ""
        return f"the file {withheld[0].name}{others} was not stored, because {withheld[0].problem}"

    def with_warnings(self, *warnings: str) -> AttemptReport:
        """Return a copy with further warnings. Those beyond `WARNINGS_MAX` become one."""
        texts = [*dict.fromkeys(text[:WARNING_CHARS_MAX] for text in (*self.warnings, *warnings))]
        if len(texts) > WARNINGS_MAX:
            texts[WARNINGS_MAX - 1 :] = ["further warnings were left out"]
        return structs.replace(self, warnings=tuple(texts))

    def with_lost_outputs(self, reason: str) -> AttemptReport:
        """Return a copy whose outputs are incomplete. The first reason is kept."""
        return structs.replace(self, lost_outputs=self.lost_outputs or reason)

    def with_values(
        self, values: Iterable[tuple[str, str, str]], *, are_metrics: bool = False
    ) -> AttemptReport:
        """Return a copy with further outputs. One that cannot be accepted is lost.

        Args:
            values: each value's name, its text, and where it comes from, such as "line 3".
            are_metrics: whether they only describe the run, so that a loss is a warning.
        """
        outputs, metrics, warnings = dict(self.outputs), dict(self.metrics), []
        lost = self.lost_outputs
        for written, text, source in values:
            name = written.removesuffix(TEXT_MARK)
            if name.lower() == WARNING:
                warnings.append(text or f"{source} is a warning without text")
            elif problem := _problem(name, text, outputs):
                if are_metrics:
                    warnings.append(f"{source} was ignored, because {problem}")
                else:
                    lost = lost or f"{source} cannot be stored, because {problem}"
            else:
                outputs[name] = text
                metrics.pop(name, None)
                if name != written:
                    continue
                if PLAIN.fullmatch(text) and math.isfinite(float(text)):
                    metrics[name] = float(text)
                elif problem := _number_problem(name, text):
                    warnings.append(f"{source} is no metric, because {problem}")
        report = structs.replace(self, outputs=outputs, metrics=metrics, lost_outputs=lost)
        return report.with_warnings(*warnings)

    def with_metrics(self, values: Iterable[tuple[str, str]]) -> AttemptReport:
        """Return a copy with outputs that must be numbers, each given as its name and its text.

        >>> AttemptReport().with_metrics([("rows", "many")]).warnings
        ("the metric 'rows' was ignored, because 'many' is not a number",)
        """
        numbers, warnings = [], []
        for name, text in values:
            source = f"the metric {name[:70]!r}"
            if problem := name_problem(name):
                warnings.append(f"{source} was ignored, because {problem}")
            elif PLAIN.fullmatch(text) and len(text) <= NUMBER_CHARS_MAX:
                numbers.append((name, text, source))
            else:
                warnings.append(f"{source} was ignored, because {text[:60]!r} is not a number")
        return self.with_warnings(*warnings).with_values(numbers, are_metrics=True)

    def with_output_file(self, text: str) -> AttemptReport:
        r"""Return a copy with the `name=value` lines of a `CHRONOS_OUTPUT` file.

        >>> report = AttemptReport().with_output_file("rows=12\ntable = orders\n\noops\n")
        >>> report.outputs, report.metrics
        ({'rows': '12', 'table': 'orders'}, {'rows': 12.0})
        >>> report.lost_outputs
        "line 4 of CHRONOS_OUTPUT ('oops') is not name=value; write each value on one line"
        """
        report, values = self, []
        if len(data := text.encode(errors="replace")) > limits.OUTPUT_FILE.maximum:
            # Any value that was read could have been replaced in the rest of the file.
            line_number = data.count(b"\n", 0, limits.OUTPUT_FILE.maximum) + 1
            return self.with_lost_outputs(
                f"at line {line_number}, CHRONOS_OUTPUT {limits.OUTPUT_FILE.reason}; write each "
                "value once, and large ones to $CHRONOS_FILES"
            )
        for number, line in enumerate(text.replace("\x00", "\ufffd").split("\n"), 1):
            line = line.lstrip("\ufeff").strip()  # noqa: PLW2901  # only the clean line is needed
            name, equals, value = line.partition("=")
            source = f"line {number} of CHRONOS_OUTPUT ({line[:60]!r})"
            if equals:
                values.append((name.strip(), value.strip(), source))
            elif line:
                reason = f"{source} is not name=value; write each value on one line"
                report = report.with_lost_outputs(reason)
        return report.with_values(values)


NO_REPORT: Final = AttemptReport()


def name_problem(name: str) -> str:
    """Return why no output or metric can have a name, or "" if one can."""
    if not NAME.fullmatch(name):
        return "a name has up to 64 letters, digits, `_.-/@`, and begins with a letter"
    if name in BUILT_IN_METRICS:
        return f"Chronos measures {name} itself"
    return "that name is reserved for warnings" if name.lower() == WARNING else ""


def _number_problem(name: str, text: str) -> str:
    """Return why an output that was probably meant as a metric is none, or else ""."""
    if PLAIN.fullmatch(text):
        # The state machine adds this warning for a ping, so its wording must not change.
        return "" if _COMMIT.fullmatch(text) else "its number is not finite"
    if _NOT_FINITE.fullmatch(text):
        return "its number is not finite; check the calculation for empty input or a division by 0"
    problem = near_number_problem(text)
    return problem and f"{problem}, or mark a text with the name {name}{TEXT_MARK}"


def _problem(name: str, text: str, outputs: dict[str, str]) -> str:
    """Return why a value cannot be added to the outputs, or "" if it can."""
    if problem := name_problem(name):
        return problem
    if name not in outputs and len(outputs) >= limits.REPORTED_VALUES.maximum:
        return f"it {limits.REPORTED_VALUES.reason}"
    others = sum(len(value) for other, value in outputs.items() if other != name)
    if others + len(text) > limits.OUTPUT_FILE.maximum:
        return f"the outputs of an attempt are limited to {limits.OUTPUT_FILE.amount} in total"
    return ""
