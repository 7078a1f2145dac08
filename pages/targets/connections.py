"""Console page for connections: the addresses and credentials of servers that jobs use."""

from __future__ import annotations

from operator import itemgetter
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.client.documents import as_written
from app.console.drafts import Draft, yaml_draft_for
from app.console.page import Page
from app.console.saving import save_form
from app.console.session import Console
from app.console.table import Column, Link, lines, table, text, when
from app.console.widgets.connection_check import show_connection_test
from app.console.widgets.format import plain
from app.console.widgets.layout import empty_state, header, section
from app.console.widgets.resource_form import (
    ResourceForm,
    delete_button,
    in_chosen_namespace,
    new_resource_button,
    ref_of,
)
from app.console.widgets.schema_form import more_options, schema_form, with_fields
from app.formats.document import write_yaml
from engine.model.kinds.connection import ConnectionSpec
from engine.model.resource import CONNECTION

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Connections",
    ":material/cable:",
    2,
    "Settings",
    needs="connection:read",
    keywords="servers brokers databases credentials logins kafka ssh s3 kubernetes test",
    kinds=(CONNECTION,),
)
AUTH_LABELS: Final = {
    "password": "User name and password",
    "bearer": "Bearer token",
    "header": "API key in a header",
    "oauth2": "OAuth 2 client credentials",
    "aws": "AWS access key",
    "google": "Google service account",
    "azure": "Azure application",
}
CREDENTIALS: Final = {
    "password": {"username": "User name", "password": "Password"},
    "bearer": {"password": "Token"},
    "header": {"username": "Header name", "password": "API key"},
    "oauth2": {"username": "Client ID", "password": "Client secret", "token_url": "Token URL"},
    "aws": {"username": "Access key ID", "password": "Secret access key", "scope": "Scope"},
    "google": {"password": "Service account key (JSON)"},
    "azure": {"username": "Client ID", "password": "Client secret", "tenant": "Tenant"},
}
"""The fields that each authentication method uses, with their labels."""
CREATE, CREATE_AND_TEST = "Create", "Create and test"
USERS_SHOWN: Final = 20
_TO_TEST: Final = "_connection_to_test"  # a session state key


def render(console: Console) -> None:
    with header("Connections", "server addresses and credentials that jobs refer to by name"):
        new_resource_button(console, CONNECTION, "New connection", _new_form, is_primary=True)
    connections = {
        ref_of(connection): connection
        for connection in console.client.connections.list()
        if in_chosen_namespace(console, ref_of(connection))
    }
    if not connections:
        empty_state(
            "No connections yet",
            "A connection stores the address and login of a database, message broker, SSH server "
            "or API once, for all jobs that use it.",
            key="connections",
        )
        return
    _table(console, connections)
    if chosen := connections.get(st.query_params.get("id", "")):
        _editor(console, chosen)


def _table(console: Console, connections: dict[str, types.Connection]) -> None:
    columns: list[Column[types.Connection]] = [
        Column(
            "Name",
            lambda row: lines(text(ref_of(row), Link("", {"id": ref_of(row)})), row["description"]),
            order=ref_of,
        ),
        Column("URL", itemgetter("url"), style="prose"),
        Column(
            "Used by",
            lambda row: len(row["used_by"]),
            order=lambda row: len(row["used_by"]),
            style="number",
            is_minor=True,
        ),
        Column(
            "Changed",
            lambda row: when(row["updated_at"], console.zone),
            order=itemgetter("updated_at"),
            is_minor=True,
        ),
    ]
    table(
        console,
        [*connections.values()],
        columns,
        key="connections",
        noun="connection",
        identify=lambda row: (ref_of(row), ref_of(row)),
        current=st.query_params.get("id", ""),
        page_size=20,
        is_main=True,
    )


def _main_fields(draft: Draft) -> dict[str, dict[str, Any]]:
    """Return the schema keywords of the address, and of the credentials for the chosen method."""
    credentials = CREDENTIALS[draft.read()[0].get("auth") or "password"]
    return {
        "url": {"x-placeholder": "postgres://db.example.com/shop"},
        "auth": {"x-label": "Authentication", "x-option-labels": AUTH_LABELS},
        **{name: {"x-label": label} for name, label in credentials.items()},
    }


def _new_form(form: ResourceForm) -> None:
    form.show({"name": {"x-placeholder": "shop-db"}, "namespace": {}, **_main_fields(form.draft)})
    form.show_remaining()
    labels = [CREATE_AND_TEST, CREATE] if form.console.may("connection:use") else [CREATE]
    if pressed := form.submit_button(*labels):
        st.query_params["id"] = ref = ref_of(form.save(form.values()))
        if pressed == CREATE_AND_TEST:
            st.session_state[_TO_TEST] = ref
        form.close()


def _editor(console: Console, connection: types.Connection) -> None:
    ref, namespace = ref_of(connection), connection["namespace"]
    draft = yaml_draft_for(
        f"connection {ref}", write_yaml(as_written(connection)), connection["version"]
    )
    with section(plain(ref), key="connection"):
        if users := connection["used_by"]:
            more = " and others" if len(users) > USERS_SHOWN else ""
            st.caption(plain(f"Used by {', '.join(users[:USERS_SHOWN])}{more}"))
        # A test's result appears here, above the fields, but the test runs after the buttons exist.
        result = st.container()
        may_update = console.may("connection:update", namespace)
        if may_update:
            _fields(draft)
        with st.container(horizontal=True, vertical_alignment="center"):
            if may_update and st.button("Save", type="primary", icon=":material/check:"):
                _save(console, ref, draft)
            if draft.is_changed and st.button("Discard changes"):
                draft.discard()
                st.rerun()
            if console.may("connection:use", namespace) and st.button(
                "Test",
                icon=":material/cable:",
                disabled=draft.is_changed,
                help="Save your changes first" if draft.is_changed else None,
            ):
                st.session_state[_TO_TEST] = ref
            if not users and console.may("connection:delete", namespace):
                effect = f"The connection **{plain(ref)}** and its credentials will be deleted."
                delete_button(console, CONNECTION, connection, effect)
            console.link("Show versions", "resources", id=f"{CONNECTION}/{ref}")
        if st.session_state.pop(_TO_TEST, None) == ref:
            with result:
                show_connection_test(console, lambda: console.client.connections.test(ref))


def _fields(draft: Draft) -> None:
    schema, main = ConnectionSpec.model_json_schema(), _main_fields(draft)
    for name, keywords in main.items():
        schema["properties"][name] |= keywords
    others = [name for name in schema["properties"] if name not in main]
    schema_form(draft, with_fields(schema, main), lambda _: [])
    more_options(draft, with_fields(schema, others), lambda _: [])
    for field, reason in draft.errors:
        if field.partition(".")[0] not in schema["properties"]:
            st.error(plain(f"{field} {reason}".strip()), icon=":material/error:")


def _save(console: Console, ref: str, draft: Draft) -> None:
    path, document = f"/api/v1/connections/{ref}", draft.document()

    def write(key: str) -> Any:
        return console.client.request(
            "PUT", path, document=document, key=key, if_match=draft.version
        )

    _, warnings = save_form(console, draft, f"save_{draft.identity}_{hash(str(document))}", write)
    draft.discard()
    console.flash_with_warnings(f"Saved {plain(ref)}", warnings)
    st.rerun()
