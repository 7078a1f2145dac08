"""Search: how many questions are answered, and how long it takes among many jobs."""

from __future__ import annotations

import asyncio
import math
import random
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from threading import Thread

import numpy as np
from msgspec.structs import replace

from app.features.search.embedder import Embedder
from app.features.search.embeddings import EmbeddingStore
from app.features.search.words import query_words, score
from engine.state.state import State
from tests.bench.table import Row
from tests.kit.questions import Asked, questions, state

MODEL = "Xenova/all-MiniLM-L6-v2"
PATIENCE_S = 300
TRIES = 5
"""The shortest counts: others use the machine, too."""


def search(jobs: int) -> Iterator[Row]:
    """Questions that were written first, about few jobs; then the same about many."""
    all_words, words = Asked(), Asked()
    count = len(questions())
    yield Row(
        f"{count} questions, right within five: all words must be there",
        _found(_all_words(all_words)),
    )
    yield Row("by words, weighed", _found(lambda question: {*words.names(question)}))
    with tempfile.TemporaryDirectory() as folder:
        embedder = Embedder(MODEL, Path(folder))
        few = Asked(embedder.meanings)
        embedder.refresh = few.finder.refresh
        Thread(target=asyncio.run, args=(embedder.run(),), daemon=True).start()
        _wait(embedder.ready.is_set)
        yield Row(f"and by meaning, {MODEL}", _found(lambda question: {*few.names(question)}))
        unremembered = EmbeddingStore(embedder.ask)
        for name, meanings in (("words", EmbeddingStore()), ("words and meaning", unremembered)):
            yield Row(
                f"{jobs:,} jobs, by {name}: processor time of a question, p50 / p95",
                _times(jobs, meanings),
            )


def _all_words(cluster: Asked) -> Callable[[str], set[str]]:
    """The first five jobs that have every word of a question, in whatever form."""
    known = cluster.seen.view.jobs()

    def names(question: str) -> set[str]:
        words = query_words(question)
        values = [(score(words, one.name, _more(one.spec)), one.name) for one in known]
        return {name for value, name in sorted(values, reverse=True)[:5] if value}

    return names


def _more(spec: object) -> str:
    tags = " ".join(f"{key}:{value}" for key, value in spec.tags.items())
    return f"{spec.namespace} {tags} {spec.description}"


def _found(names: Callable[[str], set[str]]) -> str:
    hits = [bool(right & names(question)) for question, right in questions()]
    return f"{sum(hits) / len(hits):.0%}"


def _wait(is_so: Callable[[], bool]) -> None:
    end = time.monotonic() + PATIENCE_S
    while not is_so():
        assert time.monotonic() < end
        time.sleep(0.1)


def _times(jobs: int, meanings: EmbeddingStore) -> str:
    cluster = Asked(meanings, _many(jobs))
    cluster.finder.refresh()
    drawn = np.random.default_rng(1)
    while waiting := meanings.waiting(10_000):  # what they say does not matter for the time
        vectors = drawn.standard_normal((len(waiting), meanings.width), np.float32)
        meanings.learn(waiting, vectors / np.linalg.norm(vectors, axis=1, keepdims=True))
    took = [min(_time(cluster, question) for _ in range(TRIES)) for question, _ in questions()]
    half, most = np.percentile(took, [50, 95]) * 1000
    return f"{half:.0f} / {most:.0f} ms"


def _time(cluster: Asked, question: str) -> float:
    """Of the processor; endless where the model was late, and words answered alone."""
    began = time.process_time()
    answer = cluster.finder.find(question, cluster.seen, 20)
    used = time.process_time() - began
    return math.inf if "busy" in answer.note else used


def _many(jobs: int) -> State:
    """The same jobs again and again, by other names, in other namespaces and at other minutes."""
    few, found, drawn = state(), State(), random.Random(1)
    originals = list(few.jobs.values())
    words = sorted({word for job in originals for word in job.name.split("-")})
    for number in range(jobs):
        job = originals[number % len(originals)]
        spec = replace(
            job.spec,
            name=f"{job.name}-{drawn.choice(words)}-{number:06}",
            namespace=f"{job.namespace}-{number % 40}",
            description=f"{job.spec.description} {drawn.choice(words)}",
            schedule=f"{drawn.randrange(60)} {job.spec.schedule.partition(' ')[2]}",
        )
        identity = f"job_{number}"
        found.jobs[identity] = replace(job, id=identity, spec=spec)
        found.last_runs[identity] = few.last_runs[job.id]
    return found
