"""Jobs from a crontab are named after the program that really runs."""

from __future__ import annotations

import pytest

from app.features.imports.importers.crontab.job_names import job_name


@pytest.mark.parametrize(
    ("command", "name"),
    [
        ("cd /srv/app && ./digest.sh >> /var/log/digest.log 2>&1", "digest.sh"),
        ("pg_dump shop > /srv/shop.sql", "pg_dump"),
        ("A=1 B='x y' /usr/bin/env C=2 backup", "backup"),
        ("/usr/bin/flock -w 5 /run/lock/a.lock /srv/sync.sh", "sync.sh"),
        ("flock -n /run/a.lock -c 'cd /srv; ./sync.sh'", "sync.sh"),
        ("chronic nice -n 19 ionice -c 3 timeout -k 5 1h /srv/index", "index"),
        ("sudo -u www-data /usr/bin/php8.2 -d memory_limit=1G /var/www/cron.php", "cron.php"),
        (". /srv/venv/bin/activate; python3 -u -m shop.report", "shop.report"),
        ("java -Xmx1g -jar /opt/billing.jar", "billing.jar"),
        ("/bin/bash -lc 'cd /srv && rake mail'", "rake"),
        ("sh -e /srv/run.sh", "run.sh"),
        ("sleep $((RANDOM % 60)); /srv/poll | logger", "poll"),
        ("test -x /usr/sbin/anacron || { cd / && run-parts /etc/cron.daily; }", "run-parts"),
        ("if [ -x /usr/bin/a ]; then /usr/bin/b; fi", "b"),
        ("python3 -c 'login(\"S3CRET\")'", "python3"),
        ("perl -e S3CRET", "perl"),
        ("/srv/run.sh 'unclosed", "run.sh"),
        ("echo hello", "echo"),
        ("> /var/log/big.log", "big.log"),
    ],
)
def test_a_job_is_named_after_its_program(command: str, name: str) -> None:
    assert job_name(command) == name
