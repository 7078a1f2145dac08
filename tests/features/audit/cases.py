"""Valid requests for this feature's routes. See `tests/kit/routes/cases.py`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from tests.kit.routes.requests import Case

if TYPE_CHECKING:
    from tests.kit.routes.data import Data


CASES = {
    "prove_inclusion": Case("audit/inclusion?record=$audit_record"),
    "prove_consistency": Case("audit/consistency?before=1"),
    "show_audit_status": Case("audit/status"),
    "resolve_audit_alarm": Case("audit/resolve", {"reason": "x"}, is_global=True, status=409),
    "redact_text": Case("audit/redact", {"text": "leaked", "namespaces": ["*"]}, is_global=True),
    "erase_person": Case("audit/erase", {"person": "$new_name"}),
}

WITHOUT_INPUT = ("export_audit", "list_audit", "show_audit_head")


async def audit_record(data: Data) -> str:
    return str((await data.call("audit?limit=1", method="GET"))["records"][0]["id"])
