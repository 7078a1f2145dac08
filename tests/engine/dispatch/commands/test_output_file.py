"""The values, warnings, CPU time and memory that a command reports."""

import os
import random
import signal
import sys

import pytest
from msgspec import structs

from engine.core import limits
from engine.dispatch.commands.output_file import with_output_file
from engine.model.runs.report import NO_REPORT
from tests.kit.commands import ALL, WatchedLog, order, run, run_line, run_sandboxed
from tests.kit.programs import require_root

REPORTS = (
    'printf "rows=12\\ntable=a b\\nwarning=late\\n" >> "$CHRONOS_OUTPUT"; echo $CHRONOS_OUTPUT'
)


@pytest.mark.parametrize(
    "run_in", [run_line, pytest.param(run_sandboxed, marks=pytest.mark.external)]
)
async def test_values_are_reported_even_if_the_command_fails(run_in):
    ran = await run_in(f"{REPORTS}; exit 3")
    assert ran.report.outputs == {"rows": "12", "table": "a b"}
    assert (ran.report.metrics, ran.report.warnings) == ({"rows": 12}, ("late",))
    assert not os.path.exists(ran.output.strip())  # noqa: ASYNC240  # a quick check


@pytest.mark.external
async def test_another_user_can_report_values():
    require_root()
    assert (await run_line(REPORTS, user="nobody")).report.metrics == {"rows": 12}


async def test_a_replaced_file_is_not_followed(tmp_path):
    (tmp_path / "other").write_text("rows=1")
    ran = await run_line(f'ln -sf {tmp_path}/other "$CHRONOS_OUTPUT"')
    assert (ran.report.outputs, "was replaced" in ran.report.lost_outputs) == ({}, True)


async def test_secrets_are_kept_out_of_values_and_warnings():
    how = {"env": {"KEY": "${secret:key}"}, "secrets": {"default/key": "8812345678"}}
    ran = await run_line('printf "key=$KEY\\n$KEY" >> "$CHRONOS_OUTPUT"', **how)
    assert (ran.report.outputs, ran.report.metrics) == ({"key": "***"}, {})
    assert "line 2 of CHRONOS_OUTPUT ('***')" in ran.report.lost_outputs


async def test_peak_memory_and_cpu_time_are_measured():
    ran = await run_line(f"{sys.executable} -c 'b\"x\" * (200 << 20)'; true")
    assert 200 << 20 < ran.memory_bytes < 300 << 20
    assert ran.cpu_us > 0


async def test_a_command_inherits_no_ignored_signal():
    before = signal.signal(signal.SIGQUIT, signal.SIG_IGN)
    try:
        # Bash ignores this signal itself.
        ran = await run_line("ulimit -c 0; kill -QUIT $$; echo survived", shell="/bin/sh")
    finally:
        signal.signal(signal.SIGQUIT, before)
    assert ran.signal == signal.SIGQUIT


@pytest.mark.parametrize(
    ("line", "reason"),
    [
        ("rows=NaN", "not finite"),
        ("rows=1e999", "not finite"),
        ("rows=1,200", "without commas"),
        ("rows=1200 orders.csv", "text after its number"),
        ("size=4.0K", "text after its number"),
        ('rows="1200"', "in quotes"),
        ("rows=", "it is empty; check the command"),
        ("loss=nan", "not finite; check the calculation"),
        ("rows=None", "missing value; check the command"),
        ("rows=NA", "missing value"),
        ("auc=np.float64(0.91)", "float()"),
        ("loss=tensor(0.3120, grad_fn=<MseLossBackward0>)", "float()"),
        ("sum=Decimal('12.50')", "float()"),
        ("rows=(1200,)", "row[0]"),
        ("rows=[(Decimal('12'),)]", "row[0]"),
        ("rows=[1] 1200", "cat()"),
        ("sum=$1,200.50", "currency"),
    ],
)
def test_a_bad_line_is_named_and_spares_the_others(line, reason):
    report = NO_REPORT.with_output_file(f"a=1\n{line}\nb=2\n")
    (warning,) = report.warnings
    assert ("line 2" in warning, line in warning, reason in warning) == (True, True, True)
    assert report.metrics == {"a": 1, "b": 2}


@pytest.mark.parametrize(
    ("line", "reason"),
    [("rows 12", "not name=value"), ("my rows=1", "a name has"), ("cpu_ms=1", "measures")],
)
def test_a_line_that_cannot_be_stored_makes_the_outputs_incomplete(line, reason):
    report = NO_REPORT.with_output_file(f"a=1\n{line}\nb=2\n")
    assert all(part in report.lost_outputs for part in ("line 2", line, reason))
    assert (report.metrics, report.warnings) == ({"a": 1, "b": 2}, ())


@pytest.mark.parametrize("text", ["varchar(255)", "[1200]", "(1, 2)", "$HOME", "none", "1.2.3"])
def test_a_text_that_only_contains_digits_gets_no_warning(text):
    assert NO_REPORT.with_output_file(f"value={text}").warnings == ()


def test_the_warning_that_the_state_adds_for_a_ping_keeps_its_released_wording():
    assert NO_REPORT.with_metrics([("rows", "1e999")]).warnings == (
        "the metric 'rows' is no metric, because its number is not finite",
    )


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_file_from_windows_gives_the_same_values(encoding):
    report = with_output_file(NO_REPORT, "rows=3\r\ncity=Köln\r\n".encode(encoding), ())
    assert (report.outputs, report.warnings) == ({"rows": "3", "city": "Köln"}, ())


def test_values_beyond_the_limits_are_lost():
    report = NO_REPORT.with_output_file("".join(f"m{n}=1\n" for n in range(200)))
    assert len(report.metrics) == limits.REPORTED_VALUES.maximum
    assert "line 101 " in report.lost_outputs
    counted = NO_REPORT.with_output_file("".join(f"last_id={n}\n" for n in range(10_000)))
    assert (counted.outputs, "64 KiB" in counted.lost_outputs) == ({}, True)


def test_a_hash_that_looks_like_a_huge_number_stays_an_output():
    report = NO_REPORT.with_output_file("commit=81e4027")
    assert (report.outputs, report.metrics, report.warnings) == ({"commit": "81e4027"}, {}, ())


@pytest.mark.parametrize("seed", range(50))
def test_no_line_is_lost_silently(seed):
    rng = random.Random(seed)
    line = b"x" + bytes(rng.choices(b"a1=.,e- \x00\xff", k=rng.randint(0, 12)))
    report = with_output_file(NO_REPORT, line, ())
    assert report.outputs or report.lost_outputs
    assert report.metrics.keys() <= report.outputs.keys()


async def test_merged_streams_keep_the_order_of_the_output():
    merged = structs.replace(order("echo a; echo b >&2; echo c"), merges_streams=True)
    assert (await run(merged, ALL, WatchedLog())).output == "a\nb\nc\n"


@pytest.mark.parametrize(("env", "output"), [({}, "loaded\n"), ({"PYTHONUNBUFFERED": ""}, "")])
async def test_python_loses_no_line_when_it_is_killed_unless_the_job_buffers(env, output):
    script = "import os; print('loaded'); os.kill(os.getpid(), 9)"
    assert (await run_line(f'exec {sys.executable} -c "{script}"', env=env)).output == output


def test_a_text_can_begin_with_digits_or_be_marked():
    lines = ["day=2027-01-02", "commit=7e91fab", "version=1.2.3", "id:text=1234567", "p@10=0.5"]
    report = NO_REPORT.with_output_file("\n".join(lines))
    assert (report.metrics, report.warnings) == ({"p@10": 0.5}, ())
    assert report.outputs["id"] == "1234567"
