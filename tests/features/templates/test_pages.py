"""Tests for the marketplace pages: search, install, publish and upgrade."""

from __future__ import annotations

import json

import pytest

from app.client.errors import Unreachable
from app.features.templates.calls import export_yaml, publish_yaml
from app.sdk.chronos_client.calls import Templates
from tests.kit.features.templates import HOOK, custom_template, install_digest, labelled
from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import press, texts, unescaped_texts
from tests.kit.panels import panel_params

SLACK = "notification/slack-message"
DIGEST = "reporting/sales-digest"


def test_an_empty_list_of_installed_jobs_says_so(pages: Pages) -> None:
    at = pages.open("templates.marketplace", market_view="Installed")
    assert "Nothing installed yet" in texts(at)


def test_templates_are_filtered_and_their_cards_link_to_them(module_pages: Pages) -> None:
    at = module_pages.open("templates.marketplace", market_category="notification")
    assert panel_params(at, "Slack message") == [{"ref": SLACK}]
    assert not panel_params(at, "PostgreSQL backup")


def test_everyday_words_find_templates(module_pages: Pages) -> None:
    found = module_pages.client.templates.list(q="website check")["templates"]
    assert "Check an HTTP endpoint" in [template["title"] for template in found]


def test_a_custom_template_links_with_its_namespace(module_pages: Pages) -> None:
    publish_yaml(module_pages.client, custom_template().replace("[sales]", "[ledger]"), "payments")
    at = module_pages.open("templates.marketplace", market_tag="ledger")
    assert "payments" in texts(at)
    assert panel_params(at, "Sales digest") == [{"ref": DIGEST, "namespace": "payments"}]


def test_an_installed_job_offers_its_upgrade(module_pages: Pages) -> None:
    client = module_pages.client
    identity = install_digest(module_pages, "outdated")
    publish_yaml(client, custom_template("1.1.0"), "outdated")
    install_digest(module_pages, "withdrawn")
    client.templates.withdraw("reporting", "sales-digest", namespace="withdrawn")
    at = module_pages.open("templates.marketplace", market_view="Installed")
    assert "template withdrawn" in texts(at)
    assert panel_params(at, "Upgrade") == [{"job": identity, "version": "newest"}]


def test_a_form_is_generated_from_the_variables_and_previewed(module_pages: Pages) -> None:
    more = "  loud: {type: boolean, title: Loud, default: true}\n"
    text = custom_template(more=more, field=', loud: "{{loud}}"')
    publish_yaml(module_pages.client, f'{text}description: "![x](beacon)"\n', "forms")
    at = module_pages.open("templates.template", ref=DIGEST, namespace="forms")
    assert "beacon" in texts(at)
    markdown = "".join(block.value for block in (*at.markdown, *at.caption))
    assert "![x]" not in markdown, "images in a template's text are not rendered"
    assert at.number_input[0].value == 10
    assert labelled(at.toggle, "Loud").value
    labelled(at.text_input, "Team ∗").set_value("emea")
    labelled(at.text_input, "Token ∗").set_value("s3cret-token").run()
    assert "Monday" in texts(at)
    assert json.loads(at.code[1].value) == {"limit": 10, "loud": True}


@pytest.mark.slow
def test_errors_are_shown_until_the_job_is_installed(module_pages: Pages) -> None:
    at = module_pages.open("templates.template", ref=SLACK)
    labelled(at.text_input, "Webhook URL ∗").set_value(HOOK)
    labelled(at.text_input, "Schedule").set_value("61 * * * *").run()
    assert "minute" in texts(at)
    assert "2 values to fill in" in texts(at)
    assert "is missing" not in texts(at), "empty fields have no errors before they are submitted"
    assert "is missing" in texts(press(at, "Install"))

    labelled(at.text_input, "Schedule").set_value("@daily")
    labelled(at.text_area, "Message ∗").set_value("hello").run()
    press(at, "Install")
    job = module_pages.client.jobs.read("default/slack-message")
    assert (json.loads(job["webhook"]["body"])["text"], job["enabled"]) == ("hello", True)
    assert module_pages.went == [("job", {"id": job["id"]})]


def test_a_missing_template_shows_a_notice(module_pages: Pages) -> None:
    for ref in ("backup/none", "none", ""):
        assert "No such template" in texts(module_pages.open("templates.template", ref=ref))


