"""Tests of input declarations, and of which values count as sensitive."""

from __future__ import annotations

import random

import msgspec
import pytest

from app.cli.rehearsal import Rehearsal
from app.features.gitops.rewriting import _parsed, _rewrite_job
from app.features.regions.sharing import body_of
from app.formats.document import write_yaml
from app.formats.yaml_fields import read_object
from app.node.keyring import Keyring
from engine.core.errors import InvalidDocument
from engine.model.jobs.declared_inputs import InputType
from engine.model.jobs.defaults import Defaults
from engine.model.jobs.document import parse_job
from engine.model.jobs.interning import intern_jobs
from engine.model.jobs.job import JobSpec, unsaved_job
from engine.model.jobs.job_document import job_document
from engine.model.jobs.written_fields import as_written
from engine.model.runs.inputs import evaluate_request
from engine.model.runs.sealed import Masked, Sealer, Undecryptable
from engine.model.runs.sensitive_paths import sensitive_paths
from engine.model.workflows.workflow_document import as_job
from tests.kit.sent_values import job_with

URL = "http://127.0.0.1:9/"
JOB = {"name": "a", "schedule": "@daily", "webhook": {"url": URL}}
VALUES = [None, True, 0, 1.5, "", "3", "x", "2027-02-30", "2027-02-03", "[1]", [], [1], {"a": {}}]
VALUES += ["${{ run.date }}", "${{", "1e999", 10**30]


def random_job(rng):
    def pick(*usual):
        return rng.choice(VALUES if rng.random() < 0.05 else usual)

    optional = {
        "type": pick(*map(str, InputType)),
        "choices": pick(rng.sample(VALUES, 2)),
        "sensitive": pick(True, False),
        "description": pick("text"),
    }
    declared = {"name": pick("n", "n", "token"), "default": pick(*VALUES)}
    declared |= rng.sample([*optional.items()], rng.randrange(3))
    scheduled = pick(None, {"@daily": pick({"n": pick(*VALUES)})})
    inputs = pick([pick(declared)], {"n": pick(*VALUES)})
    return JOB | {"inputs": inputs, "schedule_inputs": scheduled}


@pytest.mark.parametrize("seed", range(5))
def test_a_declaration_is_refused_or_survives_storage_and_export(seed):
    rng, accepted = random.Random(seed), 0
    for _ in range(150):
        try:
            spec, _ = parse_job(random_job(rng))
        except InvalidDocument:
            continue
        accepted += 1
        job = unsaved_job(msgspec.json.decode(msgspec.json.encode(spec), type=JobSpec))
        intern_jobs([job])
        for document in (job_document(job), as_written(spec, False)):
            assert parse_job(document)[0] == spec
    assert 30 < accepted < 140


def test_a_sensitive_input_has_no_literal_default():
    declared = {"name": "api_key", "default": "public"}
    parse_job(JOB | {"inputs": [declared | {"sensitive": False}]})
    with pytest.raises(InvalidDocument, match="key is sensitive"):
        parse_job(JOB | {"inputs": [declared]})


def test_a_statement_can_contain_the_date():
    options = {"url": "postgres://127.0.0.1:9/d", "statement": "CALL load('${{ run.date }}')"}
    change = evaluate_request(job_with("sql", options).spec, {"run": {"date": "2027-01-31"}})
    assert change.options == {"statement": "CALL load('2027-01-31')"}


def test_only_the_part_of_an_entry_that_becomes_a_credential_is_sensitive():
    config = {"url": URL + "${{ item.id }}?token=${{ item.code }}"}
    nodes = {"a": {"type": "http", "each": "inputs.shops", "config": config}}
    spec, _ = parse_job(as_job({"name": "w", "inputs": {"shops": []}, "nodes": nodes}))
    assert sensitive_paths(spec) == {("inputs", "shops", None, "code")}


@pytest.mark.parametrize("has_expressions", [True, False])
def test_a_job_with_expressions_is_shared_with_other_regions(has_expressions):
    webhook = {"url": URL, "body": '{"token": "${{ inputs.t }}"}'}
    spec, _ = parse_job(JOB | {"webhook": webhook})
    job = unsaved_job(msgspec.structs.replace(spec, has_expressions=has_expressions))
    assert body_of(job)["webhook"]["body"] == webhook["body"]


async def test_a_copied_ciphertext_is_not_decrypted(tmp_path):
    keyring = Keyring(tmp_path / "keys")
    await keyring.ensure_key()
    sealer = Sealer(keyring, "job_a", is_enabled=True)
    stored = sealer.seal(Masked("value", "***"))
    assert sealer.open(sealer.seal(Masked(stored, stored))).value == stored
    with pytest.raises(Undecryptable):
        sealer._replace(job_id="job_b").open(stored)


def test_a_rehearsal_prepares_the_runs_of_a_job_with_inputs():
    job = JOB | {"inputs": {"day": "${{ run.date }}"}, "enabled": True}
    run = next(Rehearsal(1_800_000_000_000_000, [job]).advance(1_800_100_000_000_000))
    assert run.context.inputs == {"day": "2027-01-16"}


def test_git_sync_writes_changed_inputs_back():
    original = {"kind": "job", "inputs": {"n": 1}} | JOB
    spec, _ = parse_job(JOB | {"inputs": {"n": 2}, "schedule_inputs": {"@daily": {"n": 3}}})
    text = _rewrite_job(write_yaml(original), original, unsaved_job(spec), Defaults())
    assert _parsed(read_object(text), Defaults())[0] == spec
