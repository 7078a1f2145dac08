kind: policy
id: owner-tag
name: Jobs name their owner
description: An owner tag shows the person on call whom to contact about a job.
type: job
action: deny
rules:
  - name: owner-tag
    condition: {field: tags.owner, operator: is_not_empty}
    message: "Jobs must have a tag with their owner, such as owner: data-team"
tests:
  - {document: {tags: {team: data}}, denied: true}
  - {document: {tags: {owner: data-team}}, denied: false}
