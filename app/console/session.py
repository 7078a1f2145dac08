"""Context for console pages: API client, time zone, navigation and write feedback."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from http import HTTPStatus
from typing import Any
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

import httpx
import streamlit as st
from streamlit.runtime.scriptrunner import get_script_run_ctx

from app.client.api import TIMEOUT_S, ApiClient
from app.client.errors import ApiError, Unreachable, manual_topic
from app.client.policy_warnings import collect_warnings, format_warning
from app.config.environment import client_environment
from app.console.cookie import session_cookie_name
from app.console.widgets.format import clock, manual_link, plain
from app.formats.text import ENCODING_OPTION
from engine.core.ids import new_request_id
from engine.guard.caller import ANONYMOUS

CLOCKS = ("mine", "job", "UTC")
"""The choices of time zone for displayed times: the user's, the job's or UTC."""
DEFAULT = "default"
"""The namespace that is used when none is specified."""
NAMESPACE_KEY = "ns"
"""The URL parameter and session state key of the namespace switcher."""
NAMESPACE_LIST = "_namespaces"
"""Session state key for the switcher's choices, which any write may change."""
CLIENTS_MAX = 500
TOKEN = "_token"  # a session state key
WHO = "_who"
"""Session state key for the current user's name and the scope of each permission."""
_ZONE_KEY = "zone"
SIDEBAR_PARAMS = (NAMESPACE_KEY, _ZONE_KEY)
_FLASH = "_flash"
_INTENT = "_intent_"
SHOWN = "_shown"
"""Session state key for the page that was last shown, and the parameters that identify its item."""
WRITE_TIMEOUT_S = 120.0
"""How long a page waits for the result of a write, which a busy node can be slow to return."""
SLOW_WRITE = (
    "**This may still complete.** The node received the request, but has not responded yet. "
    "Reload the page to see the result before you try again."
)


