"""Console page for writing and previewing policies, and for managing policy exceptions."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final, cast

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.page import Page, Tab
from app.console.panel import panel, parts
from app.console.saving import save_resource
from app.console.session import Console, show_failure
from app.console.table import (
    Cell,
    Column,
    Link,
    badge,
    lines,
    static_table,
    table,
    text,
    when,
)
from app.console.widgets.button_keys import resource_key, subject_key
from app.console.widgets.format import clock, plain
from app.console.widgets.layout import confirm_button, empty_state, header, section
from app.formats.document import parse, write_yaml
from engine.core.english import counted
from engine.core.errors import InvalidDocument
from engine.model.kinds.policy import EXECUTION, JOB

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Policies",
    ":material/rule:",
    7,
    "Settings",
    tabs=("policies.policies", "compliance.compliance"),
)
TAB = Tab(
    "Policies",
    needs="policy:read",
    kinds=("policy", "exception"),
    keywords="rules compliance guardrails exceptions deny https naming change freeze",
)
TEXT: Final = "policy_text"
CHOSEN: Final = "policy"
EDITED_VERSION: Final = "_policy_edited_version"
"""Session state key for the version that the editor's text is based on, by the policy's ID."""
PREVIEW_RESULT: Final = "policy_seen"
"""Session key of the latest preview result, stored with the text that was previewed."""
NEW: Final = """id: my-policy
name: What it is for
type: job
action: deny
namespaces: ["*"]
rules:
  - name: https-only
    condition: {field: webhook.url, operator: starts_with, value: "https://"}
    message: Jobs must use HTTPS
