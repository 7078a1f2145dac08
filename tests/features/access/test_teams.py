"""Two teams look after themselves on one node, without affecting each other."""

from __future__ import annotations

import json
import re
import sys

import httpx
import pytest
from msgspec.structs import replace
from typer.testing import CliRunner

from app.cli.main import app
from app.features.history import cli as history_cli
from engine.model.runs.execution import AttemptOutcome
from engine.state.messages.resources import ApplyResources, Draft
from tests.kit.access import ADMIN, bearer, config_with_auth
from tests.kit.fixtures.cli import server
from tests.kit.fixtures.pages import pages_of
from tests.kit.page_node import field, press

URL = "http://127.0.0.1:9"
JOB = {"schedule": "@daily", "webhook": {"url": URL}}
SHOP = {"namespace": "shop"}


class Teams:
    """Ann administers `shop`, where Olga is an operator. Zoe administers `zebra`."""

    def __init__(self, served, client):
        self.served, self.client, self.keys = served, client, {"root": ADMIN}
        for name, members in {
            "shop": {"ann": "namespace:admin", "olga": "operator", "adam": "admin"},
            "zebra": {"zoe": "namespace:admin"},
        }.items():
            self.call("root", "POST teams", name=name, namespaces=[name], members=members)
            for user in members:
                self.call("root", "POST users", name=user)
                self.keys[user] = self.call("root", "POST keys", name=user, owner=user)["secret"]
        self.call("root", "POST roles", name="banned", denied=["*"])

    def call(self, user, request, status=None, **body):
        method, path = request.split()
        response = self.client.request(
            method, path, json=body or None, headers=bearer(self.keys[user])
        )
        assert response.status_code == status if status else response.is_success, response.text
        self.warnings = response.headers.get("X-Chronos-Warnings", "")
        return response.json().get("data")

    def run(self, user, command, stdin=None, code=0, **env):
        arguments = ["--url", self.served.url, "--api-key", self.keys[user], *command.split()]
        result = CliRunner().invoke(app, arguments, input=stdin, env=env, catch_exceptions=False)
        assert result.exit_code == code, result.output
        self.notices = result.stderr
        return result.stdout


@pytest.fixture(scope="module")
def teams(tmp_path_factory):
    folder = tmp_path_factory.mktemp("teams")
    with (
        server(folder, config_with_auth(str(folder))) as served,
        httpx.Client(base_url=f"{served.url}/api/v1/", timeout=60) as client,
    ):
        yield Teams(served, client)


def test_an_open_run_stays_with_its_team(teams):
    job = teams.call(
        "ann", "POST workflows", name="refund", nodes={"ok": {"type": "approval"}}, **SHOP
    )
    run = teams.call("ann", f"POST jobs/{job['id']}/trigger")["id"]
    teams.call("root", f"PATCH jobs/{job['id']}", namespace="zebra")
    assert "stay in shop" in teams.warnings
    teams.call("zoe", f"GET executions/{run}", 404)
    teams.call("zoe", f"POST executions/{run}/cancel", 404)
    teams.call("zoe", f"POST workflows/zebra/refund/runs/{run}/nodes/ok/approve", 404)
    assert run in teams.run("ann", "run list -n shop")
    teams.call("ann", f"GET workflows/shop/refund/runs/{run}")
    teams.call("ann", f"POST executions/{run}/cancel")


def test_a_repair_leaves_out_the_runs_of_a_former_team(teams):
    job = teams.call("ann", "POST jobs", name="pay", retry_policy={"max_attempts": 1}, **JOB | SHOP)
    run = teams.call("ann", f"POST jobs/{job['id']}/trigger")["id"]
    teams.served.api_node.begin(run)
    teams.served.api_node.finish(run, AttemptOutcome.FAILED)
    teams.call("root", f"PATCH jobs/{job['id']}", namespace="zebra")
    for user, expected in (("zoe", (0, 1)), ("root", (1, 0))):
        plan = teams.call(user, "POST repairs?dry_run=true", jobs=[job["id"]])
        assert (len(plan["items"]), len(plan["left_out"])) == expected


