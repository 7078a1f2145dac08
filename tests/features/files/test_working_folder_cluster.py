"""Working folders on real nodes and workers, judged by what later steps and runs find."""

import json
import os
import re
import shutil
from itertools import pairwise

import pytest

from app.features.files.working_folders import SPARE_PACKS
from tests.kit.cluster import wait_for
from tests.kit.command_jobs import ended
from tests.kit.features.files import day, job, workers_of, workflow
from tests.kit.projects import Project, nodes_with_commands
from tests.kit.workers import WorkerProcess

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

LEDGER = """
import sqlite3
from chronos_client import Pipeline

ledger = Pipeline("ledger", schedule="every day at 2:00", covers="previous-day")

@ledger.step
def load(day):
    with sqlite3.connect("warehouse.db") as db:
        db.execute("create table if not exists trips (day text)")
        db.execute("insert into trips values (?)", [str(day)])

@ledger.step(after=[load])
def count():
    with sqlite3.connect("warehouse.db") as db:
        days = db.execute("select count(*) from trips").fetchone()[0]
    open("count", "w").write(str(days))
    return days
"""

ROTATING = """
import logging.handlers, sys

handler = logging.handlers.RotatingFileHandler("app.log", maxBytes=200, backupCount=20)
logging.root.addHandler(handler)
for line in range(3):
    logging.error(f"day{open(sys.argv[2]).read()}-{sys.argv[1]}-line{line}")
"""


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with nodes_with_commands(tmp_path_factory.mktemp("node"), 1) as nodes:
        yield nodes.leader()


@pytest.fixture
def project(node, tmp_path):
    project = Project(tmp_path / "project", node)
    project.write({"README": "code"})
    return project


def stored(project, name, file, *options):
    return project.ctl("job", "folder", name, file, *options).stdout


def start(project, name):
    return project.node.request("POST", f"/api/v1/jobs/default/{name}/trigger")["id"]


def wait_until(path):
    return f"until [ -e {path} ]; do sleep 0.05; done"


def test_a_pipeline_s_database_has_all_its_days(project):
    project.write({"ledger.py": LEDGER})
    assert "count=1" in project.ctl("try", project.folder / "ledger.py").output
    project.ctl("apply", "-f", project.folder / "ledger.py")
    for ago in (3, 2, 1):
        project.repair("ledger", "--date", day(ago))
    assert stored(project, "ledger", "count") == "3"


def test_a_failed_run_s_changes_are_kept_with_it_but_not_passed_on(project, tmp_path):
    project.apply(job("counter", f"echo $CHRONOS_ATTEMPT >> n; ! [ -e {tmp_path}/fail ]", code="."))
    project.succeed("counter")
    (tmp_path / "fail").touch()
    failed = project.run("counter")
    assert stored(project, "counter", "n", "--run", failed["id"]) == "1\n1\n"
    assert stored(project, "counter", "n") == "1\n"
    project.ctl("job", "folder", "counter", "--to", tmp_path / "saved")
    assert (tmp_path / "saved" / "n").read_text() == "1\n"


def test_a_folder_follows_its_job_until_it_is_cleared(project):
    project.apply(job("first", "echo x >> n; wc -l < n", code="."))
    project.succeed("first")
    project.ctl("job", "set", "first", "name=second")
    project.succeed("second")
    project.ctl("job", "delete", "second")
    project.ctl("job", "restore", "second")
    assert project.succeed("second")["response"] == "3\n"
    project.ctl("job", "set", "second", "fresh=true")
    assert [project.succeed("second")["response"] for _ in range(2)] == ["1\n"] * 2
    project.ctl("job", "set", "second", "fresh=false")
    assert project.succeed("second")["response"] == "4\n"
    project.ctl("job", "folder", "second", "--clear", "--yes")
    assert project.succeed("second")["response"] == "1\n"


def test_a_new_name_does_not_silently_leave_the_folder_behind(project):
    tally = job("tally", "echo x >> marks; wc -l < marks", code=".")
    project.apply(tally)
    project.succeed("tally")
    (project.folder / "chronos.yaml").write_text(json.dumps(tally | {"name": "score"}))
    refused = project.try_ctl("apply", "-f", project.folder / "chronos.yaml")
    assert "renamed_from: tally" in refused.output
    project.apply(tally | {"name": "twin", "renamed_from": None})
    project.apply(tally | {"name": "score", "renamed_from": "tally"})
    assert [project.succeed(name)["response"].strip() for name in ("twin", "score")] == ["1", "2"]


