"""Panels: the read-mostly part of a page, drawn as one component from a tree of parts.

A page builds the tree with `parts` and `small_chart`, and shows it with `panel`. Text in a tree is
always shown as text, so it needs no escaping.
"""

from app.console.panel.component import panel
from app.console.panel.elements import Content, Element, element

__all__ = ["Content", "Element", "element", "panel"]
