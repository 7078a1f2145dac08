"""Reports that show a job's latest file, in each format and in an email."""

import io
import json
import zipfile
from base64 import b64decode, b64encode

import openpyxl
import pyarrow.parquet as pq
import pypdf
import pytest
from PIL import Image

from app.features.reports.downloads import generate_report
from engine.core import limits
from tests.kit.fixtures.pages import pages_of
from tests.kit.mailbox import mailbox
from tests.kit.page_node import assert_rendered
from tests.kit.projects import Project, nodes_with_commands

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

Image.new("RGB", (40, 30), "teal").save(_buffer := io.BytesIO(), "PNG")
PNG = _buffer.getvalue()
FILES = {
    "chart.png": PNG,
    "orders.csv": "day,amount\n" + "".join(f"2027-01-01,{n}\n" for n in range(700, 750)),
    "notes.md": "# Revenue\n\n**rose** <script>alert(1)</script> ![a](http://127.0.0.1:9/a.png)",
    "log.txt": "<b>plain</b> words",
    "long.txt": "line\n" * limits.REPORT_FILE_TEXT.maximum,
    "model.pkl": b"\x80\x04\0\0",
    "broken.png": PNG[:45],
    "broken.parquet": "not a table",
    "drawing.svg": '<svg xmlns="http://www.w3.org/2000/svg"/>',
}
NAMES = [*FILES, "none.png", "large.png"]
UNREADABLE = ("none.png", "broken.parquet", "a.png")
COPY = (
    'test "$FAIL" != 1 && cp * "$CHRONOS_FILES" && '
    f"head -c {limits.REPORT_IMAGES.maximum} /dev/zero | "
    'cat chart.png - > "$CHRONOS_FILES/large.png"'
)
JOB = {"name": "sales", "schedule": "@yearly", "covers": "previous-day", "code": "."}


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    """A job whose latest success is for 2 January, although other days ran after that."""
    with nodes_with_commands(tmp_path_factory.mktemp("node"), 1) as nodes:
        project = Project(tmp_path_factory.mktemp("project"), nodes.leader())
        job = JOB | {"schedule": "0 0 * * *", "enabled": False, "retry_policy": {"max_attempts": 1}}
        for day, text, fails in (("02", FILES["log.txt"], 0), ("01", "older", 0), ("03", "", 1)):
            project.write(FILES | {"log.txt": text})
            project.apply(job | {"command": f"FAIL={fails}; {COPY}"})
            result = project.try_ctl(
                "job", "run", "sales", "--date", f"2026-01-{day}", "--wait", "1m"
            )
            assert bool(result.exit_code) == bool(fails), result.output
        parts = [{"file": {"job": "sales", "name": name}} for name in NAMES]
        parts.append({"file": {"job": "gone", "name": "a.png"}, "width": 6})
        project.apply({"kind": "report", "name": "board", "queries": parts})
        readable = [part for part in parts if part["file"]["name"] not in UNREADABLE]
        project.apply({"kind": "report", "name": "whole", "queries": readable})
        yield project


@pytest.fixture(scope="module")
def pages(project):
    with pages_of(project.node.url) as pages:
        yield pages


def generate(pages, form):
    return generate_report(pages.client, "default/board", {}, form)


def test_each_block_has_its_file_or_says_why_not(pages):
    *sections, gone = json.loads(generate(pages, "json"))["data"]["sections"]
    blocks = dict(zip(NAMES, sections, strict=True))
    assert all("2026-01-02" in block["prose"][0] for block in sections)
    assert b64decode(blocks["chart.png"]["file"]["image"]) == PNG
    assert blocks["log.txt"]["code"] == FILES["log.txt"]
    rows = blocks["orders.csv"]["tables"][0]["rows"]
    assert (len(rows), rows[0]) == (20, ["2027-01-01", 700])
    for name, reason in {
        "model.pkl": "cannot be shown",
        "broken.parquet": "cannot be shown, because",
        "long.txt": f"first {limits.REPORT_FILE_TEXT.amount}",
        "none.png": "has no file none.png",
        "large.png": limits.REPORT_IMAGES.amount,
    }.items():
        assert reason in " ".join(blocks[name]["prose"])
    assert "There is no job default/gone" in gone["prose"][0]


