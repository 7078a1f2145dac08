"""Streamlit components whose JavaScript is a bundle in `app/static`, loaded on first use."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import cache
from hashlib import sha256
from pathlib import Path
from typing import Any, Final

import streamlit as st

STATIC: Final = Path(__file__).parents[1] / "static"
_LOADER: Final = Path(__file__).with_name("bundle_loader.js")


@cache
def bundle_url(bundle: str) -> str:
    """Return the URL of a script in `app/static`. It changes whenever the script does."""
    version = sha256((STATIC / f"{bundle}.js").read_bytes()).hexdigest()[:12]
    return f"/app/static/{bundle}.js?{version}"


def bundled_component(name: str, bundle: str, function: str) -> Callable[..., Any]:
    """Return a function that draws a component with its data and Streamlit's options.

    Args:
        name: the component's name, which is unique in the console.
        bundle: the name of the script in `app/static`, without its extension.
        function: the script's function that renders the component.
    """
    loader = _LOADER.read_text(encoding="utf-8").replace("FUNCTION", function)
    component = st.components.v2.component(name, html="", js=loader)

    def draw(data: Mapping[str, Any], **options: Any) -> Any:
        return component(data={**data, "script": bundle_url(bundle)}, **options)

    return draw
