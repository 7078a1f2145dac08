"""Console page for forecasts of load, risk and batch completion, and their accuracy."""

from __future__ import annotations

from datetime import datetime, timedelta
from functools import partial
from operator import itemgetter
from typing import TYPE_CHECKING, Final, Literal
from zoneinfo import ZoneInfo

import streamlit as st

from analytics.charts import figures
from analytics.charts.model_charts import calibration_chart, forecast_chart, load_chart
from analytics.charts.units import format_cell
from app.client.errors import ApiError
from app.console.chart import plotly_figure
from app.console.page import Page
from app.console.panel import panel
from app.console.panel.parts import answer
from app.console.session import Console, show_error
from app.console.table import (
    Cell,
    Column,
    Link,
    badge,
    chosen_id,
    lines,
    static_table,
    table,
    text,
    when,
)
from app.console.widgets import descriptions
from app.console.widgets.explore import draw_chart
from app.console.widgets.format import clock, percent, plain
from app.console.widgets.layout import empty_state, header, more_menu, offer_history, section
from app.console.widgets.run_filter import RunFilter, run_links
from app.console.widgets.time_range import TimeRange
from engine.core.english import counted
from engine.model.parameter import quote_literal
from pages.forecasts.accuracy import past_forecasts

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Forecasts",
    ":material/online_prediction:",
    2,
    "Schedules",
    keywords="tonight batch over end predict risk",
)
HORIZONS: Final = ["24h", "48h", "7d"]
MEASURES: Final[dict[str, Literal["load_busy", "load_runs"]]] = {
    "busy seconds": "load_busy",
    "runs": "load_runs",
}
KINDS: Final = {
    "load_runs": "runs per hour",
    "load_busy": "busy seconds per hour",
    "duration": "duration of a run",
    "fails": "risk of failure",
    "slow": "risk of a slow or late run",
}
VERDICT_COLORS: Final = {
    "shown": "green",
    "baseline": "blue",
    "not shown": "orange",
    "withdrawn": "red",
}
OUTCOMES: Final = {"fails": "failure", "slow": "slow or late run"}
RISK, MODEL = "forecast_risk", "model"
EVENING: Final = 18
MORNING: Final = 8
NOTES_SHOWN: Final = 5


def render(console: Console) -> None:
    # With a job in the address, the page shows its forecast, and otherwise that of all jobs.
    job = st.query_params.get("job", "")
    back = ("Forecasts", partial(console.go, "forecasts")) if job else None
    forecast = console.client.jobs.forecast(job, horizon="48h") if job else None
    with header(forecast["job_name"] if forecast else "Forecasts", console.times, parent=back):
        tag, deadline = ("", "") if forecast else _batch_controls()
        if forecast and st.button("Open job", key="forecast_job"):
            console.go("job", id=forecast["job_id"])
        if console.may("model:create"):
            more_menu({"Train now": partial(_train, console, job)}, key="forecasts")
    models = console.client.models.list(limit=1000).first()
    if models["training"]:
        since = clock(models["training"][0]["requested_at"], console.zone)
        st.info(f"Training has been in progress since {since}.", icon=":material/hourglass_top:")
    if forecast:
        _job(console, forecast)
    else:
        _batch(console, tag, deadline)
        _load(console)
        _risks(console)
    listed_models = [
        model
        for model in models["models"]
        if (job in _names(model) if job else _is_in_namespace(model, console.namespace))
    ]
    _models(console, listed_models)


def _names(model: types.ModelCard) -> tuple[str, str]:
    return model["job_id"], f"{model['namespace']}/{model['job_name']}"


def _is_in_namespace(model: types.ModelCard, namespace: str) -> bool:
    """Return whether a model applies to a namespace. The cluster's models apply to all."""
    return not model["job_id"] or namespace in ("", model["namespace"])


def _train(console: Console, job: str | None) -> None:
    console.submit(
        f"train_{job}",
        lambda key: console.client.models.train({"job": job or None}, idempotency_key=key),
        "Training requested",
    )


