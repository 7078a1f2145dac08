"""The search queries in `tests/data/search`, and a cluster state with their jobs."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from threading import RLock
from types import SimpleNamespace
from typing import TYPE_CHECKING, cast

from app.features.search.embeddings import EmbeddingStore
from app.features.search.finder import Finder
from app.features.search.results import SearchResult, SearchScope
from engine.guard.access import FULL_ACCESS
from engine.model.jobs.health import LastRun
from engine.model.jobs.job import Job, JobSpec, Webhook
from engine.model.runs.execution import Status
from engine.state.state import State
from engine.state.view import View

if TYPE_CHECKING:
    from engine.history.queries.history import Queries

FOLDER = Path(__file__).parents[1] / "data/search"
STAGING = 7
"""Every seventh job has a copy in the namespace `staging`."""


def lines(name: str) -> list[list[str]]:
    text = (FOLDER / name).read_text(encoding="utf-8")
    return [line.split("\t") for line in text.splitlines() if not line.startswith("#")]


def questions() -> list[tuple[str, set[str]]]:
    return [(question, set(right.split())) for question, right in lines("questions.tsv")]


def state() -> State:
    built = State()
    rows = lines("jobs.tsv")
    copies = [["staging", *row[1:5], "ok", *row[6:]] for row in rows[::STAGING]]
    for number, row in enumerate([*rows, *copies]):
        namespace, name, schedule, url, tags, condition, *description = row
        spec = JobSpec(
            name=name,
            namespace=namespace,
            description="".join(description),
            schedule=schedule,
            webhook=Webhook(url=url),
            tags=dict(tag.split("=") for tag in tags.split(",")),
        )
        job = Job(
            id=f"job_{number}",
            spec=spec,
            enabled=condition != "paused",
            version=1,
            generation=1,
            created_at=0,
            updated_at=0,
            updated_by="",
        )
        built.jobs[job.id] = job
        failures = int(condition == "failing")
        built.last_runs[job.id] = LastRun(
            0, Status.FAILED if failures else Status.SUCCESS, failures
        )
    return built


class SearchBench:
    """A search over the sample jobs or a given state, with an empty history."""

    def __init__(self, meanings: EmbeddingStore | None = None, known: State | None = None):
        view = View(known or state(), RLock())
        queries = SimpleNamespace(executions=lambda **_: ([], None, 0))
        self.finder = Finder(view, meanings or EmbeddingStore())
        self.seen = SearchScope(view, cast("Queries", queries), FULL_ACCESS, view.now_us)

    def results(self, question: str, limit: int = 5) -> list[SearchResult]:
        return self.finder.find(question, self.seen, limit).results

    def names(self, question: str) -> Iterator[str]:
        """Yield the top five results, named as in the file of expected results."""
        for result in self.results(question):
            if result.kind == "template":
                yield f"template:{result.params['ref'].partition('/')[2]}"
            else:
                yield f"doc:{result.params['topic']}" if result.kind == "manual" else result.title