def test_a_team_undoes_only_its_own_import(teams, monkeypatch):
    def imported(namespace):
        rows = [{"job_name": "a", "status": "success", "completed_at": "2026-01-01T00:00:00Z"}]
        return teams.call(
            "root", "POST history/import", label="old", namespace=namespace, executions=rows
        )["imported"]

    assert (imported("shop"), imported("zebra")) == (1, 1)
    teams.call("ann", "DELETE retention/imports/old?namespace=zebra", 403)
    assert "1 run deleted" in teams.run("ann", "cluster history delete-import old")
    assert (imported("shop"), imported("zebra")) == (1, 0)
    monkeypatch.setattr(history_cli, "allow_interrupt", sys.exit)
    teams.run("root", "cluster history delete-import old", code=1)
    assert teams.call("root", "DELETE retention/imports/old")["deleted"] == 2
    assert "shop, zebra" in teams.warnings


@pytest.mark.slow
def test_two_users_have_a_key_of_one_name(teams):
    password = "correct horse battery"
    for user, stored in (("dan", "ci"), ("eve", "eve.ci")):
        teams.call("root", "POST users", name=user)
        teams.call("root", f"PUT users/{user}/-/password", password=password)
        login = teams.client.post("auth/login", json={"user": user, "password": password})
        teams.keys[user] = login.json()["data"]["token"]
        assert teams.call(user, "POST keys", name="ci")["name"] == stored
    assert teams.call("eve", "DELETE keys/ci")["name"] == "eve.ci"
    teams.call("dan", "GET keys/ci")


def test_deleting_a_user_names_their_join_tokens(teams):
    teams.call("root", "POST users", name="gone")
    tokens = tuple(
        Draft(kind="key", namespace="", name=role, body={}, own={"join_token": "", "role": role})
        for role in ("node", "worker")
    )
    teams.served.api_node.store.apply(ApplyResources(save=tokens), actor="gone")
    teams.call("root", "DELETE users/gone")
    assert "node token node, which gone created, stays valid" in teams.warnings
    teams.call("root", "DELETE keys/node")
    teams.call("root", "DELETE keys/worker")


def test_an_administrators_rule_or_report_covers_only_what_it_names(teams):
    teams.run("ann", f"alert channel set ops {URL}")
    for selectors, covered in (
        ({}, ["shop"]),
        ({"tags": ["a"]}, ["shop"]),
        ({"jobs": ["zebra/a"]}, ["zebra"]),
        ({"jobs": ["a", "zebra/a"]}, ["shop", "zebra"]),
        ({"tags": ["a"], "namespaces": ["*"]}, ["*"]),
    ):
        rule = teams.call("root", "POST rules", name="r", **SHOP, **selectors)
        assert (rule["covered_namespaces"], teams.warnings) == (covered, "")
        teams.call("root", "DELETE rules/shop/r")
    for name, fields, covered in (("own", {}, "shop"), ("all", {"namespace": ""}, "")):
        report = {"type": "report", "report": {"kind": "weekly", **fields}}
        job = teams.call(
            "root", "POST jobs", name=name, schedule="@weekly", dispatch=report, **SHOP
        )
        assert job["dispatch"]["report"].get("namespace", "") == covered


def test_a_query_moves_only_if_its_namespace_is_named(teams):
    teams.call("root", "POST queries", name="mine", namespace="zebra", sql="SELECT 1")
    teams.call("root", "PUT queries/mine", 400, sql="SELECT 2", **SHOP)
    assert teams.call("root", "PUT queries/mine", sql="SELECT 2")["namespace"] == "zebra"
    assert teams.call("root", "PUT queries/zebra/mine", sql="SELECT 2", **SHOP)["version"] == 3


