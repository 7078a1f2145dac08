-- The tables and columns of log level 8. The passwords in stored commands are hidden in Python.

-- What was hidden in job_versions, until the runs of those jobs are redacted. It is never exported.
CREATE TABLE former_passwords (
    job_id VARCHAR,
    text VARCHAR
);
