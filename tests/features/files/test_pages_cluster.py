"""The console's views of results and code, for commands that ran on a real node."""

import base64
import json
import subprocess

import pytest

from pages.files import file_card, results
from tests.kit.charts import charts_of
from tests.kit.fixtures.pages import links, pages_of
from tests.kit.page_node import assert_rendered, press, unescaped_texts
from tests.kit.panels import panel_texts
from tests.kit.programs import require_program
from tests.kit.projects import Project, nodes_with_commands, package_index
from tests.kit.result_files import COPY, FIGURE, display, image, leave_files, notebook, parquet
from tests.kit.tables import table_of

pytestmark = [pytest.mark.cluster, pytest.mark.slow]


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with nodes_with_commands(tmp_path_factory.mktemp("node"), 1) as nodes:
        yield nodes.leader()


@pytest.fixture
def project(node, tmp_path):
    return Project(tmp_path / "project", node)


@pytest.fixture
def pages(node):
    with pages_of(node.url) as pages:
        yield pages


@pytest.fixture
def requests(pages):
    """The requests that the pages have sent."""
    sent = []
    pages.client.http.event_hooks["request"].append(sent.append)
    return sent


def results_of(pages, run):
    app = pages.open("executions.execution", id=run["id"], run_tab="Results")
    assert_rendered(app)
    return app


def tabs(app):
    return [tab.label for tab in app.tabs]


def html(app):
    return "".join(element.proto.body for element in app.get("html"))


def images(app):
    return [img.url for element in app.get("image") for img in element.proto.imgs]


def downloaded(requests):
    """Return the name and the range of each file that was read."""
    reads = (sent for sent in requests if sent.url.path.endswith("/files/download"))
    return {sent.url.params["name"]: sent.headers.get("range") for sent in reads}


def test_each_type_of_file_has_its_preview(project, pages):
    files = {f"chart.{form}": image(form) for form in ("png", "jpeg", "gif", "webp")} | {
        "figure.json": FIGURE.to_json(),
        "totals.json": '{"data": [1], "layout": {}}',
        "notes.md": "# Notes",
        "README": "plain text",
    }
    app = results_of(pages, leave_files(project, "types", files))
    kinds = [url.partition(";")[0] for url in images(app)]
    assert kinds == [f"data:image/{form}" for form in ("gif", "jpeg", "png", "webp")]
    (figure,) = charts_of(app)
    assert "Revenue by shop" in figure.spec
    assert all(text in unescaped_texts(app) for text in ("# Notes", "plain text", '"layout": {}'))
    assert len(app.get("download_button")) == len(files)


def test_markdown_shows_the_images_of_its_run(project, pages):
    text = "![Sales](../a%20b.png) ![Lost](none.png)"
    files = {"a b.png": image("png"), "notes/day.md": text}
    app = results_of(pages, leave_files(project, "illustrated", files))
    [url] = images(app)
    assert f"![Sales]({url}) ![Lost](none.png)" in [each.value for each in app.markdown]


def test_a_table_has_types_a_row_count_and_a_query(project, pages, requests):
    files = {"it's.parquet": parquet(hour=range(1200)), "shops.tsv": "shop\tamount\n<b>\t1.5\n"}
    app = results_of(pages, leave_files(project, "tables", files))
    assert "first 50 of 1,200 rows" in unescaped_texts(app)
    assert all(text in html(app) for text in ("hour <small>bigint", "&lt;b&gt;", ">1.5<"))
    query = "SELECT * FROM run_file('tables', 'it''s.parquet')"
    assert links(app, "Query all days")[0] == {"sql": query}
    assert not downloaded(requests)


def test_the_query_names_a_namespace_other_than_the_default():
    file = file_card.ResultFile("exe_1", "shop", "sales", {"name": "a.csv"})
    assert file.sql == "SELECT * FROM run_file('shop/sales', 'a.csv')"