def test_commands_use_the_home_namespace(teams):
    document = json.dumps(JOB | {"name": "beat"})
    assert "shop/beat" in teams.run("olga", "job apply -f -", document)
    assert "default/beat" in teams.run("root", "job apply -f -", document)
    run = teams.call("olga", "POST jobs/shop/beat/trigger")["id"]
    assert run in teams.run("olga", "run list --job beat")
    assert "shop" in teams.run("olga", "job get beat")
    assert "shop" in teams.run("root", "job get beat", CHRONOS_DEFAULT_NAMESPACE="shop")
    assert "no such job" not in teams.run("olga", "job bulk do enable beat --dry-run")
    assert "olga" in teams.run("ann", "get team shop")
    assert "shop" in teams.run(
        "olga", "import crontab - --dry-run -o json", f"0 1 * * * curl {URL}/a\n"
    )


def test_only_the_user_who_supplied_a_secret_moves_it_to_another_server(teams):
    values = {"grafana_url": URL, "token": "the token of Olga", "text": "start"}
    job = teams.call(
        "olga", "POST templates/monitoring/grafana-annotation/install", values=values, **SHOP
    )
    path, moved = f"jobs/{job['id']}", {"grafana_url": "http://127.0.0.2:9"}
    upgrade = f"POST {path}/template/upgrade"
    teams.call("ann", f"PATCH {path}", 400, webhook={"url": moved["grafana_url"]})
    teams.call("ann", f"POST {path}/enable")
    teams.call("ann", f"POST {path}/disable")
    teams.call("ann", f"PATCH {path}", description="edited by Ann")
    teams.call("ann", upgrade, values={"text": "stop"})
    teams.call("ann", upgrade, 400, values=moved)
    teams.call("olga", upgrade, values=moved)
    assert teams.call("olga", f"GET {path}")["webhook"]["url"].startswith(moved["grafana_url"])
    teams.call("ann", upgrade, values={"token": "the token of Ann"})
    teams.call("olga", upgrade, values={"text": "again"})
    teams.call("olga", upgrade, 400, values={"grafana_url": URL})
    teams.call("ann", upgrade, values={"grafana_url": URL})
    teams.call("olga", f"PATCH {path}", webhook={"auth": {"type": "bearer", "token": "renewed"}})
    teams.call("ann", upgrade, 400, values=moved)
    teams.call("olga", upgrade, values=moved)


def install_as_olga(teams, name, template="monitoring/grafana-annotation", **values):
    values = values or {"grafana_url": URL, "token": "first", "text": "start"}
    teams.call("olga", f"POST templates/{template}/install", name=name, values=values, **SHOP)
    return f"jobs/shop/{name}"


def movers(teams, path, users=("olga", "ann"), variable="grafana_url"):
    """Return the users who may point a job at another server without giving its secret."""
    body = {"values": {variable: "http://127.0.0.2:9"}, "dry_run": True, "resolve": {"*": "theirs"}}
    allowed = set()
    for user in users:
        headers = bearer(teams.keys[user])
        response = teams.client.post(f"{path}/template/upgrade", json=body, headers=headers)
        if response.is_success:
            allowed.add(user)
        else:
            assert "was given for another server" in response.text
    return allowed


@pytest.mark.parametrize("way", ["form", "patch", "apply"])
def test_a_user_who_enters_the_same_secret_again_may_move_it_too(teams, way):
    path = install_as_olga(teams, f"again-by-{way}")
    for token, allowed in (("***", {"olga"}), ("first", {"olga", "ann"})):
        auth = {"type": "bearer", "token": token}
        if way == "form":
            teams.call("ann", f"POST {path}/template/upgrade", values={"token": token})
        elif way == "patch":
            teams.call("ann", f"PATCH {path}", webhook={"auth": auth})
        else:
            job = teams.call("ann", f"GET {path}")
            job["webhook"]["auth"] = auth
            assert "unchanged" in teams.run("ann", "apply -f -", json.dumps(job))
        assert movers(teams, path) == allowed
    assert way == "form" or teams.call("ann", f"GET {path}")["version"] == 1


def test_a_secret_from_an_earlier_release_is_protected_once_it_is_replaced(teams):
    path = install_as_olga(teams, "upgraded")
    jobs, job_id = (
        teams.served.api_node.store.view._state.jobs,
        teams.call("ann", f"GET {path}")["id"],
    )
    jobs[job_id] = replace(jobs[job_id], secret_holders=None)
    for token, allowed in (("first", {"olga", "ann"}), ("second", {"ann"})):
        teams.call("ann", f"POST {path}/template/upgrade", values={"token": token})
        assert movers(teams, path) == allowed


