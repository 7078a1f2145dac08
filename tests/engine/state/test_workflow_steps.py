"""Tests for the rules that start, end, retry and resume the steps of a workflow run."""

import pytest

from engine.model.workflows.checkpoint import Checkpoint
from engine.model.workflows.workflow import StepStatus
from engine.state.messages.cluster import Barrier
from engine.state.messages.executions import (
    CancelExecution,
    ExecutionAdded,
    ExecutionEnded,
    LostAttempt,
    TriggerJob,
)
from engine.state.messages.jobs import DisableJob
from engine.state.messages.workers import EndLeases
from engine.state.messages.workflows import (
    AdvanceWorkflows,
    AnswerStep,
    FlowPrepared,
    InternalStepResult,
    Spread,
    StepSpread,
    StepStart,
)
from tests.engine.state.machine import (
    APPROVAL,
    HOUR,
    HTTP,
    MINUTE,
    NOW,
    ONCE,
    Machine,
    dispatch,
    job_step,
)
from tests.kit.jobs import SECOND

FAN = HTTP | {"each": "[1, 2, 3]", "parallel": 2}
RETRIED = {"retry_policy": {"max_attempts": 2, "initial_interval": "1s"}}


def reads(expression):
    return {"type": "transform", "config": {"output": "${{ " + expression + " }}"}}


def sub_workflow(name):
    return {"type": "sub_workflow", "config": {"workflow": name}}


def step(machine, run, node):
    return machine.view.flow(run).steps[node]


def sent(machine):
    return [name for name, _ in machine.sent]


def retry(machine):
    machine.finish()
    machine.now += MINUTE
    machine.finish()


def time_out(machine, run):
    machine.now = machine.runs[run].lease.until_us + 1
    machine.ok(EndLeases(attempts=(LostAttempt(run, machine.runs[run].attempt),)))


def test_a_deadlock_fails_only_the_step_that_is_part_of_it(machine):
    for name in ("x", "y", "z"):
        machine.save(f"semaphore/default/{name}")
        machine.add(name, semaphores=[name])
    machine.fire("z")
    machine.workflow({"needs_y": job_step("y")}, name="first", semaphores=["x"])
    machine.workflow(
        {"needs_x": job_step("x"), "unrelated": job_step("z")}, name="second", semaphores=["y"]
    )
    machine.begin("job_first", "exe_1")
    machine.begin("job_second", "exe_2")
    machine.ok(machine.due.plan(NOW, epoch=1, policies=None))
    machine.level = 3
    machine.lead(AdvanceWorkflows, deadlocked=("exe_2",))
    assert (machine.history(ExecutionEnded), machine.view.deadlock()) == ([], None)
    machine.level = 4
    machine.ok(Barrier())
    machine.advance()
    (failed,) = machine.history(ExecutionEnded)
    assert (failed.execution.part.node, failed.reason[:8]) == ("needs_x", "deadlock")
    assert machine.runs[machine.steps("unrelated")[0]].is_waiting_for_permits


def test_outdated_updates_of_a_workflow_are_ignored(machine):
    run = machine.launch({"load": HTTP, "fan": FAN})
    machine.report(machine.steps("fan")[0])
    for key in (run, "gone"):
        machine.lead(
            AdvanceWorkflows,
            spreads=(Spread(key, "load", [1]), Spread(key, "fan", [1])),
            settled=(InternalStepResult(key, "load", StepStatus.FAILED),),
            going=tuple(
                StepStart(key, node, item, f"job_flow.{node}")
                for node, item in (("load", -1), ("fan", -1), ("fan", 0))
            ),
            over=(key,),
        )
        assert machine.events() == []


def test_a_step_fails_if_its_job_was_deleted_after_it_was_planned(machine):
    machine.workflow({"call": job_step("gone")})
    run = machine.begin()
    machine.lead(AdvanceWorkflows, going=(StepStart(run, "call", 0, "job_gone"),))
    assert machine.events() == []
    machine.lead(AdvanceWorkflows, going=(StepStart(run, "call", -1, "job_gone"),))
    assert step(machine, run, "call").error == "there is no job job_gone"


@pytest.mark.parametrize("level", [3, 4])
def test_nested_steps_know_their_outermost_run_and_are_limited_in_depth(level, set_limit):
    set_limit("NESTED_WORKFLOWS", 1)
    machine = Machine(level)
    run = machine.launch({"again": sub_workflow("flow")}, concurrency="allow", **ONCE)
    assert "too deep" in machine.end(run).reason
    steps = [event.execution for event in machine.history(ExecutionAdded)[1:]]
    assert [(nested.root, nested.scheduled_us, nested.captures_output) for nested in steps] == [
        (run if level == 4 else "", NOW, False)
    ] * 2


