"""One resource of any kind: a form beside its text, its versions, and who names it."""

from __future__ import annotations

from typing import Any, Final

import streamlit as st

from app.client.resources import as_written, name_of
from app.console.saving import save_form
from app.console.session import Console
from app.console.together.text import text_editor
from app.console.widgets.format import clock, plain
from app.console.widgets.layout import card, confirmed, header
from app.console.widgets.named import named_things
from app.console.widgets.schema_form import EMPTY, MUST, faults, schema_form
from app.console.widgets.started_by import unwatched
from app.console.widgets.suspension import suspension_notice
from app.console.widgets.versions import earlier_version
from app.console.writing import Writing, new_writing, writing_of
from app.files.document import write_yaml
from engine.core.errors import InvalidDocument
from engine.model.kinds import KINDS
from engine.model.resource import CONNECTION, VAULT

Json = dict[str, Any]
PAGE: Final = "resources"
"""The page that shows them."""
PLACE: Final = ("kind", "name", "namespace")
GIVEN: Final = ("namespace", "job")
"""What a link can say of a new one."""
TESTED: Final = (CONNECTION, VAULT)
"""What the node can log in to."""


def ref_of(one: Json) -> str:
    """The name of a resource, behind its namespace where it is in one."""
    return "/".join(filter(None, (one.get("namespace"), name_of(one))))


def title_of(kind: Json) -> str:
    """What the resources of a kind are called, also in the address of their list."""
    return str(kind["plural"]).capitalize()


def about_of(kind: Json) -> str:
    """What a kind is, without the marks of code."""
    return str(kind["about"]).replace("`", "")


def id_of(one: Json) -> str:
    """By which the page knows a resource: its key."""
    return f"{one['kind']}/{one.get('namespace', '')}/{name_of(one)}"


def resource_editor(console: Console, kind: Json, key: str) -> None:
    """Draw one that is there, or a new one where no key names it.

    Args:
        console: of this run.
        kind: of the resource.
        key: of the resource, or empty.
    """
    ref = key.partition("/")[2].strip("/")
    stored = console.client.resource(kind["plural"], ref) if ref else None
    if stored:
        writing = writing_of(key, write_yaml(as_written(stored)), stored["version"])
        changed = f"{clock(stored['updated_at'], console.zone)} by {stored['updated_by']}"
        title, caption = ref_of(stored), f"{kind['name']} · version {stored['version']}, {changed}"
    else:
        given = {name: st.query_params[name] for name in GIVEN if name in st.query_params}
        name = " ".join(["new", kind["name"], *given.values()])
        writing = new_writing(name, _begun(kind, console.zone, given))
        title, caption = f"New {kind['name']}", about_of(kind)
    with header(title, caption):
        if st.button(f"All {kind['plural']}", icon=":material/arrow_back:"):
            console.go(PAGE, kind=title_of(kind))
        if stored and not stored["used_by"]:
            _deletion(console, kind, stored)
        if stored and kind["name"] in TESTED and st.button("Test", icon=":material/cable:"):
            _test(console, kind["name"], ref)
        save = st.button("Save", type="primary", icon=":material/check:", shortcut="Ctrl+Enter")
    with st.container():  # always: what comes after it must stay in its place while somebody types
        _notes(writing, stored, kind)
        suspension_notice(stored or {})
        if stored and stored.get("unwatched"):
            unwatched(stored)
    form, text = st.columns([3, 2])
    with form, card("Fields", key="resource_form"):
        if not stored:
            _place(writing, kind)
        namespace = writing.read()[0].get("namespace") or "default"
        schema_form(writing, kind["schema"], named_things(console, namespace))
    with text:
        _text(writing, _room(kind, writing, stored))
        if stored and stored["used_by"]:
            _users(console, stored["used_by"])
    if save:
        _save(console, kind, writing, stored)
    if stored:
        with card("Versions", key="resource_versions"):
            _versions(console, kind, stored)


def _begun(kind: Json, zone: str, given: dict[str, str]) -> str:
    """What a new one says at first: all that it needs, and the zone of whoever writes it.

    `given` is what the link said that led here.
    """
    fields = kind["schema"]["properties"]
    place = {} if kind["is_global"] else {"namespace": "default"}
    needed = {
        name: EMPTY.get(fields[name].get("type"), "") for name in kind["schema"].get("required", ())
    }
    local = {"timezone": zone} if "timezone" in fields and zone != "UTC" else {}
    known = {name: text for name, text in given.items() if name in (*fields, *place)}
    return write_yaml({"kind": kind["name"], "name": "", **place, **needed, **local, **known})


def _notes(writing: Writing, stored: Json | None, kind: Json) -> None:
    """That something is not saved, and what was said of no field that is shown."""
    newest = stored["version"] if stored else 0
    if writing.is_changed:
        note = "Not saved yet"
        if writing.version != newest:
            note += f": begun from version {writing.version}, and version {newest} was saved since"
        with st.container(horizontal=True, vertical_alignment="center", gap="xsmall"):
            st.markdown(f":orange-badge[:material/edit_note: {note}]", width="content")
            if st.button("Discard", type="tertiary", key="writing_discard"):
                writing.discard()
                st.rerun()
    shown = {*kind["schema"]["properties"], *(() if stored else PLACE)}
    for field, text in writing.faults:
        if field.partition(".")[0] not in shown:
            st.error(plain(f"{field} {text}".strip()), icon=":material/error:")


