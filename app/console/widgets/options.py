"""Form for the options of any target protocol, generated from the protocol's schema."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

import streamlit as st

from app.console.session import Console
from app.console.widgets.format import manual_link, plain
from app.console.widgets.references import has_scheme, reference_choices
from app.console.widgets.resource_form import new_resource_button
from app.console.widgets.schema_form import EMPTY_VALUES, schema_form
from engine.model.resource import CONNECTION

Json = Mapping[str, Any]
MAIN_OPTIONS: Final = {
    "command": ("run",),
    "container": ("connection", "image", "command"),
}
"""The options to show first, for protocols whose other options are collapsed."""
SANDBOX_OPTIONS: Final = ("network", "read", "write", "cpus", "memory", "processes")
"""The options of a command that apply only in the mode `sandbox`."""


@dataclass(frozen=True, slots=True)
class OptionsDraft:
    """The options for a job target's protocol that the user entered, in the session state.

    Attributes:
        identity: the session state key, and the prefix of the fields' keys.
        initial_values: the initial values of the fields.
        errors: the node's validation errors, as (field, reason).
    """

    identity: str
    initial_values: Json
    errors: Sequence[tuple[str, str]] = ()
    version: int = 0
    secrets: Mapping[str, str] = field(default_factory=dict)

    def read(self) -> tuple[dict[str, Any], str]:
        """Return the entered options of a job target's protocol, without those at their default."""
        if self.identity not in st.session_state:
            st.session_state[self.identity] = dict(self.initial_values)
        return dict(st.session_state[self.identity]), ""

    def put(self, name: str, value: Any) -> None:
        """Set an option of a job target's protocol, or remove it if `value` is None."""
        remaining = {key: current for key, current in self.read()[0].items() if key != name}
        st.session_state[self.identity] = remaining if value is None else remaining | {name: value}

    def put_secret(self, name: str, value: str, *, is_stored: bool) -> None:
        """Refuse to store a password: a job target's options only refer to secrets by name."""
        raise AssertionError(f"the option {name} is a secret, which a job target cannot store")


def options_form(
    console: Console,
    protocol: Mapping[str, Any],
    typed: OptionsDraft,
    namespace: str,
    without: Iterable[str] = (),
) -> dict[str, Any]:
    """Show the form for a protocol's options, and return their values.

    Args:
        console: the context of the current page run.
        protocol: the node's description of the protocol.
        typed: the values that the fields show and change.
        namespace: the job's namespace, whose connections are offered.
        without: the options to leave out of the form.
    """
    fields = protocol["schema"]["properties"]
    with st.container(horizontal=True, vertical_alignment="center"):
        about = str(protocol["about"])
        st.caption(plain(about[:1].upper() + about[1:]), width="stretch")
        if CONNECTION in fields and CONNECTION not in without:
            new_resource_button(console, CONNECTION, "New connection")
            if created := st.query_params.pop(CONNECTION, None):  # set by the form when it closes
                typed.put(CONNECTION, created.removeprefix(f"{namespace}/"))
    if protocol["lacks"]:
        from app.manual_links import MISSING_EXTRA

        text = f"{plain(protocol['lacks'])}\n\n{manual_link(MISSING_EXTRA)}"
        st.warning(text, icon=":material/extension_off:")
    for name, text in typed.errors:
        if name.partition(".")[0] not in fields:
            st.markdown(f":red[:material/error: {plain(f'{name} {text}'.strip())}]")
    names = reference_choices(console, namespace, has_scheme(protocol["schemes"]))
    values, _ = typed.read()
    unused = unused_options(protocol["name"], values)
    hidden, main = {*without, *unused}, MAIN_OPTIONS.get(protocol["name"], fields)
    others = fields.keys() - {*main, *hidden}
    schema_form(typed, protocol["schema"], names, without=hidden | others)
    if protocol["name"] == "command" and "labels" in others:
        _host_field(console, typed)
    if others:
        is_notable = any(_is_notable(typed, name, fields[name]) for name in others)
        with st.expander("More options", expanded=is_notable):
            schema_form(typed, protocol["schema"], names, without=fields.keys() - others)
    return {name: value for name, value in values.items() if name not in unused}


def _host_field(console: Console, typed: OptionsDraft) -> None:
    """Offer the workers' hosts, if there are any, as a short way to set the label `host`."""
    workers = console.client.list_workers()["workers"] if console.may("job:read") else []
    hosts = sorted({worker["labels"].get("host", "") for worker in workers} - {""})
    labels, key = typed.read()[0].get("labels") or {}, f"{typed.identity}_host"
    if not hosts or not isinstance(labels, dict):
        return
    others = {name: value for name, value in labels.items() if name != "host"}

    def store() -> None:
        host = st.session_state[key]
        typed.put("labels", others | {"host": host} if host else others or None)

    if st.session_state.get(key) != (current := str(labels.get("host", ""))):
        st.session_state[key] = current
    anywhere = "Any worker with the job's labels" if others else "The cluster's leader"
    options = [*dict.fromkeys(["", *hosts, current])]
    st.selectbox(
        "Where", options, format_func=lambda host: host or anywhere, key=key, on_change=store
    )


def unused_options(protocol: str, values: Json) -> Sequence[str]:
    """Return the options of a protocol that have no effect, given the values of the others."""
    return SANDBOX_OPTIONS if protocol == "command" and values.get("mode") != "sandbox" else ()


def _is_notable(typed: OptionsDraft, name: str, schema: Json) -> bool:
    """Return whether an option has an error, or had a non-default value when the form opened."""
    default = schema.get("default", EMPTY_VALUES.get(schema.get("type")))
    has_error = any(path.partition(".")[0] == name for path, _ in typed.errors)
    return has_error or typed.initial_values.get(name, default) != default
