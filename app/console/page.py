"""Metadata that each console page declares, so that the navigation can find it."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

TAB_PARAM: Final = "tab"


@dataclass(frozen=True, slots=True)
class Page:
    """Metadata of a console page. The page's URL path is the name of its module.

    Attributes:
        title: the label of the page's tab.
        icon: a Streamlit icon, such as ":material/note:".
        order: the position of the tab.
        section: the menu entry that the page is a tab of, such as "Jobs" or "Settings".
        hidden: whether the page has no tab, and is reached by a link with parameters.
        keywords: extra search terms for the command palette.
        kinds: the resource kinds that the page covers.
        needs: a permission. Users who do not have it in any namespace get no tab.
        with_logins: whether there is no tab while authentication is off.
        tab_once_used: has no effect any more. Extensions may still set it.
        tabs: the modules under `pages` that draw the parts of a page of Settings. Each defines a
            `TAB` and a `render` function, and its name is the value of the URL parameter `tab`.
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
    tab_once_used: tuple[str, ...] = ()
    tabs: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Tab:
    """Metadata of one part of a page. The attributes have the same meaning as in `Page`."""

    title: str
    keywords: str = ""
    kinds: tuple[str, ...] = ()
    needs: str = ""
    with_logins: bool = False
