"""What a real command finds in its working folder, given what earlier ones have left."""

import asyncio
import os
import re
import shutil
from contextlib import closing
from pathlib import Path

import pytest
from msgspec import structs

from engine.core.clock import SystemClock
from engine.dispatch.commands.runner import CommandRunner
from engine.dispatch.commands.work_area import WorkArea
from engine.dispatch.commands.workspace import Workspaces
from engine.files.code_archive import NewMember, write_archive
from engine.files.store import Area, ContentId, ContentStore
from tests.kit.commands import ALL, WatchedLog, unrelated_order

SHOW = "find . -mindepth 1 | sort | tr '\\n' ' '"


class Machine:
    """Runs commands with code. Each success is a commit, unless it is given the `commits`."""

    def __init__(self, folder):
        self.store, self.archive = ContentStore(folder, SystemClock()), folder / "code.tar"
        self.runner = CommandRunner(ALL, workspaces=Workspaces(WorkArea(folder), self))
        self.commits, self.notices = (), []
        self.deploy({"main.sh": "one"})

    def deploy(self, files):
        with self.archive.open("wb") as file:
            write_archive(file, [NewMember(name, text.encode()) for name, text in files.items()])

    async def code_archive(self, order):
        return self.archive

    async def copy_folder_content(self, order, digest, target):
        shutil.copyfile(self.store.path(ContentId(Area.FOLDERS, "job", digest)), target)

    def save(self, order, area, chunks):
        return self.store.add(area, "job", chunks).digest

    async def run(self, line, commits=None, **how):
        folder = self.commits if commits is None else commits
        order = structs.replace(unrelated_order(line, **how), code="code", folder=folder)
        order = structs.replace(order, job_id="job_a", code_us=10**15)
        ran = await self.runner.run(order, WatchedLog(self.notices.append))
        if ran.folder and commits is None:
            self.commits += ((ran.folder.layer,),)
        return ran

    async def output(self, line, commits=None):
        ran = await self.run(line, commits)
        assert (ran.exit_status, ran.storage_error) == (0, ""), ran
        return ran.output.strip()


@pytest.fixture
async def machine(tmp_path):
    machine = Machine(tmp_path)
    with closing(machine.runner):
        yield machine


@pytest.mark.parametrize(
    ("change", "read", "expected"),
    [
        ("echo 1 > n", "cat n", "1"),
        ("printf two > main.sh", "cat main.sh", "two"),
        ("mv main.sh done.sh", SHOW, "./done.sh"),
        ("mkdir -p out/plots", SHOW, "./main.sh ./out ./out/plots"),
        ("rm main.sh; mkdir main.sh; touch main.sh/a", SHOW, "./main.sh ./main.sh/a"),
        ("mkdir v1; echo 1 > v1/m; ln -s v1 latest", "cat latest/m; readlink latest", "1\nv1"),
        ("touch key; chmod 600 key", "stat -c %a key", "600"),
        ("touch -d @1000000000 mark", "stat -c %Y mark", "1000000000"),
        ("head -c 3M /dev/zero > a; cp a b", "cat a b | wc -c", str(6 << 20)),
        ("mkdir -p a/b; touch a/c", "stat -c %a a a/b main.sh", "755\n755\n644"),
        ("echo 1 > n; ln -s $PWD/n latest", "cat latest", "1"),
        ("touch n", "stat -c %Y main.sh", "1000000000"),
        ("mkfifo pipe", SHOW, "./main.sh"),
    ],
)
async def test_the_next_run_finds_a_change(machine, change, read, expected):
    await machine.output(change)
    assert await machine.output(read) == expected


async def test_changes_add_up_over_runs(machine):
    for change in ("echo 1 >> n; mkdir a", "echo 2 >> n; touch a/b", "rm a/b; touch -d @9 n"):
        await machine.output(change)
    assert await machine.output(f"cat n; stat -c %Y n; {SHOW}") == "1\n2\n9\n./a ./main.sh ./n"
    await machine.output("rm -r a n")
    assert await machine.output(SHOW) == "./main.sh"


async def test_a_folder_of_the_code_stays_when_its_files_are_consumed(machine):
    machine.deploy({"inbox/a.csv": "1"})
    await machine.output("rm inbox/*")
    assert await machine.output(SHOW) == "./inbox"


