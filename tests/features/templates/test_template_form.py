"""Job documents that refer to a template with `template`, `version` and `values`."""

import httpx
import pytest
import yaml
from msgspec.structs import replace

from app.features.templates.instances import job_from_template
from app.features.templates.marketplace import built_in, by_name
from app.features.templates.template_form import fill_template, template_form
from engine.core.errors import InvalidDocument
from engine.guard.command_edits import changed_command_field
from engine.model.credentials.literal_secrets import literal_secrets
from engine.model.jobs.defaults import Defaults
from engine.model.jobs.document import parse_job
from engine.model.templates.template_document import sample_values, validate_template_values
from tests.kit.jobs import known

URL = "http://127.0.0.1:9"
TOKEN = "a-token-of-the-shop"


def template(version="1.0.0", path="/v1", **fields):
    return {
        "kind": "template",
        "category": "monitoring",
        "name": "shop",
        "version": version,
        "title": "Shop",
        "variables": {
            "token": {"type": "secret", "required": True},
            "limit": {"type": "integer", "default": 10},
            "schedule": {"type": "cron", "default": "0 8 * * *"},
        },
        "job": {
            "schedule": "{{schedule}}",
            "webhook": {
                "url": URL + path + "?limit={{limit}}",
                "headers": {"Authorization": "Token {{token}}"},
            },
        },
        **fields,
    }


def job(**fields):
    reference = {"template": "monitoring/shop", "version": "1.0.0", "values": {"token": TOKEN}}
    return {"name": "ping", **reference, **fields}


@pytest.fixture
def apply(run, tmp_path):
    def call(*documents, options=(), code=0):
        path = tmp_path / "documents.yaml"
        path.write_text(yaml.safe_dump_all(documents))
        result = run("apply", "-f", str(path), *options)
        assert result.exit_code == code, result.output
        return result.output

    return call


@pytest.mark.main_path
def test_one_line_upgrades_a_job_after_a_preview(apply, served_api_node):
    view = served_api_node.store.view
    apply(job(), job(namespace="shop", timeout="1m"), template())
    stored = view.job("shop/ping")
    assert stored.enabled
    assert stored.spec.template_secrets == {"token": TOKEN}
    assert stored.spec.webhook.headers == {"Authorization": f"Token {TOKEN}"}

    newer = template("1.1.0", "/v2", changes="Calls the new API.")
    upgraded = job(namespace="shop", timeout="1m", version="1.1.0", values={"token": "***"})
    preview = apply(newer, upgraded, options=["--dry-run"], code=1)
    assert "from 1.0.0 to 1.1.0" in preview
    assert "Calls the new API." in preview
    assert view.job("shop/ping") == stored

    apply(newer, upgraded)
    spec = view.job("shop/ping").spec
    assert (spec.webhook.url, spec.timeout_us) == (f"{URL}/v2?limit=10", 60_000_000)
    assert spec.webhook.headers == stored.spec.webhook.headers
    assert "unchanged" in apply(job())
    assert view.job("default/ping").spec.webhook.url == f"{URL}/v1?limit=10"


@pytest.mark.parametrize(
    "edit",
    [
        {},
        {"schedule": "@hourly", "tags": {"team": "web"}, "enabled": False},
        {"webhook": {"headers": {"X-Api-Key": "added-later"}, "method": "POST"}},
        {"covers": "previous-day"},
        {"dependencies": ["first"], "schedule": None},
        {"dependencies": ["first"]},
        {"retry_policy": {"max_attempts": 3}},
    ],
    ids=str,
)
def test_an_export_has_the_reference_and_changes_nothing(apply, run, served, served_api_node, edit):
    apply(template(), job(values={"token": TOKEN, "limit": 3}))
    apply({"name": "first", "schedule": "0 1 * * *", "url": URL})
    httpx.patch(f"{served.url}/api/v1/jobs/default/ping", json=edit).raise_for_status()
    before = served_api_node.store.view.job("default/ping")
    text = run("config", "export", "--compact", "--jobs").stdout
    (exported,) = (each for each in yaml.safe_load_all(text) if each["name"] == "ping")
    assert exported["template"] == "monitoring/shop"
    assert exported["values"] == {"token": "***", "limit": 3}
    assert TOKEN not in text
    assert "added-later" not in text
    apply(exported)
    assert served_api_node.store.view.job("default/ping") == before