@pytest.mark.parametrize(("level", "output"), [(3, "excerpt"), (4, "whole")])
def test_only_the_outputs_of_successful_steps_that_are_read_are_retained(level, output):
    machine = Machine(level)
    nodes = dict.fromkeys(("load", "bad", "unread"), HTTP) | {
        "use": reads("[steps.load.output, steps.bad.output]")
    }
    run = machine.launch(nodes, "load -> use", "bad -> use: complete")
    for node, outcome in (("load", "success"), ("bad", "failed"), ("unread", "success")):
        machine.report(
            *machine.steps(node),
            outcome,
            response="excerpt",
            output="whole",
            error="broke",
            retry_after_us=None,
        )
    assert [
        (step(machine, run, node).output, step(machine, run, node).error)
        for node in ("load", "bad", "unread")
    ] == [(output, ""), ("", "broke"), ("", "")]


@pytest.mark.parametrize(("level", "status"), [(3, "failed"), (4, "success")])
def test_an_output_beyond_the_limit_of_a_run_is_dropped(level, status, set_limit):
    set_limit("RUN_OUTPUTS", 4)
    machine = Machine(level)
    run = machine.launch(
        dict.fromkeys("abc", HTTP)
        | {"use": reads("[steps.a.output, steps.b.output, steps.c.output]")},
        "a -> use",
        "b -> use",
        "c -> use",
    )
    for node, response in (("a", "11"), ("b", "222"), ("c", "33")):
        machine.report(*machine.steps(node), response=response)
    assert [step(machine, run, node).output for node in "ac"] == ["11", "33"]
    assert step(machine, run, "b").status == status
    assert step(machine, run, "b").output != "222"


def test_a_step_can_compute_which_output_it_reads(machine):
    machine.launch(
        {"load": HTTP, "use": reads("steps[variables.name].output")},
        "load -> use",
        variables={"name": "load"},
    )
    machine.finish()
    assert machine.settled["use"].settled.output == '"ok"'


def test_a_skip_names_the_step_that_caused_it(machine):
    run = machine.launch(dict.fromkeys("abcd", HTTP), "a -> b", "b -> c", **ONCE)
    for node in "ad":
        machine.ok(CancelExecution(id=machine.steps(node)[0], reason="no"))
    assert step(machine, run, "c").error == "a was cancelled"
    machine.finish()
    assert machine.end(run).result.error == "a: no (1 more failed)"


@pytest.mark.parametrize(
    ("join", "outcome", "statuses"),
    [
        ("any_success", "success", ["ready", "ready"]),
        ("any_success", "cancelled", [None, "skipped"]),
        ("any_complete", "success", ["ready", "ready"]),
        ("all_complete", "success", [None, "ready"]),
    ],
)
def test_a_join_is_decided_as_early_as_possible(machine, join, outcome, statuses):
    run = machine.launch(
        {"a": HTTP, "b": HTTP, "join": HTTP | {"condition": join}}, "a -> join", "b -> join"
    )
    for node, status in zip("ab", statuses, strict=True):
        machine.report(*machine.steps(node), outcome)
        assert getattr(machine.view.flow(run).steps.get("join"), "status", None) == status


@pytest.mark.parametrize(("level", "namespace"), [(3, ""), (4, "default")])
def test_a_fan_out_is_ready_only_while_it_can_start_an_entry(level, namespace):
    machine = Machine(level)
    run = machine.launch({"fan": FAN})
    assert machine.history(StepSpread)[0].namespace == namespace
    for _ in range(2):
        progress = machine.view.flow(run)
        assert (progress.ready, progress.is_over, progress.steps["fan"].status) == (
            (),
            False,
            "running",
        )
        for entry in machine.steps("fan"):
            machine.report(entry)
        machine.advance()


@pytest.mark.parametrize(
    ("level", "ended", "status"), [(4, 1, "running"), (4, 2, "failed"), (3, 1, "failed")]
)
def test_a_failed_fan_out_waits_for_its_open_entries(level, ended, status):
    machine = Machine(level)
    run = machine.launch({"fan": FAN})
    machine.now += SECOND
    for entry in machine.steps("fan")[:ended]:
        machine.report(entry)
    machine.lead(
        AdvanceWorkflows, settled=(InternalStepResult(run, "fan", StepStatus.FAILED, error="why"),)
    )
    fan = step(machine, run, "fan")
    assert (fan.status, fan.error, fan.started_us, machine.view.flow(run).ready) == (
        status,
        "why",
        NOW,
        (),
    )


