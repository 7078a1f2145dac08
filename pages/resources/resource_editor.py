"""Editor for a resource of any kind: a form, its YAML, its versions and its references."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.client.documents import as_written, name_of
from app.console.drafts import Draft, new_yaml_draft, yaml_draft_for
from app.console.saving import save_form
from app.console.session import Console
from app.console.together.text import text_editor
from app.console.widgets.button_keys import resource_key
from app.console.widgets.connection_check import show_connection_test
from app.console.widgets.format import clock, plain
from app.console.widgets.layout import confirm_button, header, section
from app.console.widgets.references import reference_choices
from app.console.widgets.resource_form import main_fields, ref_of
from app.console.widgets.schema_form import (
    EMPTY_VALUES,
    REQUIRED_MARK,
    more_options,
    schema_form,
    show_field_errors,
    with_fields,
)
from app.console.widgets.started_by import unwatched_folder_warning
from app.console.widgets.suspension import suspension_notice
from app.console.widgets.versions import earlier_version
from app.formats.document import write_yaml
from engine.core.errors import InvalidDocument
from engine.model.kinds import KINDS
from engine.model.resource import CONNECTION, VAULT

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

Json = dict[str, Any]
PAGE: Final = "resources"
"""Name of the console page that shows resources."""
IDENTITY_FIELDS: Final = ("kind", "name", "namespace")
PREFILLED_FIELDS: Final = ("namespace", "job")
"""The fields of a new resource that a link can prefill."""
NOUNS: Final = {
    "bin": "request bin",
    "channel": "alert channel",
    "chat": "chat workspace",
    "cluster": "fleet cluster",
    "depot": "cold storage location",
    "exception": "policy exception",
    "experiment": "chaos experiment",
    "hold": "legal hold",
    "key": "API key",
    "query": "saved query",
    "rate": "price",
    "repository": "Git repository",
    "rota": "on-call schedule",
    "rule": "alert rule",
    "scaler": "autoscaler",
    "schema": "event schema",
    "target": "endpoint limit",
}
"""The console's terms for the kinds whose names in documents are not self-explanatory."""
TESTABLE_KINDS: Final = (CONNECTION, VAULT)
"""The resource kinds whose login the node can test."""


def path_of(kind: types.ResourceKind, *segments: str) -> str:
    """Return the API path of a resource kind, or of something below it."""
    return "/".join(("/api/v1", kind["plural"], *segments))


def title_of(kind: types.ResourceKind) -> str:
    """Return the plural title of a resource kind, which is also used in its list's URL."""
    return kind["plural"].capitalize()


def noun_of(kind: types.ResourceKind) -> str:
    """Return what the console calls a resource of a kind."""
    return NOUNS.get(kind["name"], kind["name"])


def describe_kind(kind: types.ResourceKind) -> str:
    """Return a resource kind's description without its Markdown backticks."""
    return kind["about"].replace("`", "")


def id_of(resource: Json) -> str:
    """Return the key that identifies a resource on the All resources page."""
    return f"{resource['kind']}/{resource.get('namespace', '')}/{name_of(resource)}"


def may_write(
    console: Console, kind: types.ResourceKind, verb: str, stored: Json | None = None
) -> bool:
    """Return whether to offer creating, updating or deleting a resource of a kind."""
    return kind["name"] not in KINDS or console.may(
        KINDS[kind["name"]].route_permission(verb), (stored or {}).get("namespace", "")
    )