def _load(console: Console) -> None:
    with st.container(horizontal=True, vertical_alignment="center", key="beside_load"):
        title = st.container()
        measure = st.segmented_control(
            "Load",
            list(MEASURES),
            default="busy seconds",
            key="forecast_measure",
            bind="query-params",
            required=True,
            label_visibility="collapsed",
        )
        horizon = st.segmented_control(
            "Horizon",
            HORIZONS,
            default="48h",
            key="forecast_horizon",
            bind="query-params",
            required=True,
            label_visibility="collapsed",
        )
    forecast = console.client.forecasts.load(horizon=horizon)
    selected = next(
        candidate for candidate in forecast["measures"] if candidate["kind"] == MEASURES[measure]
    )
    young = f" · {counted(forecast['young'], 'job')} too new" if forecast["young"] else ""
    jobs = counted(forecast["jobs"], "job") + (" in all namespaces" if console.namespace else "")
    title.markdown(f"**Load forecast** &nbsp; :gray[{selected['unit']} · {jobs}{young}]")
    _load_chart(selected, console.zone, f"load_{measure}_{horizon}")
    if selected["points"]:
        _links(console, measure.replace(" ", "_"))
    fetch = partial(console.client.forecasts.load_accuracy, kind=MEASURES[measure])
    past_forecasts(fetch, console.zone, selected["unit"])


def _links(console: Console, measure: str, job_id: str = "") -> None:
    """Link to the recent runs, and to the query for a job's forecast or else the cluster's."""
    of_job = f" AND job_id = {quote_literal(job_id)}" if job_id else ""
    sql = (
        "-- The table has the next 48 hours.\n"  # quoted
        "SELECT forecast_for, mean, low, high\nFROM forecasts\n"
        f"WHERE measure = {quote_literal(measure)}{of_job}\nORDER BY forecast_for"
    )
    run_links(console, RunFilter(TimeRange.parse("7d"), job=job_id), sql)


def _load_chart(measure: types.Load, zone: str, key: str) -> None:
    if not measure["points"]:
        _no_forecast_notice(measure["card"])
    if measure["points"] or measure["history"]:
        draw_chart(load_chart(measure, zone), key=key)
    if measure["points"] and measure["card"]:
        st.caption(_accuracy_text(measure["card"]))


def _no_forecast_notice(model_card: types.ModelCard | None) -> None:
    """Explain why a model provides no forecast."""
    reason = (
        model_card["why"]
        if model_card
        else "no model has been trained; choose Train now in the menu to request one"
    )
    detail = reason.removeprefix("not enough data: ")
    st.caption(f":material/hourglass_empty: No forecast yet: {plain(detail)}.")


def _accuracy_text(model: types.ModelCard) -> str:
    coverage = percent(model["metrics"]["coverage"])
    tested = int(model["metrics"]["tested"])
    text = f"{model['why']}. The 90% interval contained {coverage} of {tested} held-out values."
    return plain(text[0].upper() + text[1:])


def tonight(now: datetime) -> tuple[datetime, datetime]:
    """Return the current night, including the part that has passed, or else the next night."""
    evening = now.replace(hour=EVENING, minute=0, second=0, microsecond=0)
    if now.hour < MORNING:
        evening -= timedelta(days=1)
    return evening, evening.replace(hour=MORNING) + timedelta(days=1)


def _batch_controls() -> tuple[str, str]:
    """Show the tag that selects the batch's jobs, and its deadline. Return both."""
    tag, deadline = (st.query_params.get(name, "") for name in ("batch_tag", "batch_by"))
    with st.popover(
        plain((tag or "All jobs") + (f" by {deadline}" if deadline else "")), key="batch"
    ):
        return (
            st.text_input("Tag", key="batch_tag", bind="query-params", placeholder="team:data"),
            st.text_input("Deadline", key="batch_by", bind="query-params", placeholder="06:00"),
        )