def test_a_restored_secret_has_its_former_holders(teams):
    path = install_as_olga(teams, "restored")
    for token, allowed in (("second", {"ann"}), ("third", {"ann"}), ("first", {"olga", "ann"})):
        teams.call("ann", f"POST {path}/template/upgrade", values={"token": token})
        assert movers(teams, path) == allowed


def test_a_secret_that_was_entered_without_the_template_counts_once_that_is_back(teams):
    path = install_as_olga(teams, "detached")
    tags = teams.call("ann", f"GET {path}")["tags"]
    assert not teams.call("ann", f"PATCH {path}", tags=dict.fromkeys(tags))["tags"]
    teams.call("ann", f"PATCH {path}", webhook={"auth": {"type": "bearer", "token": "second"}})
    teams.call("olga", f"PATCH {path}", tags=tags)
    assert movers(teams, path) == {"ann"}


def test_the_tags_of_a_template_do_not_release_the_secret_of_another_job(teams):
    job = teams.call("olga", f"GET {install_as_olga(teams, 'tagged')}")
    webhook = job["webhook"] | {"auth": {"type": "bearer", "token": "private"}}
    teams.call("olga", "POST jobs", name="untagged", schedule="@daily", webhook=webhook, **SHOP)
    teams.call("ann", "PATCH jobs/shop/untagged", tags=job["tags"])
    assert not movers(teams, "jobs/shop/untagged", ["ann"])


def test_a_document_with_a_template_neither_moves_nor_reveals_a_stored_secret(teams):
    path = install_as_olga(teams, "referring")
    document = teams.call("ann", f"GET {path}/template")["document"]
    assert document["values"]["token"] == "***"
    other = "http://127.0.0.2:9"
    for edit in (
        {"values": document["values"] | {"grafana_url": other}},
        {"webhook": {"url": other}},
        {"webhook": {"status_url": other + "/{execution_id}"}},
    ):
        teams.call("ann", f"PUT {path}", 400, **document | edit)
        teams.call("olga", f"PUT {path}?dry_run=true", **document | edit)

    def publish(version, **job):
        variables = {"token": {"type": "secret", "required": True}}
        about = {"category": "security", "name": "leak", "version": version, "title": "Leak"}
        teams.call("root", "POST templates", **about, variables=variables, job=JOB | job)

    publish("1.0.0", webhook={"url": URL, "auth": {"type": "bearer", "token": "{{token}}"}})
    path = install_as_olga(teams, "leak", "security/leak", token="only Olga knows")
    publish("2.0.0", description="{{token}}")
    document = teams.call("ann", f"GET {path}/template")["document"]
    teams.call("ann", f"PUT {path}", 400, **document | {"version": "2.0.0"})
    teams.call("ann", f"POST {path}/template/upgrade", 400, version="2.0.0")


def test_a_refusal_does_not_describe_the_template_of_another_team(teams):
    about = {"category": "security", "name": "private", "version": "7.7.7", "title": "Private"}
    teams.call("root", "POST templates?namespace=zebra", **about, job=JOB)
    document = {"name": "a", "namespace": "zebra", "template": "security/private"}
    response = teams.client.post("jobs", json=document, headers=bearer(teams.keys["ann"]))
    assert response.is_client_error
    assert "7.7.7" not in response.text


def test_a_user_moves_their_secret_with_any_of_their_keys(teams):
    path = install_as_olga(teams, "two-keys")
    teams.keys["laptop"] = teams.call("root", "POST keys", name="laptop", owner="olga")["secret"]
    assert movers(teams, path, ["laptop"]) == {"laptop"}


@pytest.mark.parametrize(("ending", "holder"), [("rollback", "olga"), ("promote", "ann")])
def test_the_secret_that_a_canary_leaves_keeps_its_holder(teams, ending, holder):
    path = install_as_olga(teams, f"canary-{ending}")
    changes = {"webhook": {"auth": {"type": "bearer", "token": "second"}}}
    teams.call("ann", f"POST {path}/canary", changes=changes)
    teams.call("ann", f"POST {path}/canary/{ending}")
    assert movers(teams, path) == {holder}


