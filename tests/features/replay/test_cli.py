from __future__ import annotations

import json
from pathlib import Path

import pytest

from analytics.replay.breakpoints import parse_breakpoint
from analytics.replay.export import session_document
from analytics.replay.recording import recording_of
from analytics.replay.session import Session
from app.features.replay.stepper import Stepper
from engine.model.runs.execution import AttemptOutcome
from tests.kit.api_node import ApiNode
from tests.kit.fixtures.cli import Run
from tests.kit.recordings import SECRET, attempt, execution, retried, step

JOB = 'name: beat\nschedule: "@yearly"\nwebhook: {url: "http://127.0.0.1:9/x"}\n'
ONCE = "retry_policy: {max_attempts: 1}\n"


def finished_run(
    run: Run, api_node: ApiNode, outcome: AttemptOutcome = AttemptOutcome.SUCCESS
) -> str:
    run("job", "apply", "-f", "-", stdin=JOB + ONCE)
    result = run("job", "run", "default/beat", "-o", "json")
    identity = str(json.loads(result.stdout)["id"])
    api_node.begin(identity)
    api_node.finish(identity, outcome)
    return identity


def exported(tmp_path: Path, **changes: object) -> str:
    path = tmp_path / "session.json"
    document = session_document(Session(recording_of(retried()))) | changes
    path.write_text(json.dumps(document), encoding="utf-8")
    return str(path)


def step_through(*lines: str, stops: tuple[str, ...] = ()) -> list[str]:
    output: list[str] = []
    session = Session(recording_of(retried()), 0, tuple(map(parse_breakpoint, stops)))
    Stepper(session, output.append).run(lines, prompt=False)
    return output


def positions(output: list[str]) -> list[str]:
    return [line.split()[1] for line in output if line.startswith("step ")]


def test_an_execution_is_stepped_through_by_commands(run: Run, served_api_node: ApiNode) -> None:
    identity = finished_run(run, served_api_node)
    result = run(
        "run", "replay", "step", identity, "-b", "request", "-w", "detail.url", stdin="c\nc\nq\n"
    )
    assert result.exit_code == 0, result.output
    assert f"beat {identity}: success, 2 steps" in result.stdout
    assert "stops at: request" in result.stdout
    assert 'detail.url = "http://x"' in result.stdout
    assert positions(result.stdout.splitlines()) == ["0/2", "1/2", "2/2"]


def test_each_key_moves_the_cursor() -> None:
    assert positions(step_through("n", "", "b", "g 9", "r", "c", "q", "n")) == [
        *("0/11", "1/11", "2/11", "1/11", "9/11", "0/11", "11/11"),
    ]


def test_play_advances_until_a_breakpoint_or_the_end() -> None:
    waited: list[float] = []
    output: list[str] = []
    stops = (parse_breakpoint("error"),)
    stepper = Stepper(Session(recording_of(retried()), 0, stops), output.append, waited.append)
    stepper.run(["p 10", "p", "g 9", "play 4", "p", "p fast", "p 0"], prompt=False)
    assert positions(output) == [
        *("0/11", "1/11", "2/11", "3/11", "4/11", "5/11", "9/11", "10/11", "11/11"),
    ]
    assert waited == [0.1] * 3 + [0.25]
    assert sum(line.endswith("  running") for line in output) == 4
    assert "this is the end" in output
    assert "'fast' is not a valid speed; give steps per second, from 1 to 1000" in output
    assert "'0' is not a valid speed; give steps per second, from 1 to 1000" in output


def test_ctrl_c_pauses_playback_without_exiting() -> None:
    output: list[str] = []

    def interrupted(_: float) -> None:
        raise KeyboardInterrupt

    Stepper(Session(recording_of(retried())), output.append, interrupted).run(
        ["p", "n"], prompt=False
    )
    assert "paused" in output
    assert positions(output) == ["0/11", "1/11", "2/11"]


def test_moving_past_either_end_prints_a_notice() -> None:
    assert "this is before the first step" in step_through("b")
    assert "this is the end" in step_through("c", "n")


