"""Plans generated nights, and compares the peak with the solver's bound and with a greedy plan.

    python -m tests.bench.night_plans FILE

The durations vary like real runs, from a CSV file with the columns `job` and `runtime`. Each job is
scaled to a usual length of 2 to 60 minutes. The planner sees 28 nights, and 28 more test its plan.
"""

# ruff: noqa: T201  # a script
import sys
import time

import numpy as np
import pandas as pd

from analytics.planning.night import Night, NightJob
from analytics.planning.planner import plan_night
from analytics.planning.replay import DAY, NIGHTS, replay


def nightly(name, durations, delays=(), **fields):
    fires = [120 + day * DAY for day in range(7)]
    fields = {"fires": fires, "starts": fires, "machine": "db"} | fields
    return NightJob(name=name, durations=[*map(float, durations)], delays=[*delays], **fields)


def generate(rng, count, histories):
    """Return a night, and the same jobs with the durations of the following nights."""
    seen, unseen, hours = [], [], int(rng.integers(2, 6))
    for number in range(count):
        history = histories[rng.integers(len(histories))]
        stretch = history[rng.integers(len(history) - 2 * NIGHTS) :][: 2 * NIGHTS]
        durations = stretch / np.median(stretch) * 2 * 30 ** rng.random()
        window = int(rng.choice([0, 60, 60 * hours], p=[0.03, 0.17, 0.8]))
        for jobs, own in ((seen, durations[:NIGHTS]), (unseen, durations[NIGHTS:])):
            jobs.append(nightly(f"job-{number}", own, range(0, window, hours)))
    return Night(jobs=seen), Night(jobs=unseen)


def greedy(night):
    """Place the longest job first, where the load is lowest."""
    load, delays = np.zeros(DAY), {}
    for job in sorted(night.jobs, key=lambda job: (bool(job.delays), -np.median(job.durations))):
        length = int(np.ceil(np.median(job.durations)))
        _, delay = min((load[at : at + length].max(), at) for at in job.delays or [0])
        load[delay : delay + length] += 1
        delays[job.name] = delay
    return delays


def mean_peak(night, delays):
    return np.mean(replay(night, delays).peaks["db"])


def main(histories, counts):
    print("jobs, seconds, expected peak, bound; mean peak seen, greedy; unseen, greedy")
    for count in counts:
        seen, unseen = generate(np.random.default_rng(count), count, histories)
        began = time.monotonic()
        plan = plan_night(seen)
        figures = [time.monotonic() - began, plan.peak, plan.bound]
        figures += [
            mean_peak(night, delays)
            for night in (seen, unseen)
            for delays in (plan.delays, greedy(seen))
        ]
        print(count, *(f"{figure:6.1f}" for figure in figures), flush=True)


if __name__ == "__main__":
    jobs = pd.read_csv(sys.argv[1]).groupby("job").runtime
    main(
        [runs.to_numpy() for _, runs in jobs if len(runs) > 2 * NIGHTS],
        [*np.linspace(20, 200, 30, dtype=int), 2000],
    )