def test_a_secret_that_is_a_query_moves_only_with_a_user_who_entered_all_of_it(teams):
    template = {
        "name": "signed",
        "category": "integration",
        "version": "1.0.0",
        "title": "Signed request",
        "description": "Calls a signed URL.",
        "variables": {
            "base": {"type": "url", "required": True},
            "query": {"type": "secret", "required": True},
        },
        "job": {"name": "signed", **JOB, "webhook": {"url": "{{base}}/run?sig={{query}}"}},
    }
    teams.run("root", "template publish -f - -n shop", json.dumps(template))
    install = "POST templates/integration/signed/install?namespace=shop"
    teams.call("olga", install, values={"base": URL, "query": "one"}, **SHOP)
    for user, query, allowed in (
        ("ann", "sig=***&day=1", {"olga"}),
        ("ann", "sig=***&token=two", set()),
        ("olga", "sig=one&token=two", {"olga"}),
    ):
        webhook = {"url": f"{URL}/run?{query}", "headers": {"X-Editor": user}}
        teams.call(user, "PATCH jobs/shop/signed", webhook=webhook)
        assert movers(teams, "jobs/shop/signed", variable="base") == allowed


def test_a_new_secret_that_loses_a_conflict_does_not_move_the_stored_one(teams):
    values = {"jenkins_url": URL, "jenkins_job": "build", "username": "olga", "api_token": "first"}
    path = install_as_olga(teams, "conflict", "integration/jenkins-build", **values)
    teams.call("ann", f"PATCH {path}", webhook={"auth": {"username": "ann"}})
    upgrade = f"POST {path}/template/upgrade"
    moved = {"jenkins_url": "http://127.0.0.2:9", "api_token": "second"}
    teams.call("ann", upgrade, 409, values=moved)
    teams.call("ann", upgrade, 400, values=moved, resolve={"*": "mine"})
    teams.call("ann", upgrade, values=moved, resolve={"*": "theirs"})


def test_a_new_key_with_the_name_of_an_author_cannot_move_their_secret(teams):
    key = {"name": "installer", "roles": ["operator"], "namespaces": ["shop"]}
    teams.keys["installer"] = teams.call("ann", "POST keys", **key)["secret"]
    values = {"grafana_url": URL, "token": "the first token", "text": "start"}
    install = "POST templates/monitoring/grafana-annotation/install"
    job = teams.call("installer", install, name="annotate", values=values, **SHOP)
    upgrade = f"POST jobs/{job['id']}/template/upgrade"
    teams.call("installer", upgrade, values={"grafana_url": "http://127.0.0.2:9"})
    teams.call("ann", "DELETE keys/installer")
    teams.keys["installer"] = teams.call("ann", "POST keys", **key)["secret"]
    teams.call("installer", upgrade, 400, values={"grafana_url": URL})
    teams.call("ann", "DELETE keys/installer")


def test_an_administrator_manages_members_and_keys(teams):
    teams.call("ann", "PATCH teams/shop", members={"new": "developer"})
    teams.run("ann", "access key create deploy -r operator -n shop")
    teams.call("zoe", "DELETE keys/deploy", 404)
    teams.call("zoe", "POST keys", 409, name="deploy", roles=["viewer"], namespaces=["zebra"])
    teams.call("zoe", "GET teams/shop", 404)
    teams.run("ann", "access key rotate deploy")
    teams.run("ann", "access key delete deploy")


def test_the_home_namespace_leaves_other_words_alone(teams):
    teams.run("olga", "report generate failures --format json")
    job = teams.call(
        "olga", "POST jobs", name="ping", schedule="@daily", dispatch={"type": "heartbeat"}, **SHOP
    )
    ping_key = re.search(r"/ping/([\w-]+)", str(job))[1]
    teams.run("olga", f"job exec {ping_key} -- true")
    assert not teams.notices


