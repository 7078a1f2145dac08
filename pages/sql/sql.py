"""Console page for read-only, bounded SQL queries on the history, which lags by seconds."""

from __future__ import annotations

from collections.abc import Mapping
from textwrap import shorten
from threading import Thread
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.page import Page
from app.console.session import Console, show_error
from app.console.widgets.format import plain
from app.console.widgets.layout import header, section
from app.console.widgets.pin import pin_button
from app.features.sql.calls import EXPLAIN_COLUMNS, translate_question
from engine.core.ids import new_query_id
from engine.model.kinds.query import QueryChart
from engine.model.parameter import names_in
from pages.sql import library
from pages.sql.editor import TEXT, is_editor_shown, sql_editor
from pages.sql.library import FILLED_WITH, LINK, QUERY
from pages.sql.query_result import query_result
from pages.sql.result_chart import CHOSEN
from pages.sql.tables import describe_tables, table_browser

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page("SQL", ":material/database:", 0, "SQL", kinds=("query",))
ROWS_MAX: Final = 500
RECENT_MAX: Final = 5
TYPES: Final = ["auto", "text", "integer", "double", "boolean", "timestamp", "date"]
REQUEST: Final = "sql_request"
"""Session key of the query that was last run, with its result or error."""
LINKED: Final = "sql_linked"
"""Session key of the SQL last loaded from the URL, so that it is only loaded once."""
ASK: Final = "ask"
QUESTION_RESULT: Final = "sql_question"
"""Session key of the latest question and its result."""
LINK_MAX: Final = 2_000
"""Maximum length, in characters, of a query that is put in the page's URL."""


def render(console: Console) -> None:
    with header("SQL", "Query the run history in DuckDB's SQL dialect. Times are in UTC."):
        st.button("New query", on_click=_new_query)
    editor_tab, saved_tab = st.tabs(
        [library.EDITOR, library.SAVED], key=library.TAB, bind="query-params"
    )
    saved = library.stored_queries(console, is_fresh=bool(saved_tab.open) or not is_editor_shown())
    if saved_tab.open:
        with saved_tab:
            library.saved_queries(console, saved)
    else:
        with editor_tab:
            _editor_tab(console, saved)


def _new_query() -> None:
    """Empty the editor, and forget the open query with its result and chart."""
    st.session_state.update({TEXT: "", ASK: "", library.TAB: library.EDITOR})
    for key in (REQUEST, CHOSEN, FILLED_WITH, QUESTION_RESULT):
        st.session_state.pop(key, None)
    st.query_params.pop(QUERY, None)
    _forget_link()


def _editor_tab(console: Console, saved: Mapping[str, types.Query]) -> None:
    left, right = st.columns([3, 1], gap="medium")
    with left:
        with st.container(gap="xsmall"):
            _ask(console)
            query = library.find(saved, st.query_params.get(QUERY, ""))
            _fill(query)
            if query:
                title = plain(query["title"] or query["name"])
                st.markdown(f"**{title}** &nbsp; :gray[{plain(query['description'])}]")
        sql, is_submitted = sql_editor(describe_tables(console))
        # Parameters come last, so that a new one does not move the button that is being clicked.
        toolbar = st.container(horizontal=True, vertical_alignment="center")
        with st.container(horizontal=True):
            values = _parameters(sql, query)
        if st.session_state.pop(library.RUN_NOW, False):
            is_submitted, st.session_state[CHOSEN] = True, {}
        with toolbar:
            _buttons(console, sql, values, query, is_submitted=is_submitted)
        if REQUEST in st.session_state:
            _outcome(console)
        elif not query:
            library.sample_queries(saved)
        with toolbar:  # after the result, whose controls choose the chart
            document = query_document(sql, values, query)
            if console.may("query:update") and st.button("Save"):
                library.save_dialog(console, document, query)
            if "answer" in st.session_state.get(REQUEST, {}):
                title = (query["title"] or query["name"]) if query else "Query result"
                is_saved = query is not None and _is_unchanged(query, document)
                pin_button(console, title, query=query if is_saved else document)
    with right:
        table_browser(console)
        _recent()


def _is_unchanged(query: types.Query, document: Mapping[str, Any]) -> bool:
    """Return whether the editor has a saved query's SQL, parameter values and chart."""

    def content(fields: Mapping[str, Any]) -> object:
        values = {given["name"]: library.default_text(given) for given in fields["parameters"]}
        chart = QueryChart.model_validate(fields["chart"] or {})
        return fields["sql"].strip(), values, chart

    return content(query) == content(document)


