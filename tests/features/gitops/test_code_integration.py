"""Git sync packs the folders that jobs name as their code."""

import io
import subprocess
import tarfile
from hashlib import sha256

import pytest
import yaml
from typer.testing import CliRunner

from app.cli.main import app
from app.client.code_packing import pack
from app.features.gitops.drift_proposals import push_cluster_changes
from app.features.gitops.fetcher import Fetcher
from engine.files.code_archive import LOCK
from engine.files.uv import find_uv
from engine.model.jobs.defaults import Defaults
from engine.model.kinds.repository import RepositorySpec
from tests.kit.cluster import wait_for
from tests.kit.features.gitops import synced_repository
from tests.kit.git_server import TOKEN, USER, git_server
from tests.kit.projects import Project, nodes_with_commands, package_index

pytestmark = pytest.mark.external

PROJECT = """
[project]
name = "Sales"
version = "1"
requires-python = ">=3.11"
dependencies = ["tiny>=1,<3"]
[dependency-groups]
dev = ["httpx"]
"""
INLINE = '# /// script\n# dependencies = ["tiny"]\n# ///\nimport tiny; print(tiny.VERSION)\n'
WORKFLOW = """kind: workflow
name: w
schedule: '@daily'  # early
code: .
nodes:
  a: {type: script, config: {run: sh main.sh}}
"""


def job(name, code=".", command="sh main.sh", **fields):
    document = {"kind": "job", "name": name, "schedule": "@yearly", "code": code}
    return yaml.safe_dump(document | {"command": command} | fields, sort_keys=False)


def stored(node, name):
    return node.api_node.store.view.job(f"default/{name}")


async def files(node, name):
    response = await node.client.get(f"/api/v1/jobs/default/{name}/code/download")
    with tarfile.open(fileobj=io.BytesIO(response.content)) as archive:
        return {member.name: archive.extractfile(member).read() for member in archive}


def digest_in_checkout(folder, command="sh main.sh"):
    return pack(folder, [command], io.BytesIO(), documents=[folder / "a.yaml"]).code.digest


def save_locks(path):
    result = CliRunner().invoke(app, ["job", "lock", "-f", str(path)])
    assert result.exit_code == 0, result.output


@pytest.fixture
def index(tmp_path, monkeypatch):
    """Provide an index that states hashes, as public ones do."""
    with package_index(tmp_path / "index", monkeypatch) as index:
        for name in ("tiny", "httpx"):
            index.publish(name, "1.0")
            (wheel,) = (index.folder / name).iterdir()
            link = f"{wheel.name}#sha256={sha256(wheel.read_bytes()).hexdigest()}"
            wheel.with_name("index.html").write_text(f'<a href="{link}">{wheel.name}</a>')
        yield index


@pytest.mark.cluster
@pytest.mark.slow
def test_a_synced_script_runs_with_its_packages_and_apply_changes_nothing(tmp_path, index):
    with git_server(tmp_path / "forge") as forge, nodes_with_commands(tmp_path / "n", 1) as nodes:
        node = nodes.leader()
        forge.commit({"jobs/a.yaml": job("a", "../lib", "python main.py"), "lib/main.py": INLINE})
        save_locks(forge.tree / "jobs")
        commit = forge.commit({})
        project = Project(tmp_path / "project", node)
        login = {"kind": "connection", "name": "f", "url": forge.url}
        repository = {"kind": "repository", "name": "ops", "connection": "f", "url": "/jobs.git"}
        project.apply(login | {"username": USER, "password": TOKEN}, repository)
        wait_for(lambda: node.request("GET", "/api/v1/repositories/ops/-/status")["commit"])
        run = project.succeed("a")
        assert (run["response"].strip(), run["code"]["commit"]) == ("1.0", commit)
        assert "unchanged" in project.ctl("apply", "-f", forge.tree / "jobs").output


async def test_a_pipeline_is_synced_without_being_run(tmp_path):
    source = (
        f"from chronos_client import Pipeline\nopen({str(tmp_path / 'ran')!r}, 'w')\n"
        "p = Pipeline('a', schedule='every day at 2:00')\n@p.step\ndef first(): ...\n"
    )
    async with synced_repository(tmp_path, path="jobs") as (forge, node):
        forge.commit({"jobs/a.py": source, "jobs/old.py": "print 'x'"})
        assert (await node.look())["error"] == ""
        assert (stored(node, "a").spec.schedule, stored(node, "a").enabled) == ("0 2 * * *", True)
        forge.commit({"jobs/a.py": source + "@p.step\ndef second(frist): ..."})
        assert "jobs/a.py, line 7" in (await node.now())["error"]
        forge.commit({"jobs/a.py": source + "@p.step\ndef second(first): ..."})
        assert (await node.now())["error"] == ""
        assert [*stored(node, "a").spec.steps] == ["first", "second"]
        assert {"a.py", "old.py"} <= (await files(node, "a")).keys()
    assert not (tmp_path / "ran").exists()