def test_a_deleted_job_s_name_is_not_reused_until_its_folder_is_cleared(project):
    project.apply(job("recycled", "echo y >> n; wc -l < n", code="."))
    job_id = project.succeed("recycled")["job_id"]
    assert (
        "chronosctl job restore default/recycled" in project.ctl("job", "delete", "recycled").stdout
    )
    refused = project.try_ctl("apply", "-f", project.folder / "chronos.yaml")
    assert refused.exit_code == 1
    assert f"job restore {job_id}" in refused.output
    assert f"job folder {job_id} --clear" in refused.output
    assert stored(project, "recycled", "n") == "y\n"
    project.ctl("job", "folder", job_id, "--clear", "--yes")
    project.apply()
    assert project.succeed("recycled")["response"] == "1\n"


def test_what_is_stored_does_not_grow_with_the_number_of_runs(project):
    line = 'echo 1 > "$CHRONOS_EXECUTION_ID"; echo $$ >> log; cat exe_* | wc -l'
    project.apply(job("daily", line, code="."))
    assert [int(project.succeed("daily")["response"]) for _ in range(25)] == [*range(1, 26)]
    node = project.node
    store = node.data_dir / "working-folders" / "stored" / project.latest("daily")["job_id"]
    node.stop()
    for path in store.iterdir():
        os.utime(path, (0, 0))
    node.start()
    wait_for(lambda: len(os.listdir(store)) <= SPARE_PACKS + 4, 90)
    wait_for(node.healthy)
    assert project.succeed("daily")["response"] == "26\n"
    assert len(stored(project, "daily", "log").split()) == 26


def test_overlapping_runs_do_not_undo_each_other(project, tmp_path):
    started = f"touch {tmp_path}/$CHRONOS_EXECUTION_ID; {wait_until(tmp_path / 'go')}"
    project.apply(
        job("shared", f"{started}; echo x >> n", code=".", concurrency="allow"),
        job("apart", f"{started}; touch $CHRONOS_EXECUTION_ID", code=".", concurrency="allow"),
    )
    ids = [start(project, name) for name in ("shared", "shared", "apart", "apart")]
    wait_for(lambda: all((tmp_path / each).exists() for each in ids))
    (tmp_path / "go").touch()
    runs = [ended(project.node, each) for each in ids]
    [lost] = [run for run in runs if run["status"] != "success"]
    assert "another run changed n in the working folder" in lost["error"]
    assert stored(project, "shared", "n") == "x\n"
    listed = project.ctl("job", "folder", "apart").stdout
    assert all(each in listed for each in ids[2:])


def test_parallel_steps_keep_their_own_files_and_may_not_change_the_same_one(project):
    shared = "touch _SUCCESS app.log; echo same > uv.lock; mkdir -p out; echo 1 > out/$RANDOM$$"
    steps = {"a": f"touch a; {shared}", "b": f"touch b; {shared}", "end": "ls > seen"}
    project.apply(workflow("apart-steps", "a>end", "b>end", **steps))
    for _ in range(2):
        project.succeed("apart-steps")
    seen = stored(project, "apart-steps", "seen").split()
    assert sorted(seen) == ["README", "_SUCCESS", "a", "app.log", "b", "out", "seen", "uv.lock"]

    project.apply(workflow("new", a="echo 1 >> sent", b="echo 1 >> sent"))
    assert re.search("the parallel step [ab] changed sent", project.run("new")["error"])
    trial = project.try_ctl("try", project.folder / "chronos.yaml")
    assert (trial.exit_code != 0, "changed sent" in trial.output) == (True, True)
    in_turn = {"a": "echo a > tmp", "b": "rm tmp", "c": "echo c > tmp"}
    project.apply(workflow("again", "a>b", "b>c", **in_turn))
    project.succeed("again")
    project.ctl("try", project.folder / "chronos.yaml")
    assert stored(project, "again", "tmp") == "c\n"

    project.apply(workflow("clash", a="echo a >> README", b="echo b >> README"))
    assert "changed README" in project.run("clash")["error"]
    assert "README" not in project.ctl("job", "folder", "clash").stdout


@pytest.mark.parametrize(
    ("name", "line"), [("claim", "set -C; : > claim"), ("access.log", "cp README access.log")]
)
def test_parallel_steps_may_not_both_create_an_equal_claim_or_log(project, name, line):
    project.apply(workflow(job_name := name.replace(".", "-"), a=line, b=line))
    assert f"changed {name}" in project.run(job_name)["error"]


