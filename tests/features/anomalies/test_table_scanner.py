"""One job's unreadable table profile does not hide the anomalies of other jobs."""

import msgspec

from app.features.anomalies import table_scanner
from engine.model.runs.tables import TableColumn, TableProfile


def stored(number, *names):
    columns = tuple(TableColumn(name=name, type="BIGINT") for name in names)
    profile = msgspec.json.encode(TableProfile(rows=1, columns=columns))
    return f"exe_{number}", number, number, "orders.csv", profile, None


def test_an_unreadable_profile_affects_only_its_job(tmp_path, monkeypatch):
    tables = {
        "job_a": [("exe_0", 0, 0, "orders.csv", "[redacted]", None)],
        "job_b": [stored(1, "id", "amount"), stored(2, "id")],
    }
    monkeypatch.setattr(table_scanner, "export_progress", lambda _: (1, 0))
    monkeypatch.setattr(table_scanner, "live_paths", lambda *_: [tmp_path])
    scanner = table_scanner.TableScanner(tmp_path)
    monkeypatch.setattr(scanner, "findings", list)
    monkeypatch.setattr(scanner, "_fetch", lambda *_, **__: [(job,) for job in tables])
    monkeypatch.setattr(scanner, "_stored_tables", lambda _: tables)
    [anomaly] = scanner.scan(now_us=3, goals={})
    assert (anomaly.job_id, anomaly.evidence) == ("job_b", "orders.csv has lost the column amount")
