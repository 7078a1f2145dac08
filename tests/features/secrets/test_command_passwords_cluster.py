"""A run redacts the password that its command has, as it does a secret."""

import pytest

from tests.kit.leaks import Secrets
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

        # These passwords are also ordinary data in the job's files.
        for password in ("postgres", "shop", "123456"):
            write = 'echo shop of "p"ostgres 9123$((4000+567)) > "$CHRONOS_FILES/dump.sql"'
            project.apply(job | {"command": f"set -x; PGPASSWORD={password} {write}"})
            weak = project.succeed("dump")
            assert project.files(weak) == {"dump.sql": b"shop of postgres 91234567\n"}
            assert f"={password}" not in project.ctl("logs", weak["id"]).output
    assert "printenv" in log
    assert PASSWORD not in f"{run} {log}"
    assert Secrets(PASSWORD).below(tmp_path / "n1") == {}
