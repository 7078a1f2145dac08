/* Counts failed runs. Written in C, without the standard library.

   clang --target=wasm32 -nostdlib -O2 -Wl,--no-entry -Wl,--export=alloc -Wl,--export=after \
       -o failures.wasm failures.c */

static char given[1 << 18];
static const char failed[] = "{\"count\":{\"runs\":1,\"failed_runs\":1}}";
static const char other[] = "{\"count\":{\"runs\":1}}";

/* Returns the input buffer, or 0 if the input does not fit. */
char *alloc(int size) { return size <= (int)sizeof given ? given : 0; }

static int has(const char *text, int size, const char *wanted) {
  for (int at = 0; at < size; at++) {
    int same = 0;
    while (wanted[same] && at + same < size && text[at + same] == wanted[same]) same++;
    if (!wanted[same]) return 1;
  }
  return 0;
}

/* Returns the result's address and length, packed into one integer. */
static long long answer(const char *text, int size) {
  return (long long)(unsigned long)text << 32 | size;
}

long long after(const char *text, int size) {
  return has(text, size, "\"status\":\"failed\"") ? answer(failed, sizeof failed - 1)
                                                   : answer(other, sizeof other - 1);
}
