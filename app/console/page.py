"""Metadata that each console page declares, so that the navigation can find it."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Page:
    """Metadata of a console page. The page's URL path is the name of its module.

    A `hidden` page has no menu entry, and is reached by a link with parameters. `keywords` are
    extra search terms for the command palette, and `kinds` are the resource kinds that the page
    covers. The menu entry is also left out for users who do not have the permission `needs` in any
    namespace and, for a page marked `with_logins`, while authentication is off.
    """

    title: str
    icon: str
    order: int
    section: str
    hidden: bool = False
    keywords: str = ""
    kinds: tuple[str, ...] = ()
    needs: str = ""
    with_logins: bool = False
