"""A job with an encrypted credential is edited like any other, and only it can use that."""

import msgspec
import pytest
import yaml

from app.features.regions.sharing import HoldsSecret, body_of
from app.node.keyring import Keyring
from app.node.sensitive_requests import request_to_send
from app.writes import jobs as job_writes
from engine.model.runs.execution import Execution, Status, Trigger
from engine.model.runs.sealed import Undecryptable
from tests.kit.adopted_machine import AdoptedMachine
from tests.kit.features.gitops import synced_repository

URL, TOKEN = "http://127.0.0.1:9/run", "heron7first"
JOB = "jobs/default/ping"


@pytest.fixture
def view(api_node):
    api_node.store.view.cipher = api_node.keyring
    return api_node.store.view


@pytest.fixture
def send(client, view):
    async def call(method, path, body=None):
        response = await client.request(method, f"/api/v1/{path}", json=body)
        assert response.is_success, response.text
        assert "heron7" not in response.text + msgspec.json.encode(view.live_versions()).decode()
        assert "sealed0" not in response.text
        return response.json()["data"]

    return call


def job(token=TOKEN, url=URL, **fields):
    webhook = {"url": url, "headers": {"X-API-Key": token}}
    return {"name": "ping", "schedule": "@daily", "webhook": webhook, **fields}


def request_of(view, ref="default/ping"):
    stored = view.job(ref)
    run = Execution(
        id="exe_1",
        job_id=stored.id,
        job_version=stored.version,
        trigger=Trigger.MANUAL,
        scheduled_us=0,
        status=Status.RUNNING,
    )
    return request_to_send(view, run, stored)


def sent_token(view, ref="default/ping"):
    return request_of(view, ref).job.spec.webhook.headers["X-API-Key"]


@pytest.mark.parametrize("query", ["?dry_run=true", ""])
async def test_only_another_credential_is_a_change(send, view, query):
    async def result(document):
        return (await send("POST", f"jobs/apply{query}", {"jobs": [document]}))["jobs"][0]["result"]

    await send("POST", "jobs", job())
    assert await result(job()) == await result(await send("GET", JOB)) == "unchanged"
    assert await result(job("heron7second")) == "updated"
    assert sent_token(view) == (TOKEN if query else "heron7second")


@pytest.mark.external
async def test_a_git_sync_updates_a_job_only_for_another_credential(tmp_path):
    async with synced_repository(tmp_path) as (forge, keeper):
        view = keeper.api_node.store.view
        view.cipher = keeper.api_node.keyring
        commits = [(TOKEN, 1), (TOKEN, 1), ("heron7second", 2)]
        for number, (token, version) in enumerate(commits):
            forge.commit({"ping.yaml": f"# {number}\n" + yaml.safe_dump(job(token, kind="job"))})
            await keeper.now()
            assert (view.job("default/ping").version, sent_token(view)) == (version, token)
            assert view.job_ciphertexts()


async def test_a_dry_run_and_a_job_without_credentials_need_no_key(send, api_node):
    await send("POST", "jobs/apply?dry_run=true", {"jobs": [job()]})
    await send("POST", "jobs", {"name": "plain", "schedule": "@daily", "url": f"{URL}?day=1"})
    assert not api_node.keyring.export_keys()


async def test_a_credential_stays_through_a_rename_a_move_a_rollback_and_a_deletion(
    send, view, api_node
):
    path = "jobs/" + (await send("POST", "jobs", job()))["id"]
    await send("PATCH", path, {"name": "pong"})
    await send("PATCH", path, {"namespace": "shop"})
    assert sent_token(view, "shop/pong") == TOKEN
    assert api_node.history.wait_for(api_node.store.index, 60)
    await send("POST", f"{path}/rollback/1")
    await send("DELETE", path)
    assert api_node.history.wait_for(api_node.store.index, 60)
    await send("POST", f"{path}/restore", {})
    assert sent_token(view, path.removeprefix("jobs/")) == TOKEN


async def test_a_copied_placeholder_or_ciphertext_is_only_text(send, view, client):
    await send("POST", "jobs", job())
    run = await send("POST", f"{JOB}/trigger")
    ((placeholder, ciphertext),) = view.job("default/ping").spec.sealed.items()
    elsewhere = "http://127.0.0.1:10/run"
    change = {"url": elsewhere, "headers": {"X-API-Key": placeholder}}
    replay = await client.post(f"/api/v1/executions/{run['id']}/replay", json={"change": change})
    assert (replay.status_code, "encrypted credential" in replay.text) == (400, True)
    for namespace, text in (("a", placeholder), ("b", ciphertext)):
        await send("POST", "jobs", job(text, namespace=namespace))
        assert sent_token(view, f"{namespace}/ping") == text
    await send("PUT", JOB, job(placeholder, elsewhere))
    assert sent_token(view) == placeholder


