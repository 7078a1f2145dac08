"""A command moves into an image with a line or two, and what cannot work there is refused."""

from pathlib import Path

import pytest

from app.formats.pipeline_documents import pipeline_documents
from engine.core.errors import InvalidDocument
from engine.model.jobs.document import parse_job
from engine.model.jobs.job import unsaved_job
from engine.model.jobs.job_document import job_document
from engine.model.validation.request_checks import check_request
from engine.model.workflows.workflow import step_job
from engine.model.workflows.workflow_document import as_job

CODE = {"digest": "0" * 64}
JOB = {"name": "a", "schedule": "@daily", "code": CODE, "command": "make > out", "image": "gcc"}
MAIN = {"name": "main"}


def manifest(containers=(MAIN,), **spec):
    job = {"kind": "Job", "spec": {"template": {"spec": {"containers": [*containers]}}, **spec}}
    return {"kubernetes": {"connection": "prod", "manifest": job}}


def pipeline(options, **steps):
    text = f'from chronos_client import Pipeline\np = Pipeline("p", {options})\n'
    text += "".join(f"@p.step({own})\ndef {name}(): ...\n" for name, own in steps.items())
    [document] = pipeline_documents(text, Path("p.py"), "p.py")
    return parse_job(as_job(document | {"code": CODE}))[0]


@pytest.mark.parametrize("engine", ["container", "kubernetes"])
def test_a_command_in_an_image_keeps_its_defaults_and_its_document(engine):
    spec, is_enabled = parse_job(JOB | {engine: "prod"})
    on_node, _ = parse_job(JOB | {"image": None})
    assert spec.target.options == {"connection": "prod", "image": "gcc", "run": "make > out"}
    assert (spec.protocol, is_enabled, spec.reads_upstream_files) == (engine, True, True)
    assert (spec.timeout_us, spec.retry_policy) == (on_node.timeout_us, on_node.retry_policy)
    assert parse_job(job_document(unsaved_job(spec)))[0].has_same_request(spec)


def test_the_limits_of_a_command_become_those_of_its_pod():
    command = {"run": "make", "cpus": 2, "memory": 512}
    spec, _ = parse_job(JOB | {"command": command, "kubernetes": "prod"})
    assert spec.target.options["resources"] == {"limits": {"cpu": "2", "memory": "512Mi"}}


@pytest.mark.parametrize("engine", ["container", "kubernetes"])
def test_a_document_omits_run_unless_it_is_set(engine):
    def parsed(**options):
        dispatch = {"type": engine, engine: {"connection": "prod", "image": "gcc", **options}}
        return parse_job({"name": "a", "schedule": "@daily", "dispatch": dispatch})[0]

    assert "run" not in job_document(unsaved_job(parsed()))["dispatch"][engine]


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"host": "db1"}, "host: does not apply in a container"),
        ({"command": {"run": "make", "mode": "sandbox"}}, "the container isolates"),
        ({"command": {"run": "make", "shell": "/bin/bash"}}, "#!/bin/bash"),
        ({"command": {"run": "make", "input": "a"}, "kubernetes": "prod"}, "into the code"),
        ({"command": "echo ${secret:key}"}, "pass it in env"),
        ({"command": "echo ${{ inputs.a }}", "inputs": {"a": "b"}}, "use it as a variable"),
        ({"command": None, "url": "http://a"}, "applies only to the field command"),
        ({"image": None, "container": "prod"}, "needs an image"),
        ({"container": "a", "kubernetes": "b"}, "keep one"),
        ({"container": ["a"]}, "write the name of a connection"),
        ({"container": {"entrypoint": "tini"}}, "remove those"),
        ({"container": {"volumes": ["data:/chronos/run"]}}, "mount the volume elsewhere"),
        ({"container": {"run": ""}}, "write the command as run"),
        ({"kubernetes": {"connection": "prod", "args": ["a"]}}, "remove those"),
        ({"kubernetes": {"connection": "prod", "cronjob": "a"}}, "copy its template"),
        (manifest(backoffLimit=2), "with retry_policy"),
        (manifest(parallelism=2), "has one pod"),
        (manifest([MAIN, {"name": "proxy"}]), "move the others to initContainers"),
        (manifest([MAIN | {"volumeMounts": [{"mountPath": "/chronos"}]}]), "volume elsewhere"),
    ],
)
def test_what_cannot_work_in_an_image_is_refused(fields, message):
    with pytest.raises(InvalidDocument) as refusal:
        check_request(parse_job(JOB | fields)[0])
    assert message in str(refusal.value.problems[0])


def test_a_step_chooses_its_own_place():
    spec = pipeline(
        'image="python:3.12-slim", kubernetes="prod", secrets=["key"]',
        usual="",
        on_worker='host="db1"',
        on_engine='container="big", image="gcc"',
    )
    places = {name: (step.protocol, step.connection) for name, step in spec.steps.items()}
    assert places == {
        "usual": ("kubernetes", "default/prod"),
        "on_worker": ("command", ""),
        "on_engine": ("container", "default/big"),
    }
    steps = [step_job(unsaved_job(spec), name).spec for name in spec.steps]
    assert len({(step.code, step.timeout_us, step.secrets) for step in steps}) == 1
    assert steps[0].code.digest == CODE["digest"]


def test_only_a_step_with_an_image_uses_the_engine_of_its_pipeline():
    spec = pipeline('host="db1", container="big"', small="", large='image="gcc"')
    assert [step.protocol for step in spec.steps.values()] == ["command", "container"]
    with pytest.raises(InvalidDocument, match="line 2: container needs an image"):
        pipeline('container="big"', small="")
    with pytest.raises(InvalidDocument, match="line 4: host does not apply in a container"):
        pipeline("", both='image="gcc", host="db1"')
