"""Tests for model cards in the replicated state: versions, limits and training requests."""

from __future__ import annotations

from dataclasses import replace

from engine.core import limits
from engine.model.model_card import CARD_BYTES_MAX
from engine.state.messages.jobs import DeleteJob
from engine.state.messages.models import ModelsTrained, RecordModels, TrainModels
from engine.state.rules.models import MODELS_MAX, VERSIONS_MAX
from engine.state.snapshot import decode_state, encode_state
from tests.kit.engine.executions import CARD
from tests.kit.jobs import Log, new_job


def log() -> Log:
    return Log().with_jobs(new_job())


def test_each_training_adds_a_version_and_only_the_latest_keeps_weights() -> None:
    machine = log()
    for number in range(1, VERSIONS_MAX + 3):
        assert machine.ok(RecordModels(models=(replace(CARD, id=f"mdl_{number}"),))) == 1
    versions = machine.state.models[CARD.key]
    assert [card.version for card in versions] == [5, 4, 3]
    assert versions[0].numbers == CARD.numbers
    assert [card.numbers for card in versions[1:]] == [{}, {}]
    assert versions[1].metrics == CARD.metrics


def test_orphaned_or_oversized_card_is_ignored_and_a_cluster_card_is_stored() -> None:
    machine = log()
    large = replace(CARD, numbers={"weights": [0.125] * (CARD_BYTES_MAX // 5)})
    assert machine.ok(RecordModels(models=(large, replace(CARD, job_id="job_none")))) == 0
    assert machine.ok(RecordModels(models=(replace(CARD, job_id=""), CARD))) == 2


def test_model_limit_blocks_new_models_but_not_updates() -> None:
    machine = log()
    machine.state.models = {f"job_{number}/fails": [CARD] for number in range(MODELS_MAX)}
    assert machine.ok(RecordModels(models=(CARD,))) == 0
    machine.state.models[CARD.key] = machine.state.models.pop("job_0/fails")
    assert machine.ok(RecordModels(models=(replace(CARD, id="mdl_2"),))) == 1


def test_training_request_stays_pending_until_it_is_completed() -> None:
    machine = log()
    machine.now = 7
    assert machine.ok(TrainModels(job_id="job_backup")) == 7
    machine.now = 9
    machine.ok(TrainModels(job_id="job_backup"))
    machine.ok(TrainModels())
    assert machine.state.trainings == {"job_backup": 7, "": 9}
    machine.ok(RecordModels(models=(CARD,)))
    assert len(machine.state.trainings) == 2
    machine.ok(RecordModels(models=(), answers=("job_backup", "")))
    assert machine.state.trainings == {}


def test_training_of_an_unknown_job_or_over_the_limit_is_rejected() -> None:
    machine = log()
    assert machine.refused(TrainModels(job_id="job_none")).code == "NOT_FOUND"
    machine.state.trainings = {f"job_{number}": 1 for number in range(limits.TRAININGS.maximum)}
    assert machine.refused(TrainModels(job_id="job_backup")).code == "CONFLICT"


def test_models_and_training_requests_are_deleted_with_their_job() -> None:
    machine = log()
    machine.ok(RecordModels(models=(CARD, replace(CARD, job_id=""))))
    machine.ok(TrainModels(job_id="job_backup"))
    machine.ok(DeleteJob(id="job_backup"))
    assert list(machine.state.models) == ["/fails"]
    assert machine.state.trainings == {}


def test_empty_update_emits_no_event_and_models_survive_a_snapshot() -> None:
    machine = log()
    machine.ok(RecordModels(models=()))
    assert machine.committed[-1].events == ()
    machine.ok(RecordModels(models=(CARD,)))
    assert isinstance(machine.committed[-1].events[0], ModelsTrained)
    machine.ok(TrainModels())
    restored = decode_state(encode_state(machine.state))
    assert (restored.models, restored.trainings) == (machine.state.models, machine.state.trainings)
