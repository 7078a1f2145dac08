"""Tests that injected failures get their own incident, separate from real ones."""

import pytest

from engine.model.runs.execution import Status, Trigger
from engine.model.workflows.workflow_document import as_job
from engine.scheduler.steps_due import DueWorkflowRuns
from engine.state.entry import Entry
from engine.state.machine import apply
from engine.state.messages.executions import Begin, StartExecutions, TriggerJob
from engine.state.messages.jobs import CreateJobs, NewJob
from engine.state.snapshot import decode_state, encode_state
from tests.kit.faults import EXPERIMENT, report
from tests.kit.features.notifier import HOUR, OPENED, RESOLVED, STEP, NotifierScenario, settle, tick
from tests.kit.jobs import DAY, SECOND, new_job, spec


class ExperimentScenario(NotifierScenario):
    def do(self, command):
        self.heard.on_committed(self.log.do(command))

    def start(self, name):
        self.log.now += SECOND
        key = f"exe_{self.log.index}"
        self.do(TriggerJob(job_id=f"job_{name}", execution_id=key, trigger=Trigger.EVENT))
        return key

    def begin(self, key):
        run = self.view.execution(key)
        self.do(StartExecutions(epoch=self.view.epoch, begins=(Begin(key, run.attempt),)))

    def answer(self, key, what):
        self.begin(key)
        self.do(report(self.view, self.view.execution(key), what, self.log.now))

    def attempts(self, name, *attempts):
        key = self.start(name)
        for outcome in attempts:
            self.answer(key, outcome)

    def workflow(self, *edges, **fields):
        document = {"name": "flow", "nodes": {"a": STEP, "b": STEP}, "edges": [*edges]} | fields
        workflow = spec(**{"webhook": None} | as_job({"kind": "workflow"} | document))
        self.do(
            CreateJobs(jobs=(NewJob(id="job_flow", spec=workflow, enabled=True, next_us=None),))
        )

    def steps(self, **outcomes):
        self.begin(self.start("flow"))
        while True:
            due = DueWorkflowRuns(self.view)
            due.rebuild()
            command = due.plan(self.log.now, epoch=self.view.epoch, policies=None)
            if command is None:
                return
            self.do(command)
            for run in self.view.open_executions():
                outcome = outcomes.get(run.part.node, 200) if run.part else None
                while outcome and self.view.execution(run.id):
                    self.answer(run.id, outcome)
                    outcome = None if outcome == "hangs" else outcome

    @property
    def open(self):
        jobs = {}
        for incident in self.view.incidents():
            if incident.is_open:
                jobs[incident.kind] = sorted([*jobs.get(incident.kind, ()), *incident.jobs])
        return jobs


def test_the_jobs_of_an_experiment_share_an_incident_until_they_recover():
    story = ExperimentScenario("a", "b")
    for name in "ab":
        story.attempts(name, "fails")
    assert settle(story) == OPENED
    assert story.open == {"experiment": ["job_a", "job_b"]}
    assert story.incident.title == f"Experiment {EXPERIMENT}: injected failures"
    for name in "ab":
        story.attempts(name, 200)
    assert settle(story) == RESOLVED


@pytest.mark.parametrize("order", [(500, "fails"), ("fails", 500)])
@pytest.mark.parametrize("is_one_round", [True, False])
def test_a_real_failure_has_its_own_incident(order, is_one_round):
    story = ExperimentScenario("a")
    for outcome in order:
        story.attempts("a", outcome)
        if not is_one_round:
            assert settle(story) == OPENED
    settle(story)
    assert story.open == {"experiment": ["job_a"], "failed": ["job_a"]}
    (real,) = (incident for incident in story.view.incidents() if incident.kind == "failed")
    assert real.cause.startswith("HTTP 500")
    assert story.view.last_run("job_a").failures == 1
    state = story.log.state
    assert decode_state(encode_state(state)).last_runs == state.last_runs


@pytest.mark.parametrize(
    ("attempts", "kinds"),
    [
        (("fails", "fails"), ["experiment"]),
        (("fails", 500), ["failed"]),
        ((500, "fails"), ["failed"]),
        (("fails", "slow"), []),
    ],
)
def test_a_run_is_blamed_on_the_experiment_only_if_it_failed_every_attempt(attempts, kinds):
    story = ExperimentScenario("a", retry_policy={"max_attempts": 2})
    story.attempts("a", *attempts)
    settle(story)
    assert list(story.open) == kinds


def test_rules_route_and_mute_experiments():
    story = ExperimentScenario("a", "b")
    story.define("channel", "lab")
    story.define("rule", "default", on=["failed"], channels=["ops"])
    story.attempts("a", "fails")
    assert settle(story) == []
    story.define("rule", "drills", on=["experiment"], channels=["lab"])
    assert settle(story) == [("lab", "opened")]
    story.attempts("b", 500)
    assert settle(story) == OPENED


def test_runs_that_hang_and_are_replaced_belong_to_the_experiment():
    story = ExperimentScenario("a", concurrency="replace")
    story.define("rule", "slow", on=["long"], longer_than="1m")
    for _ in range(4):
        tick(story, "a")
        story.answer(story.view.open_executions()[0].id, "hangs")
    story.round(HOUR)
    settle(story)
    assert story.open == {"experiment": ["job_a"]}


def test_skips_caused_by_an_injected_failure_belong_to_the_experiment():
    story = ExperimentScenario("a")
    waits = {"dependencies": {"depends_on": ["a"]}}
    story.log.with_jobs(*(new_job(name, next_us=30 * DAY, **waits) for name in "bc"))
    for name in "ab":
        tick(story, name, DAY)
    first, waiting = story.view.open_executions()
    story.answer(first.id, "fails")
    story.begin(waiting.id)
    tick(story, "c", DAY)
    settle(story)
    assert story.open == {"experiment": ["job_a", "job_b", "job_c"]}


@pytest.mark.parametrize(
    ("second", "expected"),
    [
        (200, {"experiment": ["job_flow", "job_flow.a"]}),
        (500, {"experiment": ["job_flow.a"], "failed": ["job_flow", "job_flow.b"]}),
    ],
)
def test_a_workflow_is_blamed_on_the_experiment_only_without_a_real_failure(second, expected):
    story = ExperimentScenario()
    story.workflow()
    story.steps(a="fails", b=second)
    settle(story)
    assert story.open == expected


def test_a_workflow_that_is_replaced_while_its_step_hangs_belongs_to_the_experiment():
    story = ExperimentScenario()
    story.workflow(concurrency="replace")
    story.steps(a="hangs")
    story.start("flow")
    settle(story)
    assert story.open == {"experiment": ["job_flow", "job_flow.a"]}


def test_a_handled_injected_failure_does_not_resolve_the_real_incident_of_the_step():
    story = ExperimentScenario()
    story.workflow("a -> b: failure", nodes={"a": STEP, "b": STEP | {"recovers": True}})
    story.steps(a=500)
    assert settle(story) == OPENED
    story.steps(a="fails")
    assert story.view.last_run("job_flow").status is Status.SUCCESS
    assert settle(story) == OPENED
    assert story.open == {"failed": ["job_flow.a"], "experiment": ["job_flow.a"]}


def test_nothing_is_labelled_while_older_nodes_are_in_the_cluster():
    story = ExperimentScenario("a")
    key, log = story.start("a"), story.log
    story.begin(key)
    command = report(story.view, story.view.execution(key), "fails", log.now)
    entry = Entry(at=log.now, actor="n1", request_id="", command=command, level=3)
    attempt, end = apply(log.state, log.index + 1, entry).events
    assert not attempt.result.injected
    assert end.execution.injection is None
