"""The URLs of pages that were merged into others. Each still leads to its replacement."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final

import streamlit as st

from app.console.session import Console


@dataclass(frozen=True, slots=True)
class Replacement:
    """The page that replaces a former one. It receives the former URL's parameters.

    Attributes:
        page: the URL path of the replacement.
        params: further parameters, which select the tab or filter that was the former page.
        renamed: the new name of each parameter that has one.
    """

    page: str
    params: Mapping[str, str] = field(default_factory=dict)
    renamed: Mapping[str, str] = field(default_factory=dict)

    def open(self, console: Console) -> None:
        """Switch to the replacement."""
        given = {self.renamed.get(name, name): value for name, value in st.query_params.items()}
        console.go(self.page, **{**self.params, **given})


FORMER_PAGES: Final[dict[str, Replacement]] = {}
