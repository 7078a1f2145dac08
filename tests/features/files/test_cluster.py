"""Jobs with code and files on real nodes and workers, judged by what their commands received."""

import json
import resource
import shutil
import subprocess
import sys

import pytest

from tests.kit.cluster import HTTP, ROOT, wait_for
from tests.kit.command_jobs import ended
from tests.kit.features.files import day, job, workers_of, workflow
from tests.kit.programs import require_program
from tests.kit.projects import Project, nodes_with_commands, package_index
from tests.kit.workers import WorkerProcess

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

SHOW_UPSTREAM = 'cd "$CHRONOS_UPSTREAM" && grep -r "" . | sort'


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with nodes_with_commands(tmp_path_factory.mktemp("node"), 1, ("host", "sandbox")) as nodes:
        yield nodes.leader()


@pytest.fixture
def project(node, tmp_path):
    return Project(tmp_path / "project", node)


@pytest.fixture
def index(tmp_path, monkeypatch):
    with package_index(tmp_path / "index", monkeypatch) as index:
        index.publish("tiny", "1.0")
        yield index


def test_a_job_runs_its_code_and_a_rollback_restores_it(project):
    project.write({"run.sh": "#!/bin/sh\ncat lib/word; echo changed > lib/word", "lib/word": "one"})
    git = ["git", "-C", project.folder, "-c", "user.name=A", "-c", "user.email=a@example.org"]
    for arguments in (["init"], ["add", "."], ["commit", "-m", "Start"]):
        subprocess.run([*git, *arguments], check=True, capture_output=True)
    commit = subprocess.check_output([*git, "rev-parse", "HEAD"], text=True).strip()
    project.apply(job("versions", "./run.sh", code=".", fresh=True))
    first = project.succeed("versions")
    assert (first["response"], first["code"]["commit"]) == ("one", commit)
    assert project.succeed("versions")["response"] == "one"
    assert "unchanged" in project.apply().stdout

    project.write({"lib/word": "two"})
    project.apply()
    assert project.succeed("versions")["response"] == "two"
    assert ended(project.node, first["id"])["code"] == first["code"]
    assert "-one\n+two" in project.ctl("job", "code", "versions", "--diff", 1).stdout
    assert "-one\n+two" in project.ctl("history", "job", "versions", "-p").stdout

    project.ctl("rollback", "job", "versions", 1)
    assert project.succeed("versions")["response"] == "one"
    wait_for(lambda: not [*(project.node.data_dir / "run-work" / "runs").iterdir()])


def test_a_job_that_moves_to_another_namespace_takes_its_code_along(project):
    project.write({"word": "moved"})
    project.apply(job("mover", "cat word", code="."))
    project.ctl("job", "set", "mover", "namespace=shop")
    run = project.node.request("POST", "/api/v1/jobs/shop/mover/trigger")
    assert ended(project.node, run["id"])["response"] == "moved"


def test_packages_are_locked_at_apply_and_installed_once(project, index):
    project.write({"main.py": "import tiny; print(tiny.VERSION)", "requirements.txt": "tiny"})
    project.apply(job("locked", "python main.py", code="."))
    index.publish("tiny", "2.0")
    index.downloads.clear()
    assert project.succeed("locked")["response"].endswith("1.0\n")

    project.write({"main.py": "import tiny; print(tiny.VERSION, 'again')"})
    assert "locking" not in project.apply().stderr
    assert project.succeed("locked")["response"] == "1.0 again\n"
    assert len(index.downloads) == 1

    [cache] = project.node.data_dir.glob("run-work/environments/default.*.host/cache-*")
    old_cache = cache.rename(cache.with_name("cache-1"))
    project.write({"requirements.txt": "tiny>=2"})
    project.apply()
    assert project.succeed("locked")["response"].endswith("2.0 again\n")
    assert not old_cache.exists()
    assert "package tiny: 1.0 -> 2.0" in project.ctl("job", "code", "locked", "--diff", 1).stdout


