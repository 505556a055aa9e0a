package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/version"
	"log"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"
	"golang.org/x/mod/zip"
)

// An extractor is a program in tools/upstream/reader. It is compiled against the libraries of one Kubernetes release, and prints
// what they contain as JSON.

// extractorModules lists the modules that the extractors import. Kubernetes publishes them as v0.N.P for each release v1.N.P.
var extractorModules = []string{"k8s.io/api", "k8s.io/apimachinery", "k8s.io/apiserver", "k8s.io/cli-runtime",
	"k8s.io/client-go", "k8s.io/component-base", "k8s.io/kubectl", "k8s.io/kubelet"}

// extractorOutput is the combined JSON output of the extractors.
type extractorOutput struct {
	Features       map[string]string // maps the name of each kind, field and feature gate to its description; see releaseFeature
	Commands, Help string            // contents of commands.txt and help.json in kubectlUsageDir; empty if kubectl needs a newer Go version
	Kubelet        string            // Go source for the types of the kubelet's configuration file
}

// moduleInfo is the JSON output of "go list -m" and "go mod download" for one module.
type moduleInfo struct{ Path, Version, GoMod, Zip, Dir, Error string }

// runExtractors compiles the extractors against a release's libraries, in a temporary module in the work directory,
// and runs them.
func runExtractors(sourceDir, work string, r release) (*extractorOutput, error) {
	file := &modfile.File{}
	_ = file.AddModuleStmt("reader") // AddModuleStmt never returns an error
	if err := writeModule(work, file); err != nil {
		return nil, err
	}
	required, err := requiredModuleVersions(work, r)
	if err != nil {
		return nil, err
	}
	lowered := 0
	for _, path := range slices.Sorted(maps.Keys(required)) {
		m := module.Version{Path: path, Version: required[path]}
		file.AddNewRequire(m.Path, m.Version, false)
		dir, err := copyWithLowerGoVersion(work, m)
		if err != nil {
			return nil, err
		}
		if dir != "" {
			_ = file.AddReplace(m.Path, "", dir, "") // cannot fail: the replacement is a local directory
			lowered++
		}
	}
	if err := writeModule(work, file); err != nil {
		return nil, err
	}
	if lowered > 0 {
		log.Printf("%d modules ask for a newer Go than %s: compiling copies of them that do not", lowered, goVersion())
	}
	log.Printf("compiling the libraries of %s, which takes minutes the first time", r)
	result := &extractorOutput{}
	if err := result.runExtractor(filepath.Join(sourceDir, "api"), work); err != nil {
		return nil, err
	}
	err = result.runExtractor(filepath.Join(sourceDir, "kubectl"), work)
	if err != nil && lowered > 0 {
		log.Printf("kubectl does not compile with this Go: %v", err)
		return result, nil
	}
	return result, err
}

// runExtractor runs one extractor and merges its JSON output into o.
func (o *extractorOutput) runExtractor(sourceDir, work string) error {
	sources, _ := filepath.Glob(filepath.Join(sourceDir, "*.go")) // cannot fail: the glob pattern is valid
	out, err := goCommand(work, append([]string{"run", "-mod=mod", "-ldflags=-s -w"}, sources...)...)
	if err != nil {
		return err
	}
	return json.Unmarshal(out, o)
}

// requiredModuleVersions returns the highest required version of each dependency of extractorModules. Their go.mod files also list
// all indirect dependencies.
func requiredModuleVersions(work string, r release) (map[string]string, error) {
	required := map[string]string{}
	for _, path := range extractorModules {
		required[path] = r.moduleVersion()
		file, err := fetchGoMod(work, module.Version{Path: path, Version: r.moduleVersion()})
		if err != nil {
			return nil, err
		}
		for _, need := range file.Require {
			if semver.Compare(need.Mod.Version, required[need.Mod.Path]) > 0 {
				required[need.Mod.Path] = need.Mod.Version
			}
		}
	}
	return required, nil
}

// fetchGoMod downloads and parses the go.mod file of a module version.
func fetchGoMod(work string, m module.Version) (*modfile.File, error) {
	out, err := goCommand(work, "list", "-m", "-json", m.String())
	if err != nil {
		return nil, err
	}
	var l moduleInfo
	if err := json.Unmarshal(out, &l); err != nil {
		return nil, err
	}
	return parseModule(l.GoMod)
}

func parseModule(name string) (*modfile.File, error) {
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	return modfile.ParseLax(name, text, nil)
}

// copyWithLowerGoVersion copies a module that requires a newer Go version than the running one, and lowers the
// requirement in the copy. If the module really needs the newer version, compilation fails later. dir is "" if no copy
// is needed.
func copyWithLowerGoVersion(work string, m module.Version) (dir string, err error) {
	file, err := fetchGoMod(work, m)
	if err != nil || !needsNewerGo(file) {
		return "", err
	}
	// The go command downloads and verifies the archive before it fails on the Go version, so the error can be ignored.
	out, err := goCommand(work, "mod", "download", "-json", m.String())
	var l moduleInfo
	if json.Unmarshal(out, &l) != nil || l.Zip == "" {
		return "", fmt.Errorf("%s cannot be fetched: %s %w", m, l.Error, err)
	}
	dir = filepath.Join(work, "copies", m.String())
	if err := os.RemoveAll(dir); err != nil {
		return "", err
	}
	if err := zip.Unzip(dir, m, l.Zip); err != nil {
		return "", err
	}
	// the extracted go.mod is read-only, so it cannot be overwritten
	if err := os.Remove(filepath.Join(dir, "go.mod")); err != nil {
		return "", err
	}
	lowered := &modfile.File{}
	_ = lowered.AddModuleStmt(m.Path) // AddModuleStmt never returns an error
	return dir, writeModule(dir, lowered)
}

func needsNewerGo(file *modfile.File) bool {
	return file.Go != nil && version.Compare("go"+file.Go.Version, "go"+goVersion()) > 0
}

// goVersion returns the version of the running Go toolchain in go.mod format, such as 1.27.5.
func goVersion() string {
	v, _, _ := strings.Cut(strings.TrimPrefix(runtime.Version(), "go"), " ")
	return v
}

// writeModule writes a go.mod file that requires the running Go version.
func writeModule(dir string, file *modfile.File) error {
	if err := file.AddGoStmt(goVersion()); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "go.mod"), modfile.Format(file.Syntax), 0o644)
}

// goCommand runs the go command in dir and returns its standard output, even if the command fails.
func goCommand(dir string, args ...string) ([]byte, error) {
	var stderr bytes.Buffer
	c := exec.Command("go", args...)
	c.Dir = dir
	c.Env = append(os.Environ(), "GOWORK=off")
	c.Stderr = &stderr
	out, err := c.Output()
	if err != nil {
		err = fmt.Errorf("go %s: %w\n%s", args[0], err, &stderr)
	}
	return out, err
}