def _batch(console: Console, tag: str, deadline: str) -> None:
    # the viewer's clock, to determine what "tonight" means
    now = datetime.now(ZoneInfo(console.zone))  # noqa: TID251
    begin, end = tonight(now)
    with st.container(gap="xsmall", key="section_batch"):
        forecast_batch = partial(
            console.client.forecasts.batch,
            tag=[tag] if tag else None,
            namespace=console.namespace or None,
            since=begin.isoformat(timespec="seconds"),
            until=end.isoformat(timespec="seconds"),
            by=_deadline(deadline, begin),
        )
        try:
            forecast = forecast_batch()
            if not forecast["jobs"] and forecast["switched_off"]:
                with_disabled = forecast_batch(disabled=True)
                if with_disabled["jobs"]:
                    forecast = with_disabled
                    st.caption(
                        "No enabled job has a forecast for this night, so the disabled jobs are "
                        "shown as if they were enabled."
                    )
        except ApiError as error:
            show_error(error)
            return
        _finish(console, forecast)


def _deadline(text: str, begin: datetime) -> str | None:
    """Convert HH:MM to its next occurrence after `begin`. Invalid text is left to the node."""
    if not text:
        return None
    try:
        time_of_day = datetime.strptime(text.strip(), "%H:%M")  # noqa: DTZ007
    except ValueError:
        return text
    due = begin.replace(hour=time_of_day.hour, minute=time_of_day.minute, second=0, microsecond=0)
    return (due if due > begin else due + timedelta(days=1)).isoformat()


def _finish_sentences(forecast: types.BatchForecast, zone: str) -> tuple[str, str]:
    """Return when the batch ends, and how certain that is."""
    if forecast["p50"] is None:
        why = forecast["why"]
        return "Tonight's batch has no forecast.", f"{why[0].upper()}{why[1:]}."
    median, late, due = (
        f"{datetime.fromisoformat(at).astimezone(ZoneInfo(zone)):%H:%M}" if at else ""
        for at in (forecast["p50"], forecast["p90"], forecast["by"])
    )
    decider, share = forecast["deciders"][0], forecast["by_share"]
    last = decider["job_name"] or decider["job_id"]
    if forecast.get("finished", False):
        verdict = "" if share is None else f", {'in time for' if share else 'after'} {due}"
        return f"Tonight's batch ended at {median}{verdict}.", f"The last job was {last}."
    chance = f"by {late} on 90%" if share is None else f"by {due} on {percent(share)}"
    return (
        f"Tonight's batch should end at {median}.",
        f"It ends {chance} of nights, and {last} is last on {percent(decider['share'])}.",
    )


def _finish(console: Console, forecast: types.BatchForecast) -> None:
    panel(answer(*_finish_sentences(forecast, console.zone)), key="batch_end")
    if warnings := forecast.get("warnings"):
        listed = " ".join(f"{job['job_name']} {job['summary']}." for job in warnings[:NOTES_SHOWN])
        hidden = len(warnings) - NOTES_SHOWN
        st.warning(plain(listed + (f" And {hidden} more." if hidden > 0 else "")))
    if forecast["p50"] is None:
        return
    if ends := forecast["ends"]:
        plotly_figure(
            figures.batch_timeline(ends, console.zone, forecast["by"]),
            key="night",
            alt=descriptions.batch_chart(ends, console.zone),
        )
    runners_up = ", ".join(
        f"{job['job_name']} {percent(job['share'])}" for job in forecast["deciders"][1:]
    )
    runners_up_text = f" Other jobs that may end last: {runners_up}." if runners_up else ""
    unknown = (
        f" {counted(len(forecast['unknown']), 'job')} without enough runs."
        if forecast["unknown"]
        else ""
    )
    jobs = f"{counted(forecast['jobs'], 'job')} from {EVENING}:00 to {MORNING:02}:00"
    st.caption(plain(f"{jobs}: {forecast['why']}.{runners_up_text}{unknown}"))
    if shifts := forecast.get("level_shifts"):
        listed = "; ".join(f"{job['job_name']}: {job['summary']}" for job in shifts[:NOTES_SHOWN])
        more = f", and {len(shifts) - NOTES_SHOWN} more" if len(shifts) > NOTES_SHOWN else ""
        st.caption(plain(f"The forecast uses the new level of jobs that changed. {listed}{more}."))