def test_html_shows_the_files_without_running_or_loading_anything(pages):
    page = generate(pages, "html").decode()
    assert f'src="data:image/png;base64,{b64encode(PNG).decode()}"' in page
    assert all(text in page for text in ("<strong>rose</strong>", "&lt;b&gt;plain", ">719<"))
    assert not any(text in page for text in ("<script", "<svg", 'src="http'))


def test_pdf_and_excel_show_the_files_that_they_can_draw(pages):
    sheets = pypdf.PdfReader(io.BytesIO(generate(pages, "pdf"))).pages
    assert [image.image.size for sheet in sheets for image in sheet.images] == [(40, 30)]
    text = " ".join(sheet.extract_text() for sheet in sheets)
    assert all(part in text for part in ("2026-01-02", "719", "rose", "cannot be shown in a PDF"))

    workbook = generate(pages, "xlsx")
    assert zipfile.ZipFile(io.BytesIO(workbook)).read("xl/media/image1.png") == PNG
    book = openpyxl.load_workbook(io.BytesIO(workbook))
    cells = {cell for sheet in book for row in sheet.values for cell in row}
    assert {719, FILES["log.txt"], "none.png"} <= cells


def test_zip_files_have_the_rows_the_texts_and_the_images(pages):
    archive = zipfile.ZipFile(io.BytesIO(generate(pages, "csv")))
    assert archive.read("orders.csv").splitlines()[1] == b"2027-01-01,700"
    assert archive.read("chart.png") == PNG
    assert b"has no file none.png" in archive.read("none.file.csv")
    archive = zipfile.ZipFile(io.BytesIO(generate(pages, "parquet")))
    (row,) = pq.read_table(io.BytesIO(archive.read("log.file.parquet"))).to_pylist()
    assert (row["date"], row["text"]) == ("2026-01-02", FILES["log.txt"])


def test_the_console_shows_the_files(pages):
    page = pages.open("reports.reports", report="default/board")
    assert_rendered(page)
    assert page.code[0].value == FILES["log.txt"]
    assert any(text.value.startswith("# Revenue") for text in page.markdown)
    assert len(page.get("image") or page.get("imgs")) == 3


def send(project, name, kind="default/whole", **report):
    """Run a report job, and return its run and its emails."""
    with mailbox() as server:
        address = f"smtp://127.0.0.1:{server.port}?to=ann@example.com"
        order = {"kind": kind, "channel": "boss", "format": "html"} | report
        job = {"name": name, "schedule": "@yearly", "dispatch": {"type": "report", "report": order}}
        channel = {"kind": "channel", "name": "boss", "address": address, "reports_only": True}
        project.apply(channel, job | {"retry_policy": {"max_attempts": 1}})
        return project.run(name), server.mails


def test_an_email_has_the_files_that_the_report_does_not_show(project):
    _, [(_, mail)] = send(project, "all")
    text, _, attached = mail.get_payload()
    assert attached.get_filename() == "model.pkl"
    assert attached.get_payload(decode=True) == FILES["model.pkl"]
    assert b"Not attached: large.png, because it would exceed" in text.get_payload(decode=True)


def test_a_report_that_would_leave_out_a_file_fails_and_is_not_sent(project):
    run, mails = send(project, "incomplete", "default/board")
    assert (run["status"], mails) == ("failed", [])
    for cause in ("broken.parquet of", "2026-01-02, has no file none.png", "no job default/gone"):
        assert cause in run["error"]


def test_a_report_shows_no_file_from_outside_its_scope(project):
    run, mails = send(project, "limited", namespace="shop")
    assert ("There is no job default/sales" in run["error"], mails) == (True, [])
