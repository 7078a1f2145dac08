"""A machine in a folder, whose worker reports its crontabs to a node without Raft."""

import os
import shutil
import subprocess
from contextlib import contextmanager

import msgspec

from app.features.imports.adoption.machine import read_crontabs
from app.features.imports.adoption.watching import adoption_alarms
from engine.core.version import VERSION

SPOOL = "var/spool/cron/crontabs"


class AdoptedMachine:
    def __init__(self, root, api_node, client, host="web1"):
        self.root, self.api_node, self.client, self.host = root, api_node, client, host
        self.view = api_node.store.view
        uid = os.getuid()
        self.write("etc/passwd", "".join(f"{n}:x:{uid}:0::/:\n" for n in ("root", "ann", "bob")))
        (root / "run").mkdir()

    def write(self, path, text, mode=None):
        file = self.root / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        file.chmod(mode or (0o600 if path.startswith("var/spool") else 0o644))

    def crontabs(self):
        return msgspec.to_builtins(read_crontabs(self.root))

    async def register(self, users=("root", "*"), booted_us=0):
        machine = {"users": users, "modes": ["host"], "boot_id": self.host, "booted_us": booted_us}
        worker = {"session": self.host, "labels": {"host": self.host}, "version": VERSION}
        response = await self.client.put(
            f"/api/v1/workers/{self.host}", json=worker | {"machine": machine}
        )
        assert response.is_success, response.text

    async def adopt(self, **options):
        body = {"crontabs": self.crontabs(), "root": str(self.root), "follow": True, **options}
        response = await self.client.put(f"/api/v1/adoptions/{self.host}", json=body)
        assert response.is_success, response.text

    async def report(self):
        body = {"crontabs": self.crontabs()}
        response = await self.client.post(f"/api/v1/adoptions/{self.host}/report", json=body)
        assert response.is_success, response.text

    async def edit(self, path, text, mode=None):
        self.write(path, text, mode)
        await self.report()

    def running(self):
        """Return the schedule and command of each enabled job, by name."""
        return {
            job.name: f"{job.spec.schedule} {job.spec.target.options['run']}"
            for job in self.view.jobs()
            if job.enabled
        }

    def job(self, name):
        return self.view.job(f"default/{name}")

    def alarms(self):
        adoption, now = self.view.adoption(self.host), self.api_node.clock.now_us()
        alarms = adoption_alarms(self.view, adoption, now)
        return [(alarm.code, alarm.message) for alarm in alarms]

    @contextmanager
    def cron(self, started_s=None):
        """Run a process that has the name and the PID file of cron."""
        program = shutil.copy(shutil.which("sleep"), self.root / "cron")
        with subprocess.Popen([program, "600"]) as process:
            try:
                self.write("run/crond.pid", f"{process.pid}\n")
                if started_s:
                    os.utime(self.root / "run/crond.pid", (started_s, started_s))
                yield
            finally:
                process.kill()
