"""The program of a recorded job."""

import sys

sys.stdout.write("shop,amount\nnorth,10\nsouth,32\n")