def test_entries_of_a_fan_out_may_not_use_one_log(project):
    line = "grep -qs order done.log || echo order $$ >> done.log"
    project.apply(
        workflow("listed", send={"type": "script", "config": {"run": line}, "each": "[1, 2]"})
    )
    project.run("listed")
    assert "another entry changed done.log" in project.ctl("run", "list", "-o", "json").stdout


def test_entries_that_run_one_at_a_time_see_each_other(project):
    node = {"type": "script", "config": {"run": "echo x >> n"}, "each": "[1, 2, 3]", "parallel": 1}
    project.apply(workflow("in-turn", add=node))
    project.succeed("in-turn")
    assert stored(project, "in-turn", "n") == "x\n" * 3


def two_steps(name, tmp_path, **fields):
    """The second step publishes what the first has written, unless the file `fail` exists."""
    extract = f"echo $CHRONOS_DATE | tee today >> all; echo x >> {tmp_path}/extracted"
    publish = f"! [ -e {tmp_path}/fail ] && echo $CHRONOS_DATE $(cat today) >> {tmp_path}/published"
    document = workflow(name, "extract>publish", extract=extract, publish=publish)
    return document | {"schedule": "0 2 * * *", "covers": "previous-day", "enabled": True} | fields


def test_a_repair_reuses_a_step_with_its_changes(project, tmp_path):
    project.apply(two_steps("reused", tmp_path))
    (tmp_path / "fail").touch()
    project.try_ctl("job", "run", "reused", "--date", day(3), "--wait", "1m")
    (tmp_path / "fail").unlink()
    assert project.repair("reused", "--since", "5d")["status"] == "success"
    assert (tmp_path / "extracted").read_text() == "x\n"
    assert stored(project, "reused", "all") == f"{day(3)}\n"


def test_a_repair_repeats_a_step_whose_files_another_day_has_replaced(project, tmp_path):
    project.apply(two_steps("repeated", tmp_path))
    (tmp_path / "fail").touch()
    project.try_ctl("job", "run", "repeated", "--date", day(3), "--wait", "1m")
    failed = project.latest("repeated")
    (tmp_path / "fail").unlink()
    project.repair("repeated", "--date", day(2))
    preview = project.ctl("workflow", "resume", "repeated", failed["id"], "--dry-run").output
    assert "working folder" in preview
    preview = project.ctl("repair", "repeated", "--since", "5d", "--force", "--dry-run").output
    assert "repeats extract" in preview
    project.repair("repeated", "--since", "5d", "--from", "extract")
    assert (tmp_path / "published").read_text() == f"{day(2)} {day(2)}\n{day(3)} {day(3)}\n"
    assert stored(project, "repeated", "all").split() == [day(2), day(3)]


def nights(project, tmp_path, name, first, second, failing, **between):
    """Run steps in turn for three nights. The last one fails `failing` days ago."""
    fail = tmp_path / "fail"
    steps = {"first": first, **between, "second": f"[ -e {fail} ] && exit 1; {second}"}
    document = workflow(name, *map(">".join, pairwise(steps)), **steps)
    project.apply(document | {"schedule": "0 2 * * *", "covers": "previous-day", "enabled": True})
    runs = {}
    for ago in (4, 3, 2):
        if ago == failing:
            fail.touch()
        project.try_ctl("job", "run", name, "--date", day(ago), "--wait", "1m")
        runs[ago] = project.latest(name)["id"]
        fail.unlink(missing_ok=True)
    return runs


def test_a_repair_repeats_a_step_that_had_left_its_file_unchanged(project, tmp_path):
    extract = f"if [ $CHRONOS_DATE = {day(2)} ]; then echo order; fi > batch.csv"
    nights(project, tmp_path, "batches", extract, "cat batch.csv >> ledger.csv", failing=3)
    project.repair("batches", "--since", "5d", "--force")
    assert stored(project, "batches", "ledger.csv") == "order\n"


def test_a_repair_of_several_nights_asks_although_the_folder_is_still_unchanged(project, tmp_path):
    project.apply(two_steps("several", tmp_path))
    (tmp_path / "fail").touch()
    for ago in (3, 2):
        project.try_ctl("job", "run", "several", "--date", day(ago), "--wait", "1m")
    (tmp_path / "fail").unlink()
    repair = ("repair", "several", "--since", "5d", "--yes", "--wait")
    assert "choose for extract" in project.try_ctl(*repair).output
    project.ctl(*repair, "--from", "extract")
    assert stored(project, "several", "all").split() == [day(3), day(2)]