def test_a_package_that_cannot_be_installed_fails_the_run_with_that_cause(project, index):
    index.publish("fleeting", "1.0")
    project.write({"requirements.txt": "fleeting"})
    project.apply(job("uninstallable", "echo started", code="."))
    shutil.rmtree(index.folder / "fleeting")
    run = project.run("uninstallable")
    assert run["status"] == "failed"
    assert run["error"].startswith("its packages could not be installed")
    assert "fleeting" in run["error"]
    assert "started" not in run["response"]
    index.publish("fleeting", "1.0")
    project.succeed("uninstallable")


@pytest.mark.external
def test_a_sandbox_has_its_own_code_and_packages_and_nobody_elses(project, index):
    require_program("bwrap", "bubblewrap")
    script = """
        python -c 'import tiny; print(tiny.VERSION)' > "$CHRONOS_FILES/version"
        touch scratch "$VIRTUAL_ENV/planted"
        ls -A /var/cache/chronos > "$CHRONOS_FILES/seen"
    """
    project.write({"requirements.txt": "tiny", "run.sh": script})
    command = {"run": "sh run.sh; ls scratch", "mode": "sandbox", "read": ["/var/cache"]}
    project.apply(job("boxed", command, code="."))
    run = project.succeed("boxed")
    assert project.files(run) == {"seen": b"", "version": b"1.0\n"}
    assert "Read-only file system" in run["response"]


def test_files_are_kept_when_a_run_fails_unless_they_hold_a_secret(project):
    project.apply(
        {"kind": "secret", "name": "token", "value": "s3cr3t-t0k3n"},
        job(
            "failing",
            {
                "run": 'cd "$CHRONOS_FILES"; mkdir a; echo 1 > a/b.csv; env > env.txt; exit 3',
                "env": {"TOKEN": "${secret:token}"},
            },
        ),
    )
    run = project.run("failing")
    assert (run["status"], project.files(run)) == ("failed", {"a/b.csv": b"1\n"})
    reason = "the file env.txt was not stored, because it contains one of the run's secrets"
    assert (run["error"], run["warnings"][0].partition(";")[0]) == ("exit status 3", reason)
    assert "env.txt is withheld" in project.try_ctl("run", "files", "failing", "env.txt").stderr
    stored = [path for path in (project.node.data_dir / "run-files").rglob("*") if path.is_file()]
    assert not any(b"s3cr3t" in path.read_bytes() for path in stored)
    url = f"{project.node.url}/api/v1/executions/{run['id']}/files/download?name=a/b.csv"
    headers = HTTP.get(url).headers
    assert headers["content-disposition"] == 'attachment; filename="b.csv"'
    assert headers["content-security-policy"].startswith("sandbox")


def test_a_dependent_gets_the_current_files_of_its_own_day(project, tmp_path):
    extract = f'echo "$CHRONOS_DATE $(cat {tmp_path}/feed)" > "$CHRONOS_FILES/orders.csv"'
    timing = {"schedule": "0 0 * * *", "covers": "previous-day"}
    project.apply(
        job("extract", extract, **timing),
        job("report", SHOW_UPSTREAM, dependencies=["extract"], schedule=None),
    )
    (tmp_path / "feed").write_text("early")
    for ago in (3, 2):
        project.repair("extract", "--date", day(ago))
    assert (
        project.repair("report", "--date", day(3))["response"]
        == f"./extract/orders.csv:{day(3)} early\n"
    )
    repeat = project.ctl("job", "run", "report", "--date", day(3), "--wait", "2m")
    assert "later time" not in repeat.output  # its input cannot have been overwritten
    (tmp_path / "feed").write_text("corrected")
    project.repair("extract", "--date", day(3))
    assert (
        project.repair("report", "--date", day(3))["response"]
        == f"./extract/orders.csv:{day(3)} corrected\n"
    )
    project.succeed("extract")
    assert project.succeed("report")["response"] == f"./extract/orders.csv:{day(1)} corrected\n"


