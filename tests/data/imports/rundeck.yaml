- defaultTab: nodes
  description: Nightly restart
  executionEnabled: true
  group: web/ops
  id: 1d7f6a52-9b1c-4c1e-8c43-0d4ad1a6b001
  loglevel: INFO
  name: restart
  nodeFilterEditable: false
  options:
  - name: service
    value: nginx
  plugins:
    ExecutionLifecycle: null
  retry: '2'
  schedule:
    month: '*'
    time:
      hour: '02'
      minute: '30'
      seconds: '0'
    weekday:
      day: '*'
    year: '*'
  scheduleEnabled: true
  sequence:
    commands:
    - exec: systemctl restart ${option.service}
    keepgoing: false
    strategy: node-first
  timeZone: Europe/Berlin
  uuid: 1d7f6a52-9b1c-4c1e-8c43-0d4ad1a6b001
- description: ''
  executionEnabled: true
  id: 1d7f6a52-9b1c-4c1e-8c43-0d4ad1a6b002
  name: deploy
  nodefilters:
    dispatch:
      threadcount: '1'
    filter: 'tags: web'
  schedule:
    crontab: 0 0 12 ? * MON-FRI *
  scheduleEnabled: false
  sequence:
    commands:
    - exec: /srv/fetch.sh
    - script: |-
        #!/bin/bash
        set -e
        make install
    - args: --all
      scriptfile: /srv/check.sh
    keepgoing: true
    strategy: node-first
- id: 1d7f6a52-9b1c-4c1e-8c43-0d4ad1a6b003
  name: copy
  sequence:
    commands:
    - configuration: {sourcePath: /a}
      nodeStep: true
      type: copyfile
    keepgoing: false
- id: 1d7f6a52-9b1c-4c1e-8c43-0d4ad1a6b004
  name: all
  sequence:
    commands:
    - jobref: {group: web/ops, name: restart}
    - exec: date
    keepgoing: false
- id: 1d7f6a52-9b1c-4c1e-8c43-0d4ad1a6b005
  name: copies
  sequence:
    commands:
    - jobref: {name: copy}
    keepgoing: false
