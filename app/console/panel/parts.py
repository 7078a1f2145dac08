"""The parts of which panels are made. `view/panel.css` has their look."""

from __future__ import annotations

from typing import Literal

from app.console.panel.elements import Content, Element, element
from app.console.table import Link

Tone = Literal["", "good", "bad", "warn", "info", "muted"]
"""The meaning of a color. Text or a symbol must have the same meaning."""
Layout = Literal["aside", "even", "rail"]
"""Two columns: the second is narrow, both are equal, or the first is narrow."""


def toned(text: str, tone: Tone = "muted", tooltip: str = "") -> Element | None:
    """Return text in a tone's color, or nothing for an empty text."""
    return element(f"span.{tone}", text, title=tooltip) if text else None


def code(text: str) -> Element | None:
    """Return a line that a program wrote."""
    return element("code", text) if text else None


def code_block(text: str) -> Element | None:
    """Return lines that a program wrote, in a box that scrolls if they are many."""
    return element("pre", text, tabindex="0") if text else None


def wrapped(text: str, tooltip: str = "") -> Element:
    """Return text that continues on another line where a row would cut it off."""
    return element("span.wrap", text, title=tooltip)


def dot(tone: Tone) -> Element:
    """Return the dot before a row. A muted one is an empty ring."""
    return element(f"span.dot.{tone}")


def link(target: Link, *children: Content, look: str = "", **attributes: object) -> Element:
    """Return a link to a page. Without a page, it changes parameters of the current URL."""
    to = {"page": target.page, "params": target.params}
    return element(f"a.{look}", *children, link=to, **attributes)


def link_button(label: str, target: Link, *, is_primary: bool = False) -> Element:
    """Return a link that looks like a button."""
    return link(target, label, look="button.primary" if is_primary else "button")


def button(label: str, action: str, value: str = "", *, is_primary: bool = False) -> Element:
    """Return a button for one of the panel's actions."""
    event = {"action": action, "value": value}
    return element("button.button.primary" if is_primary else "button.button", label, event=event)


def menu(label: str, *buttons: Element) -> Element | None:
    """Return a `···` menu of buttons and links, or nothing if there are none."""
    opener = element("summary.button", "···", aria_label=label)
    return element("details.menu", opener, element("div", *buttons)) if buttons else None


def row(*children: Content) -> Element:
    """Return parts beside each other, which wrap on a narrow screen."""
    return element("div.row", *children)


def links(*children: Content) -> Element | None:
    """Return a quiet row of links, for below a list, or nothing if there are none."""
    return element("div.row.links", *children) if any(children) else None


def answer(sentence: Content, aside: str = "") -> Element:
    """Return the sentence with which a page opens, and a quieter one after it."""
    return element("p.answer", sentence, " ", toned(aside))


def notice(tone: Tone, title: str, *children: Content, last: Content = None) -> Element:
    """Return a tinted line above a page's content. `last` is at its right end."""
    texts = element("div.row.grow", element("b", title), *children)
    return element(f"div.notice.is-{tone}", dot(tone), texts, last)


def section(title: str, caption: str, *children: Content, more: Content = None) -> Element:
    """Return parts below a title. `more` is at the right of the title, and is usually a link."""
    heading = element("div.title", element("h3", title), toned(caption), element("span.grow"), more)
    return element("section", heading, *children)


def columns(layout: Layout, first: Content, second: Content) -> Element:
    """Return two columns, which are below each other on a narrow screen."""
    return element(f"div.columns.{layout}", element("div", first), element("div", second))


def items(*rows: Element) -> Element:
    """Return a framed list of `item` parts."""
    return element("ul.items", *rows)


def item(
    title: Content,
    detail: Content,
    *trailing: Content,
    tone: Tone = "",
    target: Link | None = None,
    is_selected: bool = False,
) -> Element:
    """Return a row of two lines, with times, charts or buttons at its end.

    A click on the row follows `target`.
    """
    if target:
        title = link(target, title, look="whole", aria_current="true" if is_selected else None)
    texts = element("div.grow", element("b", title), element("div.muted", detail))
    selector = "li.item.selected" if is_selected else "li.item"
    return element(selector, dot(tone) if tone else None, texts, *trailing)


def line(label: Content, text: Content, *trailing: Content, tone: Tone = "") -> Element:
    """Return a row of one line below a rule, such as a time and what happens then."""
    texts = element("span.label", label), element("span.grow", text)
    return element("div.line", dot(tone) if tone else None, *texts, *trailing)


def tiles(per_row: int, *children: Element) -> Element:
    """Return a grid of `tile` parts. A narrow screen has fewer in a row."""
    return element("div.tiles", *children, style=f"--count:{per_row}")


def tile(
    name: str, caption: str, value: str, note: Content, chart: Content, target: Link | None = None
) -> Element:
    """Return a figure with its name and a small chart. A click on it follows `target`."""
    title = element("b", link(target, name, look="whole") if target else name, title=name)
    figure = element("div.row", element("span.figure", value), note)
    return element("div.tile", element("div.name", title, toned(caption)), figure, chart)


def cards(*children: Element) -> Element:
    """Return a grid of `card` parts."""
    return element("div.cards", *children)


def card(title: Content, text: str, icon: Content = None, note: Content = None) -> Element:
    """Return a framed title and text. If the title is a `whole` link, so is the card."""
    texts = element("div.grow", element("b", title), element("p.muted", text, title=text), note)
    return element("div.card", icon, texts)


def chip(label: str, target: Link, *, is_selected: bool) -> Element:
    """Return a link that selects one of several filters."""
    return link(target, label, look="chip", aria_current="true" if is_selected else None)


def fold(title: Content, *children: Content, is_open: bool = False) -> Element:
    """Return parts that are hidden until the user clicks their title."""
    content = element("div", *children)
    return element("details.fold", element("summary", title), content, open=is_open or None)


def search_field(label: str, value: str = "", parameter: str = "") -> Element:
    """Return a field that filters the panel's `searchable` parts while the user types.

    With `parameter`, the URL has the field's text under that name.
    """
    texts = {"placeholder": label, "aria_label": label, "value": value}
    return element("input.search", **texts, type="search", data_parameter=parameter)


def searchable(part: Element, *texts: str) -> Element:
    """Return a part that is only shown while the texts have each word of the `search_field`."""
    name, attributes, *children = part
    return (name, attributes | {"data-words": " ".join(texts).lower()}, *children)


def no_match(text: str) -> Element:
    """Return the text that is shown while no `searchable` part is."""
    return element("p.no-match.muted", text, role="status", hidden="hidden")
