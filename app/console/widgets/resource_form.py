"""Dialogs that create a resource without leaving the current page.

The URL parameter `new` names the kind whose dialog is open, so the dialog survives a rerun and can
be linked to. What was typed stays in the session until the resource is saved.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Mapping
from functools import cache
from typing import Any, Final, NoReturn, cast

import streamlit as st

from app.client.documents import name_of
from app.client.errors import ApiError, Unreachable
from app.client.saving import create_or_replace
from app.console.drafts import yaml_draft_for
from app.console.saving import save_form
from app.console.session import Console, show_failure
from app.console.widgets.button_keys import resource_key
from app.console.widgets.format import plain
from app.console.widgets.layout import confirm_button, more_menu
from app.console.widgets.references import reference_choices
from app.console.widgets.schema_form import Choices, more_options, schema_form
from engine.model.kinds import KINDS
from engine.model.resource import CONNECTION

Json = dict[str, Any]
Fields = Mapping[str, Mapping[str, Any]]
"""Field names, each with the JSON Schema keywords that a form adds or replaces for it."""
OPEN_PARAM: Final = "new"
_NEW_CONNECTION: Final = "_new_connection"
"""Session state key that is set while the connection form takes the place of the open form."""
_CLICKED: Final = "_form_clicked"
"""Session state key for the kind whose button was last clicked, and the time of that click."""
OPENING_S: Final = 5.0
"""How long a click keeps its dialog open, in case a page refresh still carries the earlier URL."""
REQUIRED: Final = "is required"
COMMON_FIELDS: Final = {
    "budget": ("period", "namespaces", "teams"),
    "connection": ("auth", "username", "password"),
    "experiment": ("jobs", "duration", "schedule"),
    "region": ("connection", "country"),
    "repository": ("connection", "branch", "path", "namespaces"),
    "rule": ("on", "channels", "jobs", "tags", "done_by", "longer_than"),
    "scaler": ("strategy", "min_workers", "max_workers", "connection", "workload"),
    "subscription": ("url", "connection", "topic"),
    "trigger": ("event_types", "webhook", "secret", "files", "connection", "topic"),
    "vault": ("url", "auth", "username", "password"),
}
"""The optional fields that a kind's generated form shows. For other kinds, its first fields."""
FIRST_FIELDS: Final = 4


def main_fields(kind: str, schema: Mapping[str, Any]) -> list[str]:
    """Return the fields that a kind's generated form does not collapse, the required ones first."""
    fields = schema["properties"]
    common = COMMON_FIELDS.get(kind) or [*fields][:FIRST_FIELDS]
    return [
        name for name in dict.fromkeys([*schema.get("required", ()), *common]) if name in fields
    ]


@cache
def _schema_of(kind: str) -> Json:
    return KINDS[kind].spec.model_json_schema()


