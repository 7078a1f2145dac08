"""Form for a notification channel, which builds the address from each service's own fields."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Any, Final, NamedTuple, NoReturn
from urllib.parse import quote, urlencode

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.widgets.format import plain
from app.console.widgets.resource_form import Fields, ResourceForm, ref_of
from engine.model.kinds.channel import MAIL_TLS_MODES, scheme_error
from pages.notifications.resource_list import EditForm

Values = Mapping[str, Any]
SAVE, SAVE_AND_TEST, TEST = "Save", "Save and send test", "Test without saving"
SMTPS_PORT: Final = 465
OTHER_ADDRESSES: Final = """
| Service | Address |
| --- | --- |
| Discord | The webhook URL that Discord shows |
| Telegram | `https://api.telegram.org/bot<token>/sendMessage?chat_id=<id>` |
| ntfy | `https://ntfy.sh/<topic>` |
| Alertmanager | `alertmanager+http://<host>:9093` |
| Phone | Open a node's `/phone` page on the phone |
| Other services | An [Apprise URL](https://github.com/caronc/apprise) |
"""
_EMAIL: Final = re.compile(r"[^@\s,]+@[^@\s,]+")
_HOST: Final = re.compile(r"[\w.-]+|\[[0-9A-Fa-f:]+\]")
_WEB_URL: Final = re.compile(r"https?://[^\s/]+\S*")
_SIGNING_SECRET: Final = re.compile(
    r"whsec_(?=.)(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2,3}={1,2})?"
)


class InvalidField(ValueError):
    """A field's value cannot be part of an address. The arguments are the field and the reason."""


class ChannelType(NamedTuple):
    """The fields of a type of channel, and the function that builds an address from them."""

    fields: Fields
    required: tuple[str, ...]
    address: Callable[[Values], str]
    hint: str = ""


def _checked(values: Values, name: str, pattern: re.Pattern[str], expected: str) -> str:
    text = str(values.get(name, "")).strip()
    if text and not pattern.fullmatch(text):
        raise InvalidField(name, f"must be {expected}")
    return text


def _web_url(values: Values, name: str) -> str:
    return _checked(values, name, _WEB_URL, "a URL that starts with https:// or http://")


def _email_address(values: Values) -> str:
    recipients = values["to"].replace(",", " ").split()
    if not recipients or not all(map(_EMAIL.fullmatch, recipients)):
        raise InvalidField("to", "must be email addresses, separated by commas")
    server = _checked(values, "server", _HOST, "only a host name, such as smtp.example.com")
    query = {"to": ",".join(recipients)}
    if sender := _checked(values, "from", _EMAIL, "an email address"):
        query["from"] = sender
    if values.get("tls", "auto") != "auto":
        query["tls"] = values["tls"]
    user, password = (quote(values.get(name, ""), safe="") for name in ("username", "password"))
    if password and not user:
        raise InvalidField("username", "is required with a password")
    login = f"{user}:{password}@" if user else ""
    scheme = "smtps" if values["port"] == SMTPS_PORT else "smtp"
    return f"{scheme}://{login}{server}:{values['port']}?{urlencode(query, safe='@,')}"


def _pagerduty_address(values: Values) -> str:
    key = _checked(values, "routing_key", re.compile(r"\w+"), "only letters and digits")
    return f"pagerduty://{key}" + ("@events.eu.pagerduty.com" if values["region"] == "EU" else "")


def _webhook_address(values: Values) -> str:
    url = _web_url(values, "webhook_url")
    secret = _checked(values, "signing_secret", _SIGNING_SECRET, "whsec_ followed by a base64 key")
    return f"{url.partition('#')[0]}#{secret}" if secret else url


def _other_address(values: Values) -> str:
    address: str = values["other_address"].strip()
    _, separator, rest = address.partition("://")
    if not (separator and rest):
        raise InvalidField("other_address", "must be a URL, such as https://ntfy.sh/topic")
    if reason := scheme_error(address):
        raise InvalidField("other_address", reason)
    return address


def _text(label: str, placeholder: str = "", description: str = "") -> dict[str, str]:
    return {"x-label": label, "x-placeholder": placeholder, "description": description}


_MASKED: Final = {"format": "password"}
TYPES: Final = {
    "Email": ChannelType(
        {
            "to": _text("Recipients", "ops@example.com, ann@example.com"),
            "server": _text("SMTP server", "smtp.example.com"),
            "port": {"type": "integer", "minimum": 1, "maximum": 65_535, "default": 587},
            "username": _text("Username"),
            "password": _MASKED,
            "from": _text(
                "Sender",
                "chronos@example.com",
                "By default, the username if it is an email address.",
            ),
            "tls": {
                "x-label": "TLS",
                "enum": [*MAIL_TLS_MODES],
                "default": "auto",
                "description": "auto uses TLS if it is offered. unverified trusts any certificate.",
            },
        },
        ("to", "server"),
        _email_address,
    ),
    "Slack": ChannelType(
        {"slack_url": _text("Webhook URL", "https://hooks.slack.com/services/...")},
        ("slack_url",),
        lambda values: f"slack+{_web_url(values, 'slack_url')}",
        "Create an incoming webhook in Slack, Mattermost or Rocket.Chat, and paste its URL.",
    ),
    "Teams": ChannelType(
        {"teams_url": _text("Webhook URL", "https://...")},
        ("teams_url",),
        lambda values: f"teams+{_web_url(values, 'teams_url')}",
        "In Teams, create a workflow that posts webhook requests to a channel, and paste its URL.",
    ),
    "PagerDuty": ChannelType(
        {
            "routing_key": _text("Integration key") | _MASKED,
            "region": {"enum": ["US", "EU"], "default": "US"},
        },
        ("routing_key",),
        _pagerduty_address,
        "Use the key of an Events API v2 integration. The test opens and resolves an incident.",
    ),
    "Webhook": ChannelType(
        {
            "webhook_url": _text("URL", "https://example.com/alerts"),
            "signing_secret": _text("Signing secret", "whsec_...") | _MASKED,
        },
        ("webhook_url",),
        _webhook_address,
        "Alerts are posted as JSON. With a secret, they are signed as Standard Webhooks.",
    ),
    "Other": ChannelType(
        {"other_address": _text("Address")}, ("other_address",), _other_address, OTHER_ADDRESSES
    ),
}


def _current_address(stored: Values) -> ChannelType:
    hint = f"Notifications are sent to {plain(stored['where'])}. Choose a type to change this."
    return ChannelType({}, (), lambda _: stored["address"], hint)


def channel_form(form: ResourceForm) -> None:
    """Show the form for a channel. A stored address can be kept or replaced, but not read."""
    stored = form.stored if isinstance(form, EditForm) else {}
    choices = {"Keep current address": _current_address(stored), **TYPES} if stored else TYPES
    label = form.choose("Type", choices)
    channel_type = choices[label]
    name = {} if stored else {"name": {"default": label.lower()}}
    form.show({**name, **channel_type.fields}, required=channel_type.required)
    if channel_type.hint:
        st.caption(channel_type.hint)
    form.show({"subject": {"x-placeholder": "{title} on {host}"}, "reports_only": {}})
    form.show_remaining(without=["address", "where", *(["namespace"] if stored else [])])
    values = form.values()
    may_test = form.console.may("channel:update", values["namespace"])
    pressed = form.submit_button(*([SAVE_AND_TEST, SAVE, TEST] if may_test else [SAVE]))
    if not pressed:
        return
    channel = {name: value for name, value in values.items() if name not in channel_type.fields}
    if stored:
        channel["where"] = stored["where"]  # the node derives it again from a new address
    try:
        channel["address"] = channel_type.address(values)
    except InvalidField as error:
        form.reject((error.args[0], error.args[1]))
    if pressed == TEST:
        _test_without_saving(form, channel, is_stored=channel["address"] == stored.get("address"))
    # After a failed test, saving again corrects the channel that this form created.
    created = f"_created_{form.draft.identity}_{ref_of(channel)}"
    saved = form.save(channel, replace=created in st.session_state)
    st.session_state[created] = True
    if pressed == SAVE_AND_TEST:
        _test(form, ref_of(saved))
    form.close()


def _test(form: ResourceForm, ref: str) -> None:
    """Send a test message. If that fails, show the form again with the reason."""
    try:
        with st.spinner("Sending a test message"):
            form.console.client.channels.test(ref)
    except (ApiError, Unreachable) as error:
        reason = error.message if isinstance(error, ApiError) else error.reason
        form.reject(("", f"Saved, but {reason}. Correct the fields and save again."))
    form.console.flash("Channel saved and test sent")


def _test_without_saving(form: ResourceForm, channel: Values, *, is_stored: bool) -> NoReturn:
    """Send a test message to the entered or stored address, and show the form again."""
    channels = form.console.client.channels
    try:
        with st.spinner("Sending a test message"):
            if is_stored:
                channels.test(ref_of(channel))
            else:
                channels.test_unsaved({"channel": {**channel}})
    except ApiError as error:
        form.reject(("", f"The test failed: {error.message}"))
    except Unreachable as error:
        form.reject(("", f"The test failed: {error.reason}"))
    form.draft.errors.clear()
    form.console.flash("Test sent. Nothing was saved.")
    st.rerun()
