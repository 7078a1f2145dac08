"""Plans generated nights, and compares each plan's peak and length with those of a greedy plan.

    python -m tests.bench.night_plans [FILE [SEED]]

The durations vary like the runs in `histories/julia.json` (see `job_histories.py`), or in another
copy of that file. Each job is scaled to a usual length of 2 to 134 minutes. The planner sees 28
nights, and 28 more test its plan. It was tuned with the seeds 0 to 3.
"""

# ruff: noqa: T201  # a script
import json
import sys
import time
from pathlib import Path

import numpy as np

from analytics.planning.night import Night, NightJob
from analytics.planning.planner import plan_night
from analytics.planning.replay import DAY, NIGHTS, replay
from tests.bench.nab import DATA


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
        durations = stretch / np.median(stretch) * 2 * 67 ** rng.random()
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


def peak_and_length(night, delays):
    """Return the mean peak of the nights, and their mean minutes until the last job has ended."""
    result = replay(night, delays)
    return np.mean(result.peaks["db"]), np.mean(result.ends) - night.jobs[0].fires[0]


def main(histories, seed):
    print("jobs, seconds; on the unseen nights: peak, minutes, and the same for the greedy plan")
    rows = []
    for count in np.linspace(20, 200, 30, dtype=int):
        seen, unseen = generate(np.random.default_rng([seed, count]), count, histories)
        began = time.monotonic()
        delays = plan_night(seen).delays
        seconds = time.monotonic() - began
        rows.append(
            [seconds, *peak_and_length(unseen, delays), *peak_and_length(unseen, greedy(seen))]
        )
        print(count, *(f"{figure:6.1f}" for figure in rows[-1]), flush=True)
    _, peaks, lengths, greedy_peaks, greedy_lengths = np.transpose(rows)
    for title, ratios, most in (
        ("peak", peaks / greedy_peaks, 1),
        ("length", lengths / greedy_lengths, 1.05),
    ):
        print(
            f"{title}: at most {most} of the greedy plan's in {(ratios <= most).sum()} nights; "
            f"mean {ratios.mean():.3f}, worst {ratios.max():.3f}"
        )


def read_histories(path):
    """Return the durations of each job with enough runs, the oldest first."""
    jobs = json.loads(Path(path).read_bytes())["jobs"].values()
    runs = (sorted(job["recent"], key=lambda run: run["date"]) for job in jobs)
    return [np.array([run["duration"] for run in own]) for own in runs if len(own) > 2 * NIGHTS]


if __name__ == "__main__":
    file = sys.argv[1] if sys.argv[1:] else DATA / "histories/julia.json"
    main(read_histories(file), int(sys.argv[2]) if sys.argv[2:] else 4)