class ResourceForm:
    """The form for a new resource. Only the fields that it currently shows have values.

    Attributes:
        draft: what was typed, and the errors of the last attempt to save it.
        problems: errors that the form found itself, as (field, reason). They prevent saving.
    """

    def __init__(self, console: Console, kind: str):
        self.console = console
        self.kind = KINDS[kind]
        self.schema = _schema_of(kind)
        self.draft = yaml_draft_for(f"form {kind}", "")
        self.problems: list[tuple[str, str]] = []
        self._shown: dict[str, Mapping[str, Any]] = {}
        self._required = {"name", *self.schema.get("required", ())}

    def typed(self, name: str, default: str = "") -> str:
        """Return the text of a field, even if it is only shown further down."""
        return str(self.draft.read()[0].get(name) or default).strip()

    def choose(self, label: str, options: Collection[str]) -> str:
        """Show the choice that decides which fields follow, and return the selected option."""
        return st.pills(
            label,
            [*options],
            default=next(iter(options)),
            required=True,
            key=f"{self.draft.identity}_choice",
            persist_state="session",
            on_change=self.draft.errors.clear,
        )

    def show(
        self, fields: Fields, *, required: Collection[str] = (), choices: Choices | None = None
    ) -> None:
        """Show fields. Those that the resource kind does not have are text unless specified."""
        self._required.update(required)
        schema = self._add(fields)
        corrected = {(name, REQUIRED) for name, value in self.values().items() if value}
        self.draft.errors[:] = [error for error in self.draft.errors if error not in corrected]
        schema_form(self.draft, schema, choices or self._choices())

    def show_remaining(self, *, without: Collection[str] = (), namespace: str = "") -> None:
        """Show the kind's other fields in a collapsed section. `namespace` is the default one."""
        fields: dict[str, Json] = {} if self.kind.is_global else {"namespace": {}}
        fields |= {name: {} for name in self.schema["properties"]}
        if namespace:
            fields["namespace"] = {"default": namespace}
        remaining = {name: fields[name] for name in fields if name not in {*self._shown, *without}}
        more_options(self.draft, self._add(remaining), self._choices())

    def new_connection_button(self, **prefilled: str) -> None:
        """Show a button that opens the form for a connection, which then returns to this form."""
        if self.console.may("connection:create") and st.button(
            "New connection", type="tertiary", icon=":material/add:"
        ):
            for name, value in prefilled.items():
                ResourceForm(self.console, CONNECTION).draft.put(name, value)
            st.session_state[_NEW_CONNECTION] = True
            st.rerun()

    def values(self) -> Json:
        """Return the values of the shown fields, including the defaults that the form chose."""
        defaults = {
            name: field["default"] for name, field in self._shown.items() if "default" in field
        }
        typed = self.draft.document()
        return defaults | {name: typed[name] for name in typed if name in self._shown}

    def submit_button(self, *labels: str) -> str:
        """Show the buttons that save the form, and return the label of the one that was pressed.

        If a required field is empty, the form is shown again with an error instead.
        """
        for field, text in self.draft.errors:
            if field.partition(".")[0] not in self._shown:
                st.error(plain(f"{field} {text}".strip()), icon=":material/error:")
        pressed = ""
        with st.container(horizontal=True, vertical_alignment="center"):
            for index, label in enumerate(labels or ["Create"]):
                if st.button(label, type="secondary" if index else "primary"):
                    pressed = label
            if st.button("Cancel", type="tertiary"):
                self.close()
            if any(field.partition(".")[0] in self._shown for field, _ in self.draft.errors):
                st.caption(":red[Not saved. Correct the marked fields.]", width="content")
        if pressed:
            values = self.values()
            names = self._required & self._shown.keys()
            if empty := [name for name in names if values.get(name) in (None, "", [])]:
                self.reject(*((name, REQUIRED) for name in empty))
            if self.problems:
                self.reject(*self.problems)
        return pressed

    def reject(self, *errors: tuple[str, str]) -> NoReturn:
        """Show the form again with errors, given as (field, reason)."""
        self.draft.errors = [*errors]
        st.rerun()

    def save(self, document: Mapping[str, Any], *, replace: bool = False) -> Json:
        """Create the resource and return it. If that fails, show the form again with the errors."""
        client, plural = self.console.client, self.kind.plural

        def write(key: str) -> Any:
            if replace:
                return create_or_replace(client, plural, document, idempotency_key=key)
            return client.request("POST", f"/api/v1/{plural}", document=document, key=key)

        intent = f"new_{self.draft.identity}_{hash(str(document))}"
        saved, warnings = save_form(self.console, self.draft, intent, write)
        self.console.flash_with_warnings(f"Saved {plain(ref_of(saved))}", warnings)
        return cast("Json", saved)

    def close(self, saved: Mapping[str, Any] | None = None) -> NoReturn:
        """Discard the input and close the dialog. The page selects the saved resource, if given."""
        self.draft.discard()
        if not st.session_state.pop(_NEW_CONNECTION, False):
            _dismiss()
            if saved:
                st.query_params[self.kind.name] = ref_of(saved)
        st.rerun()

    def _add(self, fields: Fields) -> Json:
        """Record that fields are shown, and return the schema of an object with these fields."""
        known = self.schema["properties"]
        properties = {}
        for name, keywords in fields.items():
            self._shown[name] = self._user_defaults(name) | dict(keywords)
            properties[name] = known.get(name, {"type": "string"}) | self._shown[name]
        return self.schema | {"properties": properties, "required": self._required}

    def _user_defaults(self, name: str) -> Json:
        """Return the schema keywords for a field whose default depends on the user."""
        if name == "namespace":
            return {"default": self._default_namespace(), "x-names": ["namespace"]}
        return {"default": self.console.zone} if name == "timezone" else {}

    def _default_namespace(self) -> str:
        return self.console.default_namespace_for(self.kind.permission("create"))

    def _choices(self) -> Choices:
        return reference_choices(self.console, self.typed("namespace", self._default_namespace()))


