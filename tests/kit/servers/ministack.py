"""The API of AWS by `ministack`, which runs the code of Lambda functions and knows its access keys.

`python -m tests.kit.servers.ministack` gets it from PyPI into a cache of this machine.
"""

from __future__ import annotations

import fcntl
import json
import subprocess
import sys
import tempfile
import zipfile
from io import BytesIO
from pathlib import Path
from typing import Any

import boto3

from tests.kit.cluster import free_ports
from tests.kit.programs import CACHE, require
from tests.kit.servers import Server

VERSION = "1.5.33"
PACKAGES = (f"ministack=={VERSION}", "defusedxml==0.7.1")
KEY, SECRET = "AKIDEXAMPLE", "s3cr3t-of-the-job"
REGION = "eu-west-1"
ROLE = "functions"
ACCOUNT = "000000000000"
ARN = f"arn:aws:lambda:{REGION}:{ACCOUNT}:function:"


def folder() -> Path:
    """Where it is: apart from our own libraries, since it wants others of their versions."""
    require(True, "MiniStack, which is downloaded")
    found = CACHE / f"ministack-{VERSION}"
    CACHE.mkdir(parents=True, exist_ok=True)
    with (CACHE / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # tests run in several processes
        if not found.exists():
            with tempfile.TemporaryDirectory(dir=CACHE) as spare:
                what = ["install", "-q", "--no-deps", "--target", f"{spare}/it"]
                subprocess.run([sys.executable, "-m", "pip", *what, *PACKAGES], check=True)
                (Path(spare) / "it").rename(found)
    return found


class Ministack(Server):
    """A server that is reached by `port`, and over TLS by `secured`."""

    def __init__(self, place: Path, certificate: tuple[Path, Path]):
        port, self.secured = free_ports(2)
        file, key = map(str, certificate)
        ways = [f"--insecure-bind=127.0.0.1:{port}", f"--bind=127.0.0.1:{self.secured}"]
        tls = [f"--certfile={file}", f"--keyfile={key}"]
        environment = {
            "PYTHONPATH": str(folder()),
            "AUTH": "true",
            "AWS_ACCESS_KEY_ID": KEY,
            "AWS_SECRET_ACCESS_KEY": SECRET,
            "GATEWAY_PORT": str(port),
            # It would end the containers of others.
            "DOCKER_HOST": f"unix://{place}/nobody.sock",
            # These would listen to everybody.
            "IOT_MTLS_ENABLED": "0",
            "SFTP_ENABLED": "0",
        }
        command = [sys.executable, "-m", "hypercorn", *ways, *tls, "ministack.app:app"]
        super().__init__(command, port, place, environment)

    def start(self) -> Ministack:
        """Start it anew: it keeps nothing."""
        super().start()
        principal = {"Service": "lambda.amazonaws.com"}
        allowed = {"Effect": "Allow", "Principal": principal, "Action": "sts:AssumeRole"}
        trust = json.dumps({"Version": "2012-10-17", "Statement": [allowed]})
        self.client("iam").create_role(RoleName=ROLE, AssumeRolePolicyDocument=trust)
        return self

    def client(self, service: str) -> Any:
        """AWS's own client of a service."""
        return boto3.client(
            service,
            endpoint_url=f"http://127.0.0.1:{self.port}",
            region_name=REGION,
            aws_access_key_id=KEY,
            aws_secret_access_key=SECRET,
        )

    def messages(self, queue: str) -> list[dict[str, Any]]:
        """What a queue has, with its attributes; it stays there where the queue hides nothing."""
        client = self.client("sqs")
        url = client.get_queue_url(QueueName=queue)["QueueUrl"]
        found: dict[str, dict[str, Any]] = {}
        how = {"MaxNumberOfMessages": 10, "MessageAttributeNames": ["All"]}
        while some := client.receive_message(QueueUrl=url, **how).get("Messages"):
            if all(one["MessageId"] in found for one in some):
                break
            found |= {one["MessageId"]: one for one in some}
        return list(found.values())

    def add_function(
        self, name: str, code: str, handler: str, at_once: int | None, **variables: str
    ) -> None:
        """A function of Python, of which so many may run at once."""
        packed = BytesIO()
        with zipfile.ZipFile(packed, "w") as file:
            file.writestr("index.py", code)
        client = self.client("lambda")
        client.create_function(
            FunctionName=name,
            Runtime="python3.13",
            Role=f"arn:aws:iam::000000000000:role/{ROLE}",
            Handler=f"index.{handler}",
            Code={"ZipFile": packed.getvalue()},
            Timeout=3,
            Environment={"Variables": variables},
        )
        client.put_function_event_invoke_config(FunctionName=name, MaximumRetryAttempts=0)
        if at_once is not None:
            client.put_function_concurrency(FunctionName=name, ReservedConcurrentExecutions=at_once)


if __name__ == "__main__":
    folder()
