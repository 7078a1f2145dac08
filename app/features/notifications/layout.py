"""Lays out a message as plain text and as HTML."""

from __future__ import annotations

from html import escape
from typing import Final, NamedTuple

from app.features.notifications.sending import OUTPUT_HEADING

# Mail programs drop style sheets. Text has no colours, so that it follows their dark mode.
_PAGE: Final = """<!DOCTYPE html>
<html lang="en"><head><meta charset="utf-8"><meta name="color-scheme" content="light dark">
<meta name="viewport" content="width=device-width"></head>
<body><div style="font:15px/1.5 system-ui,sans-serif;max-width:720px;overflow-wrap:anywhere">
<div style="border-left:4px solid {colour};padding-left:12px;margin:16px 0">
<h2 style="margin:0;font-size:19px">{title}</h2><div style="white-space:pre-wrap">{lead}</div></div>
<table style="border-collapse:collapse">{rows}</table><p>{links}</p>{code}
</div></body></html>"""
_ROW: Final = """<tr style="vertical-align:top">
<td style="padding:2px 16px 2px 0;white-space:nowrap;opacity:.7">{}</td>
<td style="padding:2px 0">{}</td></tr>"""
_LINK: Final = """<a href="{}" style="display:inline-block;margin:0 4px 8px 0;padding:6px 14px;
border:1px solid #999;border-radius:6px;text-decoration:none">{}</a> """
_CODE: Final = """<pre style="padding:12px;border:1px solid #999;border-radius:6px;font-size:13px;
white-space:pre-wrap">{}</pre>"""


class Layout(NamedTuple):
    """The parts of a message, in order. `rows` and `links` are labels with their values."""

    lead: str
    rows: list[tuple[str, str]]
    links: list[tuple[str, str]]
    command: str
    output: str

    def text(self) -> str:
        rows, links = ("\n".join(map(": ".join, pairs)) for pairs in (self.rows, self.links))
        summary = "\n\n".join(filter(None, (self.lead, rows, links, self.command)))
        return f"{summary}{OUTPUT_HEADING}{self.output}" if self.output else summary

    def html(self, title: str, *, is_good_news: bool) -> str:
        blocks = filter(None, (self.command, self.output))
        return _PAGE.format(
            colour="#2da44e" if is_good_news else "#e5484d",
            title=escape(title),
            lead=escape(self.lead),
            rows="".join(_ROW.format(label, escape(value)) for label, value in self.rows),
            links="".join(_LINK.format(escape(url), label) for label, url in self.links),
            code="".join(_CODE.format(escape(block)) for block in blocks),
        )
