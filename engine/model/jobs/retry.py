"""Retry delays: exponential backoff with an upper limit and jitter.

The functions are pure and deterministic, because the state machine calls them on every node.
"""

from __future__ import annotations

from zlib import crc32

from engine.model.jobs.job import JobSpec, RetryPolicy

_SPREAD = 1 << 32


def retry_wait_us(spec: JobSpec, failures: int, seed: str, asked_us: int) -> int:
    """Return the retry delay, in microseconds, when the target has requested one.

    `failures` is the number of failures so far. The requested delay is extended by up to a tenth,
    so that jobs given the same delay do not retry together. The request is capped at the job's
    timeout, or at its retry policy's longest interval if that is longer.
    """
    policy = spec.retry_policy
    asked_us = min(asked_us, max(spec.timeout_us, policy.max_interval_us))
    asked_us += asked_us // 10 * crc32(f"{seed}:{failures}".encode()) // _SPREAD
    return max(asked_us, backoff_us(policy, failures, seed))


def backoff_us(policy: RetryPolicy, failures: int, seed: str) -> int:
    """Return the delay after failure number `failures`, in microseconds.

    The delay is min(max, initial * multiplier ** (failures - 1)), times a factor in [0.5, 1.0)
    derived from a hash of the seed, so that jobs that failed together do not retry together. This
    is "equal jitter" (AWS Architecture Blog, Exponential Backoff And Jitter).

    >>> policy = RetryPolicy(initial_interval_us=1_000_000, multiplier=2.0)
    >>> 500_000 <= backoff_us(policy, 1, "exe_1") < 1_000_000
    True
    >>> backoff_us(policy, 50, "exe_1") < policy.max_interval_us
    True
    """
    longest = policy.max_interval_us
    wait = policy.initial_interval_us
    for _ in range(failures - 1):
        wait = int(wait * policy.multiplier)
        if wait >= longest:
            break
    wait = min(wait, longest)
    half = wait // 2
    return half + (wait - half) * crc32(f"{seed}:{failures}".encode()) // _SPREAD