def _risks(console: Console) -> None:
    response = console.client.list_risks(namespace=console.namespace or None, limit=200).first()
    risks = {_risk_id(risk): risk for risk in response["risks"]}
    with section("Risks of the next runs", counted(response["total"], "risk"), key="risks"):
        if not risks:
            st.caption("No upcoming run is known to be riskier than usual.")
            return
        highest = _risk_id(response["risks"][0])
        chosen = risks.get(
            chosen_id("risk_table", RISK, highest, console.namespace), risks[highest]
        )
        table(
            console,
            response["risks"],
            _risk_columns(console),
            key="risk_table",
            noun="risk",
            identify=lambda risk: (_risk_id(risk), risk["job_name"]),
            current=_risk_id(chosen),
            page_size=10,
        )
    _risk(console, chosen)


def _risk_id(risk: types.JobRisk) -> str:
    return f"{risk['job_id']}:{risk['outcome']}"


def _risk_columns(console: Console) -> list[Column[types.JobRisk]]:
    return [
        Column(
            "Risk of", lambda row: text(OUTCOMES[row["outcome"]], Link("", {RISK: _risk_id(row)}))
        ),
        Column(
            "Job",
            lambda row: lines(
                text(row["job_name"], Link("job", {"id": row["job_id"]})),
                "" if row["enabled"] else "disabled",
            ),
            order=itemgetter("job_name"),
        ),
        Column(
            "Risk",
            lambda row: percent(row["probability"]),
            order=itemgetter("probability"),
            style="number",
        ),
        Column("Usual", lambda row: percent(row["base_rate"]), style="number", is_minor=True),
        Column(
            "Next run",
            lambda row: when(row["next_run"], console.zone_of(row)),
            order=itemgetter("next_run"),
        ),
        Column(
            "Reason",
            lambda row: "; ".join(reason["text"] for reason in row["reasons"]),
            style="prose",
            is_minor=True,
        ),
    ]


def _risk(console: Console, risk: types.JobRisk) -> None:
    """Show a job's predicted risk, with its reasons beside the model's calibration."""
    name = f"{plain(risk['job_name'])}: risk of {OUTCOMES[risk['outcome']]}"
    with st.container(horizontal=True, key="beside_risk"):
        with section(name, f"{percent(risk['probability'])} for the next run", key="reasons"):
            for reason in risk["reasons"]:
                icon = "trending_up" if reason["weight"] > 0 else "trending_down"
                color = "red" if reason["weight"] > 0 else "green"
                st.markdown(f":{color}[:material/{icon}:] {plain(reason['text'])}")
            if not risk["reasons"]:
                st.caption("No factor makes this run more or less risky than the job's other runs.")
            st.caption(plain(f"{risk['why']}."))
            if st.button("Show job forecast", icon=":material/work:", key="risk_job"):
                console.go("forecasts", job=risk["job_id"])
        if risk["card"] is None or risk["card"]["verdict"] != "shown":
            return  # the risk comes from a streak of failures, not from a model
        numbers = console.client.models.read(risk["card"]["id"])["numbers"]
        with section("Calibration", "on runs that were not used for training", key="calibration"):
            draw_chart(calibration_chart(numbers), key="reliability")
            st.caption("Each dot is a group of runs. Those on the line were predicted accurately.")


