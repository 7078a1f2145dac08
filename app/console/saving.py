"""Saves console forms. If the node rejects one, its input stays on the page."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from http import HTTPStatus
from typing import Any, Protocol

import httpx
import streamlit as st

from app.client.documents import name_of
from app.client.errors import ApiError, Unreachable
from app.client.policy_warnings import collect_warnings
from app.console.session import Console


class Form(Protocol):
    """A form that shows validation errors beside its fields."""

    errors: list[tuple[str, str]]


def save_form[T](
    console: Console, form: Form, name: str, write: Callable[[str], T]
) -> tuple[T, list[dict[str, Any]]]:
    """Save a form, and return the saved document and any policy warnings.

    If saving fails, the page is rerun with the errors beside the fields.

    Args:
        console: the context of the current page run.
        form: receives the errors.
        name: identifies the action, which keeps its idempotency key while its outcome is unknown.
        write: saves the form, given that idempotency key.
    """
    try:
        with collect_warnings() as warnings:
            saved = write(console.intent(name))
    except ApiError as error:
        if error.status < HTTPStatus.INTERNAL_SERVER_ERROR:
            console.done(name)
        form.errors = [(detail["field"], format_detail(detail)) for detail in error.details]
        form.errors = form.errors or [("", error.message)]
        st.rerun()
    except Unreachable as error:
        form.errors = [("", _unreachable_message(error))]
        st.rerun()
    console.done(name)
    return saved, warnings


def save_resource(
    console: Console,
    plural: str,
    document: Mapping[str, Any],
    success: str = "Saved",
    *,
    version: int | None = None,
    on_saved: Callable[[Any], object] = lambda _: None,
) -> None:
    """Save a resource and rerun the page, or show the error if that fails.

    Only the given version is replaced. Without one, the node refuses a name that is taken.
    """
    ref = "/".join(filter(None, (document.get("namespace"), name_of(document)))) if version else ""
    method, path = ("PUT", f"/api/v1/{plural}/{ref}") if version else ("POST", f"/api/v1/{plural}")
    saved = console.carry_out(
        f"{plural}_{version}_{sorted(document.items())}",
        lambda key: console.client.request(
            method, path, document=document, key=key, if_match=version
        ),
        success,
    )
    if saved is not None:
        on_saved(saved)
        st.rerun()


def _unreachable_message(error: Unreachable) -> str:
    if isinstance(error.__cause__, httpx.ReadTimeout):
        return "The node has not responded yet, and may still save this. It is safe to save again."
    return f"Not saved: {error.reason}. Save again when the node responds."


def format_detail(detail: Mapping[str, Any]) -> str:
    """Format a problem of a rejected request with its hint."""
    hint = detail.get("hint")
    return f"{detail['reason']} ({hint})" if hint else str(detail["reason"])
