"""Importing a folder of systemd units."""


def test_an_unreadable_service_is_named_and_the_timers_are_imported(run, tmp_path):
    (folder := tmp_path / "units").mkdir()
    (folder / "backup.timer").write_text("[Timer]\nOnCalendar=daily\n")
    (folder / "vpn.service").write_bytes(b"\0GITCRYPT\0" + bytes(range(128, 256)))
    assert "vpn.service" in run("import", "systemd", str(folder), "--host", "db1").output
    assert "backup" in run("job", "list").stdout
