"""Secrets are inserted into requests and redacted from results."""

from __future__ import annotations

import json
from base64 import b64encode
from urllib.parse import quote

import msgspec
import pytest
from msgspec import structs

from engine.core.errors import ChronosError
from engine.dispatch.dispatcher import Unsendable
from engine.dispatch.secrets.redactor import redact_result
from engine.dispatch.secrets.substitution import (
    Secret,
    no_connections,
    resolve_vault_credentials,
    with_secrets,
    with_server,
)
from engine.model.connection import Connection
from engine.model.targets import options_of
from tests.kit.engine.dispatch_worker import request
from tests.kit.engine.dispatchers import report
from tests.kit.jobs import known, spec

VALUE = 'xoxb-17"ü/+s3cret'


@pytest.mark.parametrize(
    "text",
    [
        VALUE,
        f"the token {VALUE} is wrong",
        json.dumps({"token": VALUE}),
        json.dumps({"token": VALUE}, ensure_ascii=False),
        f"k={quote(VALUE, safe='')}&x=1",
        *(
            "Basic " + b64encode(f"{user}:{VALUE}:x".encode()).decode()
            for user in ("a", "ab", "abc")
        ),
        f"so long that it was cut: {VALUE[:9]}",
    ],
)
def test_a_secret_echoed_by_the_target_is_redacted(text: str) -> None:
    hidden = redact_result(report(text), (VALUE,))
    forms = (VALUE, VALUE[:9], "s3cret", b64encode(b"s3cret").decode()[:6])
    for field in (hidden.error, hidden.response, hidden.trace):
        assert "***" in field
        assert [form for form in forms if form in field] == []
    json.loads(hidden.trace)


def test_a_secret_in_the_trace_is_redacted_with_any_json_encoder() -> None:
    value = "a\\b\x01\u00fcs3cret"
    for text in (value, json.dumps([value])):
        steps = [["request", 0, {"body": text}]]
        for trace in (msgspec.json.encode(steps).decode(), json.dumps(steps)):
            hidden = redact_result(structs.replace(report(""), trace=trace), (value,))
            assert "s3cret" not in hidden.trace


def test_a_result_without_secrets_is_unchanged() -> None:
    plain = report("nothing to hide")
    assert redact_result(plain, (VALUE,)) == plain
    assert redact_result(plain, ()) is plain


def test_a_request_without_its_secret_is_not_sent() -> None:
    def locked(name: str) -> Secret:
        raise ChronosError(f"no key for {name}")

    job = known("job_a", spec("a", webhook={"url": "http://h/${secret:slack}"}))
    attempt = structs.replace(request("a", "http"), job=job)
    with pytest.raises(Unsendable, match="no key for default/slack"):
        with_secrets(attempt, locked)
    sent, values = with_secrets(attempt, lambda _: Secret(VALUE))
    assert (sent.job.spec.webhook.url, values) == (f"http://h/{VALUE}", (VALUE,))


def test_a_host_restricted_secret_is_not_given_to_a_command() -> None:
    command = {"run": "x", "env": {"TOKEN": "${secret:slack}"}}
    target = {"webhook": None, "dispatch": {"type": "command", "command": command}}
    attempt = structs.replace(request("a", "http"), job=known("job_a", spec("a", **target)))
    sent, values = with_server(attempt, lambda _: Secret(VALUE), no_connections)
    assert (sent.secrets, values) == ({"default/slack": VALUE}, (VALUE,))
    with pytest.raises(Unsendable, match="restricted to certain hosts") as refused:
        with_server(attempt, lambda _: Secret(VALUE, ("slack.com",)), no_connections)
    assert refused.value.is_final


@pytest.mark.parametrize(
    ("body", "sent_body"),
    [("x", "x"), ("${secret:slack}", VALUE), ("${!secret:slack}", "${secret:slack}")],
)
def test_a_message_is_copied_only_if_it_has_references(body: str, sent_body: str) -> None:
    kafka = {"url": "kafka://ann:${secret:slack}@h", "topic": "t", "body": body}
    job = known("job_a", spec("a", webhook=None, dispatch={"type": "kafka", "kafka": kafka}))
    attempt = structs.replace(request("a", "http"), job=job)
    for password in ("before it was rotated", VALUE):
        sent, _ = with_server(attempt, lambda _, value=password: Secret(value), no_connections)
        assert sent.server.password == password
    assert sent.options.body == sent_body
    assert (sent.options is options_of(job.spec.target)) == (body == sent_body)


def test_host_restrictions_of_a_vault_secret_use_the_default_port() -> None:
    server = Connection("postgresql://db.test/shop", "ann", "${secret:hv/db#password}")
    opened = resolve_vault_credentials(
        server, "default/shop", lambda _: Secret(VALUE, ("db.test:5432",))
    )
    assert opened.password == VALUE
    with pytest.raises(ChronosError, match=r"db\.test:5432 is not among the hosts"):
        resolve_vault_credentials(
            server, "default/shop", lambda _: Secret(VALUE, ("db.test:3306",))
        )


def test_a_private_key_may_come_from_a_vault() -> None:
    server = Connection("ssh://db.test", "ann", private_key="${secret:hv/ssh#key}")
    opened = resolve_vault_credentials(server, "default/db", lambda _: Secret(VALUE))
    assert (opened.private_key, opened.vaulted) == (VALUE, (("hv/ssh#key", VALUE),))