async def test_a_rotation_encrypts_a_credential_anew_without_an_edit(send, view):
    await send("POST", "jobs", job())
    result = await send("POST", "secrets/-/rotate-key")
    assert [text.partition(".")[0] for text in view.job_ciphertexts()] == [result["key"]]
    assert ((await send("PUT", JOB, job()))["version"], sent_token(view)) == (1, TOKEN)


async def test_without_its_key_a_job_sends_nothing_until_it_gets_the_credential_again(
    send, view, client, tmp_path
):
    await send("POST", "jobs", job())
    view.cipher = Keyring(tmp_path / "another.key")
    with pytest.raises(Undecryptable, match=r"secrets\.key"):
        sent_token(view)
    edit = await client.patch(f"/api/v1/{JOB}", json={"description": "new"})
    assert (edit.status_code, "lacks the encryption key" in edit.text) == (503, True)
    await send("PUT", JOB, job())
    assert sent_token(view) == TOKEN


async def test_secret_move_stores_the_credential_itself(send, view, api_node):
    await send("POST", "jobs", job())
    await send("POST", "secrets/-/move", {})
    assert api_node.opener.secret("default/ping-x-api-key").value == TOKEN
    assert view.job_ciphertexts() == []


async def test_a_template_keeps_its_secret_through_an_upgrade(send, view):
    webhook = {"url": URL, "headers": {"X-API-Key": "Token {{token}}"}}
    template = {"kind": "template", "category": "monitoring", "name": "shop", "title": "Shop"}
    template["variables"] = {"token": {"type": "secret", "required": True}}
    for version, schedule in (("1.0.0", "@daily"), ("1.1.0", "@hourly")):
        fields = {"version": version, "job": {"schedule": schedule, "webhook": webhook}}
        await send("POST", "apply", {"documents": [template | fields]})
    document = {"name": "ping", "template": "monitoring/shop", "version": "1.0.0"}
    await send("POST", "jobs", document | {"values": {"token": TOKEN}})
    for token in (TOKEN, "***"):
        assert (await send("PUT", JOB, document | {"values": {"token": token}}))["version"] == 1
    await send("POST", f"{JOB}/template/upgrade", {"version": "1.1.0"})
    assert (await send("GET", f"{JOB}/template"))["document"]["values"] == {"token": "***"}
    assert sent_token(view) == f"Token {TOKEN}"


async def test_only_real_credentials_are_redacted_from_responses(send, view):
    await send("POST", "jobs", job(url=f"{URL}?key=orders-2027.csv"))
    assert request_of(view).sensitive == (TOKEN,)


async def test_other_regions_get_what_they_got_before(send, view):
    imported = {"name": "dump", "schedule": "@daily", "tags": {"source": "crontab"}}
    await send("POST", "jobs", imported | {"command": f"mysqldump -p{TOKEN} shop"})
    await send("POST", "jobs", job())
    assert f"-p{TOKEN}" in str(body_of(view.replicated.document("job/default/dump")))
    with pytest.raises(HoldsSecret):
        body_of(view.replicated.document("job/default/ping"))


@pytest.mark.parametrize(
    "command",
    [
        "mysqldump -p{} shop",
        "PGPASSWORD='{} and more' pg_dump shop",
        "pg_dump postgresql://ann:{}@db/shop",
        "echo {} | docker login --password-stdin",
    ],
)
async def test_an_adopted_line_keeps_its_password(send, view, api_node, client, tmp_path, command):
    machine = AdoptedMachine(tmp_path / "machine", api_node, client)
    machine.write("etc/crontab", f"0 2 * * * root {command.format(TOKEN)}\n")
    await machine.register()
    await machine.adopt()
    await machine.report()
    for version, password in enumerate((TOKEN, "heron7second"), 1):
        await machine.edit("etc/crontab", f"0 2 * * * root {command.format(password)}\n")
        (stored,) = view.jobs()
        assert (await send("GET", f"jobs/{stored.id}"))["version"] == version
        assert request_of(view, stored.id).job.spec.target.options["run"] == command.format(
            password
        )