def test_a_repair_reads_the_state_of_the_last_load_again(project, tmp_path):
    read = 'cat loaded > "$CHRONOS_FILES/since" 2>/dev/null || true'
    load = (
        'since=$(cat "$CHRONOS_UPSTREAM/first/since"); '
        f"for d in {day(4)} {day(3)} {day(2)}; do if [[ $d > $since && ! $d > $CHRONOS_DATE ]]; "
        "then echo $d | tee loaded >> ledger; fi; done"
    )
    nights(project, tmp_path, "watermark", read, load, failing=3)
    assert (
        "choose for first"
        in project.try_ctl("repair", "watermark", "--since", "5d", "--yes").output
    )
    project.repair("watermark", "--since", "5d", "--from", "first")
    assert stored(project, "watermark", "ledger").split() == [day(4), day(3), day(2)]


def test_a_repair_asks_before_it_repeats_work_outside_the_folder(project, tmp_path):
    mail = f"echo $CHRONOS_DATE >> {tmp_path}/sent"
    runs = nights(project, tmp_path, "mailing", "echo x >> rows", "true", failing=3, mail=mail)
    assert (
        "choose for first, mail"
        in project.try_ctl("repair", "mailing", "--since", "5d", "--yes").output
    )
    choices = ("--from", "first", "--reuse", "mail")
    project.ctl(
        "workflow", "mark-done", "mailing", runs[3], "second", "--note", "by hand", *choices
    )
    wait_for(lambda: stored(project, "mailing", "rows") == "x\n" * 3)
    assert (tmp_path / "sent").read_text().split() == [day(4), day(3), day(2)]


def test_a_kept_fallback_keeps_its_failed_step_from_running(project, tmp_path):
    fail, sent = tmp_path / "fail", tmp_path / "sent"
    invoice = {"type": "script", "config": {"run": f"echo invoice >> {sent}"}, "recovers": True}
    steps = {
        "load": "echo x >> rows",
        "card": f"! [ -e {fail} ] && echo card >> {sent}",
        "invoice": invoice,
        "ship": f"! [ -e {fail} ]",
    }
    document = workflow("billing", "load>card", "card>ship", "invoice>ship", **steps)
    project.apply(document | {"edges": [*document["edges"], "card -> invoice: failure"]})
    fail.touch()
    failed = project.run("billing")["id"]
    fail.unlink()
    project.succeed("billing")
    project.ctl(
        "workflow",
        "resume",
        "billing",
        failed,
        "--from",
        "load",
        "--reuse",
        "invoice",
        "--wait",
        "1m",
    )
    assert (sent.read_text().split(), stored(project, "billing", "rows")) == (
        ["invoice", "card"],
        "x\nx\n",
    )


def test_a_marked_fan_out_keeps_the_files_of_its_finished_entries(project):
    config = {"run": "[ $X != y ] && touch $X", "env": {"X": "${{ item }}"}}
    split = {"type": "script", "config": config, "each": "['x', 'y', 'z']"}
    project.apply(workflow("partly", "split>end", split=split, end="ls ? > seen"))
    earlier, later = project.run("partly")["id"], project.run("partly")["id"]
    mark = ("split", "--note", "by hand")
    project.ctl("workflow", "mark-done", "partly", later, *mark)
    assert ended(project.node, project.latest("partly")["id"])["status"] == "success"
    assert stored(project, "partly", "seen").split() == ["x", "z"]
    assert "would lack" in project.try_ctl("workflow", "mark-done", "partly", earlier, *mark).output


def test_a_mark_does_not_discard_the_rows_of_a_sub_workflow(project):
    call = {"type": "sub_workflow", "config": {"workflow": "child"}}
    outer = {"kind": "workflow", "name": "outer", "nodes": {"call": call}}
    project.apply(workflow("child", "load>mail", load="echo x >> rows", mail="false"), outer)
    run, note = project.run("outer")["id"], ("--note", "by hand")
    for mark in (("run", "mark-done", run), ("workflow", "mark-done", "outer", run, "call")):
        assert "default/child would lack what load wrote" in project.try_ctl(*mark, *note).output
    project.ctl("workflow", "mark-done", "child", project.latest("child")["id"], "mail", *note)
    wait_for(lambda: project.try_ctl("job", "folder", "child", "rows").stdout == "x\n")