class Console:
    """The context of one Streamlit script run of a console page.

    Args:
        client: the REST API client that supplies all data.
        pages: the st.Page of every page, by URL path.
    """

    def __init__(self, client: ApiClient, pages: Mapping[str, Any]):
        self.client = client
        self.zone = viewer_zone()
        self.by_job = False
        self._pages = pages

    @property
    def person(self) -> str:
        """The current user's name, or "" if the node does not require authentication."""
        name = str(st.session_state.get(WHO, {}).get("name", ANONYMOUS))
        return "" if name == ANONYMOUS else name

    @property
    def namespace(self) -> str:
        """The namespace that the user chose in the sidebar, or "" for all namespaces."""
        return str(st.session_state.get(NAMESPACE_KEY, st.query_params.get(NAMESPACE_KEY)) or "")

    @property
    def has_no_role(self) -> bool:
        """Whether the user has logged in, but has no permissions at all."""
        return WHO in st.session_state and not st.session_state[WHO]["permissions"]

    def may(self, permission: str, namespace: str = "") -> bool:
        """Return whether the user has a permission in a namespace, or in any if none is given.

        The node makes the real decision. This only hides controls that the node would reject.
        """
        if not permission or WHO not in st.session_state:
            return True
        scope = st.session_state[WHO]["permissions"].get(permission)
        if scope is None or not namespace:
            return scope is not None
        if scope.get("everywhere"):
            return namespace not in (scope.get("except") or ())
        return namespace in scope["namespaces"]

    def default_namespace_for(self, permission: str) -> str:
        """Suggest a namespace for a new resource: one in which the user has the permission."""
        home: str = st.session_state.get(WHO, {}).get("home_namespace", DEFAULT)
        for namespace in filter(None, (self.namespace, home)):
            if self.may(permission, namespace):
                return namespace
        scope = st.session_state[WHO]["permissions"].get(permission) or {}
        return next(iter(scope.get("namespaces") or ()), home)

    @property
    def job_zone(self) -> str:
        """The time zone of a new job, which is the cluster's."""
        return str(st.session_state.get(WHO, {}).get("timezone", "UTC"))

    def choose_zone(self) -> None:
        """Show the time zone selector. The choice is stored in the URL and the session."""
        choice = st.segmented_control(
            "Time zone",
            CLOCKS,
            default="mine",
            key=_ZONE_KEY,
            bind="query-params",
            required=True,
            help="Show times in your time zone, in each job's own time zone, or in UTC",
        )
        self.by_job = choice == "job"
        if choice == "UTC":
            self.zone = "UTC"

    def zone_of(self, job: Mapping[str, Any]) -> str:
        """Return the time zone in which to show the times of a job, or of its run or anomaly.

        This is the job's own zone if the user chose that. Otherwise, or if the job's zone is
        unknown (as for an imported run), it is the user's zone.
        """
        return str(job.get("timezone") or self.zone) if self.by_job else self.zone

    def time_of(self, job: Mapping[str, Any], text: str | None) -> str:
        """Format a time in a list of several jobs, naming the zone if each job uses its own."""
        formatted = clock(text, self.zone_of(job))
        return f"{formatted} {self.zone_of(job)}" if self.by_job and text else formatted

    def times_of(self, job: Mapping[str, Any]) -> str:
        """Return a caption that names the time zone used for one job's times."""
        return f"times in {self.zone_of(job)}"

    @property
    def times(self) -> str:
        """A caption that names the time zone used in a table of several jobs."""
        return "times in each job's zone" if self.by_job else f"times in {self.zone}"

    def shared_axis_zone_caption(self) -> str:
        """Return a caption that names the time zone of an axis that several jobs share."""
        return f"time axis in {self.zone}" if self.by_job else f"times in {self.zone}"

    def go(self, page: str, **params: str) -> None:
        """Switch to another page, with its parameters in the URL."""
        for name in SIDEBAR_PARAMS:  # Streamlit keeps these, and refuses to set them
            params.pop(name, None)
        if st.session_state.get(SHOWN, ("",))[0] == page:  # it must drop its other filters too
            st.session_state[SHOWN] = page, None
        # Streamlit would carry the parameters of the widgets that are shown to the next page.
        _release_params({*params, *st.query_params}.difference(SIDEBAR_PARAMS))
        st.switch_page(self._pages[page], query_params=params)

    def link(self, label: str, page: str, **params: str) -> None:
        """Show a link to another page, with its parameters in the URL."""
        st.page_link(
            self._pages[page],
            label=label,
            icon=":material/arrow_forward:",
            icon_position="right",
            query_params=params,
        )

    def flash(self, text: str, icon: str = ":material/check:") -> None:
        """Queue a toast message, to be shown after the next rerun. It keeps a queued warning."""
        if (queued := st.session_state.get(_FLASH)) and queued[1] == ":material/warning:":
            text, icon = f"{queued[0]}\n\n{text}", queued[1]
        st.session_state[_FLASH] = (text, icon)

    def show_flash(self) -> None:
        """Show the toast message that was queued before this page run, if any."""
        if flash := st.session_state.pop(_FLASH, None):
            st.toast(flash[0], icon=flash[1])

    def intent(self, key: str) -> str:
        """Return an action's idempotency key, so that a second click repeats the same request."""
        name = _INTENT + key
        if name not in st.session_state:
            st.session_state[name] = new_request_id()
        return str(st.session_state[name])

    def done(self, key: str) -> None:
        """Discard an action's idempotency key, so that the next click is a new request."""
        st.session_state.pop(_INTENT + key, None)

    def submit(self, name: str, action: Callable[[str], object], success: str = "") -> None:
        """Perform a write like `carry_out`, and rerun the page if it succeeded."""
        if self.carry_out(name, action, success) is not None:
            st.rerun()

    def carry_out[T](self, name: str, action: Callable[[str], T], success: str = "") -> T | None:
        """Perform a write with the idempotency key of the action `name`.

        The key is retained only while the outcome is unknown. Until then a repeated click is the
        same request. Once the node has accepted or rejected the write, it is a new request.
        """
        key = self.intent(name)

        def write() -> T:
            try:
                return action(key)
            except ApiError as error:
                if error.status < HTTPStatus.INTERNAL_SERVER_ERROR:
                    self.done(name)
                raise

        result = self.attempt(write, success)
        if result is not None:
            self.done(name)
        return result

    def attempt[T](self, action: Callable[[], T], success: str = "") -> T | None:
        """Perform a write. If it fails, show the error with fields and hints, and return None."""
        with collect_warnings() as warnings:
            try:
                result = action()
            except (ApiError, Unreachable) as error:
                if isinstance(error.__cause__, httpx.ReadTimeout):
                    st.warning(SLOW_WRITE, icon=":material/hourglass_top:")
                else:
                    show_failure(error)
                return None
        st.session_state.pop(NAMESPACE_LIST, None)
        if success or warnings:
            self.flash_with_warnings(success, warnings)
        return result

    def flash_with_warnings(self, text: str, warnings: Sequence[Mapping[str, Any]]) -> None:
        """Queue a toast message for after the next rerun, together with any policy warnings."""
        messages = [plain(format_warning(warning)) for warning in warnings]
        icon = ":material/warning:" if messages else ":material/check:"
        self.flash("\n\n".join(filter(None, [text, *messages])), icon)


