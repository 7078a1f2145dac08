"""Tests for uploading iCalendar files in different encodings."""

from __future__ import annotations

from typing import Any

EVENTS = """BEGIN:VCALENDAR
BEGIN:VEVENT
UID:1
SUMMARY:Weihnachten für alle
DTSTART;VALUE=DATE:20261225
END:VEVENT
END:VCALENDAR
"""


def sent(client: Any) -> str:
    text: str = client.called("create_business_calendar")[-1][0][0]["ics"]
    return text


def preview(at: Any) -> Any:
    return next(button for button in at.button if button.label == "Preview").click().run(timeout=30)


def test_upload_detects_the_encoding_or_prompts_for_it(pages: Any, recorder: Any) -> None:
    recorder.answers["create_business_calendar"] = {"closed": []}
    at = pages.open("calendars.calendars")
    upload = at.file_uploader[0]
    at = upload.set_value(("a.ics", EVENTS.encode("utf-16"), "text/calendar")).run(timeout=30)
    preview(at)
    assert "für alle" in sent(recorder)
    upload = at.file_uploader[0]
    at = upload.set_value(("b.ics", EVENTS.encode("cp1252"), "text/calendar")).run(timeout=30)
    assert "would read 'SUMMARY\\:Weihnachten für alle'" in at.error[0].value
    assert next(button for button in at.button if button.label == "Preview").disabled
    (encoding,) = [box for box in at.selectbox if box.label == "Encoding"]
    preview(encoding.set_value("cp1252").run(timeout=30))
    assert "für alle" in sent(recorder)


def test_an_empty_file_does_not_open_all_days(pages: Any) -> None:
    at = pages.open("calendars.calendars")
    at = at.file_uploader[0].set_value(("a.ics", b"\n", "text/calendar")).run(timeout=30)
    assert "is empty" in at.error[0].value
    assert next(button for button in at.button if button.label == "Preview").disabled
