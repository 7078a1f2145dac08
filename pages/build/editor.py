"""The editor of a job: every field, and what its schedule will do before it is saved."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

import pandas as pd
import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.drafts import Draft, draft_of, with_news
from app.console.page import Page
from app.console.saving import save_form
from app.console.session import Console
from app.console.widgets.dependencies import dependencies
from app.console.widgets.format import counted, fire_times, plain
from app.console.widgets.layout import card, header
from app.console.widgets.moments import HELP, read_moment
from app.console.widgets.plans import show_plan
from app.console.widgets.regions import region_config
from app.console.widgets.said import said_job, say_job, says_change
from app.console.widgets.target import EMPTY_WEBHOOK, belongs, fault, tags_of, tags_text, target
from app.console.widgets.telling import keep_telling, telling
from engine.model.document import ATTEMPTS_MAX
from engine.model.job import COMMAND_ATTEMPTS, COMMAND_PROTOCOLS, COMMAND_TIMEOUT, HEARTBEAT
from engine.model.targets import PROTOCOLS

PAGE = Page("Job editor", ":material/edit:", 0, "Build", hidden=True)
ZONES = ["UTC", "Europe/Berlin", "Europe/London", "America/New_York", "Asia/Tokyo"]
TIMING = (
    *("schedule", "timezone", "dialect", "dst", "starts_at", "ends_at"),
    *("calendar", "on_closed", "window", "window_start"),
)
BEHAVIOUR = (
    *("concurrency", "guarantee", "missed_run_policy", "catch_up_window", "timeout"),
    *("retry_policy", "semaphores", "on_full", "dependencies", "after_last_run"),
    "region_config",
)
DIALECTS = ("debian", "quartz", "robfig", "kubernetes", "aws")
CLOCK_CHANGES = {
    "debian": "as Debian's cron",
    "skip": "leave out",
    "shift": "run later",
    "both": "follow the clock",
}
WINDOW_STARTS = {"drawn": "drawn each time", "fixed": "its fire time"}
GUARANTEES = {
    "at_least_once": "send again",
    "at_most_once": "never send again",
    "effect_once": "ask the target first",
}
CLOSED = {
    "skip": "does not run",
    "next": "runs on the next open day",
    "previous": "runs on the last open day before",
}
AFTER_LAST_RUN = {"keep": "stays", "delete": "is deleted"}
WHEN_FULL = {"wait": "waits for its turn", "skip": "is skipped"}
NEW: dict[str, Any] = {
    "name": "",
    "namespace": "default",
    "description": "",
    "schedule": "*/5 * * * *",
    "timezone": "UTC",
    "dialect": "debian",
    "dst": "debian",
    "starts_at": None,
    "ends_at": None,
    "calendar": "",
    "on_closed": "skip",
    "webhook": EMPTY_WEBHOOK,
    "retry_policy": {
        "max_attempts": 3,
        "initial_interval": "1s",
        "max_interval": "1m",
        "multiplier": 2.0,
    },
    "timeout": "5m",
    "concurrency": "forbid",
    "guarantee": "at_least_once",
    "missed_run_policy": "execute_one",
    "catch_up_window": None,
    "tags": {},
    "semaphores": [],
    "on_full": "wait",
    "after_last_run": "keep",
    "dependencies": None,
    "region_config": None,
    "window": "0s",
    "window_start": "drawn",
    "enabled": True,
}
FIELDS = (
    "name",
    "namespace",
    "description",
    *TIMING,
    "webhook.url",
    "webhook.headers",
    "webhook.body",
    "webhook.success_codes",
    "webhook.status_url",
    "webhook.cloudevent",
    "webhook.connection",
    "webhook.retry_codes",
    "webhook.follow_redirects",
    "webhook.signing_keys",
    "webhook.accepted",
    "guarantee",
    "webhook.auth",
    "dispatch.report.kind",
    "dispatch.report.span",
    "dispatch.report.namespace",
    "dispatch.report.job",
    "dispatch.report.tags",
    "dispatch.report.slo",
    *(f"dispatch.{name}" for name in PROTOCOLS),
    "catch_up_window",
    "timeout",
    "retry_policy",
    "semaphores",
    "dependencies",
    "region_config",
    "tags",
)


def render(console: Console) -> None:
    identity = st.query_params.get("id", "")
    report = st.query_params.get("writes", "")
    stored = console.client.job(identity) if identity else _new(report, console)
    draft = draft_of(f"job_{identity}{report}", stored)
    base = draft.base
    if not identity and not report and says_change():
        with header("Change a job", "by a sentence"):
            pass
        say_job(console, draft)
        return
    with header(f"Edit {base['name']}" if identity else "New job", "every field of the job"):
        if identity and st.button("As text", icon=":material/code:"):
            console.go("job_text", id=identity)
        summary = st.empty()
        save = st.button(
            "Save",
            type="primary",
            icon=":material/check:",
            shortcut="Ctrl+Enter",
            key=draft.here,
        )
    _kept_note(draft, stored)
    _unplaced(draft)
    if not identity and not report:
        say_job(console, draft)
    left, right = st.columns([2, 1])
    with left:
        document = _what_and_when(console, draft)
        document |= target(console, draft, document["namespace"])
        protocol = document.get("dispatch", {}).get("type", "http")
        document |= _behaviour(draft, is_new_command=not identity and protocol in COMMAND_PROTOCOLS)
        told = telling(console, draft)
    with right:
        _preview(console, {name: document[name] for name in TIMING}, identity)
        _plan(console, document, identity)
    if protocol != HEARTBEAT:
        attempts = counted(document["retry_policy"]["max_attempts"], "attempt")
        summary.caption(plain(f"{attempts}, stops after {document['timeout']}"), width="content")
    draft.drawn()
    if save:
        _save(console, stored, document, draft, told)


def _new(report: str, console: Console) -> dict[str, Any]:
    """A job as it begins; one that writes a report does so each Monday morning."""
    new = {**NEW, "namespace": console.place_for("job:create"), "timezone": console.zone}
    if not report:
        return _with(new, said_job())
    order = {"dispatch": {"type": "report", "report": {"kind": report}}}
    begun = {key: value for key, value in new.items() if key != "webhook"}
    return {
        **begun,
        **order,
        "name": f"{report}-report",
        "schedule": "0 7 * * MON",
    }


def _with(new: dict[str, Any], said: Mapping[str, Any]) -> dict[str, Any]:
    """A job as it begins, with what somebody said of it."""
    if "dispatch" in said:
        del new["webhook"]
    for name, value in said.items():
        known = new.get(name)
        new[name] = known | value if isinstance(known, dict) else value
    return new


def _kept_note(draft: Draft, stored: Mapping[str, Any]) -> None:
    """Where what is shown comes from, if not from the job as it is stored."""
    newest = stored.get("version")
    if not draft.changed or not (draft.returned or draft.version != newest):
        return
    note = "Unsaved draft from before" if draft.returned else "Unsaved draft"
    if draft.version != newest:
        note += f" of version {draft.version}; version {newest} was saved meanwhile"
    with st.container(horizontal=True, vertical_alignment="center", gap="xsmall", key="draft"):
        st.markdown(f":orange-badge[:material/edit_note: {note}]", width="content")
        if st.button("Discard", type="tertiary", key="draft_discard"):
            draft.discard()
            st.rerun()


def _unplaced(draft: Draft) -> None:
    """What the server said of fields that this form does not show, and of the job as a whole."""
    if draft.faults:
        count = counted(len(draft.faults), "fault")
        st.markdown(f":red-badge[:material/error: Not saved: {count}, beside the fields]")
    for name, text in draft.faults:
        if not any(belongs(name, field) for field in FIELDS):
            st.error(plain(f"{name} {text}".strip()), icon=":material/error:")


def _what_and_when(console: Console, draft: Draft) -> dict[str, Any]:
    stored = draft.base
    with card("What and when", key="what"):
        row = st.columns([2, 1, 1])
        with row[0]:
            name = st.text_input("Name", stored["name"], **draft.field("name"))
            fault(draft, "name")
        with row[1]:
            namespace = st.text_input("Namespace", stored["namespace"], **draft.field("namespace"))
            fault(draft, "namespace")
        with row[2]:
            st.space("small")
            enabled = st.toggle("Enabled", stored["enabled"], **draft.field("enabled"))
        row = st.columns([2, 1])
        with row[0]:
            schedule = st.text_input(
                "Schedule",
                stored["schedule"],
                **draft.field("schedule"),
                help="A cron expression of the dialect below, @daily, @every 90s, or "
                "@at 2027-01-01T09:00:00Z. Separate several cron expressions with semicolons.",
            )
            fault(draft, "schedule")
        with row[1]:
            zones = list(dict.fromkeys([stored["timezone"], *ZONES]))
            timezone = st.selectbox(
                "Time zone", zones, **draft.field("zone"), accept_new_options=True
            )
            fault(draft, "timezone")
        row = st.columns([2, 1])
        with row[0]:
            description = st.text_input(
                "Description", stored["description"], **draft.field("about")
            )
            fault(draft, "description")
        with row[1]:
            tags = st.text_input(
                "Tags",
                tags_text(stored["tags"]),
                **draft.field("tags"),
                placeholder="team:data, tier:1",
            )
            fault(draft, "tags")
        more = "More about time: dialect, clock changes, window, bounds, calendar"
        with st.expander(more, expanded=_is_special(draft, TIMING[2:])):
            details = _timing_details(draft, timezone) | _observance(console, draft)
    return {
        "name": name,
        "namespace": namespace,
        "enabled": enabled,
        "description": description,
        "schedule": schedule,
        "timezone": timezone,
        "tags": tags_of(tags, stored["tags"]),
        **details,
    }


def _is_special(draft: Draft, names: Iterable[str]) -> bool:
    """Whether one of these fields is set, or at fault: then they are open from the start."""
    return any(
        draft.base.get(name, NEW[name]) != NEW[name]
        or any(belongs(fault, name) for fault, _ in draft.faults)
        for name in names
    )


def _timing_details(draft: Draft, timezone: str) -> dict[str, Any]:
    """Whose cron, what at clock changes, within which bounds, and where in which window."""
    stored = draft.base
    row = st.columns(4)
    dialect = row[0].selectbox(
        "Dialect",
        DIALECTS,
        DIALECTS.index(stored["dialect"]),
        **draft.field("dialect"),
        help="Whose cron the expression is written for.",
    )
    policies = list(CLOCK_CHANGES)
    dst = row[1].selectbox(
        "When clocks change",
        policies,
        policies.index(stored["dst"]),
        **draft.field("dst"),
        format_func=CLOCK_CHANGES.__getitem__,
        help="What becomes of times that do not exist or come twice: the card beside tells.",
    )
    with row[2]:
        window = st.text_input(
            "Window",
            stored["window"],
            **draft.field("window"),
            help="The job may start up to so long after its fire time. 0s: it keeps its minute.",
        )
        fault(draft, "window")
    starts = list(WINDOW_STARTS)
    window_start = row[3].selectbox(
        "Start in the window",
        starts,
        starts.index(stored["window_start"]),
        **draft.field("window_start"),
        format_func=WINDOW_STARTS.__getitem__,
        help="Drawn: at a moment of its own for each fire time, so that many jobs spread. "
        "At its fire time: the balancer may move it.",
    )
    bounds = {}
    for column, name, label in zip(
        st.columns(2), ("starts_at", "ends_at"), ("Not before", "Not after"), strict=True
    ):
        with column:
            text = st.text_input(
                label,
                stored[name] or "",
                **draft.field(name),
                placeholder="2027-01-01 08:00",
                help=HELP.format(zone=timezone),
            )
            # What is no moment is sent as it is, and the answer says what is wrong with it.
            bounds[name] = text if text == stored[name] else read_moment(text, timezone) or text
            fault(draft, name)
    return {
        "dialect": dialect,
        "dst": dst,
        "window": window,
        "window_start": window_start,
        **{name: text or None for name, text in bounds.items()},
    }


def _observance(console: Console, draft: Draft) -> dict[str, Any]:
    """Which calendar the job observes, and what it does when that is closed."""
    stored = draft.base
    names = [one["name"] for one in console.client.business_calendars()["calendars"]]
    known = list(dict.fromkeys(["", *names, stored["calendar"]]))
    row = st.columns(2)
    with row[0]:
        calendar = st.selectbox(
            "Calendar",
            known,
            known.index(stored["calendar"]),
            **draft.field("calendar"),
            format_func=lambda name: name or "none",
            help="When the job must not run: see Business days.",
        )
        fault(draft, "calendar")
    if not calendar:
        return {"calendar": "", "on_closed": stored["on_closed"]}
    rules = list(CLOSED)
    on_closed = row[1].selectbox(
        "When it is closed, the job",
        rules,
        rules.index(stored["on_closed"]),
        **draft.field("on_closed"),
        format_func=CLOSED.__getitem__,
    )
    return {"calendar": calendar, "on_closed": on_closed}


def _field_for_target(draft: Draft, name: str, value: Any, command_value: Any) -> dict[str, Any]:
    """Arguments of a field whose default depends on the target type.

    `command_value` is the default for a new command job, and None for other jobs. It applies only
    if the user has entered no other value.
    """
    field = draft.field(name)
    if command_value is None:
        return {"value": value, **field}
    typed = st.session_state.get(field["key"], value)
    return {"value": command_value if typed == value else typed, **draft.field(f"command_{name}")}


def _behaviour(draft: Draft, *, is_new_command: bool) -> dict[str, Any]:
    stored = draft.base
    policy = stored["retry_policy"]
    said = said_job()  # what the user's sentence set stays as it is
    command_timeout = COMMAND_TIMEOUT if is_new_command and "timeout" not in said else None
    command_attempts = COMMAND_ATTEMPTS if is_new_command and "retry_policy" not in said else None
    overlap = ["forbid", "allow", "replace", "queue"]
    missed = ["execute_one", "execute_all", "ignore"]
    about = "Behaviour: overlap, missed runs, time-out, retries"
    with st.expander(about, expanded=_is_special(draft, BEHAVIOUR)):
        doubts = st.columns(2)
        concurrency = doubts[0].selectbox(
            "Overlap", overlap, overlap.index(stored["concurrency"]), **draft.field("overlap")
        )
        guarantees = list(GUARANTEES)
        with doubts[1]:
            guarantee = st.selectbox(
                "In doubt whether a run took effect",
                guarantees,
                guarantees.index(stored["guarantee"]),
                **draft.field("guarantee"),
                format_func=GUARANTEES.__getitem__,
                help="After a lost attempt, a time-out or a broken connection.",
            )
            fault(draft, "guarantee")
        row = st.columns(4)
        missed_run_policy = row[0].selectbox(
            "Missed runs",
            missed,
            missed.index(stored["missed_run_policy"]),
            **draft.field("missed"),
        )
        with row[1]:
            catch_up = st.text_input(
                "Catch-up window",
                stored["catch_up_window"] or "",
                **draft.field("catch_up"),
                placeholder="no bound, or 6h",
                help="What was missed longer ago is not made up for.",
            )
            fault(draft, "catch_up_window")
        with row[2]:
            timeout = st.text_input(
                "Timeout", **_field_for_target(draft, "timeout", stored["timeout"], command_timeout)
            )
            fault(draft, "timeout")
        ends = list(AFTER_LAST_RUN)
        after_last_run = row[3].selectbox(
            "After its last run, the job",
            ends,
            ends.index(stored.get("after_last_run", "keep")),
            **draft.field("after_last_run"),
            format_func=AFTER_LAST_RUN.__getitem__,
            help="Once its schedule has no fire time any more, such as that of @at.",
        )
        waits = st.columns(4)
        attempts = waits[0].number_input(
            "Attempts",
            1,
            ATTEMPTS_MAX,
            **_field_for_target(draft, "attempts", int(policy["max_attempts"]), command_attempts),
            help="As long as attempts and waits are the usual ones, a job is not tried again "
            "after an answer that will not change, such as 404.",
        )
        initial = waits[1].text_input(
            "First wait", policy["initial_interval"], **draft.field("initial")
        )
        longest = waits[2].text_input(
            "Longest wait", policy["max_interval"], **draft.field("longest")
        )
        multiplier = waits[3].number_input(
            "Multiplier", 1.0, 10.0, float(policy["multiplier"]), **draft.field("multiplier")
        )
        fault(draft, "retry_policy")
        shared = _shared(draft)
        awaited = dependencies(draft)
        regions = region_config(draft)
    return {
        **shared,
        "dependencies": awaited,
        "region_config": regions,
        "concurrency": concurrency,
        "guarantee": guarantee,
        "missed_run_policy": missed_run_policy,
        "catch_up_window": catch_up or None,
        "timeout": timeout,
        "after_last_run": after_last_run,
        "retry_policy": {
            "max_attempts": attempts,
            "initial_interval": initial,
            "max_interval": longest,
            "multiplier": multiplier,
        },
    }


def _shared(draft: Draft) -> dict[str, Any]:
    """What its runs share with others, and what they do while that is taken."""
    stored, row = draft.base, st.columns(2)
    with row[0]:
        names = st.text_input(
            "Semaphores",
            ", ".join(stored.get("semaphores", ())),
            **draft.field("semaphores"),
            placeholder="db-load",
            help="Each run takes a permit of these; the page Limits has them.",
        )
        fault(draft, "semaphores")
    choices = list(WHEN_FULL)
    on_full = row[1].selectbox(
        "Where there is no room, a run",
        choices,
        choices.index(stored.get("on_full", "wait")),
        **draft.field("on_full"),
        format_func=WHEN_FULL.__getitem__,
        help="While a semaphore is taken, or a quota of the namespace is used up.",
    )
    found = [name.strip() for name in names.split(",") if name.strip()]
    return {"semaphores": found, "on_full": on_full}


def _preview(console: Console, timing: dict[str, Any], identity: str) -> None:
    with card("Schedule", key="preview"):
        try:
            preview = console.client.preview_schedule(timing, job=identity)
        except ApiError as error:
            for detail in error.details:
                st.markdown(f":red[{plain(detail['reason'])}]")
                st.caption(plain(detail.get("hint", "")))
            return
        except Unreachable:
            st.caption("The node does not answer.")
            return
        st.markdown(f"**{preview['words']}**")
        effect = preview.get("effect")
        if effect and (effect["removed"] or effect["added"]):
            st.markdown(f":orange-badge[:material/edit_calendar: {effect['words']}]")
        table = pd.DataFrame(fire_times(preview["next"], timing["timezone"], console.zone))
        told = f"The next {counted(len(table), 'fire time')}"
        st.dataframe(table, hide_index=True, key="editor_next", alt=told)
        if preview["clock_change"]:
            st.caption(f":material/schedule: {preview['clock_change']['words']}")


def _plan(console: Console, document: dict[str, Any], identity: str) -> None:
    """What saving the form would do, where the node can say that."""
    try:
        plan = console.client.plan_job(document, identity)
    except (ApiError, Unreachable):
        return
    with card("If you save it", key="plan"):
        show_plan(plan)


def _save(
    console: Console,
    stored: dict[str, Any],
    document: dict[str, Any],
    draft: Draft,
    told: list[str] | None,
) -> None:
    identity, version = stored.get("id", ""), draft.version
    if stored.get("version") != version:
        whole = with_news(draft.base, document, stored)
        if whole is not None:
            document, version = whole, stored["version"]

    def write(key: str) -> dict[str, Any]:
        if not identity:
            return console.client.create_job(document, idempotency_key=key)
        return console.client.update_job(
            identity, document, if_match=f'"{version}"', idempotency_key=key
        )

    intent = f"save_{identity}_{version}_{hash(str(document))}"
    job, heard = save_form(console, draft, intent, write)
    keep_telling(console, draft.base, job, told)
    draft.discard()
    console.flash_with("Job saved", heard)
    console.go("job", id=job["id"])
