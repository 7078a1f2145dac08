"""Tests for anomalies in the replicated state: deduplication, triage and expiry."""

from __future__ import annotations

from dataclasses import replace

from engine.model.finding import Feedback, FindingState, Recurrence
from engine.state.messages.findings import ChangeFinding, GiveFeedback, RecordFindings
from engine.state.messages.jobs import DeleteJob
from engine.state.rules.findings import ANOMALY_RETENTION_US
from engine.state.snapshot import decode_state, encode_state
from tests.engine.history.events import make_finding
from tests.kit.jobs import Log, new_job

FINDING = replace(make_finding(), job_id="job_backup")


def log() -> Log:
    return Log().with_jobs(new_job())


def test_duplicate_anomaly_is_merged_and_new_evidence_replaces_old() -> None:
    machine = log()
    assert machine.ok(RecordFindings(findings=(FINDING,))) == 1
    assert machine.ok(RecordFindings(findings=(FINDING,))) == 0
    assert machine.ok(RecordFindings(findings=(replace(FINDING, runs=5),))) == 1
    assert machine.state.findings[FINDING.id].runs == 5


def test_growing_anomaly_is_reported_only_when_it_has_doubled() -> None:
    machine = log()
    machine.ok(RecordFindings(findings=(FINDING,)))
    reported = [
        machine.ok(RecordFindings(findings=(replace(FINDING, runs=runs),))) for runs in range(2, 9)
    ]
    assert reported == [0, 0, 1, 0, 0, 0, 1]


def test_triage_decision_survives_new_evidence() -> None:
    machine = log()
    machine.ok(RecordFindings(findings=(FINDING,)))
    machine.ok(ChangeFinding(id=FINDING.id, state=FindingState.MUTED, note="known"))
    machine.ok(RecordFindings(findings=(replace(FINDING, runs=9),)))
    anomaly = machine.state.findings[FINDING.id]
    assert (anomaly.state, anomaly.by, anomaly.note, anomaly.runs) == ("muted", "alice", "known", 9)


def test_overlapping_anomaly_with_a_later_start_is_merged() -> None:
    machine = log()
    long = replace(FINDING, first_us=1000, last_us=5000, runs=9)
    machine.ok(RecordFindings(findings=(long,)))
    machine.ok(ChangeFinding(id=FINDING.id, state=FindingState.ACKNOWLEDGED, note="seen"))
    later = replace(long, id="fin_later", first_us=3000, last_us=9000, runs=5, score=90.0)
    other_detector = replace(later, id="fin_other", detector="level_shift")
    after = replace(later, id="fin_after", first_us=9001, last_us=9900)
    assert machine.ok(RecordFindings(findings=(later, other_detector, after))) == 3
    assert machine.state.findings.keys() == {FINDING.id, "fin_other", "fin_after"}
    anomaly = machine.state.findings[FINDING.id]
    assert (anomaly.first_us, anomaly.last_us, anomaly.runs) == (1000, 9000, 9)
    assert (anomaly.state, anomaly.note, anomaly.score) == (FindingState.ACKNOWLEDGED, "seen", 90.0)


def test_resolved_anomaly_is_not_reported_again() -> None:
    machine = log()
    machine.ok(RecordFindings(findings=(FINDING,)))
    machine.ok(ChangeFinding(id=FINDING.id, state=FindingState.RESOLVED))
    assert machine.ok(RecordFindings(findings=(replace(FINDING, runs=9),))) == 0


def test_ended_anomaly_is_resolved_even_if_muted() -> None:
    machine = log()
    machine.ok(RecordFindings(findings=(FINDING,)))
    machine.ok(ChangeFinding(id=FINDING.id, state=FindingState.MUTED))
    over = replace(FINDING, state=FindingState.RESOLVED, by="analyst", note="usual again")
    machine.ok(RecordFindings(findings=(over,)))
    assert machine.state.findings[FINDING.id].by == "analyst"


