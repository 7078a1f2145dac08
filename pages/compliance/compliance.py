"""Console tab for compliance: each control's status and evidence, and attestations."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import streamlit as st

from app.console.page import Tab
from app.console.panel import Element, element, panel, parts
from app.console.saving import save_resource
from app.console.session import Console
from app.console.widgets.layout import header, section
from app.features.compliance.client import download_report, status_label, totals

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

TAB = Tab(
    "Compliance",
    needs="admin:audit",
    with_logins=True,
    keywords="soc2 hipaa gdpr pci controls evidence attest",
)
TONES: Final[dict[str, parts.Tone]] = {"failed": "bad", "unknown": "warn", "passed": "muted"}
"""The tone of each control status, in the order in which controls are listed."""
ACTIVITIES: Final = {
    "access_review": "Access review",
    "restore": "Restore test",
    "incident_drill": "Incident drill",
    "risk_assessment": "Risk assessment",
}
FILES: Final = {"PDF": "pdf", "Excel": "xlsx", "HTML": "html", "CSV": "csv"}


def render(console: Console) -> None:
    with header(
        "Policies", "framework controls, checked against the current state of this cluster"
    ):
        pass
    summaries = console.client.compliance.list_frameworks()["frameworks"]
    frameworks = {summary["framework"]: summary for summary in summaries}
    chosen = st.segmented_control(
        "Framework",
        list(frameworks),
        default="soc2" if "soc2" in frameworks else next(iter(frameworks)),
        format_func=lambda name: frameworks[name]["title"],
        key="framework",
        bind="query-params",
        required=True,
        label_visibility="collapsed",
    )
    report = console.client.compliance.read_framework(chosen)
    left, right = st.columns([5, 2], gap="large")
    with left:
        _controls(report)
    with right:
        _attest(console)
        _files(console, chosen)


def _controls(report: types.FrameworkReport) -> None:
    controls = sorted(report["controls"], key=lambda control: [*TONES].index(control["status"]))
    listed = parts.section("Controls", report["edition"], *map(_control, controls))
    panel(parts.answer(f"{totals(report)}."), listed, key="controls")
    st.caption(
        "This is evidence for an auditor. It is not a certification, and it does not cover the "
        "whole framework."
    )


def _control(control: types.ControlResult) -> Element:
    """Return a control's name and status, which unfold to its evidence and remediation."""
    status = parts.toned(status_label(control), TONES[control["status"]])
    title = element(
        "span", element("b", control["control_id"]), f" {control['control_name']} · ", status
    )
    fix = control["remediation"]
    remediation = element("p", element("b", "Remediation: "), fix) if fix else None
    return parts.fold(title, element("p.muted", control["evidence"]), remediation)


def _attest(console: Console) -> None:
    """Show the form for attesting to an activity that Chronos cannot observe."""
    with (
        section("Manual evidence", "what Chronos cannot observe", key="attest"),
        st.form("attestation", border=False),
    ):
        deed = st.selectbox("Activity", list(ACTIVITIES), format_func=ACTIVITIES.__getitem__)
        done_on = st.date_input("Date", max_value="today")
        evidence = st.text_area("Evidence", placeholder="The result, or a link to it")
        if st.form_submit_button("Record evidence", type="primary"):
            document = {
                "name": f"{deed}-{done_on}".replace("_", "-"),
                "deed": deed,
                "done_on": str(done_on),
                "evidence": evidence,
            }
            save_resource(console, "attestations", document, "Evidence recorded")


def _files(console: Console, framework: str) -> None:
    with section("Report", "with the current evidence", key="report"):
        form = st.selectbox("Format", list(FILES), label_visibility="collapsed")
        st.download_button(
            "Download",
            lambda: download_report(console.client, framework, FILES[form]),
            file_name=f"chronos-{framework}.{FILES[form]}",
            icon=":material/download:",
        )
