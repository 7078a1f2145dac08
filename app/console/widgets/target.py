"""The job editor's Target section, which defines what each run does."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

import streamlit as st

from app.console.drafts import Draft
from app.console.session import Console
from app.console.widgets.format import plain
from app.console.widgets.options import OptionsDraft, options_form
from app.console.widgets.schema_form import pairs_of, pairs_text
from app.console.widgets.webhook_options import parse_status_codes, webhook_options
from engine.model.jobs.cloudevent import CLOUD_EVENT_DESCRIPTION as CLOUDEVENT
from engine.model.jobs.tags import split_tag
from engine.model.jobs.target_fields import REPORT_FORMATS

METHODS: Final = ["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD"]
EMPTY_WEBHOOK: Final[dict[str, Any]] = {
    "url": "",
    "method": "POST",
    "headers": {},
    "body": "",
    "auth": None,
}
WORKFLOW: Final = "workflow"
MAIN_TYPES: Final = {
    "http": "HTTP request",
    "command": "Command",
    "container": "Container",
    "heartbeat": "Heartbeat monitor",
}
"""The labels of the target types that have their own button. The rest are listed under More."""
MORE: Final = "More"


def target(console: Console, draft: Draft, namespace: str) -> dict[str, Any]:
    """Show the target's fields, and return the `webhook` or `dispatch` part of the job."""
    stored = draft.base.get("dispatch") or {}
    protocols = {
        protocol["name"]: protocol for protocol in console.client.list_protocols()["protocols"]
    }
    act = _target_type(draft, protocols, stored.get("type", "http"))
    if act == "http":
        webhook = draft.base.get("webhook") or EMPTY_WEBHOOK
        return {"webhook": _webhook(console, draft, webhook, namespace)}
    options = stored.get(act) or {}
    if act == "report":
        return {"dispatch": {"type": act, act: _report(console, draft, options, namespace)}}
    if act not in protocols:
        st.caption(
            "Only newer nodes in the cluster support this target type. This node leaves "
            "it unchanged."
        )
        return {"dispatch": stored}
    path = f"dispatch.{act}"
    errors = [
        (name.removeprefix(path).removeprefix("."), text)
        for name, text in draft.errors
        if error_belongs_to(name, path)
    ]
    typed = OptionsDraft(draft.field(f"options_{act}")["key"], options, errors)
    return {"dispatch": {"type": act, act: options_form(console, protocols[act], typed, namespace)}}


def _target_type(draft: Draft, protocols: Mapping[str, Mapping[str, Any]], stored: str) -> str:
    """Show the choice of target types, and return the selected one."""
    selected = st.pills(
        "Target type",
        [*MAIN_TYPES, MORE],
        default=stored if stored in MAIN_TYPES else MORE,
        format_func=lambda name: MAIN_TYPES.get(name, name),
        required=True,
        **draft.field("act"),
    )
    if selected != MORE:
        return str(selected)
    titles = {"report": "Report"} | {name: entry["title"] for name, entry in protocols.items()}
    # Workflows have their own page.
    names = [name for name in titles if name not in (*MAIN_TYPES, WORKFLOW)]
    if stored not in (*MAIN_TYPES, *names):
        names.append(stored)
    other = st.selectbox(
        "Other target type",
        names,
        names.index(stored) if stored in names else 0,
        format_func=lambda name: titles.get(name, name),
        **draft.field("other_act"),
    )
    return str(other)


def _report(
    console: Console, draft: Draft, ordered: Mapping[str, Any], job_namespace: str
) -> dict[str, Any]:
    kinds = {report["kind"]: report for report in console.client.reports.list()["reports"]}
    names = list(dict.fromkeys([ordered.get("kind", "weekly"), *kinds]))
    row = st.columns([2, 1, 1])
    with row[0]:
        kind = st.selectbox(
            "Report",
            names,
            format_func=lambda name: kinds[name]["title"] if name in kinds else name,
            **draft.field("report_kind"),
        )
        show_field_error(draft, "dispatch.report.kind")
    span = text_field(
        row[1],
        draft,
        "Period",
        "dispatch.report.span",
        ordered.get("span", "7d"),
        help="A duration before the scheduled time, such as 7d, or else previous-week, "
        "previous-month, previous-quarter or previous-year.",
    )
    with row[2]:
        slo = st.number_input(
            "Objective (SLO), %",
            50.0,
            99.999,
            float(ordered.get("slo", 0.99)) * 100,
            0.1,
            format="%.3f",
            **draft.field("report_slo"),
        )
        show_field_error(draft, "dispatch.report.slo")
    filters = st.columns(3)
    namespace = text_field(
        filters[0],
        draft,
        "Only namespace",
        "dispatch.report.namespace",
        ordered.get("namespace", ""),
    )
    job = text_field(
        filters[1],
        draft,
        "Only job",
        "dispatch.report.job",
        ordered.get("job", ""),
        placeholder="namespace/name",
    )
    tags = text_field(
        filters[2],
        draft,
        "Only tags",
        "dispatch.report.tags",
        tags_text(ordered.get("tags", {})),
        placeholder="team:data",
    )
    delivery = _report_delivery(
        console,
        draft,
        ordered,
        job_namespace
        if job_namespace in (namespace.strip(), job.strip().rpartition("/")[0])
        else "",
    )
    st.caption(
        "The job's reports are listed on the Reports page, where you can download them in "
        "any format."
    )
    selection = {
        "namespace": namespace.strip(),
        "job": job.strip(),
        "tags": tags_of(tags, ordered.get("tags", {})),
    }
    return {
        "kind": kind,
        "span": span,
        "slo": round(slo / 100, 7),
        **{name: value for name, value in selection.items() if value},
        **delivery,
    }


