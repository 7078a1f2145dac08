from __future__ import annotations

from app.console.session import WHO
from tests.kit.fixtures.pages import Pages, RecordingClient
from tests.kit.fixtures.responses.governance import AUDITED, HOLD


def test_it_shows_who_changed_a_job_and_what(recorder: RecordingClient, pages: Pages) -> None:
    at = pages.open("govern.audit", audit_on="job_a", audit_outcome="done")
    assert not at.exception
    ((_, asked),) = recorder.called("audit")
    assert (asked["resource"], asked["success"]) == ("job_a", "true")
    assert "- @daily\n+ @hourly" in [one.value for one in at.code]
    assert at.dataframe[0].value["who"].tolist() == ["ann"]
    assert any("ab12:cd34" in one.value for one in at.markdown)
    recorder.answers["audit_status"] = {"verified": False, "reason": "n2 was altered", "alarms": []}
    assert any("[Failed] n2" in one.value for one in pages.open("govern.audit").markdown)


def test_one_click_leads_there_from_a_job(pages: Pages) -> None:
    at = pages.open("operate.job", id="job_a")
    assert not any("Changed by" in one.label for one in at.button)  # nobody logs in
    at.session_state[WHO] = {"name": "ann", "permissions": {"admin:audit": {"everywhere": True}}}
    at.run(timeout=30)
    next(one for one in at.button if "Changed by" in one.label).click().run(timeout=30)
    assert pages.went == [("audit", {"audit_on": "job_a"})]


def test_a_hold_is_made_and_lifted(recorder: RecordingClient, pages: Pages) -> None:
    nothing = {"state": "matches_nothing", "runs": 0, "unmatched": ["job x"], "error": ""}
    unknown = {"state": "unknown", "runs": None, "unmatched": [], "error": "behind"}
    others = [HOLD | {"name": case["state"], "protection": case} for case in (nothing, unknown)]
    recorder.answers["resources"] = lambda _: [HOLD, *others]
    at = pages.open("govern.audit")
    shown = "".join(element.value for element in at.markdown)
    assert all(text in shown for text in ("1,200 runs", "matches nothing", "unknown number"))
    next(one for one in at.text_input if one.label == "Name").set_value("case-18")
    next(one for one in at.text_input if one.label == "Namespaces").set_value("shop, web")
    next(one for one in at.button if one.label == "Save").click().run(timeout=30)
    (((_, document), _),) = recorder.called("save_resource")
    assert document["namespaces"] == ["shop", "web"]
    next(one for one in at.button if one.label == "Lift now").click().run(timeout=30)
    assert recorder.called("delete_resource")[0][0] == ("holds", "case-17")


def test_refusals_say_why_and_nothing_is_said_kindly(
    recorder: RecordingClient, pages: Pages
) -> None:
    refused = {"success": False, "error": "*no*", "changes": [], "times": 3, "resource_name": ""}
    recorder.answers["audit"] = {"records": [AUDITED | refused], "total": 1, "next_cursor": None}
    at = pages.open("govern.audit")
    assert at.dataframe[0].value["came of it"].tolist() == ["refused: *no* (3 times)"]
    assert any(r"\*no\*" in one.value for one in at.markdown)
    recorder.answers["audit"] = {"records": [], "total": 0, "next_cursor": None}
    recorder.answers["audit_head"] = {"size": 0, "root": "", "head": None}
    assert any("Nothing found" in one.value for one in pages.open("govern.audit").markdown)