def test_a_later_step_of_an_earlier_success_is_repeated_without_its_rows(project, tmp_path):
    runs = nights(
        project, tmp_path, "again-late", "echo x >> rows", "wc -l < rows > count", failing=0
    )
    resume = ("workflow", "resume", "again-late", runs[4], "--from", "second")
    assert "already has what first wrote" in project.try_ctl(*resume).output
    project.ctl(*resume, "--reuse", "first")
    assert ended(project.node, project.latest("again-late")["id"])["status"] == "success"
    assert stored(project, "again-late", "rows") == "x\n" * 3


def test_a_mark_does_not_discard_the_rows_of_a_failed_run(project, tmp_path):
    runs = nights(project, tmp_path, "marked", "echo x >> rows", "true", failing=2)
    refused = project.try_ctl("run", "mark-done", runs[2], "--note", "by hand")
    assert (refused.exit_code != 0, "workflow mark-done" in refused.output) == (True, True)
    marking = ("repair", "marked", "--date", day(2), "--mark-done", "--note", "by hand", "--yes")
    assert "workflow mark-done" in project.try_ctl(*marking).output
    project.ctl("workflow", "mark-done", "marked", runs[2], "second", "--note", "by hand")
    wait_for(lambda: stored(project, "marked", "rows") == "x\n" * 3)


def test_a_repair_repeats_a_step_that_has_read_a_log_which_has_grown_since(project, tmp_path):
    load = (
        f"touch done.log $CHRONOS_DATE.csv; for order in $(cat {tmp_path}/orders); do "
        "grep -qx $order done.log || echo $order | tee -a done.log >> $CHRONOS_DATE.csv; done"
    )
    document = workflow("listing", "load>check", load=load, check=f"! [ -e {tmp_path}/fail ]")
    project.apply(document | {"schedule": "0 2 * * *", "covers": "previous-day", "enabled": True})
    (tmp_path / "orders").write_text("a")
    project.repair("listing", "--date", day(4))
    (tmp_path / "orders").write_text("a b")
    (tmp_path / "fail").touch()
    project.try_ctl("job", "run", "listing", "--date", day(3), "--wait", "1m")
    (tmp_path / "fail").unlink()
    project.repair("listing", "--date", day(2))
    project.repair("listing", "--since", "5d", "--from", "load")
    orders = [stored(project, "listing", f"{day(ago)}.csv").split() for ago in (4, 3, 2)]
    assert orders == [["a"], [], ["b"]]


def test_a_repair_does_not_add_the_lines_of_a_log_that_each_run_downloads(project, tmp_path):
    source, fail = tmp_path / "source", tmp_path / "fail"
    steps = {"fetch": f"cat {source} > access.log", "check": f"! [ -e {fail} ]"}
    document = workflow("fetching", "fetch>check", **steps)
    project.apply(document | {"schedule": "0 2 * * *", "covers": "previous-day", "enabled": True})
    for ago, lines in ((5, "a"), (4, "ab"), (3, "abc"), (2, "abcd")):
        source.write_text("".join(f"{line}\n" for line in lines))
        if ago == 3:
            fail.touch()
        project.try_ctl("job", "run", "fetching", "--date", day(ago), "--wait", "1m")
        fail.unlink(missing_ok=True)
    project.repair("fetching", "--since", "5d", "--from", "fetch")
    assert stored(project, "fetching", "access.log").split() == [*"abcd"]


def test_a_repair_repeats_a_step_whose_partition_another_run_has_written(project, tmp_path):
    write = (
        'for d in $CHRONOS_DATE $(date -d "$CHRONOS_DATE -1 day" +%F); do '
        "rm -rf sales/$d; mkdir -p sales/$d; echo 100 > sales/$d/part-$CHRONOS_EXECUTION_ID; done"
    )
    document = workflow("parts", "write>check", write=write, check=f"! [ -e {tmp_path}/fail ]")
    project.apply(document | {"schedule": "0 2 * * *", "covers": "previous-day", "enabled": True})
    project.repair("parts", "--date", day(4))
    (tmp_path / "fail").touch()
    project.try_ctl("job", "run", "parts", "--date", day(3), "--wait", "1m")
    (tmp_path / "fail").unlink()
    project.repair("parts", "--date", day(2))
    project.repair("parts", "--since", "5d", "--force")
    assert project.ctl("job", "folder", "parts").stdout.count(f"sales/{day(3)}/") == 1