def _job(console: Console, forecast: types.JobForecast) -> None:
    identity = forecast["job_id"]
    zone, times = console.zone_of(forecast), console.times_of(forecast)
    with section("Duration forecast", f"48 hours · {times}", key="durations"):
        if forecast["runs"] and forecast["duration_card"]:
            draw_chart(
                forecast_chart("Duration forecast", "ms", forecast["runs"], zone), key="durations"
            )
            st.caption(_accuracy_text(forecast["duration_card"]))
            if forecast["enabled"]:  # the table `forecasts` leaves out disabled jobs
                _links(console, "duration_ms", forecast["job_id"])
        else:
            _no_forecast_notice(forecast["duration_card"])
    past_forecasts(partial(console.client.jobs.accuracy, identity), zone, "durations")
    with section("Load forecast", f"busy seconds · {times}", key="job_load"):
        _load_chart(forecast["load"], zone, "job_load")
    risks = console.client.jobs.risk(identity)["risks"]
    for risk in risks:
        if risk["probability"] is not None:
            _risk(console, risk)
            return
    with section("Risks of the next run", key="job_risks"):
        for risk in risks:
            st.caption(plain(f"Risk of {OUTCOMES[risk['outcome']]}: no prediction, {risk['why']}."))


def _models(console: Console, models: list[types.ModelCard]) -> None:
    if not models:
        empty_state(
            "No models yet",
            "The leader trains the models one minute after it takes over, and then every "
            "six hours.",
            key="models",
        )
        offer_history(console)
        return
    shown_count = sum(model["verdict"] in ("shown", "baseline") for model in models)
    caption = f"{len(models)}, of which {shown_count} are shown · times in {console.zone}"
    columns: list[Column[types.ModelCard]] = [
        Column(
            "Forecasts",
            lambda row: text(KINDS[row["kind"]], Link("", {MODEL: row["id"]})),
            order=itemgetter("kind"),
        ),
        Column("Job", lambda row: row["job_name"] or "all jobs", order=itemgetter("job_name")),
        Column(
            "Verdict",
            lambda row: badge(label := _verdict_label(row), VERDICT_COLORS.get(label, "gray")),
            order=_verdict_label,
        ),
        Column(
            "Trained",
            lambda row: when(row["trained_at"], console.zone),
            order=itemgetter("trained_at"),
            is_minor=True,
        ),
        Column("Reason", itemgetter("why"), style="prose", is_minor=True),
    ]
    chosen = st.query_params.get(MODEL, "")
    with section("Models", caption, key="models"):
        table(
            console,
            models,
            columns,
            key="model_table",
            noun="model",
            identify=itemgetter("id", "kind"),
            current=chosen,
            page_size=10,
        )
    if chosen:
        _model(console, chosen)


def _verdict_label(model: types.ModelCard) -> str:
    return "withdrawn" if model.get("withdrawn_at") else model["verdict"].replace("_", " ")


def _model(console: Console, identity: str) -> None:
    try:
        model = console.client.models.read(identity)
    except ApiError as error:
        show_error(error)
        return
    name = f"{KINDS[model['kind']]} of {model['job_name'] or 'all jobs'}"
    with section(f"Model card: {plain(name)}", f"`{model['id']}`", key="model_card"):
        st.markdown(plain(f"{model['why'][0].upper()}{model['why'][1:]}."))
        data = " to ".join(
            clock(at, console.zone) for at in (model["data_since"], model["data_until"])
        )
        algorithm = model["algorithm"] or "no algorithm"
        st.caption(plain(f"{algorithm} · {model['rows']:,} rows · data from {data}"))
        versions: dict[str, list[Cell]] = {
            "version": [version["version"] for version in model["versions"]],
            "trained": [
                clock(version["trained_at"], console.zone) for version in model["versions"]
            ],
            "verdict": [_verdict_label(version) for version in model["versions"]],
            **{
                name: [
                    format_cell(each["metrics"].get(name), "exact") for each in model["versions"]
                ]
                for name in model["metrics"]
            },
        }
        static_table(versions, key="model_versions", noun="version")
        if model["job_id"] and st.button("Show job forecast", icon=":material/work:"):
            console.go("forecasts", job=model["job_id"])
