from __future__ import annotations

from app.console.session import WHO
from tests.kit.fixtures.pages import Pages, RecordingClient
from tests.kit.fixtures.responses.governance import AUDITED, HOLD


def test_audit_page_shows_who_changed_a_job_and_how(
    recorder: RecordingClient, pages: Pages
) -> None:
    at = pages.open("audit.audit", audit_on="job_a", audit_outcome="done")
    assert not at.exception
    ((_, filters),) = recorder.called("audit")
    assert (filters["resource"], filters["success"]) == ("job_a", "true")
    assert "- @daily\n+ @hourly" in [block.value for block in at.code]
    assert at.dataframe[0].value["who"].tolist() == ["ann"]
    assert any("ab12:cd34" in element.value for element in at.markdown)
    recorder.answers["audit_status"] = {"verified": False, "reason": "n2 was altered", "alarms": []}
    assert any("[Failed] n2" in element.value for element in pages.open("audit.audit").markdown)


def test_job_page_links_to_its_audit_records(pages: Pages) -> None:
    at = pages.open("jobs.job", id="job_a")
    assert not any("Changed by" in button.label for button in at.button)  # no user is logged in
    at.session_state[WHO] = {"name": "ann", "permissions": {"admin:audit": {"everywhere": True}}}
    at.run(timeout=30)
    next(button for button in at.button if "Changed by" in button.label).click().run(timeout=30)
    assert pages.went == [("audit", {"audit_on": "job_a"})]


def test_hold_is_created_and_lifted(recorder: RecordingClient, pages: Pages) -> None:
    nothing = {"state": "matches_nothing", "runs": 0, "unmatched": ["job x"], "error": ""}
    unknown = {"state": "unknown", "runs": None, "unmatched": [], "error": "behind"}
    other_holds = [
        HOLD | {"name": case["state"], "protection": case} for case in (nothing, unknown)
    ]
    recorder.answers["resources"] = lambda _: [HOLD, *other_holds]
    at = pages.open("audit.audit")
    page_text = "".join(element.value for element in at.markdown)
    assert all(text in page_text for text in ("1,200 runs", "matches nothing", "unknown number"))
    next(widget for widget in at.text_input if widget.label == "Name").set_value("case-18")
    next(widget for widget in at.text_input if widget.label == "Namespaces").set_value("shop, web")
    next(button for button in at.button if button.label == "Save").click().run(timeout=30)
    (((_, document), _),) = recorder.called("save_resource")
    assert document["namespaces"] == ["shop", "web"]
    next(button for button in at.button if button.label == "Lift now").click().run(timeout=30)
    assert recorder.called("delete_resource")[0][0] == ("holds", "case-17")


def test_denials_show_their_reason_and_no_results_show_an_empty_state(
    recorder: RecordingClient, pages: Pages
) -> None:
    refused = {"success": False, "error": "*no*", "changes": [], "times": 3, "resource_name": ""}
    recorder.answers["audit"] = {"records": [AUDITED | refused], "total": 1, "next_cursor": None}
    at = pages.open("audit.audit")
    assert at.dataframe[0].value["came of it"].tolist() == ["refused: *no* (3 times)"]
    assert any(r"\*no\*" in element.value for element in at.markdown)
    recorder.answers["audit"] = {"records": [], "total": 0, "next_cursor": None}
    recorder.answers["audit_head"] = {"size": 0, "root": "", "head": None}
    assert any("Nothing found" in element.value for element in pages.open("audit.audit").markdown)
