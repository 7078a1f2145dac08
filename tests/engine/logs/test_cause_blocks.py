"""Causes of several lines, and their comparison with the logs of successful runs."""

import json
import random
import time
from collections import defaultdict
from pathlib import Path

import pytest

from engine.dispatch.new_errors import with_new_errors
from engine.logs.frames import Stream
from engine.logs.store import LogId
from engine.logs.writer import LogWriter
from engine.model.runs.cause import Cause, CauseKind, cause_of
from engine.model.runs.cause_block import find_cause_in_text
from engine.model.runs.error_lines import EXAMINED_CHARS_MAX
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.model.runs.finished_run import ERROR_MAX, parse_finished
from engine.model.runs.report import AttemptReport
from engine.model.runs.stack import Stack, StackException, StackFrame
from engine.model.runs.text_causes import single_cause_line
from tests.kit.logs import TemporaryLogs

FOLDER = Path(__file__).parents[2] / "data" / "failures"
LATER = "\ncopying\n" * 5
KNOWN_MISSES = {"pytest-frames"}
EXAMPLES = {
    "assert-empty": "AssertionError · assert len(df) > 0",
    "assert-unique": "AssertionError · assert df.order_id.is_unique",
    "continued-then-exit": "Only 12 of 40 shops delivered data",
    "dbt-not-null-test": "Failure in test not_null_stg_orders_customer_id",
    "dbt-unique-test": "Failure in test unique_stg_orders_order_id",
    "handled-then-exit": "AUC 0.61 is below the threshold 0.75",
    "index-error": "IndexError: list index out of range · day=sys.argv[1]",
    "pandera": '"column": "amount", "check": "greater_than_or_equal_to(0)"',
    "pydantic": "for Config · learning_rate · Input should be a valid number",
    "pytest-after-warning": "test_no_nulls · assert 14 == 0",
    "r-column": "undefined columns selected",
    "r-lm": "0 (non-NA) cases",
    "task-group": "PermissionError: token has no scope reports:read",
    "warning-then-exit": "AUC 0.61 is below the threshold 0.8",
}


def example(name):
    return (FOLDER / "examples" / f"{name}.txt").read_text(encoding="utf-8")


def result_of(**fields):
    defaults = {"outcome": AttemptOutcome.FAILED, "error": "it went wrong", "status_code": 1}
    return AttemptResult(
        execution_id="exe_0", attempt=1, started_us=0, finished_us=1, **defaults | fields
    )


async def checked(output, successes=(), *, status=1, stack=None):
    """Return the result of a command that printed `output`, as a node records it."""
    logs = TemporaryLogs()
    log_ids = [LogId(f"exe_{number}", 1) for number in range(len(successes) + 1)]
    logs.successes_of = lambda _: log_ids[1:]
    reports = []
    for log_id, text in zip(log_ids, (output, *successes), strict=True):
        writer = LogWriter(logs, log_id)
        writer.write(Stream.STDOUT, f"{text}\n".encode())
        reports.append(await writer.finish(finds_cause=bool(status), stack=stack))
    outcome = AttemptOutcome.FAILED if status else AttemptOutcome.SUCCESS
    result = result_of(outcome=outcome, status_code=status, response=output, report=reports[0])
    return with_new_errors("job_1", result, logs)


async def cause(output, successes=(), **options):
    return cause_of(await checked(output, successes, **options), "RUN")


async def test_real_failures_get_their_cause_and_share_it_with_no_other():
    wrong, sharing = {}, defaultdict(list)
    for path in sorted((FOLDER / "with_successes").glob("*.json")):
        case = json.loads(path.read_text(encoding="utf-8"))
        failure, success = ("\n".join(case[name]) for name in ("failure", "success"))
        found = await cause(failure, [success], status=case["exit_status"])
        if not any(text in found.line for text in case["explanations"]):
            wrong[path.stem] = found.line
        if found.is_explained:
            sharing[found.masked].append(path.stem)
    assert [names for names in sharing.values() if len(names) > 1] == []
    assert wrong.keys() <= KNOWN_MISSES, wrong