def _report_delivery(
    console: Console, draft: Draft, ordered: Mapping[str, Any], namespace: str
) -> dict[str, Any]:
    """Show to whom a report is sent. `namespace` is the job's, if the report is limited to it."""
    channels = console.client.channels.list() if console.may("channel:read") else []
    usable = (
        channel["name"] for channel in channels if channel["namespace"] in (namespace, "default")
    )
    row = st.columns([2, 1, 1], vertical_alignment="bottom")
    with row[0]:
        names = [*dict.fromkeys([ordered.get("channel", ""), "", *usable])]
        channel = st.selectbox(
            "Send to",
            names,
            format_func=lambda name: name or "No channel",
            accept_new_options=True,
            **draft.field("report_channel"),
        )
        show_field_error(draft, "dispatch.report.channel")
    if not channel:
        return {}
    formats = [*dict.fromkeys([ordered.get("format", "pdf"), *REPORT_FORMATS])]
    form = row[1].selectbox(
        "Attachment", formats, format_func=str.upper, **draft.field("report_format")
    )
    is_alert = row[2].checkbox(
        "Only if there are rows",
        ordered.get("only_if_rows", False),
        **draft.field("report_only_if_rows"),
    )
    return {"channel": channel, "format": form, "only_if_rows": is_alert}


def _webhook(
    console: Console, draft: Draft, webhook: Mapping[str, Any], namespace: str
) -> dict[str, Any]:
    row = st.columns([1, 4])
    method = row[0].selectbox(
        "Method", METHODS, METHODS.index(webhook["method"]), **draft.field("method")
    )
    with row[1]:
        url = st.text_input(
            "URL", webhook["url"], **draft.field("url"), placeholder="https://example.org/run"
        )
        show_field_error(draft, "webhook.url")
        if not url:
            _offer_echo(console, draft)
    is_open = any(
        value and name not in ("url", "method") and value != ["200-299"]
        for name, value in webhook.items()
    ) or any(name.startswith("webhook.") and name != "webhook.url" for name, _ in draft.errors)
    with st.expander("Authentication, headers, body and more", expanded=is_open):
        return {"url": url, "method": method} | _request_options(console, draft, webhook, namespace)


def _request_options(
    console: Console, draft: Draft, webhook: Mapping[str, Any], namespace: str
) -> dict[str, Any]:
    auth, kinds = webhook["auth"] or {}, ["none", "basic", "bearer", "api_key"]
    kind = st.selectbox(
        "Authentication", kinds, kinds.index(auth.get("type", "none")), **draft.field("auth")
    )
    credentials = _credentials(kind, auth, draft)
    show_field_error(draft, "webhook.auth")
    headers = st.text_area(
        "Headers",
        pairs_text(webhook["headers"]),
        **draft.field("headers"),
        placeholder="Name: value",
        height=80,
    )
    show_field_error(draft, "webhook.headers")
    body = st.text_area("Body", webhook["body"], **draft.field("body"), height=100)
    show_field_error(draft, "webhook.body")
    judging = st.columns(2)
    codes = text_field(
        judging[0],
        draft,
        "Success codes",
        "webhook.success_codes",
        ", ".join(map(str, webhook.get("success_codes") or ["200-299"])),
    )
    status_url = text_field(
        judging[1],
        draft,
        "Status URL",
        "webhook.status_url",
        webhook.get("status_url", ""),
        placeholder="/runs/{execution_id}",
        help=(
            "A URL that returns 2xx if the target has received the run, and 404 if not. "
            "With the effect_once guarantee, it is checked before a request is sent "
            "again."
        ),
    )
    event = st.text_area(
        "CloudEvent",
        pairs_text(webhook.get("cloudevent") or {}),
        **draft.field("cloudevent"),
        placeholder="type: com.example.backup",
        height=80,
        help=f"{CLOUDEVENT} Write one per line.",
    )
    show_field_error(draft, "webhook.cloudevent")
    options = webhook_options(console, draft, webhook, namespace)
    for name in options:
        show_field_error(draft, f"webhook.{name}")
    accepted = _async_response_fields(draft, webhook.get("accepted"))
    return {
        "headers": pairs_of(headers),
        "body": body,
        "success_codes": parse_status_codes(codes),
        "status_url": status_url.strip(),
        "cloudevent": pairs_of(event) or None,
        "accepted": accepted,
        "auth": credentials,
        **options,
    }


