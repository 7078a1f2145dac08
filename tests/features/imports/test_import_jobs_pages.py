"""Tests for the page that previews and imports jobs from other schedulers."""

from __future__ import annotations

import pytest
from streamlit.testing.v1 import AppTest

from app.features.imports.calls import import_jobs
from tests.contract.importers import eventbridge
from tests.kit.features.history_import import page_text, press, upload
from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import field
from tests.kit.tables import table_of, tables_of

PAGE = "imports.import_wizard"
UNITS = """
# /etc/systemd/system/backup.timer
[Timer]
OnCalendar=*-*-* {time}

# /etc/systemd/system/backup.service
[Unit]
Description={description}
[Service]
Type=oneshot
ExecStart=/srv/backup.sh
"""
BACKUP = UNITS.format(time="02:00", description="Backup")
AT_BOOT = "\n# /etc/systemd/system/boot.timer\n[Timer]\nOnBootSec=10min\n"


def choose_host(at: AppTest) -> AppTest:
    at.segmented_control(key="import_runner").set_value("Worker").run()
    return at.text_input(key="import_host").set_value("db1").run()


def test_the_export_command_is_shown_and_an_unreadable_file_is_refused(module_pages: Pages) -> None:
    at = module_pages.open(PAGE, source="kubernetes")
    assert "kubectl get cronjobs" in at.code[0].value
    assert not at.error
    upload(at, "a: [", "a.yaml")
    assert "a.yaml" in at.error[0].value.replace("\\", "")
    assert not tables_of(at)


@pytest.mark.main_path
def test_items_are_previewed_before_jobs_are_created(module_pages: Pages) -> None:
    client = module_pages.client
    at = upload(module_pages.open(PAGE, source="systemd"), BACKUP + AT_BOOT, "units.txt")
    assert "does not allow commands" in at.warning[0].value
    choose_host(at)
    assert table_of(at, "import_items")["Result"] == ["new job", "cannot be imported"]
    assert not [*client.jobs.list(namespace="default")]
    press(at, "Import 1 job")
    assert "db1" in str(client.jobs.read("default/backup")["dispatch"])
    press(at, "All imported jobs")
    assert module_pages.went == [("jobs", {"jobs_tag": "source:systemd"})]


@pytest.mark.slow
def test_a_conflict_shows_both_values(module_pages: Pages) -> None:
    client = module_pages.client
    import_jobs(client, "systemd", BACKUP.encode(), {"namespace": "edited", "host": "db1"})
    client.jobs.patch("edited/backup", {"schedule": "0 3 * * *"})
    at = module_pages.open(PAGE, source="systemd")
    field(at, "Namespace").set_value("edited")
    upload(choose_host(at), UNITS.format(time="04:00", description="Full backup"), "units.txt")
    rows = table_of(at, "import_fields")
    assert rows["Taken from"] == ["the file", "Chronos"]
    assert [rows[title][1] for title in ("Field", "In Chronos", "In the file")] == [
        "schedule",
        "0 3 * * *",
        "0 4 * * *",
    ]
    assert "1 conflict: the values changed in Chronos are kept" in page_text(at)
    at.toggle(key="import_overwrite").set_value(True).run()
    client.jobs.patch("edited/backup", {"schedule": "0 5 * * *"})
    press(at, "Update 1 job")
    assert client.jobs.read("edited/backup")["schedule"] == "0 5 * * *"
    press(at, "Update 1 job")
    assert client.jobs.read("edited/backup")["schedule"] == "0 4 * * *"


@pytest.mark.slow
def test_a_connection_that_the_file_names_is_prefilled(module_pages: Pages) -> None:
    at = upload(module_pages.open(PAGE), eventbridge.many(1), "schedules.json")
    assert at.pills(key="import_source").value == "eventbridge"
    assert [button.disabled for button in at.button if button.label == "Import 1 job"] == [True]
    press(at, "Add connection")
    assert field(at, "URL ∗").value == "https://lambda.eu-west-1.amazonaws.com"
    assert "needs username" in page_text(press(at, "Save and import"))
    field(at, "Username").set_value("AKIAIOSFODNN7EXAMPLE").run()
    field(at, "Password").set_value("secret").run()
    assert "1 job imported" in press(at, "Save and import").success[0].value