@pytest.mark.parametrize(
    "line",
    [
        "cat main.sh",
        "printf one > main.sh",
        "touch scratch; rm scratch",
        "mkdir __pycache__; touch __pycache__/a.pyc",
        "mkdir -p env/bin; touch env/pyvenv.cfg env/bin/python",
        "mkdir -p target/run logs; touch target/run/a.sql target/manifest.json logs/dbt.log",
    ],
)
async def test_a_run_that_leaves_only_caches_stores_nothing(machine, line):
    machine.deploy({"main.sh": "one", "dbt_project.yml": "", "target/.keep": "", "logs/.keep": ""})
    assert (await machine.run(line)).folder is None
    assert not [*machine.store.entries()]


async def test_a_database_among_the_files_of_dbt_stays(machine):
    machine.deploy({"dbt_project.yml": ""})
    await machine.output("mkdir target; echo rows > target/shop.duckdb")
    assert await machine.output("cat target/shop.duckdb") == "rows"


async def test_new_code_replaces_a_changed_file_only_if_it_changes_that_file(machine):
    machine.deploy({"load.sql": "a", "state": "0"})
    await machine.output("printf edited > load.sql; printf 7 > state")
    machine.deploy({"load.sql": "b", "state": "0"})
    assert await machine.output("cat load.sql state") == "b7"
    assert "replaces what earlier runs have left: load.sql" in "".join(machine.notices)


async def test_a_source_leaves_with_the_code_although_a_run_has_changed_it(machine):
    machine.deploy({"old": "", "load": "a", "load.sql": "a", "rows.csv": "a"})
    await machine.output("chmod +x old load; printf b | tee load.sql > rows.csv")
    machine.deploy({"load": "c"})
    assert await machine.output(f"cat load rows.csv; {SHOW}") == "cb./load ./rows.csv"


async def test_a_file_beside_the_folder_fails_the_run(machine):
    ran = await machine.run("mkdir ../data; echo 1 > ../data/history.csv")
    assert "../data" in ran.storage_error
    assert await machine.output("ls .. | wc -l") == "1"


@pytest.mark.parametrize("name", ["history.csv", "state.yaml", "notes.md", "sent.log"])
async def test_new_code_never_replaces_data(machine, name):
    await machine.output(f"echo rows > {name}")
    machine.deploy({name: "from a laptop"})
    ran = await machine.run("true")
    assert (ran.began, ".chronosignore" in ran.error) == (False, True)
    machine.deploy({"main.sh": ""})
    assert await machine.output(f"cat {name}") == "rows"


async def test_a_change_survives_a_parallel_step_that_created_the_same_file(machine):
    first, second = [(await machine.run("touch flag", ())).folder.layer for _ in "ab"]
    changed = (await machine.run("echo more >> flag", ((first,),))).folder.layer
    assert await machine.output("cat flag", ((first, changed, second),)) == "more"


async def test_an_attempt_beside_another_gets_a_folder_of_its_own(machine, tmp_path):
    line = f"pwd; touch {tmp_path}/$CHRONOS_EXECUTION_ID; ls {tmp_path}/exe_* | wc -l"
    wait = f"until [ $(ls {tmp_path}/exe_* | wc -l) = 2 ]; do sleep 0.02; done"
    both = await asyncio.gather(*(machine.output(f"{line}; {wait}") for _ in range(2)))
    assert len({output.split()[0] for output in both}) == 2


@pytest.mark.parametrize(
    ("line", "is_conflict"),
    [
        ("echo x >> n", True),
        ("rm n", True),
        ("touch new.db", True),
        ("touch n new", False),
        ("echo x >> app.log", True),
    ],
)
async def test_two_changes_of_one_version_have_a_fingerprint_in_common(machine, line, is_conflict):
    await machine.output("echo 1 | tee app.log > n")
    first, second = [(await machine.run(line, machine.commits)).folder for _ in range(2)]
    assert bool({*first.replaced} & {*second.replaced}) == is_conflict


SECRET = {"env": {"TOKEN": "${secret:t}"}, "secrets": {"default/t": "s3cr3t-t0k3n"}}


@pytest.mark.parametrize(
    ("line", "name"),
    [
        ("echo $TOKEN >", "sa.json"),
        ("echo password: $TOKEN >", "profiles.yml"),
        ("echo KEY=$TOKEN >", ".env"),
    ],
)
async def test_a_file_that_passes_a_secret_to_a_program_is_left_out(machine, line, name):
    ran = await machine.run(f"{line} {name}; touch other", **SECRET)
    assert (ran.storage_error, name in ran.report.warnings[0]) == ("", True)
    assert await machine.output(SHOW) == "./main.sh ./other"


async def test_a_json_secret_that_a_program_has_formatted_is_left_out(machine):
    secret = SECRET | {"secrets": {"default/t": '{"private_key": "s3cr3t-t0k3n"}'}}
    ran = await machine.run("echo \"$TOKEN\" | tr -d ' ' > sa.json", **secret)
    assert (ran.storage_error, "sa.json" in ran.report.warnings[0]) == ("", True)


