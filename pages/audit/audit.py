"""Console page for the audit log: search, changes, integrity proof and legal holds."""

from __future__ import annotations

import re
from functools import partial
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.client.errors import ApiError
from app.console.page import Page
from app.console.saving import save_resource
from app.console.session import Console
from app.console.table import Column, Link, chosen_id, lines, table, text, when
from app.console.widgets.button_keys import resource_key
from app.console.widgets.differences import changed_lines
from app.console.widgets.downloads import DOWNLOAD_MB_MAX, collect_download
from app.console.widgets.format import clock, localize_timestamps, plain, status_badge
from app.console.widgets.layout import confirm_button, empty_state, header, section
from app.console.widgets.time_range import ALL_TIME, TimeRange, time_range_control
from app.features.audit.client import describe_protection, export_lines
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Audit log",
    ":material/policy:",
    5,
    "Settings",
    needs="admin:audit",
    keywords="who changed history log proof evidence legal hold",
)
TABLE: Final = "audit_records"
RECORDS_SHOWN: Final = 200
"""Maximum number of lines in a browser export. `chronosctl access audit export` has no limit."""
OUTCOMES: Final = {"done": True, "refused": False}
REFUSALS: Final = {"FORBIDDEN": "not permitted", "UNAUTHENTICATED": "not logged in"}
VERDICTS: Final = {
    True: status_badge("Verified", "green"),
    False: status_badge("Failed", "red"),
    None: status_badge("Unknown", "gray"),
}
_KIND: Final = re.compile(r"^([a-z_]+)//?")


def render(console: Console) -> None:
    with header("Audit log", f"who did what · {console.times}"):
        period = time_range_control(console, ALL_TIME, all_time=True)
        exporting = st.container(width="content")
    filters = _filters(console, period)
    with exporting:
        _export(console, filters)
    try:
        response = console.client.audit.list(**filters, limit=RECORDS_SHOWN).first()
    except ApiError as error:
        if error.code != "NOT_FOUND":
            raise
        explanation = f"{error.message}; {error.details[0]['hint']}"
        empty_state("No matching records", plain(explanation), key="audit")
        return
    ids = [record["id"] for record in response["records"]]
    view = (period.params, {name: filters[name] for name in filters if not name.endswith("_time")})
    chosen = chosen_id(TABLE, "record", ids[0] if ids else "", view)
    left, right = st.columns([3, 1], gap="medium")
    with left:
        if response["records"]:
            _records(console, response, chosen, view)
        else:
            empty_state(
                "No matching records",
                "No audit record matches these filters in this period.",
                key="audit",
            )
    with right:
        if response["records"]:
            _record(console, response["records"][ids.index(chosen) if chosen in ids else 0])
        _proof(console)
        _holds(console)


def _filters(console: Console, period: TimeRange) -> dict[str, Any]:
    """Show the audit log filters, which are stored in the URL, and return their values."""
    with st.container(horizontal=True, vertical_alignment="center"):
        filters: dict[str, Any] = {
            "q": _field("Search", "audit_words", "Search", 200),
            "user_id": _field("User", "audit_who", "User", 140),
            "resource": _field("Resource", "audit_on", "Job, run or secret/shop/token", 240),
            "namespace": console.namespace,
            "start_time": period.since or "",
            "end_time": period.until or "",
        }
        outcome = st.segmented_control(
            "Outcome",
            list(OUTCOMES),
            key="audit_outcome",
            bind="query-params",
            label_visibility="collapsed",
        )
    if filters["namespace"]:
        st.caption(f"Only records of the namespace {plain(filters['namespace'])} are shown.")
    if outcome:
        filters["success"] = OUTCOMES[outcome]
    return {name: value for name, value in filters.items() if value != ""}


def _field(label: str, key: str, placeholder: str, width: int) -> str:
    return st.text_input(
        label,
        key=key,
        bind="query-params",
        placeholder=placeholder,
        label_visibility="collapsed",
        width=width,
    )


def _export(console: Console, filters: dict[str, Any]) -> None:
    with st.popover("Export", icon=":material/download:"):
        st.caption(
            f"Exports all matching records, and fails above {DOWNLOAD_MB_MAX} MB. "
            "`chronosctl access audit export` "
            "has no limit, and its `--format proof` can be verified without the cluster."
        )
        for form, label, suffix in (
            ("csv", "CSV", "csv"),
            ("jsonl", "JSON lines", "jsonl"),
            ("ocsf", "OCSF", "ocsf.jsonl"),
        ):
            st.download_button(
                label,
                partial(_export_bytes, console, form, filters),
                f"chronos-audit.{suffix}",
                icon=":material/download:",
                key=f"audit_{form}",
                on_click="ignore",
            )


def _export_bytes(console: Console, form: str, filters: dict[str, Any]) -> bytes:
    return collect_download(export_lines(console.client, form, **filters))


