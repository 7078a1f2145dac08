"""Lists of channels, alert rules or on-call schedules, each edited in a dialog on its page."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final, NoReturn, cast

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.drafts import yaml_draft_for
from app.console.saving import save_form
from app.console.session import Console, show_failure
from app.console.widgets.format import plain
from app.console.widgets.resource_form import (
    FormBody,
    ResourceForm,
    delete_button,
    is_form_open,
    ref_of,
)
from app.formats.document import write_yaml

EDIT_PARAM: Final = "edit"
"""URL parameter that names the resource whose dialog is open, as `namespace/name`."""
ROWS_MAX: Final = 25


class EditForm(ResourceForm):
    """The form for a stored resource. Its name and namespace cannot be changed."""

    def __init__(self, console: Console, kind: str, stored: Mapping[str, Any]):
        super().__init__(console, kind)
        self.stored = stored
        names = ("namespace", "version", *self.schema["properties"])
        text = write_yaml({name: stored[name] for name in names if name in stored})
        self.draft = yaml_draft_for(f"edit {kind} {ref_of(stored)}", text)

    def values(self) -> dict[str, Any]:
        values = super().values() | {name: self.stored[name] for name in ("name", "namespace")}
        if self.kind.name == "rule":  # an empty list widens the rule, so send it only if cleared
            namespaces = values.pop("namespaces", [])
            if namespaces or self.stored.get("namespaces"):
                values["namespaces"] = namespaces
        return values

    def save(self, document: Mapping[str, Any], *, replace: bool = True) -> dict[str, Any]:
        """Replace the resource, unless it has been changed since the user began to edit it."""
        ref, version = ref_of(self.stored), self.draft.read()[0]["version"]
        path = f"/api/v1/{self.kind.plural}/{ref}"

        def write(key: str) -> Any:
            client = self.console.client
            return client.request("PUT", path, document=document, key=key, if_match=version)

        intent = f"edit_{self.draft.identity}_{version}_{hash(str(document))}"
        saved, warnings = save_form(self.console, self.draft, intent, write)
        self.draft.put("version", saved["version"])
        self.console.flash_with_warnings(f"Saved {plain(ref)}", warnings)
        return cast("dict[str, Any]", saved)

    def close(self, saved: Mapping[str, Any] | None = None) -> NoReturn:
        self.discard()
        st.rerun()

    def discard(self) -> None:
        """Discard the input and close the dialog."""
        self.draft.discard()
        st.query_params.pop(EDIT_PARAM, None)


def resource_list[R: Mapping[str, Any]](
    console: Console,
    kind: str,
    resources: Sequence[R],
    summary: Callable[[R], str],
    body: FormBody,
    extra_button: Callable[[Console, R], None] | None = None,
) -> None:
    """Show a row for each resource with its buttons, and the dialog of the one being edited.

    Args:
        console: the context of the current page run.
        kind: the kind of the resources.
        resources: the resources to list.
        summary: describes a resource in plain text.
        body: shows the fields of the dialog.
        extra_button: shows a further button for a user who may change the resource.
    """
    for resource in _matching(kind, resources):
        ref = ref_of(resource)
        with st.container(
            horizontal=True, vertical_alignment="center", key=f"beside_resource_{kind}_{ref}"
        ):
            with st.container(gap=None):
                st.markdown(f"**{plain(ref)}**")
                st.text(summary(resource))
            with st.container(horizontal=True, width="content"):
                if _may(console, "update", kind, resource):
                    if extra_button:
                        extra_button(console, resource)
                    if st.button("Edit", key=f"edit_{ref}", icon=":material/edit:"):
                        st.query_params[EDIT_PARAM] = ref
                if _may(console, "delete", kind, resource):
                    delete_button(console, kind, resource, f"**{plain(ref)}** will be deleted.")
    for resource in () if is_form_open() else resources:
        if ref_of(resource) == st.query_params.get(EDIT_PARAM):
            discard = EditForm(console, kind, resource).discard
            dialog = st.dialog(
                f"Edit {plain(ref_of(resource))}", width="medium", on_dismiss=discard
            )
            dialog(_edit_dialog)(console, kind, resource, body)


def _matching[R: Mapping[str, Any]](kind: str, resources: Sequence[R]) -> Sequence[R]:
    """Return the resources to show. A long list gets a search box."""
    if len(resources) <= ROWS_MAX:
        return resources
    text = st.text_input("Search by name", key=f"{kind}_q", bind="query-params", width=280)
    found = [resource for resource in resources if text.casefold() in ref_of(resource).casefold()]
    st.caption(f"Showing {min(len(found), ROWS_MAX)} of {len(resources):,}.")
    return found[:ROWS_MAX]


def _may(console: Console, action: str, kind: str, resource: Mapping[str, Any]) -> bool:
    return console.may(f"{kind}:{action}", resource["namespace"])


def _edit_dialog(console: Console, kind: str, stored: Mapping[str, Any], body: FormBody) -> None:
    try:
        body(EditForm(console, kind, stored))
    except (ApiError, Unreachable) as error:  # the page's handler does not cover a dialog's reruns
        show_failure(error)


def show_and_save(
    form: ResourceForm,
    fields: Mapping[str, Mapping[str, Any]],
    complete_new: Callable[[dict[str, Any]], dict[str, Any]] = dict,
) -> None:
    """Show a form with these main fields and the others collapsed, and save it when submitted.

    `complete_new` returns the document of a new resource, given the form's values.
    """
    is_new = not isinstance(form, EditForm)
    form.show({"name": {}, **fields} if is_new else fields)
    form.show_remaining(without=() if is_new else ["namespace"])
    if form.submit_button("Save"):
        form.save(complete_new(form.values()) if is_new else form.values())
        form.close()
