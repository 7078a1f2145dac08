"""Request bins page section that inspects, verifies, resends, compares or converts a request."""

from __future__ import annotations

import json
from base64 import b64decode
from typing import TYPE_CHECKING, Final, Literal, cast

import streamlit as st

from app.client.errors import ApiError
from app.console.session import Console, show_error
from app.console.table import by_column, static_table
from app.console.widgets.button_keys import subject_key
from app.console.widgets.format import clock, plain
from app.console.widgets.layout import section
from app.console.widgets.references import reference_choices
from engine.model.events.signatures import SCHEMES

if TYPE_CHECKING:
    from app.sdk.chronos_client import types
    from engine.model.events.hooks import SenderName


TABS: Final = ("Request", "Signature", "Resend", "Compare", "Convert")
FORMS: Final[dict[str, Literal["job", "trigger", "pytest", "curl"]]] = {
    "Job": "job",
    "Trigger": "trigger",
    "pytest": "pytest",
    "curl": "curl",
}
LANGUAGES: Final = {"job": "yaml", "trigger": "yaml", "pytest": "python", "curl": "bash"}
HEX_DUMP_BYTES: Final = 1024
SIDES: Final = ("left", "right")
SIGNERS: Final = cast("tuple[SenderName, ...]", tuple(SCHEMES))


def show_capture(console: Console, request_bin: types.Bin, identity: str) -> None:
    """Show the selected captured request of a request bin."""
    name, namespace = f"{request_bin['namespace']}/{request_bin['name']}", request_bin["namespace"]
    revealed = st.session_state.get("capture_revealed", False)
    try:
        capture = console.client.bins.read_capture(name, identity, revealed=revealed)
    except ApiError as error:
        show_error(error)
        return
    line = f"{capture['method']} {capture['path'] or '/'}"
    with section(plain(line), clock(capture["at"], console.zone), key="capture"):
        view = st.segmented_control(
            "View",
            TABS,
            default=TABS[0],
            key="capture_view",
            required=True,
            label_visibility="collapsed",
        )
        if view == "Request":
            _request(console, capture, namespace)
        elif view == "Signature":
            _signature(console, request_bin, name, capture["id"])
        elif view == "Resend":
            _send(console, request_bin, name, capture["id"])
        elif view == "Compare":
            _compare(console, name, capture["id"])
        else:
            _convert(console, request_bin, name, capture["id"])


def _request(console: Console, found: types.CaptureDocument, namespace: str) -> None:
    if console.may("capture:reveal", namespace):
        st.toggle(
            "Show credentials",
            key="capture_revealed",
            help="Showing credentials is recorded in the audit log.",
        )
    headers = by_column(["header", "value"], found["headers"])
    static_table(headers, key="capture_headers", noun="header", wrapped=("value",))
    if found["body"] is None:
        st.code(_hex_dump(b64decode(found["body_base64"] or "")[:HEX_DUMP_BYTES]), language=None)
        st.caption(f"{found['size']:,} bytes of binary data")
    elif found["body"]:
        st.code(_pretty(found["body"]), language="json" if found["body"][:1] in "{[" else None)
    else:
        st.caption("This request has no body.")
    if found["cut"]:
        st.caption(f"The body is truncated. Its full size is {found['size']:,} bytes.")


def _pretty(body: str) -> str:
    """Indent a JSON body. Return any other text unchanged."""
    try:
        return json.dumps(json.loads(body), indent=2, ensure_ascii=False)
    except ValueError, RecursionError:
        return body


def _hex_dump(data: bytes) -> str:
    """Format bytes as a hex dump with ASCII, 16 bytes per line."""
    lines = (data[offset : offset + 16] for offset in range(0, len(data), 16))
    return "\n".join(
        f"{line.hex(' '):<48} {''.join(chr(byte) if 32 <= byte < 127 else '.' for byte in line)}"
        for line in lines
    )


def _signature(console: Console, request_bin: types.Bin, name: str, identity: str) -> None:
    """Show a form that checks a captured request's signature and explains any mismatch."""
    bin_sender = request_bin["webhook"] or None
    with st.form("diagnosis", border=False):
        left, right = st.columns(2)
        sender = left.selectbox(
            "Signature scheme",
            SIGNERS,
            SIGNERS.index(bin_sender) if bin_sender in SIGNERS else None,
            placeholder="Detect from the headers",
        )
        secret = right.text_input(
            "Secret",
            type="password",
            autocomplete="new-password",
            placeholder="the request bin's secret" if request_bin["secret"] else "",
        )
        computed = st.text_input(
            "Signature computed by your program",
            help=(
                "The signature that your program expects. Chronos works out how your program "
                "arrived at it."
            ),
        )
        if not st.form_submit_button("Check", type="primary"):
            return
    request: types.DiagnosisRequest = {
        "sender": sender,
        "secret": secret or None,
        "computed": computed,
    }
    diagnosis = console.attempt(
        lambda: console.client.bins.diagnose_capture(name, identity, request)
    )
    if diagnosis is None:
        return
    if diagnosis["signed"]:
        st.success(
            f"The request has a valid {diagnosis['title']} signature.", icon=":material/verified:"
        )
    else:
        st.error(
            f"The request does not have a valid {diagnosis['title']} signature.",
            icon=":material/gpp_bad:",
        )
    for reason in diagnosis["reasons"]:
        st.markdown(f"**{plain(_sentence(reason['what']))}** {plain(_sentence(reason['remedy']))}")