def test_a_dependent_knows_when_a_day_s_files_are_absent(project):
    write = 'test -e ok && echo "$CHRONOS_DATE" > "$CHRONOS_FILES/a"'
    source = job("source", write, schedule="0 0 * * *", covers="previous-day", code=".")
    reader = job("reader", SHOW_UPSTREAM + " || true", dependencies=["source"], schedule=None)
    project.write({"ok": ""})
    project.apply(source, reader)
    project.repair("source", "--date", day(3))
    (project.folder / "ok").rename(project.folder / "broken")
    project.apply()
    for ago in (3, 2):
        project.try_ctl("job", "run", "source", "--date", day(ago), "--wait", "2m")
        project.ctl("repair", "source", "--date", day(ago), "--mark-done", "--note", "ok", "--yes")
    kept = project.repair("reader", "--date", day(3))
    assert (kept["response"], kept["warnings"]) == (f"./source/a:{day(3)}\n", [])
    [warning] = project.repair("reader", "--date", day(2))["warnings"]
    assert "lacks source, because" in warning

    nodes = {"read": {"type": "job", "config": {"job": "reader"}}}
    timing = {"schedule": "0 0 * * *", "covers": "previous-day"}
    project.apply({"kind": "workflow", "name": "caller", "nodes": nodes, **timing})
    project.repair("caller", "--date", day(3))
    assert project.latest("reader")["response"] == kept["response"]

    part = {"file": {"job": "source", "name": "a"}}
    project.apply({"kind": "report", "name": "pinned", "queries": [part]})
    warnings = project.ctl("job", "set", "source", "name=origin").stderr
    assert "reader now finds its files in $CHRONOS_UPSTREAM/origin" in warnings
    assert "pinned" not in warnings


def test_files_of_another_namespace_are_not_left_out_silently(project):
    write = 'echo 1 > "$CHRONOS_FILES/salaries"'
    project.apply(job("payer", write))
    project.succeed("payer")
    project.ctl("job", "set", "payer", "namespace=hr")
    project.apply(job("after-move", SHOW_UPSTREAM, dependencies=["hr/payer"], schedule=None))
    error = project.run("after-move")["error"]
    assert ("before its job moved" in error, "salaries" in error) == (True, False)

    mixed = workflow("mixed", "pay>show", pay="", show=SHOW_UPSTREAM + " || true")
    mixed["nodes"]["pay"] = {"type": "job", "config": {"job": "hr/payer"}}
    project.write({"main.sh": ""})
    project.apply(mixed)
    assert "pay/* is not available, because its job is in another" in project.run("mixed")["error"]
    project.apply(mixed | {"dependencies": ["hr/payer"]})
    project.succeed("mixed")


def test_a_command_that_loses_an_output_fails_without_a_retry(project):
    line = 'echo "ids=$(seq 3)" >> "$CHRONOS_OUTPUT"'
    project.apply(job("lister", line, retry_policy={"max_attempts": 3}))
    run = project.run("lister")
    assert (run["status"], run["attempts"], "not name=value" in run["error"]) == ("failed", 1, True)


def test_a_canary_tries_new_code(project):
    project.write({"word": "old"})
    project.apply(job("tried", "cat word", code="."))
    project.write({"word": "new"})
    project.ctl("job", "canary", "start", "tried", f"code={project.folder}")
    assert project.ctl("job", "code", "tried", "word").stdout == "new"
    assert project.node.request("GET", "/api/v1/jobs/default/tried")["canary"]["percent"] == 10


def test_a_dependent_does_not_start_without_an_upstream_file(project):
    project.apply(
        job("maker", 'echo gone > "$CHRONOS_FILES/data"'),
        job("taker", SHOW_UPSTREAM, dependencies=["maker"]),
    )
    project.succeed("maker")
    assert project.succeed("taker")["response"] == "./maker/data:gone\n"
    shutil.rmtree(project.node.data_dir / "run-files")
    assert "the upstream file maker/data is missing" in project.run("taker")["error"]
    assert "was lost" in project.try_ctl("run", "files", "maker", "data").stderr