async def test_a_file_of_the_code_is_neither_left_out_nor_advised_to_be_deleted(machine):
    error = (await machine.run("echo $TOKEN > main.sh", **SECRET)).storage_error
    assert "main.sh cannot be" in error
    assert "fill in a copy" in error


@pytest.mark.parametrize(
    "setting",
    [
        '{"replication_key": "SystemModstamp"}',
        "unique_key: SystemModstamp",
        "SESSION_ZONE=Europe/Berlin",
    ],
)
async def test_a_harmless_setting_in_a_secret_may_be_in_the_data(machine, setting):
    line = "echo SystemModstamp,Europe/Berlin > a.csv"
    ran = await machine.run(line, **SECRET | {"secrets": {"default/t": setting}})
    assert (ran.storage_error, ran.report.warnings) == ("", ())


@pytest.mark.parametrize(
    ("secret", "written"),
    [
        ("#pa'ssw0rd", "password: '#pa''ssw0rd'"),
        ("pa%ssw0rd", "password = pa%%ssw0rd"),
        ("postgres://ann:pa%3Assw0rd@db/shop", "db:5432:shop:ann:pa\\:ssw0rd"),
        ('{"api_key": "passw0rd"}', '{"start": 7, "api_key": "passw0rd"}'),
        ("target: dev\n  password: passw0rd\n", "target: prod\n  password: passw0rd\n"),
        ("HOST=dev\nAPI_KEY='passw0rd'", "HOST=prod\nAPI_KEY='passw0rd'"),
        ("DB_PASSWORD=$passw0rd # since May", "user: ann\npassword: $passw0rd"),
        ("A=1\nDB_PASSWORD='correct horse'", "user: ann\npassword: correct horse"),
        ("AccountName=shop;AccountKey=/passw0rd==;Suffix=net", '{"key": "/passw0rd=="}'),
        ("A=1\nHOOK_URL=https://a.invalid/x7Kq9mPz2LwR8vNc", "POST /x7Kq9mPz2LwR8vNc"),
        ("eyJwcml2YXRlX2tleSI6ICJwYXNzdzByZCJ9", "used passw0rd"),
        ("passw0rd1234", '{"auth": "ZXRsOnBhc3N3MHJkMTIzNA=="}'),
    ],
)
async def test_a_part_of_a_secret_and_its_escaped_forms_are_found(machine, secret, written):
    machine.deploy({"written": written})
    ran = await machine.run("cp written settings", **SECRET | {"secrets": {"default/t": secret}})
    assert (ran.folder, "one of the run's secrets" in ran.storage_error) == (None, True)


@pytest.mark.parametrize(
    "name",
    [
        "seen.yml",
        "new.sqlite",
        "day.csv.gz",
        "state.yml",
        "model.pkl",
        "orders.json",
        "report.html",
        "history.yaml",
        "accounts.json",
        ".git/config",
        "token.json",
        "app.conf",
        "sent.log",
    ],
)
async def test_a_secret_in_any_other_file_fails_the_run(machine, name):
    await machine.output("echo 1 > seen.yml")
    ran = await machine.run(f"mkdir .git; echo 7 rows from $TOKEN >> {name}", **SECRET)
    assert ran.folder is None
    assert f"{name} cannot be: it contains one of the run's secrets" in ran.storage_error


@pytest.mark.parametrize(
    ("limit", "line"),
    [("WORKING_FOLDER_FILES", "seq 20 | xargs touch"), ("WORKING_FOLDER_SIZE", "seq 20 > 20")],
)
async def test_a_folder_beyond_a_limit_fails_and_stays(machine, set_limit, limit, line):
    set_limit(limit, 10)
    ran = await machine.run(f"mkdir data; cd data; {line}")
    assert "mostly with data" in ran.storage_error
    assert "fresh: true" in ran.storage_error
    kept = Path(re.search(r"the files are in (\S+)", ran.storage_error)[1])
    assert "20" in os.listdir(kept / "data")
    assert not [*machine.store.entries()]


async def test_no_file_is_written_through_a_stored_link(machine, tmp_path):
    (tmp_path / "outside").mkdir()
    link = await machine.run(f"ln -s {tmp_path}/outside data", ())
    file = await machine.run("mkdir data; touch data/a", ())
    ran = await machine.run("true", ((link.folder.layer, file.folder.layer),))
    assert (ran.began, os.listdir(tmp_path / "outside")) == (False, [])
