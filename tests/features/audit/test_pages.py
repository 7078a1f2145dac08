"""Tests for the Audit page: records, the integrity proof and legal holds."""

from __future__ import annotations

import asyncio

import pytest

from app.client.errors import ApiError
from app.console.session import WHO
from app.features.audit.client import describe_protection, export_lines
from app.features.audit.holds import Protection
from engine.core.errors import NotReady
from engine.state.messages.audit import Attempt, NoteAttempts
from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import press, texts, unescaped_texts
from tests.kit.served import ServedNode
from tests.kit.tables import table_of


def create_job(pages: Pages, name: str, namespace: str = "default") -> str:
    job = {"name": name, "namespace": namespace, "schedule": "@daily"}
    return pages.client.jobs.create(job | {"webhook": {"url": pages.client.url}})["id"]


def test_audit_page_shows_who_changed_a_job_and_how(served: ServedNode, pages: Pages) -> None:
    assert "No matching records" in texts(pages.open("audit.audit", ns="other"))
    unknown = pages.open("audit.audit", audit_on="none")
    assert not unknown.exception
    assert "no job 'default/none'" in texts(unknown).replace("\\", "")
    job = create_job(pages, "backup")
    pages.client.jobs.patch(job, {"schedule": "@hourly"})
    create_job(pages, "other")
    asyncio.run(served.api_node.audit_verifier.verify())
    at = pages.open("audit.audit", audit_on=job, audit_outcome="done")
    assert not at.exception
    assert "- @daily\n+ @hourly" in [block.value for block in at.code]
    assert table_of(at, "audit_records")["User"] == ["anonymous"] * 2
    assert pages.client.audit.show_head()["head"]["fingerprint"] in texts(at)
    with served.api_node.history.cursor() as db:
        db.execute("UPDATE audit SET actor = 'eve' WHERE actor = 'anonymous'")
    assert "[Failed] " in texts(at.run())


@pytest.mark.slow
def test_job_page_links_to_its_audit_records(module_pages: Pages) -> None:
    job = create_job(module_pages, "linked")
    at = module_pages.open("jobs.job", id=job)
    assert not any("Changed by" in button.label for button in at.button)  # no user is logged in
    at.session_state[WHO] = {"name": "ann", "permissions": {"admin:audit": {"everywhere": True}}}
    at.run(timeout=30)
    next(button for button in at.button if "Changed by" in button.label).click().run(timeout=30)
    assert module_pages.went == [("audit", {"audit_on": job})]


@pytest.mark.slow
def test_hold_is_created_and_lifted(
    module_node: ServedNode, module_pages: Pages, monkeypatch: pytest.MonkeyPatch
) -> None:
    job = create_job(module_pages, "export", "shop")
    create_job(module_pages, "deploy", "web")
    run = module_pages.client.jobs.trigger(job)["id"]
    module_node.api_node.begin(run)
    module_node.api_node.finish(run)
    at = module_pages.open("audit.audit")
    next(widget for widget in at.text_input if widget.label == "Name").set_value("case-17")
    next(widget for widget in at.text_input if widget.label == "Namespaces").set_value("shop, web")
    assert "protects 1 run" in texts(press(at, "Save"))
    assert module_pages.client.holds.read("case-17")["namespaces"] == ["shop", "web"]

    def behind() -> None:
        raise NotReady("the history is behind")

    with monkeypatch.context() as patch:
        patch.setattr(module_node.api_node.holds, "_resolver", behind)
        assert "unknown number of runs: the history is behind" in unescaped_texts(at.run())
    press(at, "Lift now")
    assert module_pages.client.holds.list() == []


def test_a_hold_that_matches_nothing_is_described() -> None:
    hold = {"protection": Protection("matches_nothing", 0, ("job x",))._asdict()}
    assert describe_protection(hold) == "matches nothing and protects no runs"


def test_denials_show_their_reason(module_node: ServedNode, module_pages: Pages) -> None:
    create_job(module_pages, "allowed")
    now = module_node.api_node.store.now_us()
    denial = Attempt(action="delete_job", first_us=now, last_us=now, code="*no*", times=3)
    module_node.api_node.store.apply(NoteAttempts(attempts=(denial,)))
    at = module_pages.open("audit.audit", audit_outcome="refused")
    assert table_of(at, "audit_records").texts("Action")[0][1] == "refused: *no* (3 times)"
    assert r"\*no\*" in texts(at)


def test_an_export_is_filtered_and_an_unknown_format_is_refused(module_pages: Pages) -> None:
    job = create_job(module_pages, "exported")
    header, row = export_lines(module_pages.client, "csv", resource=job, success=True)
    assert b"user_id" in header
    assert b"create_job" in row
    with pytest.raises(ApiError, match="is not a format"):
        next(export_lines(module_pages.client, "xml"))
