"""The tree of HTML and SVG elements that a panel sends to the browser."""

from __future__ import annotations

from typing import Any

type Element = tuple[Any, ...]
"""An element's name, its attributes, and then its children."""
Content = Element | str | None


def element(selector: str, *children: Content, **attributes: object) -> Element:
    """Return an element for a name with classes. Empty children and attributes are left out.

    >>> element("p.muted.small", "Hello", None, aria_label="Greeting", title="")
    ('p', {'class': 'muted small', 'aria-label': 'Greeting'}, 'Hello')
    """
    name, *classes = selector.split(".")
    given = {"class": " ".join(filter(None, classes)), **attributes}
    kept = {key.replace("_", "-"): value for key, value in given.items() if value not in (None, "")}
    return (name, kept, *filter(None, children))
