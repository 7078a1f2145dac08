"""Valid requests for this feature's routes. See `tests/kit/routes/cases.py`."""

import hashlib

from tests.kit.routes.requests import Case

DIGEST = hashlib.sha256(b"a").hexdigest()
ATTEMPT = "workers/$worker/attempts/$run/1"
CONTENT = f"{ATTEMPT}/content/{DIGEST}"

CASES = {
    "list_run_files": Case("executions/$run/files"),
    "download_run_file": Case("executions/$run/files/download?name=a", status=404),
    "preview_run_table": Case("executions/$run/files/table?name=a", status=404),
    "read_run_stack": Case("executions/$run/files/stack"),
    "list_upstream_files": Case("executions/$run/files/upstream"),
    "list_job_results": Case("jobs/$job/results"),
    "upload_code": Case(f"code/default/{DIGEST}?size=1", b"a"),
    "read_code": Case("jobs/$job/code", status=404),
    "download_code": Case("jobs/$job/code/download", status=404),
    "read_code_changes": Case("jobs/$job/code/changes?from_version=1"),
    "read_working_folder": Case("jobs/$job/folder"),
    "download_folder_file": Case(
        "jobs/$job/folder/download?name=a", status=404, also_needs="command:run"
    ),
    "clear_working_folder": Case("jobs/$job/folder"),
    "download_attempt_content": Case(CONTENT, status=404),
    "copy_attempt_content": Case(f"{ATTEMPT}/copies", {"files": []}, status=404),
    "upload_attempt_content": Case(f"{CONTENT}?size=1", b"a", status=404),
}
