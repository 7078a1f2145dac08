"""Two teams on one node: each reads only the files of its own runs."""

import pytest

from tests.kit.cluster import HTTP, PATIENCE_S
from tests.kit.features.files import day, job
from tests.kit.features.results import daily_table, query_total
from tests.kit.projects import Project, nodes_with_commands

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

ADMIN_KEY = "chr_" + "a" * 40


def test_a_team_reads_only_its_own_files(tmp_path, monkeypatch):
    monkeypatch.setitem(HTTP.headers, "Authorization", f"Bearer {ADMIN_KEY}")
    monkeypatch.setattr(HTTP, "timeout", PATIENCE_S)  # the first query starts a process
    auth = {"type": "api_key", "keys": [{"name": "admin", "key": ADMIN_KEY}]}
    with nodes_with_commands(tmp_path, 1, auth=auth) as nodes:
        node = nodes.leader()
        command = 'printf "pay\\n4242\\n" > "$CHRONOS_FILES/pay.csv"'
        pay = {"name": "pay", "namespace": "hr", "schedule": "@yearly", "command": command}
        node.request("POST", "/api/v1/jobs", json=pay)
        run = node.request("POST", "/api/v1/jobs/hr/pay/trigger", params={"wait": "1m"})
        files = f"{node.url}/api/v1/executions/{run['id']}/files"

        def responses(namespace):
            key = {"name": namespace, "roles": ["viewer"], "namespaces": [namespace]}
            secret = node.request("POST", "/api/v1/keys", json=key)["secret"]
            headers = {"Authorization": f"Bearer {secret}"}

            def sql(text):
                return HTTP.post(f"{node.url}/api/v1/sql", json={"sql": text}, headers=headers)

            return [
                sql("FROM run_file('hr/pay', 'pay.csv')"),
                sql(f"FROM run_file('{run['job_id']}', '*')"),
                HTTP.get(f"{files}/table?name=pay.csv", headers=headers),
                HTTP.get(f"{files}/download?name=pay.csv", headers=headers),
                HTTP.get(f"{node.url}/api/v1/jobs/hr/pay/results", headers=headers),
            ]

        own, other = responses("hr"), responses("shop")
        assert ["4242" in response.text for response in own[:4]] == [True] * 4
        assert run["id"] in own[4].text
        assert [response.status_code for response in other] == [400, 400, 404, 404, 404]
        assert "there is no job" in other[0].text


def test_after_a_move_a_query_names_the_days_that_the_new_team_cannot_read(tmp_path, monkeypatch):
    monkeypatch.setitem(HTTP.headers, "Authorization", f"Bearer {ADMIN_KEY}")
    monkeypatch.setenv("CHRONOS_API_KEY", ADMIN_KEY)
    auth = {"type": "api_key", "keys": [{"name": "admin", "key": ADMIN_KEY}]}
    with nodes_with_commands(tmp_path / "node", 1, auth=auth) as nodes:
        project = Project(tmp_path / "project", node := nodes.leader())
        project.apply(daily_table())
        for ago in (3, 2):
            project.repair("sales", "--date", day(ago))
        project.ctl("job", "set", "sales", "namespace=shop")
        key = {"name": "shop", "roles": ["viewer"], "namespaces": ["shop"]}
        team = {
            "Authorization": f"Bearer {node.request('POST', '/api/v1/keys', json=key)['secret']}"
        }
        hidden = f"the results of {day(3)}, {day(2)} were written before the job moved"
        assert hidden in query_total(node, "shop/sales", headers=team)

        project.ctl("job", "run", "shop/sales", "--date", day(1), "--wait", "2m")
        assert query_total(node, "shop/sales") == 300
        assert hidden in query_total(node, "shop/sales", headers=team)
        assert query_total(node, "shop/sales", f"run_date = '{day(1)}'", team) == 100


def test_only_those_who_may_change_a_command_read_the_token_in_its_folder(tmp_path, monkeypatch):
    monkeypatch.setitem(HTTP.headers, "Authorization", f"Bearer {ADMIN_KEY}")
    monkeypatch.setenv("CHRONOS_API_KEY", ADMIN_KEY)
    auth = {"type": "api_key", "keys": [{"name": "admin", "key": ADMIN_KEY}]}
    with nodes_with_commands(tmp_path / "node", 1, auth=auth) as nodes:
        project = Project(tmp_path / "project", node := nodes.leader())
        project.write({"README": "code"})
        project.apply(job("login", "echo t0ken > session.json", code="."))
        project.succeed("login")

        def download(role):
            key = node.request("POST", "/api/v1/keys", json={"name": role, "roles": [role]})
            url = f"{node.url}/api/v1/jobs/login/folder/download?name=session.json"
            return HTTP.get(url, headers={"Authorization": f"Bearer {key['secret']}"})

        assert download("viewer").status_code == 403
        assert download("developer").status_code == 403
        assert download("admin").text == "t0ken\n"