def test_anomaly_of_an_unknown_job_is_ignored_and_of_a_deleted_job_removed() -> None:
    machine = log()
    assert machine.ok(RecordFindings(findings=(replace(FINDING, job_id="job_none"),))) == 0
    machine.ok(RecordFindings(findings=(FINDING,)))
    machine.ok(DeleteJob(id="job_backup"))
    assert machine.state.findings == {}


IMPORTED = replace(FINDING, job_id="job_elsewhere", job_name="etl", namespace="default")


def test_anomaly_of_an_imported_job_can_be_recorded_and_triaged() -> None:
    machine = log()
    assert machine.ok(RecordFindings(findings=(IMPORTED,))) == 1
    machine.ok(ChangeFinding(id=IMPORTED.id, state=FindingState.MUTED, note="known"))
    anomaly = machine.state.findings[IMPORTED.id]
    assert (anomaly.job_name, anomaly.state, anomaly.note) == ("etl", "muted", "known")


def test_retention_of_an_old_anomaly_counts_from_when_it_was_recorded() -> None:
    machine = log()
    machine.now = IMPORTED.last_us + 10 * ANOMALY_RETENTION_US
    machine.ok(RecordFindings(findings=(IMPORTED,)))
    machine.ok(ChangeFinding(id=IMPORTED.id, state=FindingState.RESOLVED))
    machine.live(ANOMALY_RETENTION_US)
    machine.ok(RecordFindings(findings=()))
    assert IMPORTED.id in machine.state.findings
    machine.now += 1
    machine.ok(RecordFindings(findings=()))
    assert machine.state.findings == {}


def test_resolved_anomaly_expires_after_the_retention_period() -> None:
    machine = log()
    over = replace(FINDING, state=FindingState.RESOLVED)
    machine.ok(RecordFindings(findings=(over,)))
    machine.now = FINDING.last_us
    machine.live(ANOMALY_RETENTION_US)
    machine.ok(RecordFindings(findings=()))
    assert FINDING.id in machine.state.findings
    machine.now += 1
    machine.ok(RecordFindings(findings=()))
    assert machine.state.findings == {}


def test_changing_an_unknown_anomaly_is_rejected() -> None:
    refused = log().refused(ChangeFinding(id="fin_0", state=FindingState.MUTED))
    assert (refused.code, refused.field) == ("NOT_FOUND", "finding")


def test_anomalies_survive_a_snapshot() -> None:
    machine = log()
    machine.ok(RecordFindings(findings=(FINDING,)))
    assert decode_state(encode_state(machine.state)).findings == {FINDING.id: FINDING}


def test_feedback_survives_a_snapshot_until_the_anomaly_is_reopened() -> None:
    machine = log()
    machine.ok(RecordFindings(findings=(FINDING,)))
    command = GiveFeedback(id=FINDING.id, feedback=Feedback.EXPECTED, repeats=Recurrence.WEEKLY)
    machine.ok(command)
    machine.ok(RecordFindings(findings=(replace(FINDING, runs=9),)))
    stored = decode_state(encode_state(machine.state)).findings[FINDING.id]
    assert (stored.state, stored.feedback, stored.repeats) == ("resolved", "expected", "weekly")
    machine.ok(ChangeFinding(id=FINDING.id, state=FindingState.OPEN))
    reopened = machine.state.findings[FINDING.id]
    assert (reopened.feedback, reopened.repeats) == (None, None)


def test_anomaly_with_feedback_does_not_expire() -> None:
    machine = log()
    machine.ok(RecordFindings(findings=(FINDING,)))
    machine.ok(GiveFeedback(id=FINDING.id, feedback=Feedback.FALSE_POSITIVE))
    machine.now = FINDING.last_us
    machine.live(2 * ANOMALY_RETENTION_US)
    machine.ok(RecordFindings(findings=()))
    assert FINDING.id in machine.state.findings