def test_a_repair_reuses_a_step_and_its_files_only_while_the_code_is_the_same(project, tmp_path):
    project.write({"price": "100"})
    each = {"type": "script", "each": "['a', 'b']"}
    each["config"] = {"run": 'echo $X > "$CHRONOS_FILES/part"', "env": {"X": "${{ item }}"}}
    project.apply(
        workflow(
            "nightly",
            *("load>split", "split>publish"),
            load=f'echo >> {tmp_path}/loads; cp price "$CHRONOS_FILES"',
            split=each,
            publish=f'({SHOW_UPSTREAM}) > "$CHRONOS_FILES/seen"; test -e {tmp_path}/fixed',
            unrelated='echo 1 > "$CHRONOS_FILES/other"',
        )
    )
    seen = "./load/price:{}\n./split/0/part:a\n./split/1/part:b\n"
    for run in (project.run("nightly"), project.repair("nightly"), project.repair("nightly")):
        assert run["status"] == "failed"
        assert project.files(run)["publish/seen"].decode() == seen.format(100)
    assert (tmp_path / "loads").read_text() == "\n"

    project.write({"price": "119"})
    project.apply()
    (tmp_path / "fixed").touch()
    files = project.files(project.repair("nightly"))
    assert files["publish/seen"].decode() == seen.format(119)
    assert [*files] == [
        "load/price",
        "publish/seen",
        "split/0/part",
        "split/1/part",
        "unrelated/other",
    ]


def test_a_repair_repeats_a_step_whose_job_has_new_code(project, tmp_path):
    project.write({"lib/price": "100", "own/note": ""})
    steps = {
        "load": {"type": "job", "config": {"job": "priced"}},
        "publish": f"({SHOW_UPSTREAM}) >> {tmp_path}/seen; false",
    }
    project.apply(
        job(
            "priced",
            f'echo >> {tmp_path}/loads; cp price "$CHRONOS_FILES"',
            code="lib",
            guarantee="at_most_once",
        ),
        workflow("calling", "load>publish", **steps) | {"code": "own"},
    )
    project.run("calling")
    project.repair("calling")
    project.write({"lib/price": "119"})
    project.apply()
    assert "its code has changed" in project.try_ctl("repair", "calling", "--yes").output
    project.repair("calling", "--force")
    assert (tmp_path / "seen").read_text().split() == [f"./load/price:{n}" for n in (100, 100, 119)]
    assert (tmp_path / "loads").read_text() == "\n\n"


def test_workers_get_code_and_files_through_the_loss_of_a_node(tmp_path, index):
    with nodes_with_commands(tmp_path / "cluster", 3, ()) as nodes, workers_of(nodes, tmp_path):
        first = nodes.leader()
        project = Project(tmp_path / "project", first)
        write = "import tiny; print(tiny.VERSION * 3_000_000, end='')"
        project.write({"write.py": write, "requirements.txt": "tiny"})
        read = 'wc -c < "$CHRONOS_UPSTREAM/write/big"; ls write.py'
        project.apply(
            job(
                "write",
                {"run": 'python write.py > "$CHRONOS_FILES/big"', "labels": {"pool": "a"}},
                code=".",
            ),
            job("read", {"run": read, "labels": {"pool": "b"}}, code=".", dependencies=["write"]),
        )
        run = project.succeed("write")
        wait_for(lambda: all([*(n.data_dir / "run-files").glob("stored/*/*")] for n in nodes.nodes))
        wait_for(lambda: not [*(tmp_path / "a" / "run-files").glob("stored/*/*")])
        first.kill()
        project.node = nodes.leader()
        assert project.succeed("read")["response"].endswith("9000000\nwrite.py\n")

        for folder in ("code", "run-files"):
            shutil.rmtree(first.data_dir / folder)
        first.start()
        wait_for(lambda: [*(first.data_dir / "code").glob("stored/*/*")], what="the code's copy")
        project.node = first
        assert project.files(run) == {"big": b"1.0" * 3_000_000}


