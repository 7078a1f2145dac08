"""An upgrade repairs the stored Slurm scripts that delete what a job writes beside its code."""

from pathlib import Path

from app.features.templates.marketplace import LIBRARIES
from app.node.health import upgrade_alarms
from engine.state.messages.cluster import Barrier
from tests.engine.state.machine import Machine, dispatch

RELEASED = (Path(__file__).parents[2] / "data" / "slurm-script-0.2.0.sh").read_text()
REPAIRED = (LIBRARIES / "slurm-1.sh").read_text()


def upgrade(fields):
    machine = Machine(7)
    machine.add(**fields)
    machine.level = 8
    machine.do(Barrier())
    return machine.state.jobs["job_a"], [*upgrade_alarms(machine.view)]


def command(script):
    return dispatch("command", run=f"#!/bin/bash\nmodule load slurm\n{script}")


def workflow(script):
    step = {"type": "script", "config": {"run": f"#!/bin/bash\n{script}"}}
    return dispatch("workflow", nodes={"train": step})


def test_a_stored_job_gets_the_script_that_its_template_renders_now():
    job, alarms = upgrade(command(RELEASED))
    assert "return_changes" in job.spec.target.options["run"]
    assert (job, alarms) == upgrade(command(REPAIRED))
    assert (job.version, alarms) == (1, [])


def test_a_step_is_repaired_too():
    job, alarms = upgrade(workflow(RELEASED))
    assert "return_changes" in job.spec.steps["train"].target.options["run"]
    assert (job, alarms) == upgrade(workflow(REPAIRED))


def test_a_script_that_was_edited_in_those_lines_stays_and_raises_an_alarm():
    edited = command(RELEASED.replace('cp -R "$original"', 'cp -RL "$original"'))
    job, (alarm,) = upgrade(edited)
    assert job.spec.target.options["run"] == edited["dispatch"]["command"]["run"]
    assert alarm.subject == "default/a"
    assert "Slurm script" in alarm.message