"""
_SERVER_FIELDS: Final = ("version", "created_at", "updated_at", "updated_by", "set_by", "used_by")
_DEFAULTS: Final = {"enabled": True, "severity": "error", "timezone": "UTC"}
_ACTIONS: Final = {"deny": "red", "warn": "orange", "audit": "orange", "allow": "gray"}
_ADVICE: Final = {
    "never": "The rule **{rule}** can never be satisfied.",
    "always": "The rule **{rule}** is always satisfied.",
    "contradicts": "The rule **{rule}** contradicts **{other}**.",
}


def render(console: Console) -> None:
    policies = console.client.policies.list()
    library = {
        policy["id"]: policy for policy in console.client.policies.list_library()["policies"]
    }
    by_id = {policy["id"]: policy for policy in policies}
    with header("Policies", "rules that jobs, runs and other resources must follow"):
        pass
    if policies:
        panel(parts.answer(*_summary(policies)), key="policy_summary")
        _table(policies)
    else:
        empty_state(
            "No policy yet",
            "Without policies, everything is allowed. Choose a built-in policy below or "
            "write your own, and preview its effect before you save it.",
            key="policies",
        )
    left, right = st.columns([3, 2], gap="large")
    with left:
        _editor(console, by_id, library)
    with right:
        _exceptions(console, list(by_id))


def _summary(policies: list[types.Policy]) -> tuple[str, str]:
    """Return how many policies are enabled, and how many of those reject a violation."""
    actions = [policy["action"] for policy in policies if policy["enabled"]]
    if not actions:
        return "No policy is enabled.", "Everything is allowed."
    verb = "is" if len(actions) == 1 else "are"
    sentence = f"{counted(len(actions), 'policy', 'policies')} {verb} enabled."
    denying = actions.count("deny")
    return sentence, f"{denying:,} can deny a request." if denying else "None denies a request."


def _table(policies: list[types.Policy]) -> None:
    values: dict[str, Sequence[Cell]] = {
        "policy": [policy["name"] or policy["id"] for policy in policies],
        "applies to": [policy["type"] for policy in policies],
        "action": [
            badge(policy["action"], _ACTIONS.get(policy["action"], "gray"))
            if policy["enabled"]
            else badge("off")
            for policy in policies
        ],
        "rules": [len(policy["rules"]) for policy in policies],
        "changed by": [policy["updated_by"] for policy in policies],
    }
    static_table(values, key="policies_table", noun="policy", wrapped=["policy"])


def _editor(
    console: Console, policies: Mapping[str, types.Policy], library: Mapping[str, dict[str, Any]]
) -> None:
    choices = {"": NEW}
    choices |= {f"cluster {name}": _text(policy) for name, policy in policies.items()}
    choices |= {
        f"library {name}": _text(policy) for name, policy in library.items() if name not in policies
    }

    def remember(policy: types.Policy | None) -> None:
        st.session_state[EDITED_VERSION] = {policy["id"]: policy["version"]} if policy else {}

    def load() -> None:
        st.session_state[TEXT] = choices[st.session_state[CHOSEN]]
        remember(policies.get(st.session_state[CHOSEN].removeprefix("cluster ")))

    linked_choice = f"cluster {st.query_params.get(CHOSEN, '')}"
    # the page was opened from a link to this policy
    if linked_choice in choices and CHOSEN not in st.session_state:
        st.session_state[CHOSEN] = linked_choice
        load()
    st.session_state.setdefault(TEXT, NEW)

    with section("Policy editor", key="policy_editor"):
        chosen = st.selectbox(
            "Policy", list(choices), format_func=_label, key=CHOSEN, on_change=load
        )
        text = st.text_area("Policy (YAML)", key=TEXT, height=320, persist_state="session")
        with st.container(horizontal=True):
            is_tried = st.button("Preview", icon=":material/visibility:", key="policy_preview")
            stored = policies.get(chosen.removeprefix("cluster "))
            key = subject_key("policy_save", chosen, stored and stored["version"])
            is_saved = st.button("Save", type="primary", icon=":material/check:", key=key)
            if stored:
                _delete_button(console, stored)
        document = _document(text) if is_tried or is_saved else None
        if document is not None and is_saved:
            name, edited = str(document.get("id")), st.session_state.get(EDITED_VERSION, {})
            save_resource(
                console,
                "policies",
                document,
                "Policy saved. It now applies on every node.",
                version=edited.get(name) if name in policies else None,
                on_saved=remember,
            )
        if document is not None and is_tried:
            policy = cast("types.PolicyRequest", document)  # the node validates it
            preview = console.attempt(lambda: console.client.policies.preview(policy))
            st.session_state[PREVIEW_RESULT] = (text, preview)
        seen_of, preview = st.session_state.get(PREVIEW_RESULT, ("", None))
        if preview is not None and seen_of == text:
            policy_type = (_document(text) or {}).get("type", JOB)
            _show_preview(console, preview, of_jobs=policy_type in (JOB, EXECUTION))


def _label(choice: str) -> str:
    source, _, name = choice.partition(" ")
    return f"{name} (built in)" if source == "library" else name or "new policy"


def _text(document: Mapping[str, Any]) -> str:
    """Return a policy as YAML, without server-set fields, defaults and empty values."""
    fields = {
        name: value
        for name, value in document.items()
        if name not in _SERVER_FIELDS
        and value != _DEFAULTS.get(name)
        and (value or name == "enabled")
    }
    return write_yaml(fields)


def _document(text: str) -> dict[str, Any] | None:
    try:
        documents = parse(text, "the document")
    except InvalidDocument as error:
        st.error(
            "\n\n".join(plain(str(problem)) for problem in error.problems), icon=":material/error:"
        )
        return None
    if len(documents) != 1 or not isinstance(documents[0], dict):
        st.error("Enter exactly one policy, as YAML `key: value` lines.", icon=":material/error:")
        return None
    return documents[0]


def _delete_button(console: Console, policy: types.Policy) -> None:
    name = policy["id"]

    def delete() -> None:
        done = console.carry_out(
            f"delete_policy_{name}",
            lambda key: console.client.policies.delete(name, idempotency_key=key),
            "Deleted",
        )
        if done is not None:
            del st.session_state[CHOSEN]
            st.rerun()

    confirm_button(
        "Delete",
        resource_key("delete", policy),
        f"The policy **{plain(name)}** will be deleted and no longer enforced.",
        delete,
        ":material/delete:",
    )


def _show_preview(console: Console, preview: types.PolicyPreview, *, of_jobs: bool) -> None:
    """Show a policy's preview: its effect, warnings about its rules, and violations."""
    icon, color = (
        (":material/block:", "orange") if preview["denied"] else (":material/check:", "green")
    )
    summary = preview["summary"]
    st.markdown(f":{color}[{icon} {plain(summary[:1].upper() + summary[1:])}]")
    for advice in preview["advice"]:
        message = _ADVICE[advice["says"]].format(
            rule=plain(advice["rule"]), other=plain(advice["other"])
        )
        st.warning(message, icon=":material/lightbulb:")
    for unknown in preview["unknown_fields"]:
        message = f"The field {unknown['field']} does not exist: {unknown['hint']}."
        st.warning(plain(message), icon=":material/lightbulb:")
    for failure in preview["tests"]:
        st.error(plain(f"{failure['field']} {failure['reason']}"), icon=":material/error:")
    broken = [(resource, rule) for resource in preview["first"] for rule in resource["violations"]]
    if broken:
        columns: list[Column[tuple[types.ViolatingResource, Any]]] = [
            Column(
                "Name",
                lambda row: text(
                    row[0]["name"], Link("job", {"id": row[0]["name"]}) if of_jobs else None
                ),
            ),
            Column("Rule", lambda row: row[1]["rule_name"]),
            Column(
                "Field",
                lambda row: lines(row[1]["field"], _short(row[1]["actual_value"])),
                style="prose",
            ),
            Column(
                "Exempt until",
                lambda row: when(row[0]["excepted_until"], console.zone),
                is_minor=True,
            ),
        ]
        table(
            console,
            broken,
            columns,
            key="policy_first",
            noun="violation",
            identify=lambda row: (f"{row[0]['name']} {row[1]}", row[0]["name"]),
            page_size=10,
        )
        st.caption(f"The first {counted(len(preview['first']), 'resource')} that violate a rule")


