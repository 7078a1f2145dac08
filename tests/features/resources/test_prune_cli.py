"""Tests for `chronosctl apply --prune`."""

from engine.model.repository_sync import SyncedResource
from engine.state.messages.repositories import NoteSync

JOB = "{name: %s, schedule: '@daily', url: 'http://127.0.0.1:9/'}"
REPOSITORY = "{kind: repository, name: jobs, url: 'https://git.test/jobs.git', enabled: false}"


def test_pruning_leaves_the_jobs_that_git_manages(run, served_api_node):
    for document in (REPOSITORY, JOB % "synced", JOB % "old"):
        applied = run("apply", "-f", "-", stdin=document)
        assert applied.exit_code == 0, applied.output
    store, synced = served_api_node.store, {"job/default/synced": SyncedResource(1, "digest")}
    store.apply(NoteSync(epoch=store.view.epoch, repository="jobs", commit="1", kept=synced))

    pruned = run("apply", "-f", "-", "--prune", "--yes", stdin=JOB % "new")
    assert pruned.exit_code == 0, pruned.output
    assert {job.name for job in store.view.jobs()} == {"new", "synced"}


def test_pruning_leaves_a_job_that_the_documents_rename(run, served_api_node):
    run("apply", "-f", "-", stdin=JOB % "old")
    (before,) = served_api_node.store.view.jobs()
    pruned = run("apply", "-f", "-", "--prune", stdin=JOB % "new, renamed_from: old")
    assert pruned.exit_code == 0, pruned.output
    assert [(job.id, job.name) for job in served_api_node.store.view.jobs()] == [(before.id, "new")]
