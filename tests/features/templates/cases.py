"""Valid requests for this feature's routes and pages. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import TEMPLATE, Case

CASES = {
    "publish_template": Case("templates", TEMPLATE),
    "read_template": Case("templates/reporting/$template", is_shared=True),
    "export_template": Case("templates/reporting/$template/export", is_shared=True),
    "preview_template": Case(
        "templates/reporting/$template/preview", {"name": "$new_name"}, "job:create"
    ),
    "install_template": Case("templates/reporting/$template/install", {"name": "$new_name"}),
    "check_template": Case("templates/reporting/$template/check", {}, status=409, is_shared=True),
    "withdraw_template": Case("templates/reporting/$new_template"),
    "download_template_code": Case(
        "templates/reporting/$template/code/download", status=404, is_shared=True
    ),
    "read_job_template": Case("jobs/$installed_job/template"),
    "upgrade_job": Case("jobs/$new_installed_job/template/upgrade", {}),
}

WITHOUT_INPUT = ("list_instances", "list_templates")

PAGES = [
    ("templates.marketplace", {}),
    ("templates.marketplace", {"market_view": "Installed"}),
    ("templates.template", {"ref": "notification/slack-message"}),
    ("templates.template", {"job": "$installed_job"}),
]