def test_a_job_of_an_earlier_release_is_converted_with_its_secret(apply, served_api_node):
    view = served_api_node.store.view
    apply(template(), template("1.1.0", "/v2"), job())
    stored = view.job("default/ping")
    view._state.jobs[stored.id] = replace(stored, spec=replace(stored.spec, template_secrets=None))
    assert "unchanged" in apply(job(values={"token": "***"}))
    apply(job(version="1.1.0", values={"token": "***"}))
    assert view.job("default/ping").spec.template_secrets == {"token": TOKEN}


def test_a_job_with_dependencies_follows_them_unless_it_has_a_schedule(apply, served_api_node):
    first = {"name": "first", "schedule": "0 1 * * *", "url": URL}
    own = job(name="own", dependencies=["first"], values={"token": TOKEN, "schedule": "0 9 * * *"})
    zoned = template()
    zoned["job"]["timezone"] = "Europe/Berlin"
    assert "is ignored" not in apply(zoned, job(dependencies=["first"]), own, first)
    schedules = {each.name: each.spec.schedule for each in served_api_node.store.view.jobs()}
    assert schedules == {"first": "0 1 * * *", "ping": "0 1 * * *", "own": "0 9 * * *"}


def test_mistakes_are_named(apply):
    apply(template(), template(name="private", namespace="zebra"))
    for fields, expected in (
        ({"version": None}, 'add version: "1.0.0"'),
        ({"version": "1.2.0"}, "has no version"),
        ({"template": "shop"}, "write monitoring/shop"),
        ({"template": "monitoring/private"}, "is not a template of the namespace default"),
        ({"values": {"token": TOKEN, "limt": 1}}, "values.limt"),
        ({"values": {"token": "***"}}, "write the secret itself"),
        ({"values": ["a"]}, "is not an object"),
        ({"timout": "1m"}, "timout"),
        ({"command": "true"}, "cannot be combined"),
        ({"updated_at": "2027-01-01T00:00:00Z"}, "cannot be added to a whole job"),
    ):
        assert expected in " ".join(apply(job(**fields), code=1).split())


def test_a_namespace_cannot_replace_a_shared_template_that_its_jobs_use(apply):
    apply(template(), job(namespace="shop"))
    assert "jobs in shop use" in apply(template(namespace="shop", path="/other"), code=1)
    apply(template(namespace="zebra", path="/other"))


def test_a_version_stays_while_a_job_refers_to_it(apply, served_api_node):
    apply(template(), job(namespace="shop"))
    for minor in range(1, 13):
        apply(template(f"1.{minor}.0"))
    (versions,) = served_api_node.store.view.templates()
    assert [each.version for each in versions][-2:] == ["1.3.0", "1.0.0"]
    assert "unchanged" in apply(job(namespace="shop"))


def test_a_relative_path_needs_code(apply):
    command = {"type": "command", "command": {"run": "true", "env": {"SCRIPT": "{{script}}"}}}
    variables = {"script": {"type": "path", "required": True}}
    apply(template(variables=variables, job={"schedule": "@daily", "dispatch": command}))
    assert "has no code" in apply(job(values={"script": "a.py"}), code=1)


def test_an_unknown_library_is_refused_at_publishing(apply):
    command = {"type": "command", "command": {"run": "#!/bin/bash\n#include bakup-2.sh\nback_up"}}
    document = template(variables={}, job={"schedule": "@daily", "dispatch": command})
    assert "backup-2.sh" in apply(document, code=1)


@pytest.mark.slow
def test_every_installed_job_becomes_a_short_document():
    index = by_name(built_in())
    for version in (version for entry in built_in() for version in entry.versions):
        values = validate_template_values(version, sample_values(version))
        installed = known("job_a", parse_job(job_from_template(version, values))[0])
        document = template_form(index, installed, Defaults())
        assert document.keys() <= {
            "name",
            "template",
            "version",
            "values",
            "enabled",
            "timezone",
        }, version.ref
        with pytest.raises(InvalidDocument, match="cannot be used here"):
            parse_job(document)
        whole, _ = fill_template(index, document, installed, Defaults())
        assert parse_job(whole, installed)[0] == installed.spec