def _release_params(names: Iterable[str]) -> None:
    """Unbind URL parameters from the widgets that are shown, or Streamlit refuses to set them."""
    if context := get_script_run_ctx():
        with context.session_state.query_params() as params:
            for binding in filter(None, map(params.get_binding_for_param, names)):
                params.unbind_widget(binding.widget_id)


def show_failure(error: ApiError | Unreachable) -> None:
    """Show why a request failed: the node rejected it or did not respond."""
    if isinstance(error, ApiError):
        show_error(error)
    else:
        text = f"**No response from the node.** {error.reason}"
        st.error(with_manual_link(text, error), icon=":material/cloud_off:")


def show_error(error: ApiError) -> None:
    """Show an API error, with each invalid field and a hint on how to fix it."""
    lines = [f"**{plain(error.message.replace(ENCODING_OPTION, ''))}**", ""]
    if error.is_forbidden:
        lines.append(f"{plain(error.remedy)}.")
    for detail in [] if error.is_forbidden else error.details:
        field, reason = detail.get("field", ""), detail.get("reason", "")
        if len(error.details) == 1 and f"{field}: {reason}" in error.message:
            break  # the message already describes this problem
        parts = [f"`{field}`" if field else "", plain(reason), plain(_hint_in_parentheses(detail))]
        lines.append(f"- {' '.join(filter(None, parts))}")
    text = "\n".join(lines)
    if not error.is_of_stranger:  # otherwise the link would lead to the login form
        text = with_manual_link(text, error)
    st.error(text, icon=":material/error:")


def with_manual_link(text: str, error: ApiError | Unreachable) -> str:
    """Add a link to the manual below an error's Markdown text, if a section helps with it."""
    topic = manual_topic(error)
    return f"{text}\n\n{manual_link(topic)}" if topic else text


def _hint_in_parentheses(detail: Mapping[str, Any]) -> str:
    return f"({detail['hint']})" if detail.get("hint") else ""


def viewer_zone() -> str:
    """Return the browser's IANA time zone, or UTC if it does not report a known one."""
    name = getattr(st.context, "timezone", None) or "UTC"
    try:
        ZoneInfo(name)
    except ZoneInfoNotFoundError, ValueError:
        return "UTC"
    return str(name)


@st.cache_resource(max_entries=CLIENTS_MAX, show_spinner=False, on_release=ApiClient.close)
def shared_client(url: str, api_key: str | None) -> ApiClient:
    """Return the API client shared by all sessions that use the same credential.

    An httpx client is safe to share between threads.
    """
    client = ApiClient(url, api_key)
    client.http.event_hooks["request"].append(_extend_write_timeout)
    return client


def _extend_write_timeout(request: httpx.Request) -> None:
    timeouts = request.extensions["timeout"]
    if request.method != "GET" and timeouts["read"] == TIMEOUT_S:
        timeouts["read"] = WRITE_TIMEOUT_S


def connect() -> ApiClient:
    """Return a client for the node that the environment names, or for the embedded node.

    It authenticates with the API key from the environment, or else with the user's session.
    """
    url, api_key = client_environment()
    return shared_client(url, api_key or _token(url))


def _token(url: str) -> str | None:
    """Return the session token from this tab's login or the cookie; None after a logout."""
    token = st.session_state.get(TOKEN)
    if token is None:
        token = st.context.cookies.get(session_cookie_name(url))
    return str(token) if token else None
