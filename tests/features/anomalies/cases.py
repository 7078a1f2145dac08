"""Valid requests for this feature's routes. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import Case

CASES = {
    "job_anomalies": Case("jobs/$job/anomalies"),
    "read_finding": Case("findings/$finding"),
    "list_anomaly_runs": Case("findings/$finding/runs"),
    "judge_finding": Case("findings/$new_finding/acknowledge"),
    "give_feedback": Case("findings/$new_finding/feedback", {"feedback": "expected"}),
}

WITHOUT_INPUT = ("anomaly_analysis", "anomaly_precision", "list_findings")
