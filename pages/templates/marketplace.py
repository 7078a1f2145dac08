"""Console page for finding job templates and publishing new ones."""

from __future__ import annotations

from itertools import groupby
from typing import TYPE_CHECKING

import streamlit as st

from app.client.errors import ApiError
from app.console.page import Page
from app.console.session import Console, show_error
from app.console.widgets.format import plain
from app.console.widgets.layout import empty_state, header
from app.console.widgets.upload import uploaded_text
from app.features.templates.calls import UNCONFIRMED, publish_yaml
from engine.model.templates.template import FEATURED

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


PAGE = Page("Browse", ":material/storefront:", 0, "Marketplace", keywords="marketplace templates")
COLUMNS = 3
CATEGORY_LABELS = {
    "backup": "Backup",
    "monitoring": "Monitoring",
    "notification": "Notification",
    "data-pipeline": "Data pipelines",
    "maintenance": "Maintenance",
    "security": "Security",
    "integration": "Integration",
    "reporting": "Reporting",
}


def render(console: Console) -> None:
    if st.query_params.get("market_view") == "Installed":  # a URL of earlier releases
        console.go("installed")
    with header("Marketplace", "Create jobs from ready-made templates."):
        if console.may("template:create") and st.button(
            "Publish template", icon=":material/publish:"
        ):
            _publish(console)
    _templates(console)


# ---- templates ----------------------------------------------------------------------------------


def _templates(console: Console) -> None:
    with st.container(horizontal=True, key="market_filters"):
        search = st.text_input(
            "Search",
            key="market_q",
            bind="query-params",
            placeholder="postgres backup, Slack",
            width=240,
        )
        tag = st.text_input("Tag", key="market_tag", bind="query-params", width=120)
        category = st.pills(
            "Category", list(CATEGORY_LABELS), key="market_category", bind="query-params"
        )
    try:
        matches = console.client.templates.list(
            q=search or None, category=category or None, tag=tag.strip() or None
        )["templates"]
    except ApiError as error:
        show_error(error)
        return
    if console.namespace:
        matches = [match for match in matches if match["namespace"] in (None, console.namespace)]
    if not matches:
        empty_state(
            "No template matches",
            "Change your search, or publish your own template. Any job can become a template.",
            key="market",
        )
        return
    confirmed = [match for match in matches if UNCONFIRMED not in match["tags"]]
    if search or tag:
        _cards(console, confirmed, "found")
    else:
        for name, templates in groupby(confirmed, _section):
            in_section = list(templates)
            title = CATEGORY_LABELS.get(name, "Common cron jobs")
            st.markdown(f"#### {title} :gray[({len(in_section)})]")
            _cards(console, in_section, name)
    if unconfirmed := [match for match in matches if UNCONFIRMED in match["tags"]]:
        st.markdown(f"#### Unconfirmed :gray[({len(unconfirmed)})]")
        st.caption("These requests could not be confirmed against their vendors' documentation.")
        _cards(console, unconfirmed, UNCONFIRMED)


def _section(template: types.TemplateCard) -> str:
    return FEATURED if FEATURED in template["tags"] else template["category"]


def _cards(console: Console, templates: list[types.TemplateCard], key: str) -> None:
    for row in range(0, len(templates), COLUMNS):
        row_templates = templates[row : row + COLUMNS]
        for position, (column, template) in enumerate(
            zip(st.columns(COLUMNS), row_templates, strict=False)
        ):
            with (
                column,
                st.container(
                    border=True, height="stretch", gap="xsmall", key=f"card_{key}_{row}_{position}"
                ),
            ):
                _card(console, template)


def _card(console: Console, template: types.TemplateCard) -> None:
    namespace = template["namespace"]
    namespace_param = {"namespace": namespace} if namespace else {}
    console.link(
        f":material/{template['icon']}: &nbsp;**{plain(template['title'])}**",
        "template",
        ref=f"{template['category']}/{template['name']}",
        **namespace_param,
    )
    st.caption(plain(template["description"]))
    st.space("stretch")
    tags = [f":gray-badge[{plain(tag)}]" for tag in template["tags"] if tag != FEATURED]
    if namespace:
        tags.insert(0, f":violet-badge[:material/group: {plain(namespace)}]")
    st.markdown(" ".join([*tags, f":small[:gray[&nbsp;{template['version']}]]"]))


# ---- publish ------------------------------------------------------------------------------------


@st.dialog("Publish a template", width="large")
def _publish(console: Console) -> None:
    st.caption(
        "Provide the template as YAML, in the format of an exported template. It belongs "
        "to a namespace, and jobs created from it can be upgraded to later versions."
    )
    namespace = st.text_input(
        "Namespace", console.default_namespace_for("template:create"), key="publish_namespace"
    )
    file = st.file_uploader("Template file", type=["yaml", "yml"], key="publish_file")
    if (
        file is not None
        and file.file_id != st.session_state.get("publish_taken")
        and (uploaded := uploaded_text(file)) is not None
    ):
        # load it once, so that edits are not overwritten
        st.session_state["publish_taken"] = file.file_id
        st.session_state["publish_text"] = uploaded
    text = st.text_area("Template", key="publish_text", height=320, placeholder="category: ...")
    check, publish = st.columns(2)
    if check.button("Validate", icon=":material/rule:", key="publish_check", width="stretch"):
        checked = console.attempt(
            lambda: publish_yaml(console.client, text, namespace, dry_run=True)
        )
        if checked is not None:
            st.success(f"{checked['category']}/{checked['name']} {checked['version']} is valid.")
    if publish.button("Publish", type="primary", key="really_publish", width="stretch"):
        published = console.carry_out(
            f"publish_{namespace}_{hash(text)}",
            lambda key: publish_yaml(console.client, text, namespace, idempotency_key=key),
            "Template published",
        )
        if published is not None:
            ref = f"{published['category']}/{published['name']}"
            console.go("template", ref=ref, namespace=namespace or "default")