async def test_only_a_change_of_the_packed_files_makes_a_version(tmp_path, monkeypatch):
    async with synced_repository(tmp_path, path="jobs") as (forge, node):
        forge.commit({"lib/main.sh": "echo 1", "lib/a.csv": "", "lib/b.log": "", "lib/.env": "A=1"})
        (forge.tree / "lib/main.sh").chmod(0o755)
        (forge.tree / "lib/alias.sh").symlink_to("main.sh")
        rules = {".gitignore": "*.csv", "lib/.chronosignore": "*.log"}
        first = forge.commit({"jobs/a.yaml": job("a", "../lib")} | rules)
        status = await node.look()
        assert status["error"] == ""
        assert ".env is left out" in status["warnings"][0]
        code = stored(node, "a").spec.code
        assert (code.digest, code.commit) == (digest_in_checkout(forge.tree / "lib"), first)
        assert [*await files(node, "a")] == [".chronosignore", "a.csv", "alias.sh", "main.sh"]

        forge.commit({"lib/b.log": "more", "lib/.env": None})
        await node.now()
        with monkeypatch.context() as patch:
            patch.delattr("app.features.gitops.job_code.CodePacker._pack_folder")
            other = forge.commit({"README.md": "text"})
            assert (await node.now())["commit"] == other
        assert stored(node, "a").version == 1

        second = forge.commit({"lib/main.sh": "echo 2"})
        await node.now()
        assert (stored(node, "a").version, stored(node, "a").spec.code.commit) == (2, second)
        assert (await files(node, "a"))["main.sh"] == b"echo 2"
        forge.commit({".chronosignore": "*.csv"})
        await node.now()
        assert "a.csv" not in await files(node, "a")


async def test_a_projects_own_files_do_not_break_the_sync(tmp_path):
    own = {"chart.yaml": "a: {{ b }}: [", "model.yml": "kind: forest", "bad.json": "{'"}
    own["countries.yaml"] = "- code: DE\n  name: Germany\n  template: de.html"
    own["cron.yaml"] = "apiVersion: v1\nkind: CronJob\nname: {{ a }}: [\nschedule: a\ncommand: b"
    async with synced_repository(tmp_path) as (forge, node):
        (forge.tree / "link.yaml").symlink_to("model.yml")
        forge.commit(own | {"a.yaml": job("a"), "b.yaml": job("b"), "w.yaml": WORKFLOW})
        status = await node.look()
        assert (status["error"], status["warnings"], node.jobs()) == ("", [], {"a", "b", "w"})
        assert (await files(node, "w")).keys() == {*own, "link.yaml"}
        for mistake in (job("b") + "a: [", job("b").replace("kind: job", "kind: jbo")):
            forge.commit({"b.yaml": mistake})
            assert "b.yaml" in (await node.now())["error"]
            assert node.jobs() == {"a", "b", "w"}


async def test_nothing_outside_the_folder_is_packed(tmp_path):
    (tmp_path / "outside").write_text("private")
    async with synced_repository(tmp_path) as (forge, node):
        forge.commit({"a/main.sh": "", "other": "1"})
        for name, target in {"out": tmp_path / "outside", "up": "../other", "top": ".."}.items():
            (forge.tree / "a" / name).symlink_to(target)
        (tmp_path / "rules").write_text("main.sh")
        (forge.tree / "a/.chronosignore").symlink_to(tmp_path / "rules")
        forge.commit({"a/a.yaml": job("a")})
        assert len((await node.look())["warnings"]) == 4
        assert [*await files(node, "a")] == ["main.sh"]


@pytest.mark.parametrize(
    ("code", "more", "reason"),
    [
        ("..", {}, "leads out of the repository"),
        ("/srv/code", {}, "leads out of the repository"),
        ("none", {}, "is not a folder"),
        ("bad", {"bad/.gitignore": "x", "bad/.chronosignore": "*"}, " bad has no files"),
        ("bad", {"bad/requirements.txt": "tiny"}, "run chronosctl job lock -f b.yaml, and commit"),
        ("bad", {"bad/requirements.txt": "-r ../../x.txt"}, "leads out of the repository"),
        ("bad", {"bad/pyproject.toml": "project = 3"}, "cannot be packed"),
        ("bad", {"bad/m": "version https://git-lfs.github.com/spec/v1\noid"}, "Git LFS"),
    ],
)
async def test_a_bad_folder_stops_only_its_own_jobs(tmp_path, code, more, reason):
    async with synced_repository(tmp_path) as (forge, node):
        forge.commit({"a.yaml": job("a", "a"), "a/main.sh": "", "b.yaml": job("b", code)} | more)
        status = await node.look()
        assert (status["state"], node.jobs()) == ("failing", {"a"})
        assert status["error"].startswith("b.yaml: b.code: ")
        assert reason in status["error"]
        assert (await node.now())["error"] == status["error"]