def test_a_notebook_shows_its_outputs_and_its_error(project, pages):
    error = {"ename": "KeyError", "evalue": "'amount'", "traceback": ["\x1b[31mline 9\x1b[0m"]}
    content = notebook(
        *({"output_type": "stream", "text": [text]} for text in ("one\n", "two\n")),
        display("image/png", base64.b64encode(image("PNG")).decode()),
        display("image/png", "damaged"),
        display("application/vnd.plotly.v1+json", json.loads(FIGURE.to_json())),
        {"output_type": "error", **error},
    )
    app = results_of(pages, leave_files(project, "notebook", {"report.ipynb": content}))
    assert [code.value for code in app.code] == ["show()", "one\ntwo", "line 9"]
    for text in ("# Daily report", "A cell failed: KeyError: 'amount'", "This output is damaged"):
        assert text in unescaped_texts(app)
    assert len(images(app)) == len(charts_of(app)) == 1


def test_a_bad_file_affects_only_its_own_card(project, pages, monkeypatch):
    files = dict.fromkeys(("a.png", "b.parquet", "c.ipynb"), "something else") | {
        "d.json": "[" * 100_000,
        "e.json": '{"data": [], "layout": {}, "frames": [{"data": [{"type": []}]}]}',
        "empty.csv": "",
        "good.png": image("PNG"),
        "model.pickle": b"\x80\x04\0\0",
    }
    command = f'{COPY}; ln -s good.png "$CHRONOS_FILES/link.png"'
    monkeypatch.setattr(results, "FILES_PER_PAGE", 20)
    app = results_of(pages, leave_files(project, "bad", files, command, succeeds=False))
    shown = unescaped_texts(app)
    assert shown.count("This file cannot be shown") == 5
    assert all(text in shown for text in ("is empty", "no preview", "was withheld, because"))
    assert len(images(app)) == 1
    assert len(app.get("download_button")) == len(files)


def test_a_deleted_file_says_why(project, pages, tmp_path_factory):
    run = leave_files(project, "deleted", {"gone.bin": "to be deleted"})
    (file,) = pages.client.executions.list_run_files(run["id"])["files"]
    next(tmp_path_factory.getbasetemp().glob(f"node*/**/{file['digest']}")).unlink()
    app = results_of(pages, run)
    assert "was lost or redacted" in unescaped_texts(app)
    assert not app.get("download_button")


def test_a_large_file_is_loaded_only_on_request(project, pages, requests):
    command = (
        f'{COPY}; cd "$CHRONOS_FILES"; truncate -s 7M large.png; truncate -s 51M huge.html; '
        "seq 500000 > long.txt"
    )
    app = results_of(pages, leave_files(project, "large", {"large.png": image("PNG")}, command))
    start = f"bytes=0-{file_card.START_BYTES - 1}"
    assert downloaded(requests) == {
        "large.png": "bytes=0-0",
        "huge.html": "bytes=0-0",
        "long.txt": start,
    }
    assert "only the beginning" in unescaped_texts(app)
    assert not images(app)
    assert images(press(app, "Show file"))


def test_only_one_page_of_many_files_is_read(project, pages, requests):
    command = 'for n in $(seq 1000); do echo "text $n" > "$CHRONOS_FILES/part-$n.txt"; done'
    app = results_of(pages, leave_files(project, "many", {"unused": ""}, command))
    assert "1,000 files" in unescaped_texts(app)
    assert len(downloaded(requests)) == 8
    app.text_input(key="run_results_search").set_value("PART-777").run()
    assert [code.value for code in app.code] == ["text 777"]


def test_a_job_without_files_or_code_shows_neither(project, pages, requests, node):
    command = {"name": "quiet", "schedule": "@yearly", "command": "true"}
    project.apply(command, {"name": "call", "schedule": "@yearly", "url": f"{node.url}/health"})
    for name, expected in (("quiet", 1), ("call", 0)):
        run = project.succeed(name)
        requests.clear()
        app = pages.open("jobs.job", id=run["job_id"])
        assert "Results" not in unescaped_texts(app)
        assert "Code" not in tabs(app)
        assert sum(sent.url.path.endswith(("/results", "/files")) for sent in requests) == expected
        assert tabs(pages.open("executions.execution", id=run["id"])) == [
            "Log",
            "Details",
            "Changes",
        ]


