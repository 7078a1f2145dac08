"""Tests of the page that imports a crontab."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest
from streamlit.testing.v1 import AppTest

from tests.kit.page_node import (
    URL,
    PageNode,
    press,
    texts,
)

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[PageNode]:
    with PageNode().serve(tmp_path_factory.mktemp("node")) as node:
        yield node


def paste(node: PageNode, crontab: str) -> AppTest:
    app = node.pages.open("imports.import_crontab")
    return app.text_area(key="crontab_text").set_value(crontab).run()


def newest_job(node: PageNode) -> Any:
    return node.client.jobs.list(sort="-created_at").first()["jobs"][0]


def test_pasted_crontab_is_previewed_and_imported(node: PageNode) -> None:
    listings = len(node.requests("GET", "jobs"))
    app = paste(node, f"30 2 * * * curl -fsS {URL}\n0 3 * * * /srv/refused.sh\n")
    app.text_input(key="crontab_zone").set_value("Asia/Tokyo").run()
    assert len(node.requests("GET", "jobs")) == listings + 1
    assert app.dataframe[0].value["becomes"].tolist() == [["new job"], ["refused"]]
    assert "1 job created. Run one now" in press(app, "Create 1 job").success[0].value
    assert len(node.requests("GET", "jobs")) == listings + 2
    job = newest_job(node)
    assert (job["webhook"]["url"], job["timezone"]) == (URL, "Asia/Tokyo")


def test_commands_run_on_the_chosen_host(node: PageNode) -> None:
    app = paste(node, "0 3 * * * /srv/dump.sh\n")
    app.segmented_control(key="crontab_runner").set_value("host").run()
    assert app.dataframe[0].value["becomes"].tolist() == [["refused"]]
    app.text_input(key="crontab_host").set_value("db1").run()
    assert "chronos worker --labels host=db1" in texts(app)
    press(app, "Create 1 job")
    command = newest_job(node)["dispatch"]["command"]
    assert (command["run"], command["labels"]) == ("/srv/dump.sh", {"host": "db1"})


def test_commands_run_over_ssh(node: PageNode) -> None:
    app = paste(node, "0 4 * * * /srv/rotate.sh\n")
    app.segmented_control(key="crontab_runner").set_value("ssh").run()
    assert "no connection to an ssh:// server yet" in texts(app)
    for name, url in {"db1": "ssh://127.0.0.1:9", "mq": "nats://127.0.0.1:9"}.items():
        connection = {"name": name, "url": url, "username": "ann", "password": "hunter2-hunter2"}
        node.client.connections.create(connection)
    assert app.run().selectbox(key="crontab_connection").options == ["default/db1"]
    press(app, "Create 1 job")
    options = newest_job(node)["dispatch"]["ssh"]
    assert (options["connection"], options["run"]) == ("default/db1", "/srv/rotate.sh")


def test_encoding_can_be_selected(node: PageNode) -> None:
    app = node.pages.open("imports.import_crontab")
    data = "# für Köln\n0 1 * * * curl https://e.org/a -d Köln\n".encode("cp1252")
    app.file_uploader[0].set_value(("tab", data, "text/plain")).run()
    assert app.dataframe[0].value["becomes"].tolist() == [["refused"]]
    (encoding,) = [box for box in app.selectbox if box.label == "Encoding"]
    encoding.set_value("cp1252").run()
    assert app.dataframe[0].value["becomes"].tolist() == [["new job"]]
