"""Tests for the `chronosctl config calendar` commands."""

from tests.kit.fixtures.cli import Run


def test_a_calendar_can_be_applied_as_it_was_shown(run: Run) -> None:
    run("config", "calendar", "apply", "-f", "-", stdin="{name: office, weekend: [sun]}")
    shown = run("config", "calendar", "get", "office", "-o", "yaml").output
    assert "office unchanged" in run("config", "calendar", "apply", "-f", "-", stdin=shown).output


def test_a_dry_run_and_a_save_name_the_affected_jobs(run: Run) -> None:
    run("config", "calendar", "apply", "-f", "-", stdin="{name: shop}")
    job = "{name: sunday, schedule: '@weekly', calendar: shop, enabled: true, webhook: {url: 'http://127.0.0.1:9'}}"
    run("apply", "-f", "-", stdin=job)
    for options in (["--dry-run"], []):
        result = run(
            "config", "calendar", "apply", "-f", "-", *options, stdin="{name: shop, weekend: [sun]}"
        )
        assert result.output.count("the next run changes: default/sunday (never)") == 1