async def refusal(client, method, path, body):
    response = await client.request(method, f"/api/v1/{path}", json=body)
    assert response.status_code == 400, response.text
    return response.text


@pytest.mark.parametrize(
    ("webhook", "hint"),
    [
        ({"headers": {"X-API-Key": "Bearer ***"}}, "write only ***"),
        ({"headers": {"Cookie": "theme=dark; sid=***"}}, "write only ***"),
        ({"auth": {"type": "bearer", "token": "*** "}}, "write only ***"),
        ({"url": "http://ann:***@127.0.0.1:9/run"}, "write only ***"),
        ({"url": f"{URL}?token=%2A%2A%2A"}, "write only ***"),
        ({"headers": {"X-API-Key": "Bearer ${secrets:x}"}}, "${secret:NAME}"),
        ({"headers": {"X-API-Key": "Bearer ${{ secrets.x }}"}}, "${secret:NAME}"),
        ({"auth": {"type": "bearer", "token": "${SECRET:x}"}}, "${secret:NAME}"),
        ({"url": URL + "?token={{secret.x}}"}, "${secret:NAME}"),
        ({"headers": {"X-API-Key": "***", "x-api-key": "other"}}, "differs only in case"),
    ],
)
async def test_a_mistaken_credential_is_refused(send, view, client, webhook, hint):
    await send("POST", "jobs", job())
    assert hint in await refusal(client, "PATCH", JOB, {"webhook": webhook})
    assert request_of(view).job.spec.webhook.headers == {"X-API-Key": TOKEN}
    if "x-api-key" not in str(webhook):
        document = job(name="new") | {"webhook": {"url": URL} | webhook}
        assert hint in await refusal(client, "POST", "jobs", document)
    if "auth" not in webhook:
        replay = f"executions/{(await send('POST', f'{JOB}/trigger'))['id']}/replay"
        assert hint in await refusal(client, "POST", replay, {"change": webhook})


async def test_a_job_that_is_stored_with_such_mistakes_can_be_edited_and_restored(
    send, view, client, api_node, monkeypatch
):
    headers = {"Authorization": "Bearer ***", "authorization": "${secrets:x}"}
    with monkeypatch.context() as patch:
        patch.setattr(job_writes, "check_request", lambda *_: None)
        stored = await send("POST", "jobs", job() | {"webhook": {"url": URL, "headers": headers}})
    await send("PATCH", JOB, {"description": "new"})
    await refusal(client, "PATCH", JOB, {"webhook": {"headers": {"Authorization": "Token ***"}}})
    await send("DELETE", JOB)
    assert api_node.history.wait_for(api_node.store.index, 60)
    await send("POST", f"jobs/{stored['id']}/restore", {})
    assert request_of(view).job.spec.webhook.headers == headers


async def test_a_rollback_names_the_credentials_that_it_keeps(send, view, api_node):
    await send("POST", "jobs", job(url=f"{URL}?token=heron7a", description="*** note ***"))
    await send("PATCH", JOB, {"url": f"{URL}?token=heron7b"})
    assert api_node.history.wait_for(api_node.store.index, 60)
    done = await send("POST", f"{JOB}/rollback/1")
    assert done["kept"] == ["webhook.url", "webhook.headers.X-API-Key"]
    assert request_of(view).job.spec.webhook.url == f"{URL}?token=heron7b"


@pytest.mark.parametrize(
    ("name", "value", "is_redacted"),
    [
        ("X-Cron-Key", "k9x2m4p7q1", True),
        ("DD-APPLICATION-KEY", "9f8a7b6c5d4e", True),
        ("X-Tenant-Key", "acme2027", False),
        ("X-Report-Key", "sales2027q1", False),
        ("X-Session-Name", "k9x2m4p7q1", False),
    ],
)
async def test_a_short_key_is_redacted_if_it_looks_random(send, view, name, value, is_redacted):
    await send("POST", "jobs", job() | {"webhook": {"url": URL, "headers": {name: value}}})
    assert (value in request_of(view).sensitive) is is_redacted


@pytest.mark.parametrize(
    ("field", "hint"), [({"retries": 3}, "retry_policy"), ({"method": "POST"}, "webhook.method")]
)
async def test_a_misplaced_field_is_pointed_to_its_place(client, field, hint):
    document = {"name": "ping", "schedule": "@daily", "url": URL} | field
    assert hint in await refusal(client, "POST", "jobs", document)