def test_a_node_hands_over_its_files_before_it_is_removed(tmp_path):
    with nodes_with_commands(tmp_path / "cluster", 3, ("host",)) as nodes:
        project = Project(tmp_path / "project", nodes.leader())
        project.apply(job("write", 'printf result > "$CHRONOS_FILES/out"'))
        run = project.succeed("write")

        def copies(node):
            return [*(node.data_dir / "run-files").glob("stored/*/*")]

        wait_for(lambda: all(map(copies, nodes.nodes)))
        leaving = nodes.followers()[0]
        remaining = [node for node in nodes.nodes if node is not leaving]
        for node in remaining:
            copies(node)[0].unlink()

        # Without file descriptors, it keeps its Raft connections but accepts no request.
        limits = resource.prlimit(leaving.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(leaving.pid, resource.RLIMIT_NOFILE, (10, limits[1]))
        url = f"{project.node.url}/api/v1/cluster/members/{leaving.name}"
        refusal = HTTP.delete(url, timeout=60)
        resource.prlimit(leaving.pid, resource.RLIMIT_NOFILE, limits)
        assert f"{leaving.name} is running, but did not list its files" in refusal.text

        project.ctl("cluster", "leave", leaving.name)
        leaving.kill()
        assert all(map(copies, remaining))
        assert project.files(run) == {"out": b"result"}


def test_the_next_worker_keeps_the_files_of_a_command_that_it_takes_over(project, tmp_path):
    worker = WorkerProcess(tmp_path, "restarted", project.node, pool="restarted").start()
    try:
        wait = f"touch {tmp_path}/started; until [ -e {tmp_path}/finish ]; do sleep 0.1; done"
        project.write({"word": "kept"})
        command = {"run": f'{wait}; cp word "$CHRONOS_FILES"', "labels": {"pool": "restarted"}}
        project.apply(job("handed-over", command, code="."))
        run = project.node.request("POST", "/api/v1/jobs/default/handed-over/trigger")
        wait_for((tmp_path / "started").exists)
        worker.kill()
        worker.start()
        wait_for(lambda: "command taken over" in worker.log())
        (tmp_path / "finish").touch()
        assert project.files(ended(project.node, run["id"])) == {"word": b"kept"}
    finally:
        (tmp_path / "finish").touch()
        worker.stop()


def test_an_export_with_its_code_applies_as_the_same_code(project, index, tmp_path, monkeypatch):
    project.write({"requirements.txt": "tiny", "bin/run": "#!/bin/sh\necho 1"})
    project.apply(job("exported", "bin/run", code=".", namespace="export"))
    assert "--code FOLDER" in project.ctl("config", "export", "-n", "export").stderr
    monkeypatch.chdir(tmp_path)
    exported = project.ctl("config", "export", "-n", "export", "--jobs", "--code", "code").stdout
    (tmp_path / "copy.yaml").write_text(exported.replace("namespace: export", "namespace: copy"))
    index.publish("tiny", "2.0")
    project.ctl("apply", "-f", tmp_path / "copy.yaml")
    jobs = [
        project.node.request("GET", f"/api/v1/jobs/{name}/exported") for name in ("export", "copy")
    ]
    assert jobs[0]["code"] == jobs[1]["code"]


def test_a_redaction_deletes_the_files_that_have_the_text(project):
    project.apply(
        job("leaky", 'cd "$CHRONOS_FILES"; echo hunter$((20+2)) > leak; echo fine > other')
    )
    run = project.succeed("leaky")
    project.node.request(
        "POST", "/api/v1/audit/redact", json={"text": "hunter22", "runs": [run["id"]]}
    )
    assert "redacted" in project.try_ctl("run", "files", "leaky", "leak").stderr
    assert project.ctl("run", "files", "leaky", "other").stdout == "fine\n"


def test_a_redaction_deletes_and_lists_a_file_that_it_cannot_search(project, tmp_path):
    write = 'cd "$CHRONOS_FILES"; seq 9999 | gzip > whole.gz; head -c 99 whole.gz > cut.gz'
    project.apply(job("packer", write))
    run = project.succeed("packer")
    request = {"text": "hunter22", "runs": [run["id"]]}
    done = project.node.request("POST", "/api/v1/audit/redact", json=request)
    (listed,) = done["output"]["unsearchable_files"]
    assert (listed["name"], listed["reason"], listed["deleted"]) == (
        "cut.gz",
        "it is damaged",
        True,
    )
    assert "redacted" in project.try_ctl("run", "files", "packer", "cut.gz").stderr
    project.ctl("run", "files", "packer", "whole.gz", "--to", str(tmp_path / "saved"))


@pytest.mark.external
def test_a_pandas_project_and_a_notebook_run_on_empty_workers_and_after_a_restore(tmp_path):
    """This downloads pandas and Jupyter."""
    path = "os.environ['CHRONOS_UPSTREAM'] + '/sales/total/total.csv'"
    cells = ["import os, pandas", f"print(pandas.read_csv({path}).amount[0])"]
    cell = {"cell_type": "code", "metadata": {}, "outputs": [], "execution_count": None}
    notebook = {
        "nbformat": 4,
        "nbformat_minor": 4,
        "metadata": {"language_info": {"name": "python"}},
    }
    notebook["cells"] = [cell | {"source": source} for source in cells]
    total = "import sys, pandas; pandas.read_csv(sys.stdin)[['{}']].agg(['sum']).to_csv(sys.stdout)"

    def on(pool, run):
        return {"type": "script", "config": {"run": run, "labels": {"pool": pool}}}

    sales = workflow(
        "sales",
        "orders>total",
        orders=on("a", 'cp orders.csv "$CHRONOS_FILES"'),
        total=on(
            "b",
            'python total.py <"$CHRONOS_UPSTREAM/orders/orders.csv" >"$CHRONOS_FILES/total.csv"',
        ),
    )
    report = job(
        "report", {"run": "report.ipynb", "labels": {"pool": "a"}}, code=".", dependencies=["sales"]
    )
    backups = {"cluster": {"backup_folders": [str(tmp_path / "backups")]}}
    (tmp_path / "backups").mkdir()

    def printed(project):
        executed = json.loads(project.files(project.succeed("report"))["report.ipynb"])
        return "".join(executed["cells"][-1]["outputs"][0]["text"])

    with (
        nodes_with_commands(tmp_path / "first", 3, (), **backups) as nodes,
        workers_of(nodes, tmp_path),
    ):
        project = Project(tmp_path / "project", nodes.leader())
        project.write({"requirements.txt": "pandas", "report.ipynb": json.dumps(notebook)})
        project.write({"orders.csv": "amount\n40\n2\n", "total.py": total.format("sum")})
        project.apply(sales, report)
        assert "KeyError" in project.run("sales")["cause_line"]
        project.write({"total.py": total.format("amount")})
        project.apply()
        assert project.repair("sales")["status"] == "success"
        assert printed(project) == "42\n"

        project.write({"orders.csv": "amount\n0\n"})
        project.apply()
        project.ctl("rollback", "workflow", "sales", 2)
        project.node.kill()
        project.node = nodes.leader()
        project.apply({"kind": "backup", "name": "all", "place": str(tmp_path / "backups" / "all")})
        wait_for(lambda: [*(tmp_path / "backups").rglob("state-*")], what="a backup")

    restore = ["restore", tmp_path / "backups" / "all", "--data-dir", tmp_path / "second" / "n1"]
    subprocess.run(
        [sys.executable, "-m", "app.cli.serve", *restore, "--without-secrets"], cwd=ROOT, check=True
    )
    with nodes_with_commands(tmp_path / "second", 1, ()) as nodes, workers_of(nodes, tmp_path):
        project.node = nodes.leader()
        project.succeed("sales")
        assert printed(project) == "42\n"