def test_only_a_waiting_approval_can_be_approved(machine):
    run = machine.launch(
        {"sleep": {"type": "delay", "config": {"duration": "1m"}}, "ask": APPROVAL}
    )
    machine.now += SECOND
    machine.ok(AnswerStep(run=run, node="ask", is_approved=True))
    assert step(machine, run, "ask").started_us == NOW
    assert [
        machine.refused(AnswerStep(run=run, node=node, is_approved=True)).code
        for node in ("sleep", "ask", "gone")
    ] == ["CONFLICT", "CONFLICT", "NOT_FOUND"]


def test_only_an_inline_step_is_skipped_for_lack_of_a_permit(machine):
    machine.save("semaphore/default/db")
    skips = {"semaphores": ["db"], "on_full": "skip"}
    machine.add(**skips)
    machine.launch(
        {
            "a": HTTP | skips,
            "b": HTTP | skips,
            "c": HTTP | {"semaphores": ["db"]},
            "d": job_step("a"),
        }
    )
    assert [(end.execution.part.node, end.status) for end in machine.history(ExecutionEnded)] == [
        ("b", "skipped")
    ]


def test_a_second_step_takes_a_free_permit_while_the_first_has_the_loan(machine):
    machine.save("semaphore/default/db", permits=2)
    machine.launch(dict.fromkeys("abc", HTTP | {"semaphores": ["db"]}), semaphores=["db"])
    assert [machine.runs[machine.steps(node)[0]].status for node in "abc"] == [
        "running",
        "running",
        "pending",
    ]


@pytest.mark.parametrize("level", [3, 4])
@pytest.mark.parametrize(("policy", "steps"), [("forbid", 0), ("replace", 1), ("allow", 1)])
def test_a_step_waits_for_another_run_only_if_its_job_forbids_overlap(level, policy, steps):
    machine = Machine(level)
    machine.add(concurrency=policy)
    machine.fire()
    machine.launch({"call": job_step("a")})
    assert len(machine.steps("call")) == steps


def test_a_run_starts_with_the_latest_version_and_keeps_it_for_its_retry(machine):
    machine.workflow({"old": HTTP}, name="a")
    run = machine.trigger()
    assert (machine.view.flow(run).is_over, machine.view.flow(run).scheduled_us) == (False, NOW)
    machine.edit(**dispatch("workflow", nodes={"bad": HTTP}), **RETRIED)
    machine.finish()
    machine.edit(**dispatch("workflow", nodes={"new": HTTP}), **RETRIED)
    retry(machine)
    assert sent(machine) == ["bad", "bad"]


@pytest.mark.parametrize(
    ("level", "repeated"), [(3, ["alert", "bad", "either"]), (4, ["alert", "bad"])]
)
def test_a_retry_repeats_the_failed_steps_and_those_that_reacted_to_them(level, repeated):
    machine = Machine(level)
    nodes = dict.fromkeys(("good", "bad", "alert"), HTTP) | {
        "either": HTTP | {"condition": "any_success"}
    }
    machine.launch(nodes, "bad -> alert: complete", "good -> either", "bad -> either", **RETRIED)
    machine.finish()
    machine.sent.clear()
    retry(machine)
    assert sorted(sent(machine)) == repeated


SAGA = {"book": HTTP, "undo": HTTP | {"compensates": "book"}}


@pytest.mark.parametrize(
    ("level", "is_scheduled", "enabled", "policy", "undoes"),
    [
        (4, True, True, ONCE, True),
        (4, True, True, RETRIED, False),
        (4, True, False, RETRIED, True),
        (4, False, False, RETRIED, False),
        (3, True, False, RETRIED, False),
    ],
)
def test_successful_steps_are_undone_only_if_no_retry_follows(
    level, is_scheduled, enabled, policy, undoes
):
    machine = Machine(level)
    machine.add(
        **dispatch("workflow", nodes=SAGA | {"bad": HTTP, "never": HTTP | {"compensates": "bad"}}),
        **policy,
    )
    (machine.fire if is_scheduled else machine.trigger)()
    if not enabled:
        machine.ok(DisableJob(id="job_a"))
    machine.finish()
    assert sent(machine)[2:] == (["undo"] if undoes else [])


