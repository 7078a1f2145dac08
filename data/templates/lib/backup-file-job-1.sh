# All that a template needs for backups of which each is one file or directory.
: "${KEEP:=14}" "${MIN_SIZE_PERCENT:=50}"
#include backup-helpers-1.sh
#include backup-2.sh
#include backup-notes-1.sh
#include backup-files-2.sh