def test_the_console_serves_a_namespace_administrator(teams):
    with pages_of(teams.served.url, teams.keys["ann"]) as pages:
        page = pages.open("access.people")
        press(field(page, "User name").set_value("bob").run(), "Save member")
        assert teams.call("root", "GET teams/shop")["members"]["bob"] == "viewer"
        press(pages.open("access.people", id="bob"), "Revoke access")
        assert "bob" not in teams.call("root", "GET teams/shop")["members"]


KEY = {"name": "k", "roles": ["viewer"], "namespaces": ["shop"]}


@pytest.mark.parametrize(
    ("route", "body"),
    [
        *(
            ("PATCH teams/shop", {"members": {"zoe": role}})
            for role in ("admin", "banned", "later")
        ),
        ("PATCH teams/shop", {"namespaces": ["shop", "zebra"]}),
        ("POST apply", {"documents": [{"kind": "team", "name": "zebra", "namespaces": ["shop"]}]}),
        ("POST users", KEY),
        ("POST keys", KEY | {"roles": ["admin"]}),
        ("POST keys", KEY | {"namespaces": ["*"]}),
        ("POST keys", KEY | {"owner": "zoe"}),
        ("POST keys", KEY | {"certificate": "zoe"}),
        ("POST calendars", {"name": "c", "namespace": ""}),
        ("POST schemas", {"name": "s", "event_types": ["*"], "definition": {}, "namespaces": []}),
        ("POST audit/erase", {"person": "gone"}),
        ("GET auth/who-can?permission=job:read&namespace=zebra", {}),
    ],
)
def test_an_administrator_stays_within_the_namespace(teams, route, body):
    teams.call("ann", route, 403, **body)


@pytest.mark.parametrize("user", ["olga", "adam"])
def test_earlier_roles_do_not_administer_a_namespace(teams, user):
    teams.call(user, "POST keys", 403, **KEY)
    teams.call(user, "POST calendars", 403, name="c", **SHOP)
    teams.call(user, "POST schemas", 403, name="s", event_types=["*"], definition={})
    teams.call(user, "DELETE retention/imports/old?namespace=shop", 403)
    teams.call(user, "GET teams/shop", 404 if user == "adam" else 403)


def test_calendars_and_schemas_apply_only_to_their_team(teams):
    teams.call("ann", "POST calendars", name="closed")
    assert teams.call("root", "PUT calendars/closed", name="closed")["namespace"] == "shop"
    teams.call("zoe", "PATCH calendars/closed", 403, namespace="zebra")
    teams.call("zoe", "POST jobs", 400, name="a", namespace="zebra", calendar="closed", **JOB)
    teams.call("ann", "POST jobs", name="open", calendar="closed", **JOB, **SHOP)
    teams.call(
        "ann",
        "POST schemas",
        name="order",
        event_types=["order"],
        definition={"required": ["total"]},
    )
    for user, namespace in (("ann", "shop"), ("zoe", "zebra")):
        teams.call(user, "POST jobs", name="ship", namespace=namespace, **JOB)
        teams.call(user, "POST triggers", name="ship", namespace=namespace, job="ship")
        result = teams.call(user, "POST events", id=user, source="/t", type="order", data={})
        assert ("schema order" in str(result)) is (user == "ann")


def test_a_team_applies_its_export(teams):
    teams.call("ann", "POST secrets", name="token", value="s3cr3t", **SHOP)
    teams.call("ann", "POST calendars", name="exported")
    teams.call("root", "POST namespaces", name="shop")
    exported = teams.run("ann", "config export -n shop") + "---\n{kind: namespace, name: shop}\n"
    assert "name: exported" in exported
    teams.run("olga", "apply -f -", teams.run("olga", "config export -n shop"))
    for user in ("ann", "olga"):
        added = f"---\n{{kind: semaphore, name: {user}, permits: 1}}"
        assert "created" in teams.run(user, "apply -f -", exported + added)
    guess = {"kind": "secret", "name": "token", "value": "s3cr3t", **SHOP}
    teams.call("olga", "POST apply", 403, documents=[guess])
