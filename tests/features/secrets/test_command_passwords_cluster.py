"""A run redacts the password that its command has, as it does a secret."""

import pytest

from tests.kit.projects import Project, nodes_with_commands

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

PASSWORD = "hunter2canary"


def test_a_traced_command_does_not_print_its_hidden_password(tmp_path):
    with nodes_with_commands(tmp_path, 1) as nodes:
        project = Project(tmp_path / "project", nodes.leader())
        job = {"name": "dump", "schedule": "@daily", "tags": {"source": "crontab"}}
        command = f"set -x; PGPASSWORD={PASSWORD} printenv PGPASSWORD"
        project.write({"README": "code"})
        project.apply(job | {"command": command})
        run = project.succeed("dump")
        log = project.ctl("logs", run["id"]).output

        # These passwords are no secrets, and are ordinary words in the job's files.
        for password in ("postgres", "shop"):
            dump = f'PGPASSWORD={password} echo shop of "p"ostgres > "$CHRONOS_FILES/dump.sql"'
            project.apply(job | {"command": dump})
            assert project.files(project.succeed("dump")) == {"dump.sql": b"shop of postgres\n"}
    assert "printenv" in log
    assert PASSWORD not in f"{run} {log}"