def _sentence(text: str) -> str:
    return f"{text[:1].upper()}{text[1:]}."


def _send(console: Console, request_bin: types.Bin, name: str, identity: str) -> None:
    """Show a form that resends a captured request with changes, and show the response."""
    if not console.may("capture:send", request_bin["namespace"]):
        st.caption("You need the permission capture:send to resend captured requests.")
        return
    with st.form("send_capture", border=False):
        url = st.text_input("URL", placeholder="https://staging.example.com/hooks")
        headers = st.text_area(
            "Other headers",
            height=80,
            placeholder="One 'Name: value' per line. 'Name:' alone removes the header.",
        )
        body = st.text_area("Replacement body", height=100, placeholder="Unchanged")
        left, right = st.columns(2)
        sign = left.selectbox("Sign again as", SIGNERS, None, placeholder="Unchanged")
        secret = right.text_input(
            "Signing secret",
            type="password",
            autocomplete="new-password",
            placeholder="the request bin's secret" if request_bin["secret"] else "",
        )
        if not st.form_submit_button(
            "Send",
            type="primary",
            icon=":material/send:",
            key=subject_key("resend_capture", identity),
        ):
            return
    pairs = (line.partition(":") for line in headers.splitlines() if line.strip())
    # A header without a value is sent as None, which removes it.
    changed = {header.strip(): text.strip() or None for header, _, text in pairs}
    request: types.SendRequest = {
        "url": url,
        "headers": changed,
        "body": body or None,
        "sign": sign,
        "secret": secret or None,
    }
    response = console.attempt(lambda: console.client.bins.send_capture(name, identity, request))
    if response is None:
        return
    took = f"{response['duration'] / 1e6:,.0f} ms"
    if response["status_code"]:
        st.markdown(f"**{response['status_code']}** in {took}")
    if response["error"]:
        st.error(plain(response["error"]), icon=":material/error:")
    if response["body"]:
        st.code(_pretty(response["body"]), language=None)


def _compare(console: Console, name: str, identity: str) -> None:
    """Let the user select another captured request, and show how the two differ."""
    other_captures = [
        capture
        for capture in console.client.bins.list_captures(name, limit=100)["captures"]
        if capture["id"] != identity
    ]
    if not other_captures:
        st.caption("This request bin has no other requests.")
        return
    labels = {
        capture[
            "id"
        ]: f"{clock(capture['at'], console.zone)} {capture['method']} {capture['path'] or '/'}"
        for capture in other_captures
    }
    other_id = st.selectbox(
        "Compare with", [*labels], format_func=labels.__getitem__, key="compared_with"
    )
    comparison = console.client.bins.compare_captures(name, identity, other=other_id)
    if not comparison["differences"]:
        st.success("The two requests are identical, byte for byte.", icon=":material/check:")
        return
    rows = [
        [
            difference["field"],
            *("" if difference[side] is None else str(difference[side]) for side in SIDES),
        ]
        for difference in comparison["differences"]
    ]
    titles = ["field", "this request", "other request"]
    static_table(
        by_column(titles, rows), key="capture_differences", noun="difference", wrapped=titles[1:]
    )


def _convert(console: Console, request_bin: types.Bin, name: str, identity: str) -> None:
    """Convert a captured request to a job, a trigger, a test or a curl command."""
    label = st.segmented_control("Convert to", [*FORMS], default="Job", required=True)
    form = FORMS[label]
    new_name = st.text_input("Name", request_bin["name"], key="turned_name")
    job, url, secret = None, None, ""
    if form == "trigger":
        job = st.selectbox(
            "Job to start", reference_choices(console, "")(["job"]), key="turned_job"
        )
        secret = st.text_input("Secret of the sender", type="password", autocomplete="new-password")
    else:
        url = st.text_input("URL", key="turned_url", placeholder="The URL of the request bin")
    try:
        converted = console.client.bins.convert_capture(
            name, identity, form, name=new_name, url=url, job=job
        )
    except ApiError as error:
        show_error(error)
        return
    st.code(converted["text"], language=LANGUAGES[form])
    if converted["left_out"]:
        st.caption(
            f"Omitted because they contain credentials: {plain(', '.join(converted['left_out']))}"
        )
    if form == "job" and st.button(
        "Create job", icon=":material/add:", key=subject_key("create_job", identity)
    ):
        _create_job(console, cast("types.JobDocument", converted["document"]))
    if form == "trigger" and st.button(
        "Create trigger", disabled=not secret, key=subject_key("create_trigger", identity, job)
    ):
        trigger = cast("types.TriggerRequest", converted["document"])
        _create_trigger(console, trigger | {"secret": secret})


def _create_job(console: Console, document: types.JobDocument) -> None:
    created = console.carry_out(
        "turned_job",
        lambda key: console.client.jobs.create(document, idempotency_key=key),
        f"Created {document['name']}. It is disabled until you enable it",
    )
    if created is not None:
        console.go("job", id=created["id"])


def _create_trigger(console: Console, document: types.TriggerRequest) -> None:
    created = console.carry_out(
        "turned_trigger",
        lambda key: console.client.triggers.create(document, idempotency_key=key),
        f"Webhooks like this one now start {document['job']}",
    )
    if created is not None:
        console.go("triggers")
