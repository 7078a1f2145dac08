"""Console page for read-only, bounded SQL queries on the history, which lags by seconds."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from threading import Thread
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.page import Page
from app.console.session import Console, show_error
from app.console.widgets.format import counted, plain
from app.console.widgets.layout import card, header
from app.features.sql.calls import translate_question
from engine.core.ids import new_query_id
from engine.model.parameter import names_in
from pages.sql.query_result import query_result_card

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page("SQL", ":material/database:", 0, "SQL")
ROWS_MAX: Final = 500
RECENT_MAX: Final = 20
FIRST: Final = "SELECT status, count(*) AS runs\nFROM executions\nGROUP BY ALL ORDER BY runs DESC"
TYPES: Final = ["auto", "text", "integer", "double", "boolean", "timestamp", "date"]
TEXT: Final = "sql_text"
LINK: Final = "sql"
LINKED: Final = "sql_linked"
"""Session key of the SQL last loaded from the URL, so that it is only loaded once."""
ASK: Final = "ask"
QUESTION_RESULT: Final = "sql_question"
"""Session key of the latest question and its result."""
LINK_MAX: Final = 2_000
"""Maximum length, in characters, of a query that is put in the page's URL."""


def render(console: Console) -> None:
    saved = {query["name"]: query for query in console.client.queries.list()["queries"]}
    above, question_area = st.container(), st.container()
    with question_area:  # before the saved query selector, which the response may set
        _ask(console)
    with above, header("SQL", "read-only over this node's history, DuckDB dialect, times in UTC"):
        name = st.selectbox(
            "Saved query",
            list(saved),
            index=None,
            key="query",
            bind="query-params",
            on_change=_forget_link,
            placeholder="Saved queries",
            label_visibility="collapsed",
            width=280,
        )
    query = saved.get(name or "")
    _fill(query)
    left, right = st.columns([3, 1])
    with left:
        if query:
            st.caption(plain(f"{query['title']}. {query['description']}"))
        sql = st.text_area("Query", key=TEXT, height=200, persist_state="session")
        values = _parameters(sql, query)
        _buttons(console, sql, values, query)
        _progress(console)
        _outcome(console)
    with right:
        _recent()
        _schema(console)


def _fill(query: types.Query | None) -> None:
    """Fill the editor from a newly chosen saved query, a new link, or else the example query."""
    if query and st.session_state.get("sql_filled_with") != query["name"]:
        st.session_state["sql_filled_with"] = query["name"]
        st.session_state[TEXT] = query["sql"]
    linked = st.query_params.get(LINK)
    if linked and st.session_state.get(LINKED) != linked:
        st.session_state[LINKED] = st.session_state[TEXT] = linked
    st.session_state.setdefault(TEXT, FIRST)