@pytest.mark.parametrize(("name", "expected"), EXAMPLES.items())
async def test_a_command_a_ping_and_an_import_get_the_same_block(name, expected):
    found = await cause(example(name))
    assert expected in found.line
    assert found.is_explained
    assert cause_of(result_of(status_code=0, response=example(name)), "PING") == found
    document = {"job_name": "a", "status": "failed", "completed_at": "2026-01-31T09:00:00Z"}
    imported = parse_finished(document | {"error": "loading\n" * 500 + example(name)}, 1 << 60)
    assert Cause.of_line(imported.report.cause_line) == found
    assert len(imported.error) == ERROR_MAX
    assert imported.error.endswith(example(name)[-500:])


async def test_a_block_is_whole_in_the_middle_of_a_long_log():
    filler = "INFO batch loaded\n" * 3_000
    block = "ERROR: the check failed for these tables:\n  orders\n  refunds\n"
    found = await cause(filler + block + filler)
    assert found.line == "ERROR: the check failed for these tables: orders · refunds"


async def test_the_number_of_failed_rows_does_not_change_a_cause():
    one = example("dbt-unique-test")
    many = one.replace("Got 1 result,", "Got 12 results,")
    assert (await cause(one)).masked == (await cause(many)).masked


@pytest.mark.parametrize(
    "output",
    [
        "Completed with 1 error, 0 partial successes, and 0 warnings:",
        "ERROR: job failed",
        "AssertionError",
        "3 failed, 12 passed in 0.4s",
        "Done. PASS=2 WARN=0 ERROR=1",
        "Bash command failed. The command returned a non-zero exit code 1.",
        "Command exited with return code -9",
        "Task exited with return code Negsignal.SIGKILL",
    ],
)
async def test_a_heading_or_a_count_is_no_cause_on_its_own(output):
    result = await checked(output)
    assert cause_of(result, "RUN").kind is CauseKind.SYMPTOM
    assert (await cause(f"cp: cannot stat 'a': No such file\n{output}")).is_explained


@pytest.mark.parametrize(
    ("output", "kind"),
    [
        ("Starting", CauseKind.SYMPTOM),
        ("02:00:01 Loading the orders", CauseKind.SYMPTOM),
        ("step 2: upload...", CauseKind.SYMPTOM),
        ("Billing is down", CauseKind.REASON),
        ("Loading failed: bad header", CauseKind.REASON),
        ("Login incorrect", CauseKind.REASON),
    ],
)
async def test_a_last_line_that_only_announces_work_is_a_symptom(output, kind):
    found = await cause(output)
    assert found.kind is kind
    assert found.line in output
    assert cause_of(result_of(status_code=0, response=output), "PING") == found


MAKE_ERROR = "make: *** [Makefile:2: all] Error 1"
WARNING = "/srv/a.py:2: UserWarning: old"
REFUSED = "ConnectionRefusedError: [Errno 111] Connection refused"
LOGGED = f'Traceback (most recent call last):\n  File "a.py", line 1\n    f()\n{REFUSED}'


@pytest.mark.parametrize(
    ("output", "expected"),
    [
        (f"3 shops are late\n{MAKE_ERROR}", f"3 shops are late · {MAKE_ERROR}"),
        (f"Building\n{MAKE_ERROR}", MAKE_ERROR),
        (f"{WARNING}\nERROR: bad tables:\n  orders", "ERROR: bad tables: orders"),
        (f"{WARNING}\n{LOGGED}", REFUSED),
        (f"ERROR:root:cannot load\n{LOGGED}\nTemporary files removed", REFUSED),
        (f"ERROR:root:cannot load, retrying\n{LOGGED}\nGave up after 3 tries", REFUSED),
        (f"ERROR:root:cannot load, skipping\n{LOGGED}\nCleaning up", REFUSED),
        (f"could not use the cache\n{example('pytest-after-warning')}", "test_no_nulls · assert"),
    ],
)
async def test_the_failure_is_told_apart_from_the_lines_around_it(output, expected):
    assert (await cause(output)).line.startswith(expected)


def stack_of(*exceptions):
    frame = StackFrame(
        file="a.py",
        line=1,
        function="f",
        first_line=1,
        source=("  assert rows",),
        variables=(),
        calls=(),
    )
    return Stack(
        exceptions=tuple(
            StackException(type=name, message=message, frames=(frame,))
            for name, message in exceptions
        )
    )


