from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest
from msgspec.structs import replace as changed

from app.features.search import jobs
from app.features.search.embeddings import NO_MODEL, EmbeddingStore, EmbeddingUnavailable
from app.features.search.finder import INDEXING_NOTE
from engine.guard.access import Access, Grant
from engine.guard.namespace_set import NamespaceSet
from tests.kit.questions import Asked, questions


@pytest.fixture(scope="module")
def cluster() -> Asked:
    return Asked()


def test_words_alone_answer_most_questions_that_were_written_before(cluster: Asked) -> None:
    hits = sum(bool(right & {*cluster.names(question)}) for question, right in questions())
    assert len(questions()) >= 100
    assert hits >= 85


def test_filters_leave_only_what_they_ask_for(cluster: Asked) -> None:
    found = cluster.results("failing nightly backups of orders")
    assert found[0].title == "pg-dump-orders"
    assert {one.title for one in cluster.results("paused jobs of team sre", 50)} == {
        "terraform-drift"
    }
    assert {one.kind for one in cluster.results("template slack")} == {"template"}


def test_words_that_say_nothing_find_nothing(cluster: Asked) -> None:
    assert cluster.results("no such thing") == []
    assert {one.kind for one in cluster.results("", 50)} <= {"page", "action"}


def test_what_is_called_like_a_filter_is_found_by_its_name(cluster: Asked) -> None:
    assert "failed-logins" in cluster.names("failed logins")


def test_what_somebody_may_not_see_is_neither_found_nor_known() -> None:
    cluster = Asked()
    grant = Grant(("job:read", "execution:read"), NamespaceSet(frozenset({"hr"})))
    cluster.seen = replace(cluster.seen, access=Access([grant]))
    for question in ("jobs", "failing jobs", "orders", "payroll", "jobs in shop"):
        found = cluster.results(question, 50)
        jobs = [one for one in found if one.kind == "job"]
        assert all(one.detail.startswith("hr ·") for one in jobs), question
    answer = cluster.finder.find("anything in shop", cluster.seen, 5)
    assert answer.asked.filters == ()


def test_changes_of_jobs_are_followed() -> None:
    cluster = Asked()
    view = cluster.seen.view
    (job,) = [job for job in view.jobs() if job.name == "payroll"]
    renamed = changed(job, spec=changed(job.spec, name="zebra-feeding"))
    view._state.jobs[job.id] = renamed
    view.changed(jobs=True, resources=False)
    assert "payroll" not in cluster.names("payroll")
    assert "zebra-feeding" in cluster.names("zebra")
    del view._state.jobs[job.id]
    view.changed(jobs=True, resources=False)
    assert "zebra-feeding" not in cluster.names("zebra")


def test_of_many_jobs_some_answer_at_once_and_the_others_soon(monkeypatch) -> None:
    monkeypatch.setattr(jobs, "INDEX_BATCH_SIZE", 40)
    cluster = Asked()
    first = cluster.finder.find("payroll", cluster.seen, 5)
    assert first.note == INDEXING_NOTE
    cluster.finder.jobs.read()
    again = cluster.finder.find("payroll", cluster.seen, 5)
    assert (again.results[0].title, again.note) == ("payroll", NO_MODEL)


def test_many_edits_leave_what_is_there(monkeypatch) -> None:
    monkeypatch.setattr(jobs, "STALE_ROWS_MAX", 10)
    cluster = Asked(EmbeddingStore(lambda _text: np.array([1, 0], np.float32)))
    view = cluster.seen.view
    for version in range(5):
        for job in view.jobs():
            spec = changed(job.spec, description=f"zebra{version}")
            view._state.jobs[job.id] = changed(job, spec=spec)
        view.changed(jobs=True, resources=False)
        cluster.finder.refresh()
    with cluster.finder.jobs.table() as table:
        assert len(table.jobs) <= 3 * len(view.jobs())
    texts = cluster.finder._meanings.waiting(10_000).values()
    assert {text.partition("zebra")[2][:1] for text in texts} == {"", "4"}


