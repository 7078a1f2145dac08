"""Runs the leader's tasks against the state machine in virtual time."""

import asyncio

from tests.engine.state.machine import HOUR, Machine
from tests.kit.jobs import SECOND
from tests.simulation.loop import VirtualLoop


class Leader(Machine):
    """A `Machine` that is also the store and the clock of the leader's tasks.

    Attributes:
        proposals: the commands that the tasks have proposed.
        failures: errors or rejections that replace the results of the next proposals.
        delay_s: how long a proposal takes.
    """

    def __init__(self):
        self.loop = VirtualLoop()
        self.tasks, self.proposals, self.failures, self.delay_s = [], [], [], 0
        super().__init__()

    @property
    def now(self):
        """The wall time. Setting it makes the clock jump."""
        return self._offset_us + self.monotonic_us()

    @now.setter
    def now(self, now):
        self._offset_us = now - self.monotonic_us()

    def now_us(self):
        return self.now

    def monotonic_us(self):
        return HOUR + round(self.loop.passed * SECOND)

    def subscribe(self, subscriber):
        self.subscribers.append(subscriber)

    async def propose(self, command, *, actor):
        self.proposals.append(command)
        assert len(self.proposals) < 500, "a task proposes without end"
        await asyncio.sleep(self.delay_s)
        result = self.failures.pop(0) if self.failures else self.do(command).result
        if isinstance(result, Exception):
            raise result
        return result

    def call(self, coroutine):
        return self.loop.run_until_complete(coroutine)

    def spawn(self, coroutine):
        self.tasks.append(self.loop.create_task(coroutine))
        self.wait()
        return self.tasks[-1]

    def wait(self, seconds=0.001):
        """Let the tasks run, and raise the error of any that fails."""
        self.call(asyncio.sleep(seconds))
        for task in self.tasks:
            if task.done():
                task.result()

    def stop(self):
        self.tasks = []
        while tasks := asyncio.all_tasks(self.loop):
            for task in tasks:
                task.cancel()
            self.call(asyncio.wait(tasks))

    def proposed(self, command_type):
        return [command for command in self.proposals if type(command) is command_type]