async def test_a_uv_lock_is_converted_without_the_network_or_the_build_backend(tmp_path, index):
    backend = '[build-system]\nrequires = []\nbuild-backend = "backend"\nbackend-path = ["."]\n'
    async with synced_repository(tmp_path) as (forge, node):
        marker = f"open({str(tmp_path / 'built')!r}, 'w')"
        forge.commit(
            {"a.yaml": job("a"), "pyproject.toml": PROJECT + backend, "backend.py": marker}
        )
        subprocess.run([find_uv(), "lock", "--quiet"], cwd=forge.tree, check=True)  # noqa: ASYNC221
        forge.commit({})
        expected, requests = digest_in_checkout(forge.tree), []
        index.verify_request = lambda *_: requests.append(1)
        assert (await node.look())["error"] == ""
        assert stored(node, "a").spec.code.digest == expected
        assert b'name = "tiny"' in (await files(node, "a"))[LOCK]

        forge.commit({"pyproject.toml": PROJECT.replace(">=1,<3", ">=2")})
        assert "run uv lock" in (await node.now())["error"]
        assert (requests, (tmp_path / "built").exists()) == ([], False)


async def test_a_saved_lock_counts_until_the_declared_packages_change(tmp_path, index):
    async with synced_repository(tmp_path) as (forge, node):
        declared = {"a/requirements.txt": "-r ../base.txt", "base.txt": "tiny"}
        forge.commit({"a/a.yaml": job("a")} | declared)
        save_locks(forge.tree / "a/a.yaml")
        forge.commit({})
        assert (await node.look())["error"] == ""
        assert (await files(node, "a"))[LOCK] == (forge.tree / "a" / LOCK).read_bytes()
        forge.commit({"a/requirements.txt": "httpx"})
        assert "chronosctl job lock -f a/a.yaml" in (await node.now())["error"]


async def test_code_is_not_stored_in_a_namespace_that_the_repository_may_not_use(tmp_path):
    async with synced_repository(tmp_path) as (forge, node):
        forge.commit({"a.yaml": job("a", namespace="billing"), "main.sh": ""})
        assert "billing" in (await node.look())["error"]
        assert not [*node.api_node.context.dispatch.contents.entries()]


async def test_a_plan_shows_new_code_and_stores_none(tmp_path):
    async with synced_repository(tmp_path) as (forge, node):
        forge.commit({"a.yaml": job("a"), "main.sh": "echo 1"})
        await node.look()
        forge.git("checkout", "--quiet", "-b", "new")
        forge.commit({"main.sh": "echo 2", "b.yaml": job("b", "none")})
        response = await node.client.get("/api/v1/repositories/ops/-/plan?branch=new")
        plan = response.json()["data"]
        (change,), (error,) = plan["changes"], plan["errors"]
        assert "code.digest" in change["fields"]
        assert [value["field"] for value in change["values"]] == change["fields"]
        assert error.startswith("b.yaml: b.code: none is not a folder")
        assert len([*node.api_node.context.dispatch.contents.entries()]) == 1


async def test_drift_in_code_is_reverted(tmp_path):
    async with synced_repository(tmp_path) as (forge, node):
        forge.commit({"a.yaml": job("a", "a"), "a/1": "", "b.yaml": job("b", "b"), "b/2": ""})
        assert (await node.look())["drifted"] == []
        other = {"code": {"digest": stored(node, "b").spec.code.digest}}
        assert (await node.client.patch("/api/v1/jobs/default/a", json=other)).is_success
        assert [*await files(node, "a")] == ["2"]
        assert (await node.look())["drifted"] == []
        assert [*await files(node, "a")] == ["1"]


@pytest.mark.parametrize("text", [job("w", schedule="@daily"), WORKFLOW], ids=["job", "workflow"])
async def test_writing_back_keeps_the_path(tmp_path, text):
    async with synced_repository(tmp_path, drift="report") as (forge, node):
        forge.commit({"w.yaml": text, "main.sh": ""})
        await node.look()
        response = await node.client.patch("/api/v1/jobs/default/w", json={"schedule": "@hourly"})
        assert response.is_success, response.text
        fetcher = Fetcher(node.api_node.opener.egress, tmp_path / "plans")
        checkout = await fetcher.checkout(RepositorySpec(**node.resource.body))
        forge.git("config", "http.receivepack", "true")
        wanted = {f"{forge.git('rev-parse', 'HEAD:w.yaml')}.0": stored(node, "w")}
        ref = "refs/heads/drift"
        assert push_cluster_changes(fetcher.folder, checkout, wanted, Defaults(), ref) == {}
        assert forge.git("show", "drift:w.yaml") == text.replace("@daily", "@hourly").strip()