def _records(console: Console, response: types.AuditRecords, chosen: str, filters: object) -> None:
    records = response["records"]
    columns: list[Column[types.AuditRecord]] = [
        Column(
            "Action",
            lambda row: lines(
                text(row["action"].replace("_", " "), Link("", {"record": row["id"]})),
                _outcome_text(row),
            ),
            style="prose",
        ),
        Column(
            "Resource",
            lambda row: text(
                _subject(row),
                Link("job", {"id": row["resource"]}) if row["resource_name"] else None,
            ),
            style="prose",
        ),
        Column("User", lambda row: lines(row["user_id"] or "unknown", row["ip_address"])),
        Column("Time", lambda row: when(row["timestamp"], console.zone)),
    ]
    table(
        console,
        records,
        columns,
        key=TABLE,
        noun="record",
        identify=itemgetter("id", "action"),
        filters=filters,
        current=chosen,
        page_size=20,
    )
    if response["total"] > len(records):
        st.caption(f"The latest {len(records)} of {counted(response['total'], 'record')}")


def _subject(record: types.AuditRecord) -> str:
    """Return an audit record's subject: a job's name, or another resource's kind and name.

    >>> _subject({"resource_name": "", "resource": "policy//https"})
    'policy https'
    """
    return record["resource_name"] or _KIND.sub(r"\1 ", record["resource"])


def _refusal_reason(record: types.AuditRecord) -> str:
    return REFUSALS.get(record["error"], record["error"])


def _outcome_text(record: types.AuditRecord) -> str:
    times = f" ({record['times']:,} times)" if record["times"] > 1 else ""
    if not record["success"]:
        return f"refused: {_refusal_reason(record)}{times}"
    fields = [change["field"] for change in record["changes"]]
    return (", ".join(fields[:4]) + (" …" if len(fields) > 4 else "") or "done") + times


def _record(console: Console, record: types.AuditRecord) -> None:
    subject = plain(_subject(record))
    with section(
        f"{plain(record['user_id'] or 'unknown')}: {record['action'].replace('_', ' ')}",
        clock(record["timestamp"], console.zone),
        key="record",
    ):
        if subject:
            st.markdown(subject)
        if not record["success"]:
            st.markdown(f":red[refused] {plain(_refusal_reason(record))}")
        for change in record["changes"]:
            st.markdown(f"**{plain(change['field'])}** :gray[{plain(change['of'])}]")
            st.code(
                changed_lines(change["before"], change["after"]), language="diff", wrap_lines=True
            )
        if record["resource_name"]:
            console.link("Open the job", "job", id=record["resource"])


def _proof(console: Console) -> None:
    state, status = console.client.audit.show_head(), console.client.audit.show_status()
    head = state["head"]
    with section("Integrity", counted(state["size"], "record"), key="proof"):
        reason = localize_timestamps(status["reason"], console.zone)
        st.markdown(f"{VERDICTS[status['verified']]} {plain(reason)}")
        if head is not None:
            st.markdown(
                f"{counted(head['size'], 'record')} signed at "
                f"{clock(head['signed_at'], console.zone)} by the key "
                f"`{head['fingerprint']}`"
            )
        st.caption(
            "`chronosctl access audit verify` lists any records that were "
            "changed, added or removed."
        )


def _holds(console: Console) -> None:
    try:
        holds = console.client.holds.list()
    except ApiError:  # users limited to some namespaces cannot list holds
        return
    with section(
        "Legal holds", "data under a hold is retained until the hold is lifted", key="holds"
    ):
        for hold in holds:
            scope = ", ".join([*hold["namespaces"], *hold["jobs"], *hold["people"]])
            with st.container(horizontal=True, vertical_alignment="center"):
                st.markdown(
                    f"**{plain(hold['name'])}** :gray[{plain(scope)}] {plain(hold['reason'])}",
                    width="stretch",
                )
                _lift_button(console, hold)
            st.markdown(_protection(hold))
        with st.popover("New legal hold", icon=":material/gavel:"), st.form("hold", border=False):
            document = {
                "name": st.text_input("Name", placeholder="case-2027-04"),
                "reason": st.text_input("Reason"),
                "namespaces": _split_commas(st.text_input("Namespaces", placeholder="billing")),
                "jobs": _split_commas(st.text_input("Jobs", placeholder="shop/export")),
                "people": _split_commas(st.text_input("Users", placeholder="ann")),
            }
            if st.form_submit_button("Save", type="primary", icon=":material/check:"):
                save_resource(console, "holds", document, "Legal hold saved")


def _protection(hold: types.Hold) -> str:
    protection, summary = hold.get("protection"), plain(describe_protection(hold))
    if protection and protection["state"] == "active" and not protection["unmatched"]:
        return summary
    return f":orange[:material/warning: {summary}]"


def _lift_button(console: Console, hold: types.Hold) -> None:
    name = hold["name"]

    def lift() -> None:
        console.submit(
            f"lift_{name}",
            lambda key: console.client.holds.delete(name, idempotency_key=key),
            "Lifted",
        )

    effect = (
        f"The data held by **{plain(name)}** will expire under the normal retention rules again."
    )
    confirm_button("Lift", resource_key("lift", hold), effect, lift, ":material/lock_open:")


def _split_commas(text: str) -> list[str]:
    return [part.strip() for part in text.split(",") if part.strip()]
