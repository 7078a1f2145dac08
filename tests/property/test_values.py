"""Property tests for substitution: values arrive verbatim and cannot inject secrets."""

from __future__ import annotations

import json
from typing import Any
from urllib.parse import parse_qs, unquote, urlsplit

from hypothesis import example, given
from hypothesis import strategies as st

from engine.dispatch.commands import order_of
from engine.model.credentials.references import escape, malformed_in, unescape
from engine.model.expressions.errors import ExpressionError
from engine.model.targets.container import arguments_of
from tests.kit.sent_values import SECRET, expanded, job_with, request_with

REFERENCE = "${secret:tok}"
FRAGMENTS = (
    *(REFERENCE, "${env:HOME}", "${file:/a}", "${{ inputs.a }}", "${!secret:tok}", "${!{"),
    *("$", "{", "}", "!", "${", "secret:", "tok}", "{secret:tok}", "$(", "HOME)", "(HOME)"),
    *(".", "/", "%2e", "?", "#", "&", "=", '"', "'", "\\", " ", "-", "0:", "é"),
)
VALUES = st.lists(
    st.sampled_from(FRAGMENTS) | st.characters(categories=("L", "N", "P", "S")), max_size=5
).map("".join)
PREFIXES = st.sampled_from(["", "$", "${", "${sec", "${secret:", "$(", "$(cat "])
"""Template text that a value could complete into a reference."""


def template(prefix: str) -> str:
    return "<" + prefix + "${{ inputs.a }}${{ inputs.b }}" + REFERENCE + ">"


def expected(prefix: str, a: str, b: str) -> str:
    return f"<{prefix}{a}{b}{SECRET}>"


@given(PREFIXES, VALUES, VALUES)
@example("", REFERENCE, "")
@example("", "${secr", "et:tok}")
@example("$", "{secret:tok}", "")
def test_an_http_request_has_exactly_the_values(prefix: str, a: str, b: str) -> None:
    text = template(prefix)
    options = {"url": "http://h/", "headers": {"X-Text": text}, "body": f'{{"text": "{text}"}}'}
    webhook = request_with(job_with("http", options), a=a, b=b).job.spec.webhook
    assert webhook.headers == {"X-Text": expected(prefix, a, b)}
    assert json.loads(webhook.body) == {"text": expected(prefix, a, b)}


@given(VALUES, VALUES)
@example("..", "")
@example(".", ".")
def test_a_value_stays_in_its_part_of_a_url(a: str, b: str) -> None:
    url = "http://h/x/${{ inputs.a }}${{ inputs.b }}/y?q=${{ inputs.a }}&k=" + REFERENCE
    try:
        request = request_with(job_with("http", {"url": url}), a=a, b=b)
    except ExpressionError:
        assert a + b in (".", "..")
        return
    assert a + b not in (".", "..")
    parts = urlsplit(request.job.spec.webhook.url)
    assert [*map(unquote, parts.path.split("/"))] == ["", "x", a + b, "y"]
    assert parse_qs(parts.query, keep_blank_values=True) == {"q": [a], "k": [SECRET]}


@given(PREFIXES, VALUES, VALUES)
@example("", REFERENCE, "")
def test_other_protocols_receive_exactly_the_values(prefix: str, a: str, b: str) -> None:
    text, wanted = template(prefix), expected(prefix, a, b)

    def sent(protocol: str, **options: Any) -> Any:
        request = request_with(job_with(protocol, options), a=a, b=b)
        if protocol != "command":
            return request.options
        order = order_of(request)
        return order.command.filled(order.namespace, order.secrets)

    message = sent("nats", url="nats://h", subject="s", body=text, headers={"X": text})
    assert (message.body, message.headers) == (wanted, {"X": wanted})
    parameters = {"mixed": text, "alone": "${{ inputs.a }}"}
    sql = sent("sql", url="mysql://h/d", statement="CALL p(:mixed, :alone)", parameters=parameters)
    assert sql.statement == "CALL p(:mixed, :alone)"
    assert sql.parameters == {"mixed": wanted, "alone": a}
    for protocol, server in (("command", {}), ("ssh", {"url": "ssh://u@h"})):
        line = sent(protocol, **server, run="cat ${{ inputs.a }}", env={"A": text}, input=text)
        assert (line.run, line.env, line.input) == ("cat ${{ inputs.a }}", {"A": wanted}, wanted)
    container = sent("container", image="i", command="echo ${{ inputs.a }} b", env={"A": text})
    assert (arguments_of(container.command), container.env) == (["echo", a, "b"], {"A": wanted})


@given(PREFIXES, VALUES, VALUES)
@example("", "$(HOME)", "$$")
@example("$", "(HOME)", "")
@example("$(", "HOME)", "")
def test_a_pod_receives_exactly_the_values(prefix: str, a: str, b: str) -> None:
    text = "$(HOME) " + template(prefix) + " $(HOME)"
    container = {"name": "c", "image": "i", "env": [{"name": "B", "value": text}]}
    pod = {"metadata": {"annotations": {"note": text}}, "spec": {"containers": [container]}}
    manifest = {"kind": "PodTemplate", "template": pod}
    options = {"url": "https://h", "args": [text], "env": {"A": text}, "manifest": manifest}
    sent: Any = request_with(job_with("kubernetes", options), a=a, b=b).options
    pod = sent.manifest["template"]
    for field in (sent.args[0], sent.env["A"], pod["spec"]["containers"][0]["env"][0]["value"]):
        assert expanded(field, {"HOME": "/root"}) == f"/root {expected(prefix, a, b)} /root"
    assert pod["metadata"]["annotations"] == {"note": f"$(HOME) {expected(prefix, a, b)} $(HOME)"}


@given(VALUES, VALUES)
def test_any_text_can_be_written_literally(first: str, second: str) -> None:
    text = "<" + first + second
    assert unescape(escape(text)) == text
    assert not [*malformed_in(escape(text))]
    job = job_with("http", {"url": "http://h/", "body": escape(text)})
    assert job.spec.secrets == ()
    assert request_with(job).job.spec.webhook.body == text
    assert request_with(job, a="x").job.spec.webhook.body == text