@pytest.mark.parametrize("engine", ["container", "kubernetes"])
def test_two_lines_move_a_templates_command_into_an_image(engine):
    index = by_name(built_in())
    document = {
        "name": "extract",
        "template": "data-pipeline/python-script",
        "version": "2.0.0",
        "values": {"script": "extract.py"},
        "code": {"digest": "a" * 64},
        "image": "python:3.12-slim",
        engine: "big",
    }
    spec, _ = parse_job(fill_template(index, document, None, Defaults())[0])
    assert (spec.protocol, spec.target.options["image"]) == (engine, "python:3.12-slim")
    assert spec.target.options["env"]["SCRIPT"] == "extract.py"
    assert "PATH" not in spec.target.options["env"]
    assert template_form(index, known("job_a", spec), Defaults()) == document | {"timezone": "UTC"}


def test_a_script_with_a_literal_token_gets_the_last_version_that_accepts_it(run, served_api_node):
    options = ["--set", f"workspace_url={URL}", "--set", "job_number=1", "--set", f"token={TOKEN}"]
    install = ["template", "install", "data-pipeline/databricks-job-run", *options]
    assert "store it separately" in run(*install, "--version", "2.0.0").output
    assert "version 1.1.0 is used" in run(*install).output
    assert (
        served_api_node.store.view.job("default/databricks-job-run").spec.webhook.auth.token
        == TOKEN
    )
    upgrade = ["template", "upgrade", "databricks-job-run", "--set"]
    assert "edited with 1.1.0" in run(*upgrade, "environment=test").output
    assert "to 2.0.0" in run(*upgrade, "token=${secret:databricks}", "--dry-run").output


def test_withdrawing_and_reusing_a_version_in_use_warns(apply, run):
    apply(template(), job(namespace="shop"))
    assert "used by 1 job" in run("template", "withdraw", "monitoring/shop").output
    assert "applying their documents changes them" in apply(template(path="/other"))


def test_own_inputs_are_added_to_those_of_the_template():
    values = {"source": "/srv", "directory": "/var/backups"}
    reference = {"template": "backup/tar-archive", "version": "3.0.0", "values": values}
    document = {"name": "a", **reference, "inputs": [{"name": "note", "default": ""}]}
    spec, _ = parse_job(fill_template(by_name(built_in()), document, None, Defaults())[0])
    assert {each.name for each in spec.inputs} == {"accept_change", "note"}


def test_a_job_api_that_would_miss_its_period_or_its_server_says_so(apply):
    apply({"kind": "secret", "name": "token", "value": TOKEN})
    values = {"workspace_url": URL, "token": "${secret:token}", "job_number": 1}
    spark = job(template="data-pipeline/databricks-job-run", version="2.0.0", values=values)
    assert "does not name the period" in apply(spark | {"covers": "day"})
    copied = spark | {"values": values | {"workspace_url": f"{URL}/?o=1"}}
    assert "cannot have a query" in apply(copied, code=1)
    values = {"dashboard_url": URL, "entrypoint": "true"}
    ray = job(name="ray", template="data-pipeline/ray-job", values=values, covers="day")
    assert "does not name the period" not in apply(ray)


def test_a_command_template_needs_no_examples(apply):
    variables = {"labels": {"required": True}, "token": {"type": "secret"}}
    command = {"run": "true", "labels": "{{labels}}", "env": {"TOKEN": "{{token}}"}}
    apply(template(variables=variables, job={"schedule": "@daily", "command": command}))


@pytest.mark.parametrize(
    ("values", "is_harmless"),
    [({"schedule": "0 7 * * *", "timeout": "2h"}, True), ({"directory": "/tmp"}, False)],
)
def test_only_values_that_change_a_command_need_its_permission(values, is_harmless):
    def spec_with(edit):
        values = {"source": "/srv", "directory": "/var/backups"} | edit
        document = {"template": "backup/tar-archive", "version": "3.0.0", "values": values}
        return parse_job(fill_template(by_name(built_in()), document, None, Defaults())[0])[0]

    assert (changed_command_field(spec_with({}), spec_with(values)) == "") is is_harmless


def test_no_built_in_script_looks_like_a_secret_in_an_export():
    commands = {e.newest.name: e.newest.job.get("dispatch", {}).get("command") for e in built_in()}
    scripts = [(name, command["run"]) for name, command in commands.items() if command]
    assert [name for name, script in scripts if any(literal_secrets(script, "run", ("run",)))] == []
