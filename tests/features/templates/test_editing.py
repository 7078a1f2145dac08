"""Tests that a job from a template is edited and upgraded through the template's form."""

from __future__ import annotations

from itertools import count

import pytest

from app.client.errors import ApiError
from tests.kit.features.template_edits import SECRET, publish
from tests.kit.features.templates import install_digest, labelled
from tests.kit.page_node import press, texts
from tests.kit.panels import panel_links

NUMBERS = count()


def install(client, target):
    name = f"copy-{next(NUMBERS)}"
    if not client.request("GET", "/api/v1/secrets")["secrets"]:
        client.secrets.create({"name": "password", "value": "open-sesame"})
    publish(client, name, target)
    values = {"source": "/srv", "password": SECRET, "worker_labels": "host=a", "keep": 3}
    return name, client.templates.install("backup", name, {"values": values})["id"]


def command_of(client, job):
    dispatch = client.jobs.read(job)["dispatch"]
    return dispatch.get("command") or dispatch["workflow"]["nodes"]["copy"]["config"]


def edit_command(client, job, target, **options):
    edit = options if target == "command" else {"nodes": {"copy": {"config": options}}}
    client.jobs.patch(job, {"dispatch": {target: edit}})


@pytest.mark.parametrize("target", ["command", "workflow"])
def test_the_form_shows_current_values_and_preserves_other_edits(module_pages, target):
    client = module_pages.client
    name, job = install(client, target)
    edit_command(client, job, target, env={"SOURCE": "/new"}, labels={"host": "b"}, run="date")
    publish(client, name, target, "1.1.0")
    at = module_pages.open("templates.template", job=job)
    assert [field.value for field in at.text_input] == ["/new", SECRET, "UTC"]
    assert at.selectbox[0].value == "host=b"
    labelled(at.text_input, "Source").set_value("/srv")
    at.number_input[0].set_value(None)
    at.selectbox[0].set_value(None).run()
    press(at, "Save")
    command = command_of(client, job)
    assert command["env"] == {"SOURCE": "/srv", "PASSWORD": SECRET, "KEEP": "7"}
    assert (command["run"], command.get("labels", {})) == ("date", {})
    assert client.jobs.read(job)["tags"]["chronos-template-version"] == "1.0.0"

    at = module_pages.open("templates.template", job=job)
    labelled(at.text_input, "Password").set_value("")
    press(at.toggle[0].set_value(True).run(), "Upgrade")
    assert command_of(client, job)["env"]["PASSWORD"] == ""
    assert client.jobs.read(job)["tags"]["chronos-template-version"] == "1.1.0"


@pytest.mark.parametrize("side", ["mine", "theirs", "unedited"])
@pytest.mark.parametrize(("old", "new"), [("http", "command"), ("command", "workflow")])
def test_a_target_of_another_type_is_taken_as_a_whole(module_pages, old, new, side):
    client = module_pages.client
    name, job = install(client, old)
    if side != "unedited" and old == "http":
        client.jobs.patch(job, {"webhook": {"headers": {"X-Api-Key": "added-later"}}})
    elif side != "unedited":
        edit_command(client, job, old, run="date")
    publish(client, name, new, "2.0.0")
    plan = client.jobs.upgrade(job, {"dry_run": True})
    assert len(plan["conflicts"]) == (side != "unedited")
    assert "added-later" not in str(plan)
    saved = client.jobs.upgrade(job, {"resolve": dict.fromkeys(plan["conflicts"], side)})["job"]
    assert (saved.get("dispatch") or {}).get("type", "http") == (old if side == "mine" else new)
    assert side == "mine" or command_of(client, job)["env"]["PASSWORD"] == SECRET


def test_an_edit_hides_a_literal_secret_and_keeps_all_request_options(module_pages):
    client, job = module_pages.client, install_digest(module_pages, "literal")
    client.jobs.patch(job, {"webhook": {"accepted": {"timeout": "2h"}}})
    plan = client.jobs.upgrade(job, {"values": {"limit": 4}, "adopt_edits": True})
    assert plan["values"] == {"team": "emea", "token": "***"}
    assert plan["job"]["webhook"]["accepted"]["timeout"] == "2h"
    for unset in (["team"], ["unknown"], ["limit"], "team"):
        with pytest.raises(ApiError) as error:
            client.jobs.upgrade(job, {"values": {"limit": 5}, "unset": unset})
        assert error.value.status == 400


def test_edit_opens_the_form_or_else_the_editor(module_pages):
    name, job = install(module_pages.client, "command")
    at = module_pages.open("jobs.job", id=job, job_tab="Runs")
    assert "values" not in texts(at)
    press(at, "Edit")
    module_pages.client.templates.withdraw("backup", name)
    module_pages.open("templates.template", job=job)
    assert module_pages.went == [("template", {"job": job}), ("editor", {"id": job})]


def test_unconfirmed_templates_are_listed_last(module_pages):
    publish(module_pages.client, "apart-a", "http", tags=["apart", "unconfirmed"])
    publish(module_pages.client, "apart-b", "http", tags=["apart"])
    at = module_pages.open("templates.marketplace", market_tag="apart")
    assert "Unconfirmed" in texts(at)
    assert panel_links(at)[-1][2]["ref"].endswith("apart-a")