def resource_editor(console: Console, kind: types.ResourceKind, key: str) -> None:
    """Show the editor for an existing resource, or for a new one if `key` is empty.

    Args:
        console: the context of the current page run.
        kind: the description of the resource's kind.
        key: the resource's key, or "" for a new resource.
    """
    ref = key.partition("/")[2].strip("/")
    stored = console.client.request("GET", path_of(kind, ref)) if ref else None
    if stored:
        writing = yaml_draft_for(key, write_yaml(as_written(stored)), stored["version"])
        changed = f"{clock(stored['updated_at'], console.zone)} by {stored['updated_by']}"
        title, caption = ref_of(stored), f"{noun_of(kind)} · version {stored['version']}, {changed}"
    else:
        prefilled = {
            name: st.query_params[name] for name in PREFILLED_FIELDS if name in st.query_params
        }
        name = " ".join(["new", kind["name"], *prefilled.values()])
        writing = new_yaml_draft(name, _initial_yaml(console, kind, prefilled))
        title, caption = f"New {noun_of(kind)}", describe_kind(kind)
    with header(title, caption):
        if st.button("Back to list", icon=":material/arrow_back:"):
            console.go(PAGE, kind=title_of(kind))
        if stored and not stored["used_by"] and may_write(console, kind, "delete", stored):
            _deletion(console, kind, stored)
        if stored and kind["name"] in TESTABLE_KINDS and st.button("Test", icon=":material/cable:"):
            _test(console, kind["name"], ref)
        save = may_write(console, kind, "update" if stored else "create", stored) and st.button(
            "Save", type="primary", icon=":material/check:", shortcut="Ctrl+Enter"
        )
    with st.container():  # always present, so that later elements do not move during typing
        _notes(writing, stored, kind)
        suspension_notice(stored or {})
        if stored and stored.get("unwatched"):
            unwatched_folder_warning(stored)
    form, text = st.columns([3, 2], gap="large")
    with form, section("Fields", key="resource_form"):
        if not stored:
            _identity_fields(writing, kind)
        namespace = writing.read()[0].get("namespace") or "default"
        schema, choices = kind["schema"], reference_choices(console, namespace)
        main = main_fields(kind["name"], schema)
        schema_form(writing, with_fields(schema, main), choices)
        others = [name for name in schema["properties"] if name not in main]
        more_options(writing, with_fields(schema, others), choices)
    with text:
        _text(writing, _room(kind, writing, stored))
        if stored and stored["used_by"]:
            _references(console, stored["used_by"])
    if save:
        _save(console, kind, writing, stored)
    if stored:
        with section("Versions", key="resource_versions"):
            _versions(console, kind, stored)


def _initial_yaml(console: Console, kind: types.ResourceKind, prefilled: dict[str, str]) -> str:
    """Return the initial YAML of a new resource: its required fields and the user's zone.

    `prefilled` holds the values that the link to this page prefilled.
    """
    fields, zone = kind["schema"]["properties"], console.zone
    suggested = console.default_namespace_for(f"{kind['name']}:create")
    namespace = {} if kind["is_global"] else {"namespace": suggested}
    needed = {
        name: EMPTY_VALUES.get(fields[name].get("type"), "")
        for name in kind["schema"].get("required", ())
    }
    local = {"timezone": zone} if "timezone" in fields and zone != "UTC" else {}
    accepted = {name: text for name, text in prefilled.items() if name in (*fields, *namespace)}
    return write_yaml(
        {"kind": kind["name"], "name": "", **namespace, **needed, **local, **accepted}
    )


def _notes(writing: Draft, stored: Json | None, kind: types.ResourceKind) -> None:
    """Show the unsaved-changes notice, and any errors that belong to no visible field."""
    newest = stored["version"] if stored else 0
    if writing.is_changed:
        note = "Not saved yet"
        if writing.version != newest:
            note += (
                f": you started from version {writing.version}, and version {newest} was "
                "saved since"
            )
        with st.container(horizontal=True, vertical_alignment="center", gap="xsmall"):
            st.markdown(f":orange[:material/edit_note: {note}]", width="content")
            if st.button("Discard", type="tertiary", key="writing_discard"):
                writing.discard()
                st.rerun()
    visible_fields = {*kind["schema"]["properties"], *(() if stored else IDENTITY_FIELDS)}
    for field, text in writing.errors:
        if field.partition(".")[0] not in visible_fields:
            st.error(plain(f"{field} {text}".strip()), icon=":material/error:")


def _identity_fields(writing: Draft, kind: types.ResourceKind) -> None:
    """Show the name and namespace fields, which cannot change once the resource is saved."""
    document, unreadable = writing.read()
    names = ("name",) if kind["is_global"] else ("name", "namespace")
    for column, name in zip(st.columns(2), names, strict=False):
        key = f"{writing.identity}_place_{name}"
        if st.session_state.get(key) != (value := str(document.get(name) or "")):
            st.session_state[key] = value

        def take(name: str = name, key: str = key) -> None:
            writing.put(name, st.session_state[key])

        with column:
            st.text_input(
                name.capitalize() + REQUIRED_MARK,
                key=key,
                on_change=take,
                disabled=bool(unreadable),
            )
            show_field_errors(writing, name)


