"""Secret references in a webhook, and how their values are encoded."""

from __future__ import annotations

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

from engine.model.credentials.redaction import (
    is_secret_reference,
    redacted_body,
    redacted_headers,
    redacted_url,
)
from engine.model.credentials.references import (
    parse_vault_reference,
    resolve_webhook_secrets,
    secrets_in_webhook,
)
from engine.model.jobs.document import parse_job
from engine.model.jobs.job import Job, JobSpec, Webhook, WebhookAuth
from engine.model.jobs.job_document import job_document

VALUES = {"etl/k": 'a"b+c/d'}


def written(**fields: object) -> dict[str, object]:
    return {"name": "j", "schedule": "@daily", "webhook": {"url": "http://h/", **fields}}


@pytest.mark.parametrize(
    ("webhook", "field", "expected"),
    [
        (Webhook(url="http://h/${secret:k}"), "url", 'http://h/a"b+c/d'),
        (Webhook(url="http://h/?x=1&k=${secret:k}"), "url", "http://h/?x=1&k=a%22b%2Bc%2Fd"),
        (Webhook(url="http://h/?${secret:k}"), "url", 'http://h/?a"b+c/d'),
        (Webhook(url="http://h/?k=${secret:other}"), "url", "http://h/?k=${secret:other}"),
        (Webhook(url="http://h", body="k ${secret:k}"), "body", 'k a"b+c/d'),
        (Webhook(url="http://h", body='{"k": "${secret:etl/k}"}'), "body", '{"k": "a\\"b+c/d"}'),
        (
            Webhook(
                url="http://h",
                body="k=${secret:k}",
                headers={"content-type": "application/x-www-form-urlencoded"},
            ),
            "body",
            "k=a%22b%2Bc%2Fd",
        ),
        (
            Webhook(url="http://h", headers={"X": "Bearer ${secret:k}"}),
            "headers",
            {"X": 'Bearer a"b+c/d'},
        ),
    ],
)
def test_a_value_is_encoded_for_its_context(webhook: Webhook, field: str, expected: object) -> None:
    assert getattr(resolve_webhook_secrets(webhook, "etl", VALUES), field) == expected


def test_references_in_credentials_are_resolved() -> None:
    webhook = Webhook(url="http://h", auth=WebhookAuth(type="bearer", token="${secret:k}"))
    assert secrets_in_webhook(webhook, "etl") == {"etl/k"}
    assert resolve_webhook_secrets(webhook, "etl", VALUES).auth == WebhookAuth(
        type="bearer", token=VALUES["etl/k"]
    )


def test_a_percent_encoded_value_is_not_encoded_again() -> None:
    webhook = Webhook(url="http://h/?sig=${secret:k}")
    assert (
        resolve_webhook_secrets(webhook, "etl", {"etl/k": "a%2Bb="}).url == "http://h/?sig=a%2Bb="
    )


def test_a_reference_is_not_redacted() -> None:
    name = "Bearer ${secret:k}"
    assert is_secret_reference(name)
    assert redacted_headers({"Authorization": name, "X-Token": "t"}) == {
        "Authorization": name,
        "X-Token": "***",
    }
    assert (
        redacted_url("http://h/?token=${secret:k}&key=x") == "http://h/?token=${secret:k}&key=***"
    )
    body = json.dumps({"token": "${secret:k}"})
    assert redacted_body(body) == body


def test_references_survive_a_round_trip() -> None:
    auth = {"type": "bearer", "token": "${secret:ops/k}"}
    spec, enabled = parse_job(written(auth=auth, headers={"X-Token": "${secret:k}"}))
    assert spec.secrets == ("default/k", "ops/k")
    job = _job(spec, enabled)
    assert parse_job(job_document(job), job) == (spec, enabled)


def test_text_stored_before_references_existed_stays_literal() -> None:
    webhook = Webhook(url="http://h/", body="${secret:k}")
    job = _job(JobSpec(name="j", schedule="@daily", webhook=webhook), False)
    spec, _ = parse_job(written(body="${secret:k} ${secret:new}"), job)
    assert spec.secrets == ("default/new",)


def _job(spec: JobSpec, enabled: bool) -> Job:
    return Job(
        id="job_a",
        spec=spec,
        enabled=enabled,
        version=1,
        generation=1,
        created_at=0,
        updated_at=0,
        updated_by="ann",
    )


def test_env_and_file_references_are_resolved() -> None:
    webhook = Webhook(url="http://h/?k=${env:KEY}", headers={"A": "${file:/run/secrets/a}"})
    names = secrets_in_webhook(webhook, "etl")
    assert names == {"env:KEY", "file:/run/secrets/a"}
    sent = resolve_webhook_secrets(webhook, "etl", dict.fromkeys(names, "x y"))
    assert (sent.url, sent.headers) == ("http://h/?k=x%20y", {"A": "x y"})


_NAMES = st.from_regex(r"[A-Za-z0-9][A-Za-z0-9._-]{0,9}", fullmatch=True)
_PARTS = st.from_regex(r"[A-Za-z0-9_@+=:~-][A-Za-z0-9_.@+=:~-]{0,9}", fullmatch=True)


@given(_NAMES, _NAMES, st.lists(_PARTS, min_size=1, max_size=3), _PARTS | st.just(""))
def test_syntax_alone_distinguishes_a_vault_from_a_namespace(
    first: str, name: str, path: list[str], field: str
) -> None:
    local = f"${{secret:{first}/{name}}}"
    assert secrets_in_webhook(Webhook(url="http://h", body=local), "etl") == {f"{first}/{name}"}
    assert parse_vault_reference(f"{first}/{name}") is None
    reference = f"{first}/{'/'.join(path)}#{field}"
    webhook = Webhook(url=f"http://h/?token=${{secret:{reference}}}&key=k1", body="x")
    assert secrets_in_webhook(webhook, "etl") == {reference}
    assert parse_vault_reference(reference) == (first, "/".join(path), field)
    assert redacted_url(webhook.url) == webhook.url.replace("k1", "***")
    assert (
        resolve_webhook_secrets(webhook, "etl", {reference: "v"}).url == "http://h/?token=v&key=k1"
    )


@pytest.mark.parametrize("path", ["../sys/x#", "kv/../x#", "kv//x#", "/x#", "kv/x y#", "kv/x#a}#b"])
def test_an_invalid_vault_path_is_not_a_reference(path: str) -> None:
    named = secrets_in_webhook(Webhook(url="http://h", body=f"${{secret:hv/{path}}}"), "etl")
    assert not any("}" in name or ".." in name or " " in name or "//" in name for name in named)
