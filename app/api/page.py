"""Minimal HTML pages that a node serves to users: a title, a sentence and an action."""

from __future__ import annotations

from html import escape
from typing import Final

from starlette.responses import HTMLResponse

_HEADERS: Final = {
    "Cache-Control": "no-store",
    "Content-Security-Policy": "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'",
    "Referrer-Policy": "same-origin",  # with no-referrer, a form is posted with Origin: null
}
_PAGE: Final = """<!doctype html>
<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<title>{title}</title>
<style>
:root{{color-scheme:light dark}}
body{{font:16px/1.5 system-ui,sans-serif;max-width:34rem;margin:12vh auto;padding:0 1.25rem}}
p,code{{overflow-wrap:anywhere}}
code{{display:block;padding:.75rem;border:1px solid;border-radius:.4rem;user-select:all}}
button{{font:inherit;color:#fff;background:#4f46e5;border:0;border-radius:.4rem;
padding:.6rem 1.2rem}}
</style>
<h1>{title}</h1><p>{text}</p>{more}</html>"""


def page(title: str, text: str, more: str = "", status: int = 200) -> HTMLResponse:
    """Render a minimal HTML page. `more` is inserted as HTML, and all else is escaped."""
    content = _PAGE.format(title=escape(title), text=escape(text), more=more)
    return HTMLResponse(content, status, _HEADERS)
