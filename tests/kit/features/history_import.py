"""Steps on the page that imports run history."""

from __future__ import annotations

from streamlit.testing.v1 import AppTest

CSV = (
    "task,start,end,state\n"
    "orders,2026-01-31T09:00:00Z,2026-01-31T09:00:05Z,success\n"
    "![x](http://a/b),2026-01-31T10:00:00Z,tomorrow,failed\n"
)


def upload(at: AppTest, text: str | bytes = CSV, name: str = "old.csv") -> AppTest:
    data = text.encode() if isinstance(text, str) else text
    return at.file_uploader[0].set_value((name, data, "text/plain")).run(timeout=30)


def press(at: AppTest, label: str) -> AppTest:
    return next(button for button in at.button if button.label == label).click().run(timeout=30)


def page_text(at: AppTest) -> str:
    return "\n".join(str(element.value) for element in (*at.caption, *at.markdown, *at.error))
