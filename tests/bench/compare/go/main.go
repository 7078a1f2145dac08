// The target and the baseline of the comparison benchmarks. Both exit when their input ends.
package main

import (
	"log"
	"os"
)

func main() {
	switch {
	case len(os.Args) == 2 && os.Args[1] == "baseline":
		runBaseline()
	case len(os.Args) == 5 && os.Args[1] == "target":
		runTarget(os.Args[2], os.Args[3], os.Args[4])
	default:
		log.Fatal("usage: bench baseline | bench target http|https|https-http1 HOSTS CERTIFICATE_FILE")
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