def _ask(console: Console) -> None:
    """Accept a natural-language question, and replace the editor's text with its SQL."""
    st.text_input(
        "Ask in your own words",
        key=ASK,
        bind="query-params",
        placeholder="which jobs failed last night?",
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
            st.session_state["query"] = translation["query"] or None
            st.session_state["sql_filled_with"] = translation["query"]
            st.session_state[TEXT] = translation["sql"]
    if translation.get("message"):
        st.markdown(f":orange-badge[:material/help: {plain(translation['message'])}]")
    elif translation.get("provider") not in (None, "grammar", "saved"):
        notice = (
            f"Written by the language model {translation['provider']}: review it before you run it"
        )
        st.markdown(f":violet-badge[:material/smart_toy: {plain(notice)}]")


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
        default = "" if parameter.get("default") is None else str(parameter["default"])
        value_side, type_side = st.columns([3, 1], vertical_alignment="bottom")
        text = value_side.text_input(
            f"${name}",
            default,
            key=f"p_{name}",
            bind="query-params",
            help=parameter.get("description") or None,
        )
        type_index = TYPES.index(parameter["type"]) if parameter else 0
        kind = type_side.selectbox(
            "Type", TYPES, index=type_index, key=f"t_{name}", bind="query-params"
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


def _buttons(console: Console, sql: str, values: dict[str, Any], query: types.Query | None) -> None:
    with st.container(horizontal=True, vertical_alignment="center"):
        run = st.button("Run", type="primary", icon=":material/play_arrow:", shortcut="Ctrl+Enter")
        plan = st.button(
            "Plan",
            icon=":material/account_tree:",
            help="Show DuckDB's query plan without running the query",
        )
        analyze = st.button(
            "Analyze", icon=":material/timer:", help="Run the query and show its plan"
        )
        if st.button("Save", icon=":material/save:"):
            _save(console, sql, values, query)
        if query and not query["built_in"] and st.button("Delete", icon=":material/delete:"):
            _delete(console, query["name"])
    if run or plan or analyze:
        _link(sql, query)
        options: types.QueryRun = {"parameters": values, "explain": plan, "analyze": analyze}
        _start(console, sql, options, query["chart"] if query else None)


def _start(
    console: Console, sql: str, options: types.QueryRun, chart: types.QueryChart | None
) -> None:
    """Run a query in a background thread, so that the page can still cancel it."""
    request: dict[str, Any] = {
        "id": new_query_id(),
        "sql": sql,
        "parameters": options["parameters"],
        "chart": chart,
    }
    recent = [sql, *(text for text in st.session_state.get("sql_recent", []) if text != sql)]
    st.session_state["sql_recent"] = recent[:RECENT_MAX]
    client = console.client

    def ask() -> None:
        try:
            request["answer"] = client.sql.run(
                {**options, "sql": sql, "limit": ROWS_MAX, "id": request["id"]}
            )
        except (ApiError, Unreachable) as error:
            request["error"] = error

    st.session_state["sql_asked"] = request
    thread = Thread(target=ask, daemon=True)
    thread.start()
    thread.join(0.3)


def _is_finished(request: dict[str, Any]) -> bool:
    return "answer" in request or "error" in request


def _progress(console: Console) -> None:
    request = st.session_state.get("sql_asked")
    if request is not None and not _is_finished(request):
        _running(console)


@st.fragment(run_every="1s")
def _running(console: Console) -> None:
    request = st.session_state["sql_asked"]
    if _is_finished(request):
        st.rerun()
    with st.container(border=True, horizontal=True, vertical_alignment="center", key="running"):
        st.markdown(":material/hourglass_top: Running", width="stretch")
        if st.button("Cancel", icon=":material/stop:", key="sql_cancel"):
            console.attempt(lambda: console.client.sql.cancel(request["id"]))


def _outcome(console: Console) -> None:
    request = st.session_state.get("sql_asked")
    if request is None or not _is_finished(request):
        return
    error = request.get("error")
    if isinstance(error, ApiError):
        _show_sql_error(error)
    elif error is not None:
        raise error
    elif request["answer"].get("plan"):
        with card("Plan", key="plan"):
            st.code(request["answer"]["plan"]["text"], language=None)
            with st.expander("As a tree"):
                st.json(request["answer"]["plan"]["tree"])
    else:
        query_result_card(console, request)


def _show_sql_error(error: ApiError) -> None:
    """Show a query error. If it names a line, show that line and its caret in monospace."""
    reason = error.details[0].get("reason", "") if error.details else ""
    message, mark, location = reason.partition("LINE ")
    if not mark:
        show_error(error)
        return
    st.error(plain(message.strip()), icon=":material/error:")
    st.code(mark + location, language=None)


@st.dialog("Save the query")
def _save(console: Console, sql: str, values: dict[str, Any], query: types.Query | None) -> None:
    editable = query if query and not query["built_in"] else None
    name = st.text_input(
        "Name",
        editable["name"] if editable else "",
        help="Use lower-case letters, digits, _ and -",
    )
    title = st.text_input("Title", editable["title"] if editable else "")
    description = st.text_area(
        "Description", editable["description"] if editable else "", height=80
    )
    if not st.button("Save", type="primary", key="save_it"):
        return
    parameters: list[Any] = [
        {"name": key, "type": value["type"], "default": value["value"] or None}
        if isinstance(value, dict)
        else {"name": key, "default": None if value == "" else value}
        for key, value in values.items()
    ]
    document: types.QueryRequest = {
        "name": name,
        "sql": sql,
        "parameters": parameters,
        "title": title,
        "description": description,
    }
    if editable and editable["name"] == name:
        document["chart"] = editable["chart"]
        write = partial(console.client.queries.update, name, if_match=editable["version"])
    else:
        write = partial(console.client.queries.create)
    saved = console.carry_out(
        "save_query", lambda key: write(document, idempotency_key=key), f"{name} saved"
    )
    if saved is not None:
        st.rerun()


@st.dialog("Delete the query?")
def _delete(console: Console, name: str) -> None:
    st.markdown(
        f"The query **{plain(name)}** will be deleted for all users. The history is not affected."
    )
    if st.button("Delete", type="primary", key="delete_it"):
        deleted = console.carry_out(
            "delete_query",
            lambda key: console.client.queries.delete(name, idempotency_key=key),
            f"{name} deleted",
        )
        if deleted is not None:
            st.rerun()


def _insert(key: str) -> None:
    """Append the selected table or column name to the query, and clear the selection."""
    name = st.session_state[key]
    if name:
        st.session_state[TEXT] = f"{st.session_state.get(TEXT, '').rstrip()} {name}"
        st.session_state[key] = None


def _recall(text: str) -> None:
    st.session_state[TEXT] = text


def _recent() -> None:
    recent = st.session_state.get("sql_recent", [])
    if recent:
        with card("Recent", key="recent"):
            for index, text in enumerate(recent[:5]):
                label = " ".join(text.split())[:40]
                st.button(
                    plain(label),
                    key=f"recent_{index}",
                    on_click=_recall,
                    args=(text,),
                    type="tertiary",
                )


def _schema(console: Console) -> None:
    with card("Tables", key="schema"):
        for table in _table_statistics(console):
            with st.expander(table["name"]):
                st.caption(table["description"])
                if table.get("rows") is not None:
                    st.caption(f"{table['rows']} rows, {table['first_at']} to {table['last_at']}")
                key = f"insert_{table['name']}"
                st.selectbox(
                    "Insert a name",
                    [table["name"], *(column["name"] for column in table["columns"])],
                    index=None,
                    key=key,
                    on_change=_insert,
                    args=(key,),
                    placeholder="Insert a name",
                    label_visibility="collapsed",
                )
                rows = {
                    f"`{column['name']}`": _describe_column(column) for column in table["columns"]
                }
                alt_text = f"The {counted(len(rows), 'column')} of {table['name']}"
                st.table(rows, border="horizontal", alt=alt_text)


def _describe_column(column: dict[str, Any]) -> str:
    """Return a column's type, description and a few sample values as Markdown."""
    samples = ", ".join(map(str, column.get("samples") or []))
    description = plain(f"{column['description']}{': ' if samples else ''}{samples}")
    return f":gray[{column['type'].lower()}] {description}"


def _table_statistics(console: Console) -> list[dict[str, Any]]:
    """Return the history's tables with their statistics, cached for the session."""
    if "sql_facts" not in st.session_state:
        st.session_state["sql_facts"] = console.client.sql.describe_tables(facts=True)["tables"]
    tables: list[dict[str, Any]] = st.session_state["sql_facts"]
    return tables