def test_code_that_would_replace_the_data_of_runs_is_refused(project):
    project.write({"history.csv": "day\n"})
    project.apply(job("history", "echo 1 >> history.csv; touch other", code="."))
    project.succeed("history")
    project.write({"history.csv": "day\nfrom the laptop\n"})
    refused = project.try_ctl("apply", "-f", project.folder / "chronos.yaml")
    assert "would replace history.csv" in refused.output
    assert "job folder default/history history.csv --clear" in " ".join(refused.output.split())
    project.succeed("history")
    assert stored(project, "history", "history.csv") == "day\n1\n1\n"

    project.ctl("job", "folder", "history", "history.csv", "--clear", "--yes")
    assert "other" in project.ctl("job", "folder", "history").stdout
    project.apply()
    project.succeed("history")
    assert stored(project, "history", "history.csv") == "day\nfrom the laptop\n1\n"


def test_a_dependent_finds_the_latest_files_of_its_project_s_upstream_jobs(project):
    project.write({"shop.csv": "from the laptop\n"})
    extract = "mkdir -p data; echo 1 > data/$CHRONOS_EXECUTION_ID.csv; echo day >> shop.csv"
    report = "cat data/*.csv total shop.csv | tee report.txt"
    project.apply(
        job("extract", extract, code="."),
        job("sum", "cat data/*.csv | wc -l > total", code=".", dependencies=["extract"]),
    )
    project.write({"added-later.sh": "true"})
    project.apply(job("report", report, code=".", dependencies=["sum"]))
    for _ in range(2):
        runs = [project.succeed(name) for name in ("extract", "sum", "report")]
    assert runs[-1]["response"] == "1\n1\n2\nfrom the laptop\nday\nday\n"
    listed = project.ctl("job", "folder", "report").stdout
    assert "report.txt" in listed
    assert "total" not in listed


def test_a_dependent_does_not_get_the_files_of_another_project(project, tmp_path):
    project.apply(job("foreign", "touch theirs", code="."))
    project.succeed("foreign")
    other = Project(tmp_path / "other", project.node)
    other.write({"README": "other code"})
    other.apply(job("separate", "ls", code=".", dependencies=["foreign"]))
    assert other.succeed("separate")["response"] == "README\n"


@pytest.mark.parametrize(("verb", "line"), [("changed", "echo x >> a.db"), ("deleted", "rm a.db")])
def test_a_dependent_may_not_alter_its_upstream_s_data(project, verb, line):
    dependent = job(verb, line, code=".", dependencies=[f"before-{verb}"])
    project.apply(job(f"before-{verb}", f"echo {verb} >> a.db", code="."), dependent)
    project.succeed(f"before-{verb}")
    assert f"it {verb} a.db, which belongs to the job before-{verb}" in project.run(verb)["error"]


def test_jobs_of_one_project_may_write_the_same_page(project):
    later = job(
        "later", "cat page.html; echo later > page.html", code=".", dependencies=["earlier"]
    )
    project.apply(job("earlier", "echo earlier > page.html", code="."), later)
    for _ in range(2):
        project.succeed("earlier")
        assert project.succeed("later")["response"] == "earlier\n"
    assert stored(project, "later", "page.html") == "later\n"


def test_a_dependent_reads_a_downloaded_log_but_may_not_change_it(project):
    follower = {"code": ".", "dependencies": ["download"]}
    project.apply(
        job("download", "echo line >> access.log", code="."),
        job("counting", "cat access*.log | wc -l", **follower),
        job("editing", "echo counted >> access.log", **follower),
    )
    for lines in (1, 2):
        project.succeed("download")
        assert int(project.succeed("counting")["response"]) == lines
    assert "belongs to the job download" in project.run("editing")["error"]


def test_a_dependent_does_not_choose_between_two_upstream_files_of_one_name(project):
    sides = [job(name, f"echo {name} > sales.db", code=".") for name in ("east", "west")]
    project.apply(*sides, job("both", "cat sales.db", code=".", dependencies=["east", "west"]))
    for name in ("east", "west"):
        project.succeed(name)
    assert "west and east have different files named sales.db" in project.run("both")["error"]