def _fill(query: types.Query | None) -> None:
    """Fill the editor from the saved query or the SQL in the URL, if it is new.

    A saved query is also run. SQL from the URL is not, since anyone can write such a link.
    """
    linked = st.query_params.get(LINK)
    is_reloaded = st.query_params.pop(library.RELOAD, None)
    if query and (is_reloaded or st.session_state.get(FILLED_WITH) != st.query_params[QUERY]):
        library.load_query(query)
        st.session_state[library.RUN_NOW] = not linked or linked.strip() == query["sql"].strip()
    if linked and st.session_state.get(LINKED) != linked:
        st.session_state[LINKED] = st.session_state[TEXT] = linked


def _ask(console: Console) -> None:
    """Accept a natural-language question, and replace the editor's text with its SQL."""
    st.text_input(
        "Ask in your own words",
        key=ASK,
        bind="query-params",
        placeholder="Ask in your own words: which jobs failed last night?",
        label_visibility="collapsed",
    )
    question = st.session_state[ASK].strip()
    if not question:
        return
    translation = st.session_state.get(QUESTION_RESULT, {})
    if translation.get("input") != question:
        response = console.attempt(
            lambda: translate_question(console.client, question, console.zone)
        )
        translation = st.session_state[QUESTION_RESULT] = {**(response or {}), "input": question}
        if translation.get("sql"):
            st.query_params.pop(QUERY, None)
            if translation["query"]:
                st.session_state[FILLED_WITH] = st.query_params[QUERY] = translation["query"]
            st.session_state[TEXT] = translation["sql"]
            st.session_state.pop(REQUEST, None)  # its result does not answer the question
    if translation.get("message"):
        st.markdown(f":orange[:material/help: {plain(translation['message'])}]")
    elif translation.get("reading"):
        st.caption(f"Read as: {plain(translation['reading'])}")
    elif translation.get("provider") not in (None, "grammar", "saved"):
        notice = (
            f"Written by the language model {translation['provider']}: review it before you run it"
        )
        st.markdown(f":violet[:material/smart_toy: {plain(notice)}]")


def _link(sql: str, query: types.Query | None) -> None:
    """Put the query that was run in the URL, unless it is an unchanged saved query or too long."""
    if (query and query["sql"] == sql) or len(sql) > LINK_MAX:
        _forget_link()
    else:
        st.session_state[LINKED] = st.query_params[LINK] = sql


def _forget_link() -> None:
    st.session_state.pop(LINKED, None)
    st.query_params.pop(LINK, None)


def _parameters(sql: str, query: types.Query | None) -> dict[str, Any]:
    """Show an input for each `$name` in a query, using any saved type and default."""
    names = names_in(sql)
    declared = {parameter["name"]: parameter for parameter in query["parameters"]} if query else {}
    values: dict[str, Any] = {}
    for name in names:
        parameter: Mapping[str, Any] = declared.get(name) or {}
        text = st.text_input(
            f"${name}",
            library.default_text(parameter),
            key=f"p_{name}",
            bind="query-params",
            help=plain(parameter.get("description") or "") or None,
            width=180,
        )
        type_index = TYPES.index(parameter["type"]) if parameter else 0
        kind = st.selectbox(
            f"Type of ${name}", TYPES, type_index, key=f"t_{name}", bind="query-params", width=130
        )
        values[name] = _guess(text) if kind == "auto" else {"type": kind, "value": text}
    return values


def _guess(text: str) -> Any:
    for read in (int, float):
        try:
            return read(text)
        except ValueError:
            continue
    return {"true": True, "false": False}.get(text.lower(), text)


def _buttons(
    console: Console,
    sql: str,
    values: dict[str, Any],
    query: types.Query | None,
    *,
    is_submitted: bool,
) -> None:
    run = st.button("Run", type="primary", icon=":material/play_arrow:", shortcut="Ctrl+Enter")
    chosen = st.menu_button(
        "Plan", ["Explain", "Analyze"], help="Explain shows the query plan. Analyze also runs it."
    )
    plan, analyze = chosen == "Explain", chosen == "Analyze"
    if not (run or plan or analyze or is_submitted):
        return
    if not sql.strip():
        st.caption("Write a query first, or choose a sample query.")
        return
    _link(sql, query)
    _start(console, sql, {"parameters": values, "explain": plan, "analyze": analyze}, query)


