"""Evaluates policies against documents and runs, as pure functions.

The package compiles comparisons into conditions, evaluates all of the cluster's policies at once,
and decides which fire times they deny. It also detects rules that are probably mistakes, runs the
tests that a policy carries, and previews a policy's effect on existing resources.
"""
