# A job with neither code nor covers passes no dates, because its project may have its own
# parameters with these names.
passes_dates() { [ -n "${CHRONOS_CODE:-}${CHRONOS_PERIOD_START:-}" ]; }

# Prints the run's date, and its period if it has one, as a JSON object.
dates_as_json() {
  printf '{"day": "%s"' "$CHRONOS_DATE"
  if [ -n "${CHRONOS_PERIOD_START:-}" ]; then
    printf ', "period_start": "%s", "period_end": "%s"' "$CHRONOS_PERIOD_START" "$CHRONOS_PERIOD_END"
  fi
  printf '}'
}

# Workers of earlier releases do not set CHRONOS_FILES.
can_store_files() { [ -d "${CHRONOS_FILES:-}" ]; }

# absolute_path PATH: a relative path is in the job's code.
absolute_path() {
  if [[ $1 = /* ]]; then
    printf %s "$1"
  elif [ -n "${CHRONOS_CODE:-}" ]; then
    printf %s "$CHRONOS_CODE/$1"
  else
    echo "Error: the path $1 is relative, but the job has no code. Add code, or use an absolute path." >&2
    return 1
  fi
}