def _short(value: Any) -> str:
    return "" if value is None else str(value)[:200]


def _exceptions(console: Console, policies: list[str]) -> None:
    try:
        exceptions = console.client.exceptions.list()
    except (ApiError, Unreachable) as error:
        show_failure(error)
        return
    exceptions = [item for item in exceptions if console.namespace in ("", item["namespace"])]
    with section("Exceptions", "requested by one user, approved by another", key="exceptions"):
        if not exceptions:
            st.caption("No exceptions. Each policy applies to everything in its scope.")
        for exception in exceptions:
            name = f"{exception['namespace']}/{exception['name']}"
            state = (
                f"approved by {exception['approved_by']}"
                if exception["approved_by"]
                else "not approved"
            )
            about = ", ".join(exception["about"][:5])
            st.markdown(
                f"**{plain(name)}** · {plain(exception['policy'])} for {plain(about)} until "
                f"{clock(exception['until'], console.zone)} · {plain(state)}"
            )
            st.caption(plain(f"{exception['reason']} ({exception['owner']})"))
            if not exception["approved_by"]:
                if console.person in filter(None, (exception["owner"], exception["updated_by"])):
                    st.caption("Another user must approve this exception.")
                else:
                    _approval(console, name, resource_key("approve", exception))
        if policies:
            with st.expander("Request an exception"):
                _request(console, policies)


def _request(console: Console, policies: list[str]) -> None:
    """Show the form for requesting a temporary exception from a policy."""
    with st.form("exception", border=False):
        row = st.columns(2)
        document = {
            "policy": row[0].selectbox("Exception from policy", policies, key="exception_policy"),
            "name": row[1].text_input("Exception name", placeholder="old-reports"),
            "namespace": row[0].text_input(
                "Namespace", console.default_namespace_for("exception:create")
            ),
            "about": row[1]
            .text_input("Jobs or resources to exempt", placeholder="report-*, export")
            .split(","),
            "owner": row[0].text_input("Owner", placeholder="who is responsible for ending it"),
        }
        until = row[1].date_input("Until", value=None)
        document["reason"] = st.text_input("Reason")
        submitted = st.form_submit_button("Request exception", icon=":material/send:")
    if not submitted:
        return
    document["about"] = [name.strip() for name in document["about"] if name.strip()]
    document["until"] = f"{until}T00:00:00Z" if until else ""
    save_resource(
        console, "exceptions", document, "Exception requested. Another user must approve it."
    )


def _approval(console: Console, name: str, button_key: str) -> None:
    if st.button("Approve", icon=":material/how_to_reg:", key=button_key):
        console.submit(
            f"approve_{name}",
            lambda key: console.client.exceptions.approve(name, idempotency_key=key),
            "Approved",
        )