FormBody = Callable[[ResourceForm], None]


def generated_form(form: ResourceForm) -> None:
    """Show the form of a kind that has no designed one."""
    st.caption(plain(form.kind.description.replace("`", "")))
    main = main_fields(form.kind.name, form.schema)
    form.show({name: {} for name in ("name", *main)})
    if CONNECTION in main:
        form.new_connection_button()
    form.show_remaining()
    if form.submit_button():
        form.close(form.save(form.values()))


def new_resource_button(
    console: Console,
    kind: str,
    label: str,
    body: FormBody = generated_form,
    *,
    is_primary: bool = False,
) -> None:
    """Show a button that opens the form for a new resource, if the user may create one."""
    if not console.may(KINDS[kind].route_permission("create")):
        return
    style: Final = "primary" if is_primary else "secondary"
    st.button(label, type=style, icon=":material/add:", on_click=open_resource_form, args=(kind,))
    new_resource_dialog(console, kind, label, body)


def new_resource_dialog(console: Console, kind: str, label: str, body: FormBody) -> None:
    """Show the form for a new resource if the URL or `open_resource_form` has opened it."""
    if st.query_params.get(OPEN_PARAM) != kind:
        clicked, clicked_at = st.session_state.get(_CLICKED, ("", 0.0))
        if clicked != kind or time.monotonic() - clicked_at > OPENING_S:
            return
        st.query_params[OPEN_PARAM] = kind
    if st.session_state.get(_NEW_CONNECTION):
        kind, label, body = CONNECTION, "New connection", generated_form
    st.dialog(label, width="medium", on_dismiss=_dismiss)(_dialog)(console, kind, body)


def _dialog(console: Console, kind: str, body: FormBody) -> None:
    try:
        body(ResourceForm(console, kind))
    except (ApiError, Unreachable) as error:  # the page's handler does not cover a dialog's reruns
        show_failure(error)


def open_resource_form(kind: str) -> None:
    """Open the form for a new resource of a kind."""
    st.session_state.pop(_NEW_CONNECTION, None)
    st.session_state[_CLICKED] = kind, time.monotonic()
    st.query_params[OPEN_PARAM] = kind


def _dismiss() -> None:
    st.session_state.pop(_CLICKED, None)
    st.session_state.pop(_NEW_CONNECTION, None)
    st.query_params.pop(OPEN_PARAM, None)


def is_form_open() -> bool:
    """Return whether the dialog for a new resource is open, so that a page does not refresh."""
    return st.query_params.get(OPEN_PARAM) in KINDS


def status_actions(console: Console, kind: str, noun: str, body: FormBody = generated_form) -> None:
    """Show the buttons in the header of a page that lists the status of a kind's resources."""
    new_resource_button(console, kind, f"New {noun}", body, is_primary=True)
    more_menu({"Refresh": st.rerun}, key=kind)


def edit_link(console: Console, kind: str, ref: str) -> None:
    """Show a link to the editor of a resource, given as `name` or `namespace/name`."""
    namespace, _, name = ref.rpartition("/")
    if console.may(KINDS[kind].route_permission("update"), namespace):
        console.link(f"Edit {plain(name)}", "resources", id=f"{kind}/{namespace}/{name}")


def delete_button(console: Console, kind: str, resource: Mapping[str, Any], effect: str) -> None:
    """Show a button that deletes a resource after confirmation, unless it has changed since."""
    ref = ref_of(resource)

    def delete() -> None:
        console.submit(
            f"delete_{kind}_{ref}",
            lambda key: console.client.request(
                "DELETE", f"/api/v1/{KINDS[kind].plural}/{ref}", key=key
            ),
            f"Deleted {plain(ref)}",
        )

    confirm_button("Delete", resource_key("delete", resource), effect, delete, ":material/delete:")


def in_chosen_namespace(console: Console, ref: str) -> bool:
    """Return whether `namespace/name` is in the chosen namespace. A global resource always is."""
    namespace = ref.rpartition("/")[0]
    return not namespace or console.namespace in ("", namespace)


def ref_of(resource: Mapping[str, Any]) -> str:
    """Return a resource's name, prefixed with its namespace if it has one."""
    return "/".join(filter(None, (resource.get("namespace"), name_of(resource))))