def _place(writing: Writing, kind: Json) -> None:
    """Name and namespace, which stay once it is saved."""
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
                name.capitalize() + MUST, key=key, on_change=take, disabled=bool(unreadable)
            )
            faults(writing, name)


def _room(kind: Json, writing: Writing, stored: Json | None) -> str:
    """Where others write the same; none for what has secrets, which each types alone."""
    known = KINDS.get(kind["name"])
    if known is None or known.secret_fields:
        return ""
    return (
        f"{kind['name']}/{ref_of(stored)}" if stored else f"new/{kind['name']}/{writing.identity}"
    )


def _text(writing: Writing, room: str) -> None:
    with card("As text", "the fields follow it, and it follows them", key="resource_text"):
        if room:
            text_editor(writing, room=room, label="YAML")
        else:
            _own_text(writing)
        if unreadable := writing.read()[1]:
            st.caption(f":red[:material/error: {plain(unreadable)}]")


def _own_text(writing: Writing) -> None:
    key = f"{writing.identity}_yaml"
    if st.session_state.get(key) != writing.text:
        st.session_state[key] = writing.text

    def take() -> None:
        writing.text = st.session_state[key]

    height = min(600, max(200, 24 * writing.text.count("\n") + 60))
    st.text_area("YAML", key=key, on_change=take, height=height, label_visibility="collapsed")


def _save(console: Console, kind: Json, writing: Writing, stored: Json | None) -> None:
    client, plural = console.client, kind["plural"]
    writing.faults = []
    try:
        document = writing.document()
    except InvalidDocument as error:
        writing.faults = [("", str(error.problems[0]))]
        st.rerun()

    def write(key: str) -> Json:
        if not stored:
            return client.create_resource(plural, document, idempotency_key=key)
        return client.replace_resource(
            plural, ref_of(stored), document, version=writing.version, idempotency_key=key
        )

    intent = f"save_{writing.name}_{writing.version}_{hash((writing.text, str(writing.secrets)))}"
    saved, heard = save_form(console, writing, intent, write)
    if stored and writing.heard is not None:
        writing.is_saved(saved["version"])
    else:
        writing.discard()
    console.flash_with(f"Saved as version {saved['version']}", heard)
    console.go(PAGE, id=id_of(saved))


def _test(console: Console, kind: str, ref: str) -> None:
    """Have the node log in as it is saved, and say what came of it."""
    client = console.client
    with st.spinner("Connecting"):
        if kind == VAULT:
            tried = console.attempt(lambda: client.vault_answers(ref)[0])
        else:
            tried = console.attempt(lambda: client.test_connection(ref))
    if tried is not None and tried.get("fault"):
        st.error(f"**It does not work.** {plain(tried['fault'])}", icon=":material/error:")
    elif tried is not None and tried.get("warning"):
        text = f"**The server is reachable,** but {plain(tried['warning'])}."
        st.warning(text, icon=":material/warning:")
    elif tried is not None:
        said = f"It works from {plain(tried['node'])}: logged in within {tried['took_ms']:.0f} ms"
        st.toast(said, icon=":material/check:")


def _users(console: Console, users: list[str]) -> None:
    with card("Named by", "it stays while they do", key="resource_users"):
        for user in users[:50]:
            page = (PAGE, user) if user.count("/") > 1 else ("job", user)
            console.link(plain(user), page[0], id=page[1])


def _deletion(console: Console, kind: Json, stored: Json) -> None:
    ref = ref_of(stored)

    def delete() -> None:
        done = console.carry_out(
            f"delete_{id_of(stored)}",
            lambda key: console.client.delete_resource(kind["plural"], ref, idempotency_key=key),
            "Deleted",
        )
        if done is not None:
            console.go(PAGE, kind=title_of(kind))

    effect = f"**{plain(ref)}** is gone; `chronosctl rollback` brings it back, but no secret of it."
    confirmed("Delete", "resource", effect, delete, ":material/delete:")


def _versions(console: Console, kind: Json, stored: Json) -> None:
    ref, plural = ref_of(stored), kind["plural"]
    versions = console.client.resource_versions(plural, ref)["versions"]
    number = earlier_version(
        versions,
        lambda config: write_yaml(config).splitlines(),
        key="resource",
        zone=console.zone,
        language="yaml",
    )
    if not number:
        return
    done = console.carry_out(
        f"rollback_{id_of(stored)}_{stored['version']}_{number}",
        lambda key: console.client.roll_back_resource(plural, ref, number, idempotency_key=key),
        f"As version {number} was; secrets stay as they are",
    )
    if done is not None:
        st.rerun()
