"""A new secret is refused where viewers could read it, and a stored one stays editable."""

import pytest

from app.writes import jobs as job_writes

URL = "http://127.0.0.1:9/"
LOGIN = {"db_password": "correct-horse"}


def job(body):
    return {"name": "a", "schedule": "@daily", "webhook": {"url": URL, "body": body}}


@pytest.mark.parametrize(
    ("path", "document", "field"),
    [
        ("jobs", job("password=correct-horse"), "webhook.body"),
        ("workflows", {"variables": LOGIN}, "variables.db_password"),
        ("workflows", {"inputs": LOGIN}, "inputs.db_password"),
    ],
)
async def test_a_new_secret_is_refused(client, path, document, field):
    rest = {"name": "a", "nodes": {"a": {"type": "join"}}} if path == "workflows" else {}
    response = await client.post(f"/api/v1/{path}", json=rest | document)
    assert [detail["field"] for detail in response.json()["error"]["details"]] == [field]
    assert "correct-horse" not in response.text


async def test_a_stored_secret_may_stay_but_not_change(client, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(job_writes, "check_visible_secrets", lambda *_: None)
        await client.post("/api/v1/jobs", json=job("password=correct-horse"))
    for body, status in [
        ("day=1&password=correct-horse", 200),
        ("password=battery-staple", 400),
        ("day=2", 200),
    ]:
        assert (await client.put("/api/v1/jobs/default/a", json=job(body))).status_code == status