def test_a_connection_error_is_shown_in_the_preview(
    module_pages: Pages, monkeypatch: pytest.MonkeyPatch
) -> None:
    def preview(*_: object) -> None:
        raise Unreachable(module_pages.client.url, "connection refused")

    monkeypatch.setattr(Templates, "preview", preview)
    at = module_pages.open("templates.template", ref=SLACK)
    assert "The node is not responding" in texts(at)
    assert not at.exception


def test_upgrade_is_disabled_until_conflicts_are_resolved(module_pages: Pages) -> None:
    client, identity = module_pages.client, install_digest(module_pages, "conflict")
    client.jobs.patch(identity, {"timeout": "3m"})
    publish_yaml(client, custom_template("1.1.0", timeout="2m"), "conflict")
    at = module_pages.open("templates.template", job=identity, version="newest")
    assert labelled(at.button, "Upgrade").disabled
    (choice,) = at.segmented_control
    choice.set_value("theirs").run()
    press(at, "Upgrade")
    assert client.jobs.read(identity)["timeout"] == "2m"
    assert module_pages.went == [("job", {"id": identity})]


def test_a_job_whose_version_was_withdrawn_is_upgraded(module_pages: Pages) -> None:
    client, identity = module_pages.client, install_digest(module_pages, "unknown")
    publish_yaml(client, custom_template("1.1.0", timeout="2m"), "unknown")
    params = {"namespace": "unknown", "version": "1.0.0"}
    client.request("DELETE", "/api/v1/templates/reporting/sales-digest", params)
    at = module_pages.open("templates.template", job=identity, version="newest")
    assert labelled(at.button, "Upgrade").disabled
    (choice,) = at.segmented_control
    choice.set_value("theirs").run()
    press(at, "Upgrade")
    assert client.jobs.read(identity)["timeout"] == "2m"


def test_upgrade_prompts_for_a_missing_value(module_pages: Pages) -> None:
    client, identity = module_pages.client, install_digest(module_pages, "needs")
    client.jobs.patch(identity, {"webhook": {"auth": None}})
    publish_yaml(client, custom_template("1.1.0"), "needs")
    at = module_pages.open("templates.template", job=identity, version="newest")
    assert "cannot be recovered" in texts(at)
    assert labelled(at.button, "Upgrade").disabled
    labelled(at.text_input, "Token").set_value("another-token").run()
    publish_yaml(client, custom_template("1.2.0"), "needs")
    press(at, "Upgrade")
    assert client.jobs.read(identity)["tags"]["chronos-template-version"] == "1.0.0"
    press(at, "Upgrade")
    assert client.jobs.read(identity)["tags"]["chronos-template-version"] == "1.2.0"


def test_a_version_that_was_published_meanwhile_is_not_installed(module_pages: Pages) -> None:
    publish_yaml(module_pages.client, custom_template(), "newer")
    at = module_pages.open("templates.template", ref=DIGEST, namespace="newer")
    for required in (box for box in at.text_input if "∗" in box.label and not box.value):
        required.set_value("emea-token")
    publish_yaml(module_pages.client, custom_template("1.1.0"), "newer")
    assert press(at, "Install").toast
    assert not [*module_pages.client.jobs.list(namespace="newer")]


def test_an_uploaded_template_is_edited_checked_and_published(module_pages: Pages) -> None:
    client = module_pages.client
    at = module_pages.open_part("templates.marketplace", "_publish")
    at.file_uploader[0].set_value(("odd.yaml", b"title: K\xf6ln", "text/plain")).run()
    assert "is not UTF-8" in unescaped_texts(at)
    at.selectbox[0].set_value("cp1252").run()
    assert at.text_area(key="publish_text").value == "title: Köln"
    at.file_uploader[0].set_value(("own.yaml", b"name: mine", "text/plain")).run()
    assert at.text_area[0].value == "name: mine"

    text = custom_template("2.0.0") + "# edited\n"
    at.text_area[0].set_value(text)
    assert "2.0.0 is valid" in press(at, "Validate").success[0].value
    assert client.templates.list(tag="sales", namespace="default")["total"] == 0
    press(at, "Publish")
    assert export_yaml(client, DIGEST, "default") == text
    assert module_pages.went == [("template", {"ref": DIGEST, "namespace": "default"})]
