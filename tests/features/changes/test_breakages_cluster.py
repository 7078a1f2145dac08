"""Evaluates "What changed since it last worked?" on breakages that are planted on a real node."""

import csv
import io
import json
import shutil
import zipfile
from contextlib import contextmanager, nullcontext
from functools import cache
from typing import NamedTuple

import pytest

from tests.features.changes.breakages import (
    NEW_WORKER,
    OLD_WORKER,
    TUNING,
    Breakage,
    edited,
    feed_of,
)
from tests.features.changes.held_out_breakages import HELD_OUT
from tests.kit.command_jobs import ended
from tests.kit.features.files import day
from tests.kit.projects import Project, nodes_with_commands, package_index, write_files
from tests.kit.workers import WorkerProcess

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

HALVES = {"tuning": TUNING, "held_out": HELD_OUT}
GOOD_DAYS = 5


class Outcome(NamedTuple):
    case: Breakage
    successes: list[dict]
    failure: dict


def publish(index, release):
    """Add a wheel with real code to the package index."""
    stem = f"{release.name.replace('-', '_')}-{release.version}"
    metadata = f"Metadata-Version: 2.1\nName: {release.name}\nVersion: {release.version}\n"
    if release.requires:
        metadata += f"Requires-Dist: {release.requires}\n"
    files = {
        f"{release.module or release.name}.py": release.source,
        f"{stem}.dist-info/METADATA": metadata,
        f"{stem}.dist-info/WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any",
        f"{stem}.dist-info/RECORD": "",
    }
    (index.folder / release.name).mkdir(exist_ok=True)
    with zipfile.ZipFile(index.folder / release.name / f"{stem}-py3-none-any.whl", "w") as wheel:
        for member, text in files.items():
            wheel.writestr(zipfile.ZipInfo(member), text)


class Scenario:
    """Plays one case. The job has a neutral name, which gives no hint of the breakage."""

    def __init__(self, case, name, folder, node, index):
        self.case, self.name, self.node, self.index = case, name, node, index
        self.root = folder / name
        self.root.mkdir()
        self.project = Project(self.root / "project", node)

    def play(self):
        case = self.case
        write_files(self.root / "machine", case.machine_files)
        self.deploy(case.project, case.releases)
        with self.worker(OLD_WORKER) if case.replaces_worker else nullcontext():
            successes = [self.run(ago) for ago in range(GOOD_DAYS + 1, 1, -1)]
        for run in successes:
            assert run["status"] == "success", (case.name, self.output(run))

        # Both workers are on this machine, so the old one's files are deleted with it.
        shutil.rmtree(self.root / "machine", ignore_errors=True)
        self.deploy(edited(case.project, *case.edits), case.new_releases)
        with self.worker(NEW_WORKER) if case.replaces_worker else nullcontext():
            failure = self.run(1, case.feed_edits, case.inputs)
        assert failure["status"] == "failed", case.name
        assert case.error in self.output(failure), (case.name, self.output(failure))
        return Outcome(case, successes, failure)

    @contextmanager
    def worker(self, name):
        worker = WorkerProcess(self.root.parent, name, self.node, pool="etl").start()
        try:
            yield
        finally:
            worker.stop()

    def deploy(self, files, releases):
        for release in releases:
            publish(self.index, release)
        labels = json.dumps({"pool": "etl"} if self.case.replaces_worker else {})
        for file, template in files.items():
            text = template.replace("<name>", self.name).replace("<root>", str(self.root))
            self.project.write({file: text.replace("<labels>", labels)})
        document = "flow.py" if "flow.py" in files else "jobs.yaml"
        self.project.ctl("apply", "-f", self.project.folder / document)

    def run(self, ago, feed_edits=(), inputs=None):
        """Deliver the feed of a day, run that day's work, and return the last job's run."""
        date = day(ago)
        feed = feed_of(f"{self.name} {ago}", date)
        for edit in feed_edits:
            edit(feed)
        for file, rows in feed.items():
            csv.writer(text := io.StringIO()).writerows(rows)
            write_files(self.root / "feed" / date, {file: text.getvalue()})

        if self.case.daily_inputs and not inputs:
            inputs = self.case.daily_inputs(date)
        if inputs:
            path = f"/api/v1/jobs/default/{self.name}/trigger"
            return ended(self.node, self.node.request("POST", path, json={"inputs": inputs})["id"])
        if "extract.py" in self.case.project:
            self.project.repair(f"{self.name}-extract", "--date", date)
        self.project.try_ctl("job", "run", self.name, "--date", date, "--wait", "2m")
        return self.project.latest(self.name)

    def output(self, run):
        """Return the end of a run's output, which for a pipeline is that of its last step."""
        if "flow.py" in self.case.project:
            run = self.project.latest(f"{self.name}.summarize")
        return f"{run['error']}\n{run['response']}"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with nodes_with_commands(tmp_path_factory.mktemp("node"), 1) as nodes:
        yield nodes.leader()


@pytest.fixture(scope="module")
def outcomes_of(node, tmp_path_factory):
    """Provide a function that plays the cases of a half, once."""
    folder = tmp_path_factory.mktemp("team")

    @cache
    def outcomes_of(half):
        first = 1 if half == "tuning" else len(TUNING) + 1
        return [
            Scenario(case, f"sales-{number}", folder, node, index).play()
            for number, case in enumerate(HALVES[half], first)
        ]

    with pytest.MonkeyPatch.context() as patch, package_index(folder / "index", patch) as index:
        yield outcomes_of


def changes_of(node, run):
    return node.request("GET", f"/api/v1/executions/{run['id']}/changes")


def is_true_change(case, change):
    return change["aspect"] == case.aspect and case.word in change["text"]


@pytest.mark.parametrize("half", HALVES)
def test_each_case_succeeds_and_then_fails_as_planned(outcomes_of, half):
    """This checks the cases themselves, and does not request their changes."""
    assert len(outcomes_of(half)) == 10


@pytest.mark.parametrize("half", HALVES)
def test_the_true_change_comes_first_in_nine_of_ten(node, outcomes_of, half):
    misses = []
    for case, _, failure in outcomes_of(half):
        response = changes_of(node, failure)
        is_hit = any(is_true_change(case, change) for change in response["changes"][:1])
        print(f"{'hit' if is_hit else 'MISS'} {case.name}: expected {case.aspect}, {case.word}")  # noqa: T201
        print(json.dumps(response, indent=2))  # noqa: T201
        if not is_hit:
            misses.append(case.name)
    assert len(misses) <= 1, misses


def test_ordinary_daily_variation_is_no_change(node, outcomes_of):
    """The 20 runs are the last two successes of each case of the tuning half."""
    responses = {
        f"{case.name}, day {number}": changes_of(node, successes[number - 1])
        for case, successes, _ in outcomes_of("tuning")
        for number in (GOOD_DAYS - 1, GOOD_DAYS)
    }
    assert len(responses) == 20
    noisy = {name: response for name, response in responses.items() if response["changes"]}
    assert not noisy, json.dumps(noisy, indent=2)