@pytest.mark.parametrize(
    ("exceptions", "output", "expected"),
    [
        ([("Stale", "the feed is old")], "not found: cache", "Stale: the feed is old"),
        ([("AssertionError", "")], "", "AssertionError · assert rows"),
        ([("IndexError", "out of range")], "", "IndexError: out of range · assert rows"),
        ([("TypeError", "'NoneType' object")], "", "TypeError: 'NoneType' object · assert rows"),
        ([("RuntimeError", "job failed"), ("KeyError", "'day'")], "", "KeyError: 'day'"),
        ([("KeyError", "'day'")], f"KeyError: 'day'{LATER}ERROR: disk full", "ERROR: disk full"),
        ([("ValueError", "(2,100 characters)")], "ValueError: bad rows", "ValueError: bad rows"),
        ([("ExceptionGroup", "2 tasks")], example("task-group"), EXAMPLES["task-group"]),
    ],
)
async def test_a_recorded_exception_is_used_unless_the_log_has_more(exceptions, output, expected):
    assert (await cause(output, stack=stack_of(*exceptions))).line == expected


def test_a_killed_process_names_its_signal_and_memory():
    small, large = (
        cause_of(result_of(status_code=137, report=AttemptReport(peak_memory_bytes=size)), "RUN")
        for size in (900 << 20, 8 << 30)
    )
    assert large.line == "killed by SIGKILL at a peak memory of 8,192 MiB"
    assert small.masked == large.masked == "killed by SIGKILL"


@pytest.mark.parametrize(
    ("method", "fields", "kind"),
    [
        ("RUN", {}, CauseKind.SYMPTOM),
        ("PING", {"status_code": 0}, CauseKind.SYMPTOM),
        ("GET", {"status_code": 0, "outcome": AttemptOutcome.TIMEOUT}, CauseKind.SYMPTOM),
        ("GET", {"status_code": 200, "is_definite": True}, CauseKind.FALSE_CONDITION),
        ("RUN", {"status_code": 0, "reached": False}, CauseKind.REASON),
    ],
)
def test_the_kind_of_a_cause_does_not_depend_on_the_wording_of_the_error(method, fields, kind):
    assert cause_of(result_of(error="a reworded message", **fields), method).kind is kind


def test_the_state_keeps_the_single_line_of_a_result_without_a_log():
    result = result_of(error="exit status 1", response=example("assert-empty"))
    assert single_cause_line(result, "RUN") == "AssertionError"


async def test_a_success_gets_a_warning_for_a_new_error_line():
    usual, new = 'ERROR:  table "scratch" does not exist', "ERROR:  division by zero"
    assert (await checked(f"{usual}\n{new}\ndone", [usual], status=0)).report.warnings == (
        f"the run succeeded, but logged a new error: {new}",
    )
    assert (await checked(new, status=0)).report.warnings
    for harmless in (usual, "Done. PASS=4 ERROR=0", "WARNING error: will retry"):
        assert (await checked(harmless, [usual], status=0)).report.warnings == ()


def test_any_mixture_of_lines_gives_one_short_line_of_the_text():
    generator = random.Random(1)
    lines = [line for name in EXAMPLES for line in example(name).split("\n")]
    lines += ["", "E", ":", "  |", "{", "\t", "12:00:00", "x" * 3_000, "é\x1b[31m\r:"]
    for _ in range(300):
        chosen = generator.choices(lines, k=generator.randrange(12))
        if block := find_cause_in_text("\n".join(chosen)):
            assert 1 <= block.number <= len(chosen)
            assert 0 < len(block.text) <= EXAMINED_CHARS_MAX
            assert "\n" not in block.text


@pytest.mark.parametrize(
    "line",
    ["failed:", "1 error", " " * 900 + "|", "a.b" * 300, "1 " * 400, WARNING, "E   assert 0"],
)
def test_a_repetitive_text_takes_little_time(line):
    started = time.process_time()
    find_cause_in_text(f"{line}\n" * 20_000)
    assert time.process_time() - started < 5