def test_a_successful_run_undoes_nothing(machine):
    machine.launch(SAGA, **ONCE)
    machine.finish()
    assert sent(machine) == ["book"]


def test_a_timeout_is_retried_but_a_cancellation_undoes_the_run(machine):
    run = machine.launch(SAGA | {"ask": APPROVAL}, cleanup_timeout="1m", **RETRIED)
    machine.finish()
    time_out(machine, run)
    machine.finish()
    assert sent(machine) == ["book"]
    machine.now += 1
    machine.ok(CancelExecution(id=run))
    cleaning = machine.runs[run]
    assert (cleaning.attempt_started_us, cleaning.lease.until_us) == (
        machine.now,
        machine.now + MINUTE,
    )
    machine.finish()
    assert (sent(machine), machine.end(run).status) == (["book", "undo"], "cancelled")


def test_a_retry_after_a_timeout_can_succeed(machine):
    run = machine.launch({"load": HTTP}, cleanup_timeout="1m", **RETRIED)
    time_out(machine, run)
    retry(machine)
    assert machine.end(run).status == "success"


def test_a_cancellation_spares_finished_steps_and_cleanup_steps(machine):
    run = machine.launch(
        {"done": reads("1"), "bad": HTTP, "ask": APPROVAL, "work": HTTP},
        "done -> bad: complete",
        "done -> ask: complete",
        cleanup_timeout="1m",
    )
    machine.ok(CancelExecution(id=run, reason="no"))
    assert machine.view.flow(run).abort == ("cancelled", "no")
    assert [step(machine, run, node).status for node in ("done", "bad", "ask", "work")] == [
        "success",
        "running",
        "waiting",
        "cancelled",
    ]
    machine.ok(AnswerStep(run=run, node="ask", is_approved=True))
    machine.finish()
    assert machine.end(run).reason == "no; cleanup failed: bad: broke"
    machine.ok(CancelExecution(id=machine.trigger("flow", inputs={"x": 1})))
    assert not machine.runs


@pytest.mark.parametrize(
    ("level", "policy", "is_sent", "ending"),
    [
        (4, RETRIED, True, "may have had its effect"),
        (4, ONCE, True, "timeout of 1h"),
        (4, RETRIED, False, None),
        (3, RETRIED, True, None),
    ],
)
def test_a_timeout_during_an_at_most_once_step_rules_out_a_retry(level, policy, is_sent, ending):
    machine = Machine(level)
    machine.add(guarantee="at_most_once")
    run = machine.launch({"call": job_step("a")}, timeout="1h", **policy)
    if not is_sent:
        machine.put_off(*machine.steps("call"))
    time_out(machine, run)
    assert machine.end(run).reason.endswith(ending) if ending else [*machine.runs] == [run]


def test_a_definite_failure_of_an_at_most_once_step_is_retried(machine):
    machine.add("bad", guarantee="at_most_once")
    machine.launch({"call": job_step("bad")}, **RETRIED)
    retry(machine)
    assert sent(machine) == ["bad", "bad"]


@pytest.mark.parametrize("fields", [{}, {"each": "[1]"}])
def test_a_retry_continues_a_sub_workflow_after_its_finished_work(machine, fields):
    machine.workflow(
        {"good": HTTP, "fan": HTTP | {"each": "[1]"}, "bad": HTTP}, name="inner", **ONCE
    )
    machine.launch({"sub": sub_workflow("inner") | fields}, **RETRIED)
    retry(machine)
    assert sorted(sent(machine)) == ["bad", "bad", "fan", "good"]
    (prepared,) = machine.history(FlowPrepared)
    assert ([*prepared.checkpoint.steps], prepared.checkpoint.scheduled_us) == (["good"], NOW)


def test_a_resumed_run_reuses_the_outputs_and_the_time_of_the_original(machine):
    machine.workflow(
        {"fan": HTTP | {"each": "[1]"}, "use": reads("steps.fan.output"), "load": HTTP},
        "fan -> use",
    )
    run = machine.begin(
        checkpoint=Checkpoint(
            run="old", job_id="job_nightly", scheduled_us=HOUR, entries={"fan": {"#0": "7"}}
        )
    )
    machine.advance()
    assert machine.settled["use"].settled.output == "[7]"
    assert (
        machine.view.flow(run).scheduled_us
        == machine.runs[machine.steps("load")[0]].scheduled_us
        == HOUR
    )


