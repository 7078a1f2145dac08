category: data-pipeline
name: slurm-batch-job
version: "1.0.0"
title: Slurm batch job
description: >-
  Submits a command to Slurm, shows its output, and waits for its result. A timeout or a
  cancellation also cancels it in Slurm. After a restart, the run attaches to the same job.
icon: hub
tags: [slurm, hpc, sbatch, command]
requirements:
  - Shell commands must be enabled on the nodes or on a worker, and you need the command:run
    permission.
  - Slurm's client programs on that machine, such as a login node.
  - A directory that this machine and the compute nodes share.
documentation: https://slurm.schedmd.com/sbatch.html
variables:
  command: {title: Command, description: "Bash runs it in the shared directory, or in the job's code if it has any. If it is a batch script, that script's #SBATCH lines apply.", required: true, example: srun python train.py, max: 4000}
  directory: {title: Shared directory, description: "An absolute path. Its folder chronos-runs keeps each job's ID, output and files for a week.", required: true, example: /shared/team, pattern: "/.*"}
  options: {title: Options of sbatch, description: "One long option per line, without quotes.", example: "--time=2:00:00", max: 4000}
  slurm_conf: {title: Slurm's configuration file, description: "If empty, Slurm uses its default.", example: /etc/slurm/slurm.conf, pattern: "/.+"}
  worker_labels: {title: Worker labels, description: "Selects the worker that submits the job. If empty, whichever node is the leader does.", example: host=login1}
  run_as: {title: Operating system user, description: "If empty, the job runs as the user of the node or worker."}
  timeout: {type: duration, title: Timeout, description: "Includes the time in Slurm's queue.", default: 24h, min: 1s}
  schedule: {type: cron, title: Schedule, default: "0 2 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
check: |
  #!/bin/bash
  #include check.sh
  if [ -z "$SLURM_CONF" ]; then unset SLURM_CONF; fi
  need_program sbatch && need "Slurm's controller responds" squeue --noheader --user="$(id -un)"
  need_directory "$SHARED_DIRECTORY"
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  timeout: "{{timeout}}"
  retry_policy: {max_attempts: 1}
  dispatch:
    type: command
    command:
      labels: "{{worker_labels}}"
      user: "{{run_as}}"
      grace_period: 1m
      env:
        PATH: /usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
        JOB_COMMAND: "{{command}}"
        JOB_OPTIONS: "{{options}}"
        SHARED_DIRECTORY: "{{directory}}"
        SLURM_CONF: "{{slurm_conf}}"
      run: |
        #!/bin/bash
        if [ -z "$SLURM_CONF" ]; then unset SLURM_CONF; fi
        #include report-1.sh
        #include slurm-1.sh
