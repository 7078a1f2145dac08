"""Tests for the page that previews and imports jobs from other schedulers."""

from __future__ import annotations

from streamlit.testing.v1 import AppTest

from app.features.imports.calls import import_jobs
from tests.features.imports.test_import_history_pages import page_text, press, upload
from tests.kit.fixtures.pages import Pages

PAGE = "imports.import_jobs"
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
    at.segmented_control(key="import_runner").set_value("host").run()
    return at.text_input(key="import_host").set_value("db1").run()


def test_the_export_command_is_shown_and_an_unreadable_file_is_refused(module_pages: Pages) -> None:
    at = module_pages.open(PAGE, import_system="Kubernetes")
    assert "kubectl get cronjobs" in at.code[0].value
    assert not at.error
    upload(at, "a: [", "a.yaml")
    assert "a.yaml" in at.error[0].value.replace("\\", "")
    assert not at.dataframe


def test_items_are_previewed_before_jobs_are_created(module_pages: Pages) -> None:
    client = module_pages.client
    at = upload(module_pages.open(PAGE, import_system="systemd"), BACKUP + AT_BOOT, "units.txt")
    assert "before you import" in page_text(at)
    choose_host(at)
    assert at.dataframe[0].value["is"].tolist() == [["the same"], ["not carried over"]]
    assert not [*client.jobs.list(namespace="default")]
    press(at, "Create 1 job")
    assert "db1" in str(client.jobs.read("default/backup")["dispatch"])
    assert module_pages.went == [("jobs", {"jobs_tag": "source:systemd"})]


def test_a_conflict_shows_both_values(module_pages: Pages) -> None:
    client = module_pages.client
    import_jobs(client, "systemd", BACKUP.encode(), {"namespace": "edited", "host": "db1"})
    client.jobs.patch("edited/backup", {"schedule": "0 3 * * *"})
    at = module_pages.open(PAGE, import_system="systemd")
    at.text_input(key="import_jobs_namespace").set_value("edited")
    upload(choose_host(at), UNITS.format(time="04:00", description="Full backup"), "units.txt")
    rows = at.dataframe[1].value
    assert rows["taken from"].tolist() == ["there", "here"]
    assert rows.loc[1, ["field", "here", "there"]].tolist() == [
        "schedule",
        "0 3 * * *",
        "0 4 * * *",
    ]
    assert "1 conflict: the values changed in Chronos are kept" in page_text(at)
    press(at.toggle(key="import_overwrite").set_value(True).run(), "Update 1 job")
    assert client.jobs.read("edited/backup")["schedule"] == "0 4 * * *"
