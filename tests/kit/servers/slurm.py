"""A Slurm cluster of one machine, from Debian's packages, with its configuration in one folder."""

from __future__ import annotations

import os
import signal
import subprocess
import tempfile
from contextlib import ExitStack, contextmanager
from pathlib import Path

from tests.kit.cluster import free_ports, wait_for
from tests.kit.programs import require_program, require_root
from tests.kit.servers import Server

NODE = "localhost"
CONFIGURATION = """
ClusterName=test
SlurmctldHost=localhost(127.0.0.1)
SlurmctldPort={controller_port}
SlurmdPort={node_port}
CommunicationParameters=NoCtldInAddrAny,NoInAddrAny
SlurmUser=root
AuthType=auth/munge
AuthInfo=socket={folder}/munge.socket
StateSaveLocation={folder}/state
SlurmdSpoolDir={folder}/spool
SlurmctldPidFile={folder}/slurmctld.pid
SlurmdPidFile={folder}/slurmd.pid
PlugStackConfig={folder}/plugstack.conf
MailProg=/bin/true
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
MpiDefault=none
SelectType=select/cons_tres
SelectTypeParameters=CR_CPU
SchedulerParameters=batch_sched_delay=0,sched_interval=1
SlurmdParameters=config_overrides
ReturnToService=2
KillWait=2
MessageTimeout=5
MinJobAge=3600
NodeName=localhost NodeAddr=127.0.0.1 CPUs=16
PartitionName=main Nodes=localhost Default=YES State=UP
"""


class Slurm:
    """A controller and a compute node. It has no accounting and no control groups."""

    def __init__(self, folder):
        controller_port, node_port = free_ports(2)
        self.configuration = folder / "slurm.conf"
        self.configuration.write_text(
            CONFIGURATION.format(
                folder=folder, controller_port=controller_port, node_port=node_port
            )
        )
        for name in ("state", "spool"):
            (folder / name).mkdir()
        # The daemons listen on the address of the host's name, which must therefore be localhost.
        variables = {
            "SLURM_CONF": str(self.configuration),
            "LD_PRELOAD": require_program("/usr/lib/*/libnss_wrapper.so", "libnss-wrapper"),
            "NSS_WRAPPER_HOSTNAME": NODE,
        }
        self.controller = Server(
            [require_program("slurmctld"), "-D"], controller_port, folder / "controller", variables
        )
        self.node = Server([require_program("slurmd"), "-D"], node_port, folder / "node", variables)

    def call(self, program, *arguments):
        """Run a client program, and return its output."""
        command = [require_program(program, "slurm-client"), *arguments]
        variables = {"SLURM_CONF": str(self.configuration)}
        done = subprocess.run(command, env=variables, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def jobs(self, run):
        """Return the state of each job that was submitted for a run, by ID."""
        lines = self.call("squeue", "--noheader", "--states=all", "--sort=i", "--format=%j %A %T")
        rows = (line.split() for line in lines.splitlines())
        return {job_id: state for name, job_id, state in rows if run in name}

    def states(self, run):
        return list(self.jobs(run).values())

    def is_ready(self):
        return self.call("sinfo", "--noheader", "--format=%t").strip() in ("idle", "mix")

    def cancel_all(self):
        self.call("scancel", "--partition=main")
        wait_for(lambda: not self.call("squeue", "--noheader"), what="the end of all jobs")


@contextmanager
def _munge(folder):
    """Run the service with which Slurm's programs authenticate each other."""
    key, socket = folder / "munge.key", folder / "munge.socket"
    key.write_bytes(os.urandom(128))
    key.chmod(0o600)
    files = (f"--{name}-file={folder}/munge.{name}" for name in ("key", "pid", "seed"))
    command = [require_program("munged", "munge"), "--foreground", f"--socket={socket}", *files]
    with subprocess.Popen(command, stderr=subprocess.DEVNULL) as process:
        try:
            wait_for(socket.exists, what="the start of munged")
            yield
        finally:
            process.terminate()


@contextmanager
def slurm():
    require_root()
    with tempfile.TemporaryDirectory(prefix="chronos-slurm-") as name, ExitStack() as stack:
        folder = Path(name)
        folder.chmod(0o755)
        stack.enter_context(_munge(folder))
        cluster = Slurm(folder)
        for server in (cluster.controller, cluster.node):
            stack.callback(server.stop, signal.SIGTERM)
            server.start()
        wait_for(cluster.is_ready, what="an idle compute node")
        stack.callback(cluster.cancel_all)
        yield cluster
