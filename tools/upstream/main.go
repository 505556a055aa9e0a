// Command upstream reads the Go libraries of a Kubernetes release, regenerates ksim's generated files, and lists the
// manual decisions needed to support that release. docs/architecture.md describes the whole procedure.
//
//	go -C tools/upstream run . v1.38.0
//	go -C tools/upstream run . -old /src/kubernetes-1.37 -new /src/kubernetes-1.38 v1.38.0
//
// It is a separate module, and compiles those libraries in a third module in the user's cache directory.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"time"
)

// release is a Kubernetes version, v1.minor.patch.
type release struct{ minor, patch int }

func parseRelease(text string) (r release, err error) {
	if _, err := fmt.Sscanf(text, "v1.%d.%d", &r.minor, &r.patch); err != nil || r.String() != text {
		return r, fmt.Errorf("%q is no release; want one with its patch, such as v1.38.0", text)
	}
	return r, nil
}

func (r release) String() string { return fmt.Sprintf("v1.%d.%d", r.minor, r.patch) }

// moduleVersion returns the Go module version of the release's libraries, such as v0.38.0.
func (r release) moduleVersion() string { return fmt.Sprintf("v0.%d.%d", r.minor, r.patch) }

func main() {
	log.SetFlags(0)
	var c kubernetesCheckouts
	flag.StringVar(&c.oldDir, "old", "", "a checkout of kubernetes/kubernetes at the release before, to compare files")
	flag.StringVar(&c.newDir, "new", "", "a checkout of it at the new release")
	root := flag.String("root", "../..", "the top folder of ksim")
	flag.Parse()
	if flag.NArg() != 1 || (c.oldDir == "") != (c.newDir == "") {
		log.Fatal("usage: go -C tools/upstream run . [-old FOLDER -new FOLDER] v1.N.P")
	}
	began := time.Now()
	if err := run(os.Stdout, *root, flag.Arg(0), c); err != nil {
		log.Fatal(err)
	}
	log.Printf("done after %s", time.Since(began).Round(time.Second))
}

func run(out io.Writer, root, version string, c kubernetesCheckouts) error {
	r, versionErr := parseRelease(version)
	root, rootErr := filepath.Abs(root)
	cache, cacheErr := os.UserCacheDir()
	if err := errors.Join(versionErr, rootErr, cacheErr, c.validateDirs()); err != nil {
		return err
	}
	p, err := openProject(root)
	if err != nil {
		return err
	}
	if r.minor > p.releaseHistory.newestMinor+1 {
		return fmt.Errorf("v1.%d was read last: read v1.%d first", p.releaseHistory.newestMinor, p.releaseHistory.newestMinor+1)
	}
	found, err := runExtractors(p.path(extractorSourceDir), filepath.Join(cache, "ksim-upstream", r.String()), r)
	if err != nil {
		return err
	}
	types, err := p.moduleDirs()
	if err != nil {
		return err
	}
	return p.update(out, r, found, types, c)
}
