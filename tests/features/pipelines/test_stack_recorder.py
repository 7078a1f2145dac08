"""What a failed Python process records, and that it does no harm."""

import json
import runpy
import time

import pytest

from app.sdk.chronos_client import stack_recorder
from engine.dispatch.commands.result_files import store_files

REVENUE = """
import pandas as pd
def by_hour(orders, day):
    paid = orders[orders.status == "paid"]
    return paid.groupby("hour")["amount"].sum()
by_hour(pd.DataFrame({"hour": range(9), "status": "paid", "api_key": "k"}), {"n": [1] * 99})
"""


@pytest.fixture
def fail(tmp_path, monkeypatch):
    def fail(source):
        (script := tmp_path / "main.py").write_text(source)
        with pytest.raises(Exception) as raised:  # noqa: PT011  # the scripts raise several types
            runpy.run_path(str(script))
        stack_recorder.record(raised.value)
        path = tmp_path / "files" / stack_recorder.FILE
        return json.loads(path.read_text())["exceptions"] if path.exists() else None

    (tmp_path / "files").mkdir()
    monkeypatch.setenv("CHRONOS_CODE", str(tmp_path))
    monkeypatch.setenv("CHRONOS_FILES", str(tmp_path / "files"))
    return fail


def summaries(exception):
    return {each["name"]: each["summary"] for each in exception["frames"][-1]["variables"]}


def test_only_the_user_s_frames_are_recorded_with_source_and_tables(fail):
    [exception] = fail(REVENUE)
    outer, inner = exception["frames"]
    assert (exception["type"], outer["variables"]) == ("KeyError", [])
    assert (inner["file"], inner["function"], {*inner["calls"]}) == (
        "main.py",
        "by_hour",
        {"pandas"},
    )
    assert "groupby" in inner["source"][inner["line"] - inner["first_line"]]
    table = inner["variables"][-1]["table"]
    assert (table["row_count"], table["rows"][4:]) == (9, [["4", "paid", "***"]])
    assert table["columns"][0] == {"name": "hour", "type": "int64"}
    assert summaries(exception)["day"] == "{'n': [" + "1, " * 10 + "... 99 in all]}"


def test_a_row_has_its_labels_and_compiled_frames_are_a_library_s(fail, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    source = "import pandas as pd\nrow = pd.Series({'day': 'x', 'password': 'a1b2c3'})\n"
    [frame] = fail(source + "pd.to_datetime(row, format='%Y')")[0]["frames"]
    assert frame["variables"][0]["table"]["rows"] == [["day", "x"], ["password", "***"]]


def test_the_cause_of_an_exception_is_recorded_too(fail):
    exceptions = fail("try:\n  1 / 0\nexcept Exception as e:\n  raise ValueError('no') from e")
    assert [each["type"] for each in exceptions] == ["ValueError", "ZeroDivisionError"]


def test_no_code_of_an_unknown_object_runs(fail, tmp_path):
    source = f"""
class Lazy:
    def __getattribute__(self, name): open({str(tmp_path / "ran")!r}, "w")
    def __repr__(self): return self.text
lazy, many, rows = Lazy(), [Lazy()], iter([1])
assert False
"""
    [exception] = fail(source)
    assert summaries(exception) == {"lazy": "<Lazy>", "many": "[<Lazy>]", "rows": "<list_iterator>"}
    assert not (tmp_path / "ran").exists()


def test_a_slow_value_is_given_up(fail, monkeypatch):
    monkeypatch.setattr(stack_recorder, "SECONDS_MAX", 0.5)
    monkeypatch.setattr(stack_recorder, "_table", lambda value: value == 2 and time.sleep(600))
    assert summaries(fail("a, b = 1, 2\nassert False")[0]) == {"a": "1"}


def test_secrets_are_redacted_and_never_cut(fail, tmp_path):
    secret = 'hunter2-"long"\\word'
    fail(f"s = {secret!r}; url = 'x' * 495 + s; password = 'other'\nraise ValueError(s)")
    saved = []
    [file], _ = store_files(
        tmp_path / "files", [secret], lambda parts: saved.extend(parts) or "hash"
    )
    [exception] = json.loads(saved[0])["exceptions"]
    assert (file.problem, exception["message"]) == ("", "***")
    assert summaries(exception) == {"s": "'***'", "url": "(514 characters)", "password": "***"}


def test_a_password_in_a_connection_string_or_header_is_not_recorded(fail):
    source = "url = 'pg://u:p@db'; dsn = 'user=u password=p'; h = {'Authorization': 'a', 'n': 1}"
    [exception] = fail(f"{source}\nraise ValueError")
    assert summaries(exception) == {
        "url": "***",
        "dsn": "***",
        "h": "{'Authorization': ***, 'n': 1}",
    }


def test_a_job_can_turn_values_or_everything_off(fail, monkeypatch):
    monkeypatch.setenv("CHRONOS_STACK", "off")
    assert fail("a = 1\nassert False") is None
    monkeypatch.setenv("CHRONOS_STACK", "lines")
    assert summaries(fail("a = 1\nassert False")[0]) == {}