def query_document(sql: str, values: dict[str, Any], query: types.Query | None) -> dict[str, Any]:
    """Return the editor's query with the chart on the screen, as the fields of a saved query."""
    shown = st.session_state.get(REQUEST, {})
    if shown.get("sql") != sql:  # the result on the screen is that of other SQL
        shown = query or {}
    names = {column["name"] for column in shown.get("answer", {}).get("columns", ())}
    return {
        "sql": sql,
        "parameters": [
            {"name": name, "type": value["type"], "default": value["value"] or None}
            if isinstance(value, dict)
            else {"name": name, "default": None if value == "" else value}
            for name, value in values.items()
        ],
        "chart": shown.get("chart"),
        "columns": [c for c in shown.get("columns", ()) if c["name"] in names or not names],
    }


def _start(console: Console, sql: str, options: types.QueryRun, query: types.Query | None) -> None:
    """Run a query in a background thread, so that the page can still cancel it."""
    is_unchanged = query is not None and query["sql"] == sql
    request: dict[str, Any] = {
        "id": new_query_id(),
        "sql": sql,
        "parameters": options["parameters"],
        "chart": query["chart"] if query else None,
        "columns": query.get("columns", []) if query else [],
        "is_saved": is_unchanged,
        "name": query["name"] if query and is_unchanged else "query",
        "title": query["title"] if query and is_unchanged else "",
    }
    recent = [sql, *(text for text in st.session_state.get("sql_recent", []) if text != sql)]
    st.session_state["sql_recent"] = recent[:RECENT_MAX]
    client = console.client

    def send() -> None:
        try:
            request["answer"] = client.sql.run(
                {**options, "sql": sql, "limit": ROWS_MAX, "id": request["id"]}
            )
        except (ApiError, Unreachable) as error:
            request["error"] = error

    st.session_state[REQUEST] = request
    thread = Thread(target=send, daemon=True)
    thread.start()
    thread.join(0.3)


def _is_finished(request: dict[str, Any]) -> bool:
    return "answer" in request or "error" in request


@st.fragment(run_every="1s")
def _running(console: Console) -> None:
    request = st.session_state[REQUEST]
    if _is_finished(request):
        st.rerun()
    with st.container(horizontal=True, vertical_alignment="center", key="running"):
        st.markdown(":material/hourglass_top: Running", width="stretch")
        if st.button("Cancel", icon=":material/stop:", key="sql_cancel"):
            console.attempt(lambda: console.client.sql.cancel(request["id"]))


def _outcome(console: Console) -> None:
    request = st.session_state[REQUEST]
    if not _is_finished(request):
        _running(console)
        return
    error = request.get("error")
    if isinstance(error, ApiError):
        _show_sql_error(error)
    elif error is not None:
        raise error
    elif request["answer"].get("plan"):
        with section("Plan", key="plan"):
            st.code(request["answer"]["plan"]["text"], language=None)
            with st.expander("Plan as JSON"):
                st.json(request["answer"]["plan"]["tree"])
    elif [column["name"] for column in request["answer"]["columns"]] == EXPLAIN_COLUMNS:
        with section("Plan", key="plan"):
            st.code("".join(str(plan) for _, plan in request["answer"]["rows"]), language=None)
    else:
        query_result(console, request)


def _show_sql_error(error: ApiError) -> None:
    """Show a query error. If it names a line, show that line and its caret in monospace."""
    reason = error.details[0].get("reason", "") if error.details else ""
    message, mark, location = reason.partition("LINE ")
    if not mark:
        show_error(error)
        return
    st.error(plain(message.strip()), icon=":material/error:")
    st.code(mark + location, language=None)


def _recall(text: str) -> None:
    st.session_state[TEXT] = text
    st.query_params.pop(QUERY, None)


def _recent() -> None:
    recent = st.session_state.get("sql_recent", [])
    if recent:
        with section("Recent queries", key="recent"):
            for index, text in enumerate(recent):
                label = shorten(text, 60, placeholder=" …")
                st.button(
                    plain(label),
                    key=f"recent_{index}",
                    on_click=_recall,
                    args=(text,),
                    type="tertiary",
                )
