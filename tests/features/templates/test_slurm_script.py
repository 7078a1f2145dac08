"""The Slurm template's script, with fake clients for what a small real cluster cannot show."""

import subprocess

import pytest

from app.features.templates.marketplace import built_in
from tests.kit.projects import write_files

JOB = "JobId=7 JobName=chronos-exe_1-1 JobState={} Reason=None ExitCode={}"
FORGOTTEN = "echo 'slurm_load_jobs error: Invalid job id specified'; exit 1"


class Attempts:
    """Attempts of one run. Each client program is a line of shell code."""

    def __init__(self, folder):
        self.folder, self.variables, self.output = folder, {}, ""
        self.programs = {"sbatch": "echo 7", "squeue": ":", "scancel": ":", "sacct": "exit 1"}

    def run(self, **programs):
        scripts = {
            f"bin/{name}": f"#!/bin/sh\necho {name} >>calls\n{code}\n"
            for name, code in (self.programs | programs).items()
        }
        write_files(self.folder, scripts)
        (template,) = (e.newest for e in built_in() if e.newest.name == "slurm-batch-job")
        variables = {
            "PATH": f"{self.folder}/bin:/usr/bin:/bin",
            "SHARED_DIRECTORY": str(self.folder),
            "CHRONOS_EXECUTION_ID": "exe_1",
            "JOB_COMMAND": "exit 3",
            "JOB_OPTIONS": "",
            "SLURM_CONF": "",
        }
        done = subprocess.run(
            ["bash", "-c", template.job["dispatch"]["command"]["run"]],
            env=variables | self.variables,
            cwd=self.folder,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
            timeout=60,
        )
        self.output = done.stdout
        return done.returncode, done.stdout.splitlines()[-1]

    @property
    def submissions(self):
        return (self.folder / "calls").read_text().split().count("sbatch")


@pytest.fixture
def attempts(tmp_path):
    return Attempts(tmp_path)


def shown(state, exit_code="0:0"):
    return f"echo {JOB.format(state, exit_code)}"


@pytest.mark.parametrize(
    ("state", "exit_code", "text"),
    [("OUT_OF_MEMORY", "0:125", "OUT_OF_MEMORY"), ("FAILED", "0:9", "FAILED, by signal 9")],
)
def test_the_final_state_is_the_last_line(attempts, state, exit_code, text):
    assert attempts.run(scontrol=shown(state, exit_code)) == (
        1,
        f"SlurmError: job 7 ended as {text}",
    )


def test_a_job_whose_submission_got_no_response_is_found_by_its_name(attempts):
    status, _ = attempts.run(
        sbatch="touch accepted; echo 'Socket timed out' >&2; exit 1",
        squeue="[ ! -e accepted ] || echo 7",
        scontrol=shown("COMPLETED"),
    )
    assert (status, attempts.submissions) == (0, 1)


def test_a_success_whose_report_was_lost_is_not_repeated(attempts):
    first = attempts.run(scontrol=shown("COMPLETED"))
    assert attempts.run(scontrol=FORGOTTEN) == first == (0, "Slurm job 7 ended as COMPLETED")
    assert attempts.submissions == 1


def test_accounting_has_the_state_of_a_job_that_the_controller_has_forgotten(attempts):
    result = attempts.run(scontrol=FORGOTTEN, sacct="echo 'CANCELLED by 0|0:0'")
    assert result == (1, "SlurmError: job 7 ended as CANCELLED")


def test_without_accounting_such_a_job_has_left_its_exit_code(attempts):
    result = attempts.run(scontrol=FORGOTTEN, sbatch='for last; do :; done; bash "$last"; echo 7')
    assert result == (3, "Slurm job 7 ended with exit code 3")


def test_a_job_with_an_unknown_result_is_never_submitted_again(attempts):
    other_job = shown("COMPLETED").replace("chronos-exe_1-1", "reused-id")
    for scontrol in (FORGOTTEN, other_job):
        status, line = attempts.run(scontrol=scontrol)
        assert (status, line.endswith("its result is unknown")) == (1, True)
    assert attempts.submissions == 1


def test_an_attempt_after_an_edit_follows_the_job_in_its_old_folder_and_warns(attempts):
    attempts.run(scontrol=shown("COMPLETED"))
    output = attempts.folder / "chronos-runs/exe_1/1/output"
    output.write_text("the old job's output\n")
    attempts.variables = {"SHARED_DIRECTORY": str(attempts.folder / "new"), "JOB_COMMAND": "true"}
    status, _ = attempts.run(squeue="echo 7", scontrol=f"echo '   StdOut={output}'")
    assert (status, attempts.submissions) == (0, 1)
    assert "the old job's output" in attempts.output
    assert "those of the earlier version" in attempts.output


def test_an_option_that_hides_the_runs_variables_is_refused(attempts):
    attempts.variables = {"JOB_OPTIONS": "--export=NONE"}
    assert "begin its list with ALL" in attempts.run(scontrol=":")[1]