def test_the_overview_starts_at_the_latest_success_and_steps_through_days(project, pages):
    run = (
        'echo "made for $CHRONOS_DATE" > "$CHRONOS_FILES/day.txt"; [ $CHRONOS_DATE != 2025-03-03 ]'
    )
    steps = {"write": run, "other": 'echo other > "$CHRONOS_FILES/other.txt"'}
    nodes = {name: {"type": "script", "config": {"run": run}} for name, run in steps.items()}
    timing = {"schedule": "0 2 * * *", "covers": "day"}
    project.write({"unused": ""})
    project.apply({"kind": "workflow", "name": "days", "code": ".", "nodes": nodes, **timing})
    for day in ("01", "02", "03"):
        project.try_ctl("job", "run", "days", "--date", f"2025-03-{day}", "--wait", "2m")
    app = pages.open("jobs.job", id="default/days", step="write")
    assert_rendered(app)
    (dates,) = (box for box in app.selectbox if box.label == "Date of the results")
    assert dates.options[-3:] == ["Mon 3 Mar 2025 · failed", "Sun 2 Mar 2025", "Sat 1 Mar 2025"]
    assert "made for 2025-03-02" in unescaped_texts(app)
    assert "other.txt" not in unescaped_texts(app)
    assert "made for 2025-03-01" in unescaped_texts(press(app, "Earlier results"))
    assert "made for 2025-03-02" in unescaped_texts(press(app, "Later results"))


@pytest.mark.external
def test_code_is_shown_compared_and_marked(project, pages, tmp_path, monkeypatch):
    def git(*arguments):
        command = [require_program("git"), "-c", "user.name=A", "-c", "user.email=a@example.com"]
        return subprocess.check_output([*command, *arguments], cwd=project.folder, text=True)

    nodes = {"main": {"type": "script", "config": {"run": "sh main.sh"}}}
    with package_index(tmp_path / "index", monkeypatch) as index:
        for version in ("1.0", "2.0"):
            index.publish("tiny", version)
        project.write({"a.bin": b"\0", "main.sh": "echo one", "requirements.txt": "tiny==1.0"})
        git("init", "-q")
        git("add", ".")
        git("commit", "-qm", "Start")
        project.apply({"kind": "workflow", "name": "coded", "code": ".", "nodes": nodes})
        first = project.succeed("coded")
        project.write({"main.sh": "echo two", "requirements.txt": "tiny==2.0"})
        project.apply()
        second = project.succeed("coded")
    job, commit = first["job_id"], git("rev-parse", "HEAD")[:10]

    app = pages.open("jobs.job", id=job, job_tab="Code")
    assert_rendered(app)
    assert [code.value for code in app.code] == ["echo two"]
    assert f"commit {commit} with uncommitted changes" in unescaped_texts(app)
    assert [table_of(app, "locked_packages")[name] for name in ("Package", "Version")] == [
        ["tiny"],
        ["2.0"],
    ]
    assert "a binary file" in unescaped_texts(app.selectbox(key="code_file").select("a.bin").run())

    app = pages.open("jobs.job", id=job, job_tab="Versions")
    assert_rendered(app)
    assert "-echo one\n+echo two" in unescaped_texts(app)
    assert table_of(app, "changed_packages").data["rows"][0]["cells"] == ["tiny", "1.0", "2.0"]
    assert not app.button(key="job_rollback").disabled

    assert {*panel_texts(pages.open("jobs.job", id=job), "event")} == {
        f"code {second['code']['digest'][:4]}"
    }

    app = pages.open("executions.execution", id=first["id"], run_tab="Details")
    ((label, (params,)),) = (
        link for link in app.session_state["links"].items() if link[0].startswith("Code")
    )
    assert label.startswith(f"Code {first['code']['digest'][:4]}, commit {commit}")
    assert [code.value for code in pages.open("jobs.job", **params).code] == ["echo one"]


def test_saving_the_form_keeps_a_jobs_code(project, pages):
    run = leave_files(project, "edited", {"a.txt": "a"})
    project.ctl("job", "set", "edited", "fresh=true")
    app = pages.open("jobs.editor", id=run["job_id"])
    assert not app.warning
    (schedule,) = (field for field in app.text_input if field.label == "Schedule")
    press(schedule.set_value("@monthly").run(), "Save")
    saved = pages.client.jobs.read(run["job_id"])
    assert (saved["schedule"], saved["code"], saved["fresh"]) == ("@monthly", run["code"], True)
