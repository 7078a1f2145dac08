"""Only unmistakable passwords are found in commands, and a hidden one can be restored."""

import time
from pathlib import Path

import pytest

from engine.model.credentials.command_passwords import (
    hide_passwords,
    passwords_in_command,
    restore_passwords,
)

WITH_PASSWORD = [
    "mysqldump -u shop -pCANARY shop | gzip > shop.gz",
    "/usr/bin/mysql -e 'SELECT 1; SELECT 2' -p'CANARY' shop",
    "docker exec mysql mariadb-dump \\\n  -pCANARY shop",
    'ssh db "mysqldump -pCANARY"',
    "mysqldump --single-transaction --password=CANARY shop",
    "PGPASSWORD=CANARY pg_dump shop",
    'export MYSQL_PWD="CANARY"; load',
    "docker run -e DB_PASS=CANARY load",
    "sh -c 'RESTIC_PASSWORD=CANARY restic backup /srv'",
    "curl -u ann:CANARY https://example.org",
    "curl -fsSu 'ann:CANARY' https://example.org",
    'curl --user "$USER:CANARY" https://example.org',
    "curl -H 'Authorization: Bearer CANARY' https://example.org",
    "curl 'https://example.org/run?day=1&token=CANARY'",
    "psql postgresql://ann:CANARY@db/shop",
    'psql "host=db user=ann password=CANARY" -c vacuum',
    "redis-cli -u redis://:CANARY@cache save",
    "redis-cli -h cache -a CANARY save",
    "sshpass -p CANARY ssh -p2222 db",
    "mongodump -u ann -p CANARY",
    "sqlplus -s ann/CANARY@db",
    "load --verbose --db-password CANARY",
    "GITHUB_TOKEN=CANARY ./sync",
    "docker exec db mysqldump -pCANARY",
    "sudo mysqldump -pCANARY; sudo -E mysqldump -pCANARY",
    "ssh host mysqldump -pCANARY",
    "sudo -u mysql mysql -pCANARY; nice -n19 mysql -pCANARY; kubectl exec db -- mysql -pCANARY",
    "load --db_password=CANARY --db_password CANARY",
    "java -Ddb.password=CANARY -Dpassword=CANARY -jar load.jar",
    "spark-submit --conf spark.jdbc.password=CANARY load.py",
    "password=CANARY; tool",
    "lftp <<END\nopen -u ann,CANARY ftp.example.org\nEND",
    'psql "user=a password=CANARY host=db"',
]
WITHOUT_PASSWORD = [
    "mkdir -pv /srv/backups",
    "mkdir /var/lib/mysql -pv && cp -pr a b",
    "ssh -p2222 db; ssh mysql -p2222",
    "mysqldump shop | ssh -p2222 vault 'cat > shop.sql'",
    "mysql -P3306 -p shop",
    'mysqldump -p"$PASSWORD" shop; mysql -p$PASSWORD; mysql -p"$(cat file)"',
    """ssh db "mysql -p'$PASSWORD'" """,
    "mysql --password shop; psql --password shop; pg_dump --no-password shop",
    "docker run -p8080:80 -u 1000:1000 mysql",
    "docker login -u ann --password-stdin registry.example.org",
    "PGPASSWORD=$(cat file) psql; PGPASSWORD=`cat file` psql; PGPASSWORD=${PASS} psql",
    "PGPASSWORD=${{ inputs.password }} psql",
    "PGPASSFILE=/etc/pgpass RESTIC_PASSWORD_FILE=secret OLDPWD=/srv PASS=2 load",
    "GOOGLE_APPLICATION_CREDENTIALS=service-2027abcd.json SSH_KEY=~/.ssh/id_ed25519 load",
    "grep 'DB_PASSWORD=' .env | cut -d'=' -f2",
    "sed -i 's/PASSWORD=.*/PASSWORD=x/' .env",
    'curl -u "ann:$PASSWORD" -u ann https://example.org:8443/a@b',
    'curl -H "Authorization: Bearer $TOKEN" "https://example.org/?key=orders&page_token=2"',
    'psql "postgresql://ann:$PASSWORD@db/shop" postgresql://ann@db:5432/shop',
    "git clone ssh://git@example.org:2222/shop.git; rsync -a a ann@db:/srv",
    "notify smtp://mail:25?to=ops@example.org",
    "gcloud secrets versions access latest --secret=db-password",
    "aws s3api get-object --key exports/20270101T0000.csv --password-file secret",
    "sort --key=2 a; gpg --passphrase-fd 0; wget --ask-password example.org",
    'echo "Password: wrong"; echo ***',
    '#!/usr/bin/python3\nPASSWORD=os.environ["PASSWORD"]\nconnect(host=host, password=password)',
    "#!/usr/bin/python3\nconnect(host=host, password=secret , user='ann')",
    "#!/usr/bin/python3\nconnect(\n    password=args.password,\n)\nlogin(user, password=pw2)",
    "sudo -u mysql cp -pr /var/lib/mysql /backup",
    "find /backups -user mysql -mtime +7 -print",
    "docker run --rm --name mongo -p 27017:27017 mongo:7",
    "gpg --encrypt --recipient-key 3AA5C34371567BD2 f",
    "op run -- env DB_PASSWORD=op://vault/db/password python x.py --password env:DB_PW",
    "NUM_PASS=3 python train.py --num_pass 3",
    "manage --rotate-password appuser",
    "lftp host <<END\nget a\nEND\nuser add ann",
    "sh <<END\nmysqldump -p'$db2Pw' shop\nEND",
]
for line in (Path(__file__).parents[2] / "data/crontab-commands.txt").read_text().splitlines()[1:]:
    (WITH_PASSWORD if "CANARY" in line else WITHOUT_PASSWORD).append(line)