def test_breakpoints_and_watches_can_be_added_interactively() -> None:
    output = step_through("break error", "w state.failures", "c", "c", "break step.knd", "w 1 +")
    assert positions(output) == ["0/11", "4/11", "5/11"]
    assert "  state.failures = 1" in output
    assert "  changed: status - → 503, response - → 4" in output
    assert any("step has no 'knd'" in line for line in output)
    assert any("at character 4" in line for line in output)


def test_the_state_list_and_help_commands_print_output() -> None:
    output = "\n".join(step_through("g 4", "s", "l", "help", "dance"))
    assert '"failures": 0' in output
    assert ">  4     1        response" in output
    assert "continue to the next breakpoint" in output
    assert "'dance' is not a command" in output


def test_list_shows_nearby_steps_unless_all_are_requested() -> None:
    output: list[str] = []
    steps = [step("retry", n) for n in range(500)]
    session = Session(recording_of(execution(attempt(1, *steps))), 250)
    Stepper(session, output.append).run(["l"], prompt=False)
    assert "40 of 500 steps; l all lists every step" in output
    assert len(output) < 60
    Stepper(session, output.append).run(["l all"], prompt=False)
    assert len(output) > 540


def test_terminal_control_characters_are_not_printed() -> None:
    output: list[str] = []
    recording = recording_of(retried(job_name="\x1b[2Jx\x9b"))
    Stepper(Session(recording), output.append).run(["s"], prompt=False)
    assert not any(ord(sign) in (0x1B, 0x9B) for line in output for sign in line)


@pytest.mark.slow
def test_two_executions_are_compared(run: Run, served_api_node: ApiNode) -> None:
    first, second = finished_run(run, served_api_node), finished_run(run, served_api_node)
    same = run("run", "replay", "compare", first, second)
    assert same.exit_code == 0, same.output
    assert "both runs match" in same.stdout
    worse = run(
        "run", "replay", "compare", first, finished_run(run, served_api_node, AttemptOutcome.FAILED)
    )
    assert worse.exit_code == 1
    assert "first difference: attempt 1, outcome" in worse.stdout
    assert json.loads(run("run", "replay", "compare", first, second, "-o", "json").stdout)["rows"]


def test_an_export_is_written_and_stepped_through_without_a_node(
    run: Run, served_api_node: ApiNode, tmp_path: Path
) -> None:
    identity = finished_run(run, served_api_node)
    page, file = tmp_path / "run.html", tmp_path / "run.json"
    assert (
        run(
            "run", "replay", "export", identity, "--format", "html", "--output", str(page)
        ).exit_code
        == 0
    )
    assert identity in page.read_text(encoding="utf-8")
    result = run("run", "replay", "export", identity, "--format", "json", "-b", "complete")
    file.write_text(result.stdout, encoding="utf-8")
    walk = run("--url", "http://127.0.0.1:9", "run", "replay", "import", str(file), stdin="c\n")
    assert walk.exit_code == 0, walk.output
    assert "stops at: complete" in walk.stdout


def test_a_session_on_standard_input_is_printed_in_full(run: Run, tmp_path: Path) -> None:
    result = run("run", "replay", "import", "-", stdin=Path(exported(tmp_path)).read_text())
    assert result.exit_code == 0
    assert "step 11/11" in result.stdout
    assert SECRET not in result.stdout


def test_an_invalid_import_is_rejected_with_the_error_location(run: Run, tmp_path: Path) -> None:
    file = exported(tmp_path, cursor=-1, breakpoints=["step.knd"])
    result = run("run", "replay", "import", file)
    assert result.exit_code == 2
    assert "breakpoints[0]: at character 6" in result.output
    assert "cursor" in result.output
    assert run("run", "replay", "import", str(tmp_path / "none.json")).exit_code == 2
    assert run("run", "replay", "import", "-", stdin="{").exit_code == 2
    assert run("run", "replay", "import", exported(tmp_path), "-b", "1 <").exit_code == 2


def test_an_unknown_run_fails(run: Run) -> None:
    assert run("run", "replay", "step", "exe_none", stdin="").exit_code == 1
    assert run("run", "replay", "export", "exe_none", "--format", "json").exit_code == 1