def test_a_retry_of_a_workflow_keeps_the_changes_of_its_finished_steps(project):
    second = f"cat n > copy; [ -e {project.folder}/../tried ] || ! touch {project.folder}/../tried"
    document = workflow("retried", "a>b", a="echo x >> n", b=second)
    project.apply(document | {"retry_policy": {"max_attempts": 2}})
    assert project.succeed("retried")["attempts"] == 2
    assert stored(project, "retried", "copy") == "x\n"


@pytest.mark.parametrize("guarantee", ["at_least_once", "at_most_once"])
def test_a_retry_does_not_reuse_changes_that_were_overtaken(project, tmp_path, guarantee):
    name = guarantee.replace("_", "-")
    add = {"type": "script", "config": {"run": "echo x >> n"}, "guarantee": guarantee}
    # The first run waits here until the second has ended.
    wait = f"if mkdir {tmp_path}/first; then {wait_until(tmp_path / 'go')}; fi"
    retries = {"concurrency": "allow", "retry_policy": {"max_attempts": 2}}
    project.apply(workflow(name, "add>wait", add=add, wait=wait) | retries)
    first = start(project, name)
    wait_for((tmp_path / "first").exists)
    project.succeed(name)
    (tmp_path / "go").touch()
    outcome = ended(project.node, first)["status"], stored(project, name, "n")
    assert outcome == (("success", "x\nx\n") if guarantee == "at_least_once" else ("failed", "x\n"))