@pytest.mark.parametrize("form", WITH_PASSWORD)
def test_a_password_is_hidden_and_restored(form):
    command = form.replace("CANARY", "x8Kq2LmP0aZ7")
    hidden = hide_passwords(command)
    assert hidden == form.replace("CANARY", "***") == hide_passwords(hidden)
    assert restore_passwords(f"{hidden}\necho done", command) == f"{command}\necho done"


@pytest.mark.parametrize("command", WITHOUT_PASSWORD)
def test_an_ordinary_command_has_no_password(command):
    assert passwords_in_command(command) == ()


@pytest.mark.parametrize(
    "form", ["DBPASS=# dump", "zip -P # a.zip a", """curl -d '{"password":"#"}'""", "a --db-pw #"]
)
def test_a_clear_name_makes_any_word_a_password(form):
    assert hide_passwords(form.replace("#", "a")) == form.replace("#", "***")


@pytest.mark.parametrize(
    "part",
    [
        *(
            "a",
            "zip $(",
            'curl "',
            "echo a ",
            '"pass": "',
            " -o a,",
            ";host=a password=b ",
            "-pass ",
        ),
        *("lftp -e 'a;", "lftp <<A\n", "PGPASSWORD='$a1b' "),
    ],
)
def test_the_time_is_linear_in_the_length(part):
    def seconds(length):
        command = "pass " + part * (length // len(part))
        started = time.process_time()
        passwords_in_command(command)
        return time.process_time() - started

    assert seconds(40_000) < 20 * seconds(5_000) + 0.05


def test_a_password_that_ends_in_pass_is_not_an_option():
    assert hide_passwords("mysqldump -pdbpass shop2027") == "mysqldump -p*** shop2027"


def test_no_password_is_guessed_among_several():
    stored = "PGPASSWORD=first psql a; PGPASSWORD=second psql b"
    assert restore_passwords("PGPASSWORD=*** psql b", stored) == "PGPASSWORD=*** psql b"


def test_a_dollar_sign_between_single_quotes_is_part_of_the_password():
    assert (
        hide_passwords("psql 'postgresql://a:Hunter2$xyz@db/s'") == "psql 'postgresql://a:***@db/s'"
    )


@pytest.mark.parametrize("password", ["$uperS3cret", "-Xk29fjq"])
@pytest.mark.parametrize(
    "form",
    [
        "mysqldump -p'#' shop",
        "PGPASSWORD='#' pg_dump",
        """echo "it's time"; load --password '#' | ssh vault 'cat > a'""",
        "sshpass -p '#' ssh db",
    ],
)
def test_a_quoted_password_may_begin_like_a_variable_or_an_option(form, password):
    command, hidden = form.replace("#", password), form.replace("#", "***")
    assert hide_passwords(command) == hidden
    assert restore_passwords(f"{hidden}; true", command) == f"{command}; true"