def test_a_node_without_a_model_says_so(cluster: Asked) -> None:
    assert cluster.finder.find("orders", cluster.seen, 5).note == NO_MODEL


def test_what_means_the_same_is_found_without_a_common_word() -> None:
    def mean(text: str) -> np.ndarray:
        return np.array([1, 0] if "payroll" in text or text == "wages" else [0, 1], np.float32)

    meanings = EmbeddingStore(mean)
    cluster = Asked(meanings)
    assert "payroll" not in cluster.names("wages")
    while texts := meanings.waiting(100):
        meanings.learn(texts, np.array([mean(text) for text in texts.values()]))
    assert next(cluster.names("wages")) == "payroll"


def test_what_was_learned_is_kept_and_a_damaged_file_says_nothing(tmp_path) -> None:
    def ask(_text: str) -> np.ndarray:
        return np.array([1, 0], np.float32)

    first, again = EmbeddingStore(ask), EmbeddingStore(ask)
    number = first.number("a text")
    first.learn(first.waiting(1), np.array([[1, 0]], np.float32))
    file = tmp_path / "meanings.npz"
    first.write(file)
    again.read(file)
    assert again.number("a text") == number
    assert again.waiting(1) == {}
    likeness, _ = again.similarities("x")
    assert likeness is not None
    assert likeness[number] == 1
    file.write_bytes(file.read_bytes()[:100])
    other = EmbeddingStore(ask)
    other.read(file)
    other.number("a text")
    assert len(other.waiting(1)) == 1


def test_while_a_model_is_busy_words_answer_and_the_reason_is_said() -> None:
    def ask(_text: str) -> np.ndarray:
        raise EmbeddingUnavailable("the model is busy")

    cluster = Asked(EmbeddingStore(ask))
    answer = cluster.finder.find("payroll", cluster.seen, 5)
    assert (answer.results[0].title, "busy" in answer.note) == ("payroll", True)


def test_what_nobody_has_any_more_makes_room_for_others() -> None:
    meanings = EmbeddingStore(lambda _text: np.array([1, 0], np.float32))
    first, second = meanings.number("one"), meanings.number("two")
    assert meanings.number("one") == first
    waited = meanings.waiting(2)
    meanings.release(first)
    assert meanings.number("one") == first
    meanings.release(first)
    meanings.release(first)
    assert meanings.number("three") == first
    meanings.learn(waited, np.array([[1, 0], [1, 0]], np.float32))
    assert meanings.waiting(2) == {first: "three"}
    likeness, _ = meanings.similarities("x")
    assert likeness is not None
    assert (likeness[first], likeness[second]) == (0, 1)


def test_a_job_that_comes_while_a_question_is_asked_does_no_harm() -> None:
    cluster = Asked()

    def ask(_text: str) -> np.ndarray:
        cluster.finder.refresh()
        return np.array([1, 0], np.float32)

    meanings = EmbeddingStore(ask)
    cluster = Asked(meanings)
    meanings.number("x")
    meanings.learn(meanings.waiting(1), np.array([[1, 0]], np.float32))
    assert "payroll" in cluster.names("payroll")


def test_how_words_are_weighed_says_nothing_of_what_is_not_seen() -> None:
    grant = Grant(("job:read", "execution:read"), NamespaceSet(frozenset({"hr"})))
    scores = []
    for hidden in ("payroll-of-others", "something"):
        cluster = Asked()
        cluster.seen = replace(cluster.seen, access=Access([grant]))
        view = cluster.seen.view
        for job in [job for job in view.jobs() if job.namespace == "shop"]:
            spec = changed(job.spec, name=f"{hidden}-{job.name}")
            view._state.jobs[job.id] = changed(job, spec=spec)
        view.changed(jobs=True, resources=False)
        scores.append([one.score for one in cluster.results("payroll chart")])
    assert scores[0] == scores[1]
