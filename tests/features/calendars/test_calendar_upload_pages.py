"""Tests for uploading iCalendar files in different encodings."""

from __future__ import annotations

from engine.core.clock import SystemClock, to_datetime
from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import press, texts, unescaped_texts

NEXT_YEAR = to_datetime(SystemClock().now_us()).year + 1
EVENTS = f"""BEGIN:VCALENDAR
BEGIN:VEVENT
UID:1
SUMMARY:Weihnachten für alle
DTSTART;VALUE=DATE:{NEXT_YEAR}1225
END:VEVENT
END:VCALENDAR
"""


def test_upload_detects_the_encoding_or_prompts_for_it(module_pages: Pages) -> None:
    at = module_pages.open("calendars.calendars")
    at.text_input(key="cal_name__0").set_value("holidays")
    upload = at.file_uploader[0]
    at = upload.set_value(("a.ics", EVENTS.encode("utf-16"), "text/calendar")).run(timeout=30)
    assert "für alle" in texts(press(at, "Preview"))
    upload = at.file_uploader[0]
    at = upload.set_value(("b.ics", EVENTS.encode("cp1252"), "text/calendar")).run(timeout=30)
    assert "is not UTF-8 text" in unescaped_texts(at)
    assert next(button for button in at.button if button.label == "Preview").disabled
    (encoding,) = [box for box in at.selectbox if box.label == "Encoding"]
    assert "für alle" in texts(press(encoding.set_value("cp1252").run(timeout=30), "Preview"))


def test_an_empty_file_does_not_open_all_days(module_pages: Pages) -> None:
    at = module_pages.open("calendars.calendars")
    at = at.file_uploader[0].set_value(("a.ics", b"\n", "text/calendar")).run(timeout=30)
    assert "is empty" in at.error[0].value
    assert next(button for button in at.button if button.label == "Preview").disabled
