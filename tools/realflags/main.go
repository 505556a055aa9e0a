// Command realflags writes the data in sim/controlplane/flagtable from the real Kubernetes programs, which must be on the
// PATH in release v1.34. Run it in the root of the repository:
//
//	go run ./tools/realflags tables
//	go build -o /tmp/realflags ./tools/realflags && sudo unshare -n -m /tmp/realflags record
//
// "tables" writes flags.txt from each program's --help, and gates.txt from the module k8s.io/kubernetes. "record" starts the
// control plane components with missing or invalid flags, and writes what happens to testdata/starts.txt.
package main

import (
	"fmt"
	"os"
)

const dataDir = "sim/controlplane/flagtable/"

func main() {
	var err error
	switch {
	case len(os.Args) == 2 && os.Args[1] == "tables":
		err = writeTables()
	case len(os.Args) == 2 && os.Args[1] == "record":
		err = record()
	default:
		fmt.Fprintln(os.Stderr, "usage: realflags tables|record")
		os.Exit(2)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "realflags:", err)
		os.Exit(1)
	}
}
