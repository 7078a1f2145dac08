"""Valid requests for this feature's routes. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import WORKFLOW, Case

CASES = {
    "plan_workflow": Case("workflows/plan", WORKFLOW),
    "create_workflow": Case("workflows", WORKFLOW),
    "read_workflow": Case("workflows/$workflow"),
    "update_workflow": Case("workflows/$new_workflow", WORKFLOW),
    "patch_workflow": Case("workflows/$new_workflow", {"description": "patched"}),
    "delete_workflow": Case("workflows/$new_workflow"),
    "trigger_workflow": Case("workflows/$new_workflow/trigger"),
    "list_workflow_runs": Case("workflows/$workflow/runs"),
    "read_workflow_run": Case("workflows/$workflow_run"),
    "cancel_workflow_run": Case("workflows/$new_workflow_run/cancel"),
    "restart_workflow_run": Case("workflows/$new_failed_workflow_run/restart", {}),
    "preview_resume": Case("workflows/$new_failed_workflow_run/resume-preview", {}),
    "approve_step": Case("workflows/$new_workflow_run/nodes/sign/approve", {}),
    "mark_step_done": Case("workflows/$new_delayed_run/nodes/wait/mark-done", {"note": "done"}),
    "skip_step": Case("workflows/$new_delayed_run/nodes/wait/skip", {"note": "not needed"}),
    "reject_step": Case("workflows/$new_workflow_run/nodes/sign/reject", {}),
}

WITHOUT_INPUT = ("list_workflows",)