def _room(kind: types.ResourceKind, writing: Draft, stored: Json | None) -> str:
    """Return the resource's shared editing session, or "" if its kind has secret fields.

    Each user edits resources with secrets alone.
    """
    registered = KINDS.get(kind["name"])
    if registered is None or registered.secret_fields:
        return ""
    return (
        f"{kind['name']}/{ref_of(stored)}" if stored else f"new/{kind['name']}/{writing.identity}"
    )


def _text(writing: Draft, room: str) -> None:
    with section("YAML", "kept in sync with the fields", key="resource_text"):
        if room:
            text_editor(writing, room=room, label="YAML")
        else:
            _private_text_area(writing)
        if unreadable := writing.read()[1]:
            st.caption(f":red[:material/error: {plain(unreadable)}]")


def _private_text_area(writing: Draft) -> None:
    key = f"{writing.identity}_yaml"
    if st.session_state.get(key) != writing.text:
        st.session_state[key] = writing.text

    def take() -> None:
        writing.text = st.session_state[key]

    height = min(600, max(200, 24 * writing.text.count("\n") + 60))
    st.text_area("YAML", key=key, on_change=take, height=height, label_visibility="collapsed")


def _save(console: Console, kind: types.ResourceKind, writing: Draft, stored: Json | None) -> None:
    client = console.client
    writing.errors = []
    try:
        document = writing.document()
    except InvalidDocument as error:
        writing.errors = [("", str(error.problems[0]))]
        st.rerun()
    if registered := KINDS.get(kind["name"]):
        # The form omits a default, for which a resource may still have the former one.
        fields = kind["schema"]["properties"]
        changed = {name: fields[name]["default"] for name in registered.spec.former_defaults}
        document = changed | document

    def write(key: str) -> Any:
        if not stored:
            return client.request("POST", path_of(kind), document=document, key=key)
        path = path_of(kind, ref_of(stored))
        return client.request("PUT", path, document=document, key=key, if_match=writing.version)

    intent = f"save_{writing.name}_{writing.version}_{hash((writing.text, str(writing.secrets)))}"
    saved, warnings = save_form(console, writing, intent, write)
    if stored and writing.browser_text is not None:
        writing.is_saved(saved["version"])
    else:
        writing.discard()
    console.flash_with_warnings(f"Saved as version {saved['version']}", warnings)
    console.go(PAGE, id=id_of(saved))


def _test(console: Console, kind: str, ref: str) -> None:
    """Test a saved connection or vault by logging in from the node, and show the result."""

    def log_in() -> Mapping[str, Any]:
        if kind == VAULT:
            return console.client.vaults.test(name=ref)["vaults"][0]
        return console.client.connections.test(ref)

    show_connection_test(console, log_in)


def _references(console: Console, users: list[str]) -> None:
    with section("Used by", "it cannot be deleted while these refer to it", key="resource_users"):
        for user in users[:50]:
            page = (PAGE, user) if user.count("/") > 1 else ("job", user)
            console.link(plain(user), page[0], id=page[1])


def _deletion(console: Console, kind: types.ResourceKind, stored: Json) -> None:
    ref = ref_of(stored)

    def delete() -> None:
        done = console.carry_out(
            f"delete_{id_of(stored)}",
            lambda key: console.client.request("DELETE", path_of(kind, ref), key=key),
            "Deleted",
        )
        if done is not None:
            console.go(PAGE, kind=title_of(kind))

    effect = (
        f"**{plain(ref)}** will be deleted. `chronosctl rollback` can restore it, but not its "
        "secrets."
    )
    confirm_button("Delete", resource_key("delete", stored), effect, delete, ":material/delete:")


def _versions(console: Console, kind: types.ResourceKind, stored: Json) -> None:
    path = path_of(kind, ref_of(stored), "-")
    versions = console.client.request("GET", f"{path}/versions")["versions"]
    number = earlier_version(
        versions,
        lambda config: write_yaml(config).splitlines(),
        key="resource",
        may_roll_back=may_write(console, kind, "update", stored),
        zone=console.zone,
        language="yaml",
    )
    if not number:
        return
    console.submit(
        f"rollback_{id_of(stored)}_{stored['version']}_{number}",
        lambda key: console.client.request("POST", f"{path}/rollback/{number}", key=key),
        f"Rolled back to version {number}. Secrets are unchanged",
    )