def test_a_failed_step_is_debugged_with_the_files_that_it_found(project, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    step = f"cat n >> {tmp_path}/found; echo b >> n; exit 1"
    project.apply(workflow("debugged", "a>b", a="echo a > n", b=step))
    project.try_ctl("run", "debug", project.run("debugged")["id"], "--to", tmp_path / "results")
    assert (tmp_path / "found").read_text() == "a\na\n"


def test_the_next_worker_stores_the_folder_of_a_command_that_it_takes_over(project, tmp_path):
    worker = WorkerProcess(tmp_path, "restarted", project.node, pool="restarted").start()
    try:
        line = f"echo x >> n; touch {tmp_path}/started; {wait_until(tmp_path / 'finish')}"
        project.apply(job("handed", {"run": line, "labels": {"pool": "restarted"}}, code="."))
        run_id = start(project, "handed")
        wait_for((tmp_path / "started").exists)
        worker.kill()
        worker.start()
        wait_for(lambda: "command taken over" in worker.log())
        (tmp_path / "finish").touch()
        assert ended(project.node, run_id)["status"] == "success"
        assert stored(project, "handed", "n") == "x\n"
    finally:
        (tmp_path / "finish").touch()
        worker.stop()


def test_a_folder_moves_between_workers_and_survives_the_leader_s_disk(tmp_path):
    with nodes_with_commands(tmp_path / "cluster", 3, ()) as nodes, workers_of(nodes, tmp_path):
        leader = nodes.leader()
        project = Project(tmp_path / "project", leader)
        project.write({"README": "code"})
        line = "head -c 2M /dev/urandom >> data.db; wc -c < data.db"
        project.apply(job("roaming", {"run": line, "labels": {"pool": "a"}}, code="."))
        project.succeed("roaming")
        leader.kill()
        shutil.rmtree(leader.data_dir)
        project.node = nodes.leader()
        project.apply(job("roaming", {"run": line, "labels": {"pool": "b"}}, code="."))
        assert int(project.succeed("roaming")["response"]) == 4 << 20
        reader = {"run": "wc -c < data.db", "labels": {"pool": "a"}}
        project.apply(job("reader", reader, code=".", dependencies=["roaming"]))
        assert int(project.succeed("reader")["response"]) == 4 << 20
        wait_for(lambda: not [*tmp_path.glob("[ab]/working-folders/stored/*/*")])


def test_a_redaction_deletes_a_folder_s_logs_and_names_its_data(project, tmp_path):
    leak = "echo hunter$((20+2))"
    write = f"{leak} > etl.log; {leak} > dump.sql; echo 7 > count"
    project.apply(job("leaking", f"{write}; ! [ -e {tmp_path}/fail ] || ! {leak} > dump", code="."))
    project.succeed("leaking")
    (tmp_path / "fail").touch()
    failed = start(project, "leaking")
    ended(project.node, failed)
    assert stored(project, "leaking", "dump", "--run", failed) == "hunter22\n"

    def redact(*options):
        command = ("access", "audit", "redact", "--job", "leaking", *options)
        return project.try_ctl(*command, typed="hunter22")

    assert "etl.log in the working folder of default/leaking has" in redact("--dry-run").stdout
    assert stored(project, "leaking", "etl.log") == "hunter22\n"

    done = redact()
    assert done.exit_code == 1
    assert "chronosctl job folder default/leaking dump.sql --clear" in done.stdout
    listing = project.node.request("GET", "/api/v1/jobs/default/leaking/folder")["files"]
    assert [file["name"] for file in listing] == ["count", "dump.sql"]
    assert project.try_ctl("job", "folder", "leaking", "dump", "--run", failed).exit_code

    project.ctl("job", "folder", "leaking", "dump.sql", "--clear", "--yes")
    assert redact().exit_code == 0
    assert stored(project, "leaking", "count") == "7\n"


def test_a_week_of_steps_rotates_a_log_that_a_redaction_then_searches(project, tmp_path):
    project.write({"write.py": ROTATING})
    append = f"for i in 0 1 2; do echo day$(cat {tmp_path}/day)-$N-line$i >> app.log; done"
    steps = {"a": f"python3 write.py a {tmp_path}/day", **{n: f"N={n}; {append}" for n in "bc"}}
    project.apply(workflow("rotating", "a>b", "b>c", **steps))
    for number in range(7):
        (tmp_path / "day").write_text(str(number))
        project.succeed("rotating")

    def lines():
        shutil.rmtree(saved := tmp_path / "saved", ignore_errors=True)
        project.ctl("job", "folder", "rotating", "--to", saved)
        return sorted(line for log in saved.glob("app.log*") for line in log.read_text().split())

    written = [f"day{n}-{name}-line{i}" for n in range(7) for name in "abc" for i in range(3)]
    assert lines() == written
    done = project.try_ctl("access", "audit", "redact", "--job", "rotating", typed=written[-1])
    assert done.exit_code == 0, done.output
    assert written[-1] not in lines()
    assert written[0] in lines()


def test_a_redaction_finds_paths_and_goes_on_after_an_unreadable_folder(project):
    leak = "hunter$((20+2))"
    project.apply(job("broken", "echo 1 > count", code="."))
    project.apply(
        job("named", f"touch {leak}.txt; ln -s {leak} link; echo {leak} > a.log", code=".")
    )
    project.succeed("broken")
    project.succeed("named")
    broken = project.node.request("GET", "/api/v1/jobs/default/broken")["id"]
    shutil.rmtree(project.node.data_dir / "working-folders/stored" / broken)

    command = ("access", "audit", "redact", "--job", "broken", "--job", "named")
    done = project.try_ctl(*command, typed="hunter22")
    assert done.exit_code == 1
    assert "The working folder of default/broken cannot be searched" in done.stdout
    for name in ("***.txt", "link"):
        assert f"{name} in the working folder of default/named has the text" in done.stdout
    assert "a.log in the working folder of default/named has the text, and was del" in done.stdout


def test_a_secret_s_file_is_left_out_only_if_no_other_work_would_miss_it(project):
    command = {"run": 'echo "$SETTINGS" > .env', "env": {"SETTINGS": "${secret:settings}"}}
    project.apply(
        {"kind": "secret", "name": "settings", "value": "DB_HOST=prod.internal"},
        job("alone", command, code="."),
        job("lender", command, code="."),
        job("borrower", "true", code=".", dependencies=["lender"]),
        workflow("steps", write={"type": "script", "config": command}),
    )
    assert ".env" in project.succeed("alone")["warnings"][0]
    for name in ("lender", "steps"):
        assert ".env cannot be" in project.run(name)["error"]


def test_a_deleted_file_of_the_code_is_listed_and_can_be_brought_back(project, tmp_path):
    project.write({"seed.csv": "1"})
    project.apply(job("consumer", "cat seed.csv && rm seed.csv", code="."))
    project.succeed("consumer")
    assert "seed.csv  deleted" in project.ctl("job", "folder", "consumer").stdout
    failed = project.run("consumer")
    log = project.ctl("run", "logs", failed["id"]).stdout
    assert "earlier work has deleted seed.csv from the code" in log
    debugged = project.try_ctl("run", "debug", failed["id"], "--to", tmp_path / "results")
    assert "exit status 1" in debugged.output
    project.ctl("job", "folder", "consumer", "seed.csv", "--clear", "--yes")
    assert project.succeed("consumer")["response"] == "1"
    project.write({"seed.csv": "2"})
    project.apply()
    assert "deleted" not in project.ctl("job", "folder", "consumer").stdout
