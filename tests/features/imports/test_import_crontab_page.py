"""Tests of importing a crontab with the wizard."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest
from streamlit.testing.v1 import AppTest

from tests.kit.page_node import (
    URL,
    PageNode,
    field,
    press,
    texts,
)
from tests.kit.tables import table_of

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[PageNode]:
    with PageNode().serve(tmp_path_factory.mktemp("node")) as node:
        yield node


def paste(node: PageNode, crontab: str) -> AppTest:
    app = node.pages.open("imports.import_wizard")
    return app.text_area(key="import_text").set_value(crontab).run()


def newest_job(node: PageNode) -> Any:
    return node.client.jobs.list(sort="-created_at").first()["jobs"][0]


def results(app: AppTest) -> list[str]:
    return table_of(app, "import_items")["Result"]


def run_on(app: AppTest, runner: str) -> AppTest:
    return app.segmented_control(key="import_runner").set_value(runner).run()


def is_disabled(app: AppTest, label: str) -> bool:
    return next(button.disabled for button in app.button if button.label == label)


def test_pasted_crontab_is_previewed_and_imported(node: PageNode) -> None:
    app = run_on(paste(node, f"30 2 * * * curl -fsS {URL}\n0 3 * * * /srv/refused.sh\n"), "URL")
    field(app, "Time zone").set_value("Asia/Tokyo").run()
    assert results(app) == ["new job, differs", "cannot be imported"]
    assert "1 job imported. New jobs are disabled" in press(app, "Import 1 job").success[0].value
    job = newest_job(node)
    assert (job["webhook"]["url"], job["timezone"]) == (URL, "Asia/Tokyo")


def test_the_preview_warns_that_the_node_runs_no_commands(node: PageNode) -> None:
    app = paste(node, "0 3 * * * /srv/here.sh\n")
    assert "does not allow commands" in app.warning[0].value
    assert "COMMANDS__MODES=host" in texts(app)
    assert not is_disabled(app, "Import 1 job")


def test_commands_run_on_the_chosen_host(node: PageNode) -> None:
    app = run_on(paste(node, "0 3 * * * /srv/dump.sh\n"), "Worker")
    assert is_disabled(app, "Import 1 job")
    app.text_input(key="import_host").set_value("db1").run()
    assert "chronos worker --labels host=db1" in texts(app)
    press(app, "Import 1 job")
    command = newest_job(node)["dispatch"]["command"]
    assert (command["run"], command["labels"]) == ("/srv/dump.sh", {"host": "db1"})


def test_a_missing_ssh_connection_is_added_in_place(node: PageNode) -> None:
    app = run_on(paste(node, "0 4 * * * /srv/rotate.sh\n"), "SSH")
    assert is_disabled(app, "Import 1 job")
    press(app, "Add connection")
    for label, text in {"URL ∗": "ssh://db1.test", "Username": "ann", "Password": "pw"}.items():
        field(app, label).set_value(text).run()
    press(press(app, "Save"), "Import 1 job")
    options = newest_job(node)["dispatch"]["ssh"]
    assert (options["connection"], options["run"]) == ("default/ssh", "/srv/rotate.sh")


def test_a_secret_is_stored_with_the_jobs(node: PageNode) -> None:
    app = paste(node, "PGPASSWORD=hunter2\n0 4 * * * /srv/vacuum.sh\n")
    assert results(app)[:2] == ["setting", "new job"]
    press(app, "Import 1 job")
    assert node.client.secrets.read("default/pgpassword")
    assert newest_job(node)["dispatch"]["command"]["env"] == {"PGPASSWORD": "${secret:pgpassword}"}


def test_an_ambiguous_file_needs_its_kind_and_then_shows_its_user(node: PageNode) -> None:
    app = run_on(paste(node, "0 4 * * * munin cd /usr; run\n"), "Worker")
    app.text_input(key="import_host").set_value("mon1").run()
    assert "may or may not have a user" in app.error[0].value
    app.segmented_control(key="import_kind").set_value("system").run()
    assert table_of(app, "import_items")["Runs"] == ["as munin on the worker host=mon1"]


def test_an_edited_file_updates_its_job(node: PageNode) -> None:
    for hour, label in ((6, "Import 1 job"), (7, "Update 1 job")):
        app = node.pages.open("imports.import_wizard")
        data = f"0 {hour} * * 1-5 /srv/digest.sh\n".encode()
        press(app.file_uploader[0].set_value(("digest.tab", data, "text/plain")).run(), label)
    assert (newest_job(node)["name"], newest_job(node)["schedule"]) == (
        "digest.sh-1",
        "0 7 * * 1-5",
    )


def test_the_link_to_import_history_opens_the_wizard(node: PageNode) -> None:
    node.pages.open("imports.import_history", import_job="etl")
    assert node.pages.went[-1] == ("import_wizard", {"source": "history", "import_job": "etl"})


def test_encoding_can_be_selected(node: PageNode) -> None:
    app = node.pages.open("imports.import_wizard")
    data = "# für Köln\n0 1 * * * curl https://e.org/a -d Köln\n".encode("cp1252")
    app.file_uploader[0].set_value(("tab", data, "text/plain")).run()
    assert results(app) == ["cannot be imported"]
    (encoding,) = [box for box in app.selectbox if box.label == "Encoding"]
    encoding.set_value("cp1252").run()
    assert results(app) == ["new job"]
