"""Credentials that are written into jobs reach their target, and no disk."""

import json
import shutil
import threading
from base64 import b64encode
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from tests.kit.cluster import ROOT, Cluster, wait_for
from tests.kit.features.backups import back_up, recovery_key_in, wait_until_verified
from tests.kit.features.results import chronos
from tests.kit.leaks import Secrets
from tests.kit.projects import Project, nodes_with_commands
from tests.kit.releases import PREVIOUS_RELEASE, check_out

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

CREDENTIALS = Secrets("heron7")


@contextmanager
def echo_server():
    """Provide the URL of a target that responds with the request, and the requests so far."""
    received = []

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            received.append(f"{self.path}\n{self.headers}")
            self.send_response(200)
            self.end_headers()
            self.wfile.write(received[-1].encode())

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}", received
        server.shutdown()


def job(name, url, **webhook):
    fields = {"schedule": "@manually", "enabled": True, "webhook": {"url": url, **webhook}}
    return {"name": name, **fields}


def jobs_and_expectations(url):
    """Return the usual ways to write a credential, each with what its target must receive."""
    login = url.replace("//", "//bob:heron7%40url@")
    basic = {"type": "basic", "username": "bob", "password": "heron7basic"}
    return [
        (job("header", url, headers={"Authorization": "Bearer heron7head"}), "Bearer heron7head"),
        (job("key", url, headers={"X-API-Key": "heron7key"}), "X-API-Key: heron7key"),
        (job("cookie", url, headers={"Cookie": "a=1; sid=heron7jar"}), "a=1; sid=heron7jar"),
        (job("bearer", url, auth={"type": "bearer", "token": "heron7auth"}), "Bearer heron7auth"),
        (job("basic", url, auth=basic), b64encode(b"bob:heron7basic").decode()),
        (job("login", login), b64encode(b"bob:heron7@url").decode()),
        (job("query", f"{url}/?token=heron7%2Bq&n=1"), "/?token=heron7%2Bq&n=1"),
        (job("dated", url + "/?token=heron7day&j=${{ run.job }}"), "/?token=heron7day&j=dated"),
    ]


def assert_all_arrive(project, cases, received):
    for document, expected in cases:
        project.succeed(document["name"])
        assert expected in received[-1]


def test_credentials_survive_a_new_leader_a_rotation_and_a_restore_unseen(tmp_path):
    place = tmp_path / "backups"
    place.mkdir()
    allowed = {"backup_folders": [str(place)]}
    with echo_server() as (url, received):
        cases = jobs_and_expectations(url)
        with nodes_with_commands(tmp_path / "first", 3, cluster=allowed) as nodes:
            project = Project(tmp_path / "project", nodes.followers()[0])
            backup = {"kind": "backup", "name": "night", "place": str(place)}
            key = recovery_key_in(project.apply(backup).stderr)
            project.apply(*(document for document, _ in cases))
            assert_all_arrive(project, cases, received)
            wait_until_verified(project.node, "night")

            project.ctl("config", "secret", "rotate-key", "--yes")
            assert "updated" not in project.apply().output
            nodes.leader().kill()
            project.node = nodes.leader()
            assert_all_arrive(project, cases, received)
            back_up(nodes, "night")
        assert CREDENTIALS.below(tmp_path / "first") == CREDENTIALS.below(place) == {}

        shutil.rmtree(tmp_path / "first")
        restore = ("restore", place, "--data-dir", tmp_path / "restored" / "n1")
        assert "--recovery-key" in chronos(*restore).stderr
        assert chronos(*restore, CHRONOS_RECOVERY_KEY=key).returncode == 0
        with nodes_with_commands(tmp_path / "restored", 1) as nodes:
            project.node = nodes.leader()
            assert_all_arrive(project, cases, received)


def test_the_steps_of_an_imported_workflow_get_their_passwords_unseen(tmp_path):
    lines = [f"PGPASSWORD=heron7step{n} printenv PGPASSWORD >> {tmp_path}/got" for n in (1, 2)]
    sequence = {"commands": [{"exec": line} for line in lines]}
    (tmp_path / "jobs.yaml").write_text(json.dumps([{"name": "dump", "sequence": sequence}]))
    with nodes_with_commands(tmp_path / "nodes", 1) as nodes:
        project = Project(tmp_path / "project", nodes.leader())
        project.ctl("import", "rundeck", tmp_path / "jobs.yaml", "--here")
        project.ctl("job", "enable", "dump")
        project.succeed("dump")
        (tmp_path / "export.yaml").write_text(project.ctl("config", "export").stdout)
        assert "updated" not in project.ctl("apply", "-f", tmp_path / "export.yaml").output
        project.ctl("config", "secret", "rotate-key", "--yes")
        project.succeed("dump")
    assert (tmp_path / "got").read_text().split() == ["heron7step1", "heron7step2"] * 2
    assert CREDENTIALS.below(tmp_path / "nodes") == {}


def test_a_rolling_upgrade_seals_stored_jobs_once_the_last_node_can_open_them(tmp_path):
    nodes, source = Cluster(tmp_path, 3), check_out(PREVIOUS_RELEASE, tmp_path / "release")
    for node in nodes.nodes:
        node.source = source

    def upgrade(node):
        node.stop()
        node.source = ROOT
        wait_for(node.start().healthy)

    with echo_server() as (url, received):
        old, during = cases = jobs_and_expectations(url)[:2]
        try:
            nodes.start().leader().request("POST", "/api/v1/jobs", json=old[0])
            upgrade(nodes.nodes[0])
            project = Project(tmp_path / "project", nodes.nodes[0])
            project.apply(during[0])
            assert_all_arrive(project, cases, received)
            assert not (project.node.data_dir / "secrets.key").exists()

            for node in nodes.nodes[1:]:
                upgrade(node)
            wait_for(lambda: "credentials of stored jobs encrypted" in nodes.leader().log())
            assert_all_arrive(project, cases, received)
            listed = project.node.request("GET", "/api/v1/jobs")["jobs"]
            assert [each["version"] for each in listed] == [1, 1]
            snapshots = [node.data_dir / "raft" / "raft.snapshot" for node in nodes.nodes]
            wait_for(lambda: not any(CREDENTIALS.within(path.read_bytes()) for path in snapshots))
        finally:
            nodes.stop()
