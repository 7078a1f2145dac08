-- The tables and columns of log level 8. The passwords in stored commands are hidden in Python.

-- What was hidden in job_versions, until the runs of those jobs are redacted. It is never exported.
CREATE TABLE former_passwords (
    job_id VARCHAR,
    text VARCHAR
);

-- Earlier releases recorded that a resource followed a job only in the version's comment.
ALTER TABLE resource_versions ADD COLUMN former_job_name VARCHAR;
UPDATE resource_versions
SET former_job_name = nullif(regexp_extract(comment, '^the job (\S+) was (?:renamed|moved) to \S+$', 1), '')
WHERE comment LIKE 'the job %' AND kind <> 'discussion';

ALTER TABLE events ADD COLUMN problem VARCHAR;