def _async_response_fields(draft: Draft, stored: Mapping[str, Any] | None) -> dict[str, str] | None:
    """Show the fields that treat HTTP 202 as "still working", and set its time limits."""
    works_on = st.checkbox(
        "202 means that the target is not done yet",
        stored is not None,
        **draft.field("accepted"),
        help=(
            "After an HTTP 202 response, the run stays open. "
            "The target reports completion with the token that it received, or Chronos "
            "polls the URL in the response's Location header."
        ),
    )
    if not works_on:
        return None
    current, limits = stored or {"timeout": "1h", "silence": "0s"}, {}
    labels = {"timeout": "Total timeout", "silence": "Inactivity timeout (0s: none)"}
    for column, (name, label) in zip(st.columns(2), labels.items(), strict=True):
        limits[name] = text_field(column, draft, label, f"webhook.accepted.{name}", current[name])
    return limits


def _offer_echo(console: Console, draft: Draft) -> None:
    """Offer the node's echo endpoint as a URL for users who only want to try things out."""

    def take() -> None:
        st.session_state[draft.field("url")["key"]] = f"{console.client.url}/echo"

    st.button(
        "Use this node's echo endpoint",
        type="tertiary",
        icon=":material/science:",
        key="target_echo",
        on_click=take,
    )


def _credentials(kind: str, auth: Mapping[str, Any], draft: Draft) -> dict[str, Any] | None:
    """Show the credential fields for an authentication type. `***` keeps the stored value."""
    if kind == "none":
        return None
    fields = {
        "basic": (("username", False), ("password", True)),
        "bearer": (("token", True),),
        "api_key": (("header", False), ("api_key", True)),
    }[kind]
    credentials: dict[str, Any] = {"type": kind}
    for column, (name, hidden) in zip(st.columns(len(fields)), fields, strict=True):
        default = "X-API-Key" if name == "header" else ""
        credentials[name] = column.text_input(
            name.replace("_", " ").capitalize(),
            auth.get(name, default),
            **draft.field(name),
            type="password" if hidden else "default",
        )
    return credentials


def text_field(
    parent: Any, draft: Draft, label: str, path: str, value: str | None = None, **options: Any
) -> str:
    """Show a text input for the job field at `path` in a container, with its errors below it."""
    with parent.container(gap="xsmall"):
        initial = draft.base[path] if value is None else value
        text: str = st.text_input(label, initial, **draft.field(path), **options)
        show_field_error(draft, path)
    return text


def choice_field(
    parent: Any, draft: Draft, label: str, name: str, labels: Mapping[str, str], **options: Any
) -> str:
    """Show a select box for a job field in a container. `labels` has the label of each value."""
    index = list(labels).index(draft.base[name])
    return str(
        parent.selectbox(label, list(labels), index, labels.get, **draft.field(name), **options)
    )


def has_error(draft: Draft, field: str) -> bool:
    """Return whether the server rejected a field or a part of it."""
    return any(error_belongs_to(name, field) for name, _ in draft.errors)


def show_field_error(draft: Draft, field: str) -> None:
    """Show the server's validation errors for a field, beside the field."""
    for name, text in draft.errors:
        if error_belongs_to(name, field):
            st.markdown(f":red[:material/error: {plain(text)}]")


def error_belongs_to(name: str, field: str) -> bool:
    """Return whether an error's field name refers to this field or to a part of it."""
    return name == field or name.startswith((field + ".", field + "["))


def tags_text(tags: Mapping[str, str]) -> str:
    """Format tags as one comma-separated line.

    >>> tags_text({"team": "data", "tier": "1"})
    'team:data, tier:1'
    """
    return ", ".join(f"{key}:{value}" for key, value in tags.items())


def tags_of(text: str, stored: Mapping[str, str]) -> dict[str, str]:
    """Parse a comma-separated line of tags.

    Tags that are already stored stay unchanged, even if they contain separator characters.

    >>> tags_of("team=web, aws:name:db", {"aws:name": "db"})
    {'team': 'web', 'aws:name': 'db'}
    """
    if text == tags_text(stored):
        return dict(stored)
    stored_pairs = {f"{key}:{value}": (key, value) for key, value in stored.items()}
    parts = filter(None, map(str.strip, text.split(",")))
    pairs = (stored_pairs.get(part) or split_tag(part) for part in parts)
    return {key: value or "" for key, value in pairs}
