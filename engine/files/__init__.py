"""The code of jobs and the files of runs, which are stored by hash outside the Raft log."""
