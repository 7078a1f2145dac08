"""Tests for the status that the leader records for backups, experiments and repositories."""

import pytest

from engine.model.backup_progress import BackupProgress
from engine.model.repository_sync import RepositorySyncState, SyncedResource
from engine.model.trial import Trial
from engine.state.messages.backups import AskBackup, NoteBackup
from engine.state.messages.experiments import AskTrial, NoteTrial
from engine.state.messages.repositories import AskSync, NoteSync
from tests.engine.state.machine import NOW


def test_backup_progress_keeps_the_request_and_ends_with_its_backup(machine):
    machine.save("backup//b")
    machine.ok(AskBackup(backup="b"))
    machine.lead(NoteBackup, backup="b", archived=BackupProgress(rows=3))
    assert machine.view.backup_progress("b") == BackupProgress(rows=3, asked_us=NOW)
    machine.delete("backup//b")
    machine.lead(NoteBackup, backup="b", archived=BackupProgress(rows=4))
    assert machine.view.backup_progress("b") == BackupProgress()
    assert machine.refused(AskBackup(backup="b")).code == "NOT_FOUND"


def test_a_trial_keeps_the_requests_and_ends_with_its_experiment(machine):
    machine.save("experiment/default/e", fault="fails")
    machine.ok(AskTrial(experiment="default/e"))
    machine.now += 1
    machine.ok(AskTrial(halts=True))
    machine.lead(NoteTrial, experiment="default/e", trial=Trial(begun_us=5))
    assert machine.view.trial("default/e") == Trial(begun_us=5, asked_us=NOW, halted_us=NOW + 1)
    machine.delete("experiment/default/e")
    machine.lead(NoteTrial, experiment="default/e", trial=Trial(begun_us=6))
    assert machine.view.trial("default/e") == Trial()
    assert machine.refused(AskTrial(experiment="default/e")).code == "NOT_FOUND"


def sync(machine, commit, **fields):
    machine.lead(NoteSync, repository="r", commit=commit, **fields)
    return machine.view.sync_state("r")


def test_a_sync_tracks_the_documents_of_a_repository(machine):
    machine.save("repository//r")
    sync(machine, "c1", kept=dict.fromkeys("ab", SyncedResource(1, "x")), ignored={"f": "why"})
    status = sync(machine, "c2", gone=("a",))
    assert ([*status.things], status.ignored) == (["b"], {"f": "why"})
    machine.delete("repository//r")
    assert sync(machine, "c3") == RepositorySyncState()
    assert machine.refused(AskSync(repository="r")).code == "NOT_FOUND"


@pytest.mark.parametrize("obstacle", [{"fault": "invalid"}, {"removing": ("a",)}])
def test_an_incomplete_sync_keeps_the_last_complete_commit(machine, obstacle):
    machine.save("repository//r")
    sync(machine, "c1")
    machine.now += 1
    status = sync(machine, "c2", **obstacle)
    assert (status.commit, status.synced_us, status.tried) == ("c1", NOW, "c2")


def test_only_the_latest_commit_can_be_approved(machine):
    machine.save("repository//r")
    sync(machine, "c2", removing=("a",))
    assert machine.refused(AskSync(repository="r", agreed="c1")).field == "commit"
    machine.ok(AskSync(repository="r", agreed="c2"))
    machine.ok(AskSync(repository="r"))
    assert machine.view.sync_state("r").agreed == "c2"
