# Jobs with code, each of which stores a file.
name: extract
schedule: "0 2 1 1 *"
code: .
command: python extract.py > "$CHRONOS_FILES/orders.csv"
---
name: count
schedule: "0 3 1 1 *"
code: .
command: wc -l < extract.py > "$CHRONOS_FILES/lines.txt"
