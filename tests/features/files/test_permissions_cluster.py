"""Two teams on one node: each reads only the files of its own runs."""

import pytest

from tests.kit.cluster import HTTP, PATIENCE_S
from tests.kit.projects import nodes_with_commands

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

ADMIN_KEY = "chr_" + "a" * 40


def test_a_team_reads_only_its_own_files(tmp_path, monkeypatch):
    monkeypatch.setitem(HTTP.headers, "Authorization", f"Bearer {ADMIN_KEY}")
    monkeypatch.setattr(HTTP, "timeout", PATIENCE_S)  # the first query starts a process
    auth = {"type": "api_key", "keys": [{"name": "admin", "key": ADMIN_KEY}]}
    with nodes_with_commands(tmp_path, 1, auth=auth) as nodes:
        node = nodes.leader()
        command = 'printf "pay\\n4242\\n" > "$CHRONOS_FILES/pay.csv"'
        job = {"name": "pay", "namespace": "hr", "schedule": "@yearly", "command": command}
        node.request("POST", "/api/v1/jobs", json=job)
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
