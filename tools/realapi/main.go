// Command realapi generates API requests and records how a real API server answers them, for test/conformance.
//
//	realapi generate [-seed N] [-cases N] [-objects FILE] FOLDER
//	realapi record FOLDER
//
// Run it in the root of the repository. Both commands start the etcd and the kube-apiserver that are on the PATH.
// "generate" reads the server's OpenAPI, and writes FOLDER/cases.jsonl.gz. "record" writes the server's responses to these cases to
// FOLDER/VERSION.jsonl.gz. The programs listen on loopback. To be sure that they reach nothing else, give them a network
// namespace of their own:
//
//	go build -o /tmp/realapi ./tools/realapi
//	sudo PATH=$PATH unshare -n sh -c 'ip link set lo up && /tmp/realapi generate -seed 7 /tmp/set && /tmp/realapi record /tmp/set'
//	go test ./test/conformance -v -run Recorded -set /tmp/set
package main

import (
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"path/filepath"

	"ksim/test/conformance"
)

const casesFile = "cases.jsonl.gz"

func main() {
	log.SetFlags(0)
	if err := run(os.Args[1:]); err != nil {
		log.Fatal("realapi: ", err)
	}
}

func run(args []string) error {
	usage := errors.New("usage: realapi generate [-seed N] [-cases N] [-objects FILE] FOLDER, or realapi record FOLDER")
	if len(args) == 0 || args[0] != "generate" && args[0] != "record" {
		return usage
	}
	flags := flag.NewFlagSet(args[0], flag.ExitOnError)
	var seed uint64
	var count int
	var objectsFile string
	if args[0] == "generate" {
		flags.Uint64Var(&seed, "seed", 1, "the seed of the random choices")
		flags.IntVar(&count, "cases", 4000, "how many cases to generate")
		flags.StringVar(&objectsFile, "objects", "tools/realapi/objects.yaml", "the valid objects to change, one of each kind")
	}
	if err := flags.Parse(args[1:]); err != nil || flags.NArg() != 1 {
		return usage
	}
	server, err := startServer()
	if err != nil {
		return err
	}
	defer server.stop()
	if args[0] == "generate" {
		return generate(server, flags.Arg(0), objectsFile, seed, count)
	}
	return record(server, flags.Arg(0))
}

func generate(s *server, folder, objectsFile string, seed uint64, count int) error {
	kinds, err := loadKinds(s.client, objectsFile)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}
	return conformance.WriteLines(filepath.Join(folder, casesFile), newGenerator(kinds, seed).cases(count))
}

func record(s *server, folder string) error {
	cases, err := conformance.ReadLines[conformance.Case](filepath.Join(folder, casesFile))
	if err != nil {
		return err
	}
	version, err := s.version()
	if err != nil {
		return err
	}
	responses, err := s.client.Replay(cases)
	if err != nil {
		return fmt.Errorf("kube-apiserver %s: %w", version, err)
	}
	for _, ofCase := range responses {
		for _, r := range ofCase {
			r.Normalize()
		}
	}
	return conformance.WriteLines(filepath.Join(folder, version+".jsonl.gz"), responses)
}