def test_a_resumed_entry_reuses_only_a_checkpoint_of_the_same_workflow(machine):
    machine.workflow({"load": HTTP}, name="inner", concurrency="allow")
    machine.workflow({"sub": sub_workflow("inner") | {"each": "[1, 2, 3]"}})
    entries = {
        f"#{index}": Checkpoint(run=job, job_id=job, steps={"load": ""})
        for index, job in enumerate(("job_inner", "job_other"))
    }
    machine.run(checkpoint=Checkpoint(run="old", job_id="job_nightly", sub_runs={"sub": entries}))
    assert sent(machine) == ["load", "load"]


def test_a_recently_resumed_run_is_resumed_again_only_by_force(machine, monkeypatch):
    monkeypatch.setattr("engine.state.rules.resumes.RESUMED_MAX", 1)
    job = machine.workflow({"load": HTTP}, name="a", concurrency="allow")
    resume = {"replay_of": "old", "checkpoint": Checkpoint(run="old", job_id=job)}
    machine.trigger(**resume)
    assert machine.refused(TriggerJob(job_id=job, execution_id="e", **resume)).field == "force"
    machine.trigger(**resume, force=True)
    assert machine.view.flow(
        machine.start(machine.trigger(replay_of="old", kept={"load": ""}))
    ).is_over
    machine.trigger(checkpoint=Checkpoint(run="newer", job_id=job))
    assert [*machine.state.resumed] == ["newer"]


def test_a_deadlock_spares_the_running_entries_of_its_step(machine):
    machine.save("semaphore/default/x")
    machine.workflow(
        {"ask": APPROVAL, "call": job_step("second")}, "ask -> call", name="first", semaphores=["x"]
    )
    first = machine.begin("job_first")
    machine.add()
    machine.now += SECOND
    machine.launch(
        {"fan": job_step("a") | {"each": "[1, 2, 3]", "parallel": 2}},
        name="second",
        concurrency="forbid",
    )
    done, running = machine.steps("fan")
    machine.edit(semaphores=["x"])
    machine.report(done)
    machine.ok(AnswerStep(run=first, node="ask", is_approved=True))
    machine.advance()
    assert machine.history(ExecutionEnded)[-1].reason.startswith("deadlock")
    assert machine.steps("fan") == [running]


def test_no_step_starts_while_its_run_waits_for_a_retry(machine):
    machine.workflow({"load": HTTP}, **RETRIED)
    run = machine.begin()
    planned = machine.due.plan(NOW, epoch=1, policies=None)
    time_out(machine, run)
    assert machine.ok(planned) == []


def test_a_broadcast_that_succeeds_on_all_workers_has_no_error(machine):
    machine.join()
    run = machine.launch(
        {
            "all": {
                "type": "command",
                "config": {"run": "true", "labels": {"host": "db"}},
                "every_worker": True,
            }
        }
    )
    machine.report(*machine.claim())
    assert (step(machine, run, "all").status, step(machine, run, "all").error) == ("success", "")


def test_a_step_that_awaits_any_end_runs_after_a_skip_that_a_failure_caused(machine):
    machine.launch(
        {"bad": HTTP, "skipped": HTTP, "last": HTTP | {"condition": "all_complete"}},
        "bad -> skipped",
        "skipped -> last",
        **ONCE,
    )
    machine.finish()
    assert sent(machine) == ["bad", "last"]


def test_an_approved_step_does_not_time_out_later(machine):
    run = machine.launch({"ask": APPROVAL | {"config": {"timeout": "1m"}}, "load": HTTP})
    machine.ok(AnswerStep(run=run, node="ask", is_approved=True))
    assert machine.view.flow(run).waits == {}


def test_an_attempt_of_a_workflow_ends_once(machine):
    run = machine.launch({"bad": HTTP}, **RETRIED)
    machine.finish()
    machine.lead(AdvanceWorkflows, over=(run,))
    assert machine.runs[run].attempt == 2


def test_a_run_with_a_step_in_doubt_is_undone_instead_of_retried(machine):
    machine.add(guarantee="at_most_once")
    machine.launch(SAGA | {"call": job_step("a")}, **RETRIED)
    machine.report(*machine.steps("call"), "timeout")
    machine.finish()
    assert sent(machine) == ["book", "undo"]


def test_level_3_neither_lends_permits_nor_cleans_up():
    machine = Machine(3)
    machine.save("semaphore/default/db")
    machine.add(semaphores=["db"])
    run = machine.launch({"call": job_step("a")}, semaphores=["db"], cleanup_timeout="1m")
    assert machine.view.has_queued_runs
    machine.ok(CancelExecution(id=run))
    assert not machine.runs
