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

// imported are the modules that the readers import. Kubernetes publishes them as v0.N.P with each release v1.N.P.
var imported = []string{"k8s.io/api", "k8s.io/apimachinery", "k8s.io/apiserver", "k8s.io/cli-runtime",
	"k8s.io/client-go", "k8s.io/component-base", "k8s.io/kubectl", "k8s.io/kubelet"}

// reading is what the readers print.
type reading struct {
	Facts          map[string]string
	Commands, Help string // the files of package usage; "": kubectl needs a newer Go
	Kubelet        string // the types of the kubelet's configuration file
}

// listed is what the go command says of a module.
type listed struct{ Path, Version, GoMod, Zip, Dir, Error string }

// read compiles the readers against the libraries of a release, in a module of its own in work, and runs them.
func read(readers, work string, r release) (*reading, error) {
	file := &modfile.File{}
	_ = file.AddModuleStmt("reader") // cannot fail
	if err := writeModule(work, file); err != nil {
		return nil, err
	}
	required, err := requirements(work, r)
	if err != nil {
		return nil, err
	}
	lowered := 0
	for _, path := range slices.Sorted(maps.Keys(required)) {
		m := module.Version{Path: path, Version: required[path]}
		file.AddNewRequire(m.Path, m.Version, false)
		dir, err := lowerCopy(work, m)
		if err != nil {
			return nil, err
		}
		if dir != "" {
			_ = file.AddReplace(m.Path, "", dir, "") // cannot fail
			lowered++
		}
	}
	if err := writeModule(work, file); err != nil {
		return nil, err
	}
	var env []string
	if lowered > 0 {
		log.Printf("%d modules ask for a newer Go than %s: compiling copies of them that do not", lowered, goVersion())
		env = []string{"GOEXPERIMENT=jsonv2"} // Go 1.26 has encoding/json/v2 only as an experiment
	}
	log.Printf("compiling the libraries of %s, which takes minutes the first time", r)
	result := &reading{}
	if err := result.fill(filepath.Join(readers, "api"), work, env); err != nil {
		return nil, err
	}
	err = result.fill(filepath.Join(readers, "kubectl"), work, env)
	if err != nil && lowered > 0 {
		log.Printf("kubectl does not compile with this Go: %v", err)
		return result, nil
	}
	return result, err
}

// fill runs one reader, and adds what it prints.
func (r *reading) fill(reader, work string, env []string) error {
	sources, _ := filepath.Glob(filepath.Join(reader, "*.go")) // the pattern is valid
	out, err := goCommand(work, env, append([]string{"run", "-mod=mod", "-ldflags=-s -w"}, sources...)...)
	if err != nil {
		return err
	}
	return json.Unmarshal(out, r)
}

// requirements returns the newest version of each module that the imported ones need. Their go.mod files list all.
func requirements(work string, r release) (map[string]string, error) {
	required := map[string]string{}
	for _, path := range imported {
		required[path] = r.module()
		file, err := goMod(work, module.Version{Path: path, Version: r.module()})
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

// goMod returns the go.mod file of a module.
func goMod(work string, m module.Version) (*modfile.File, error) {
	out, err := goCommand(work, nil, "list", "-m", "-json", m.String())
	if err != nil {
		return nil, err
	}
	var l listed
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

// lowerCopy copies a module that asks for a newer Go than the one that runs, and makes the copy ask for this one. If
// the module really needs the newer Go, the compiler says so. dir is "" if the module can be used as it is.
func lowerCopy(work string, m module.Version) (dir string, err error) {
	file, err := goMod(work, m)
	if err != nil || !tooNew(file) {
		return "", err
	}
	// The go command fetches and verifies the archive, and then fails because of the version.
	out, err := goCommand(work, nil, "mod", "download", "-json", m.String())
	var l listed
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
	if err := os.Remove(filepath.Join(dir, "go.mod")); err != nil { // it is read-only
		return "", err
	}
	lowered := &modfile.File{}
	_ = lowered.AddModuleStmt(m.Path) // cannot fail
	return dir, writeModule(dir, lowered)
}

func tooNew(file *modfile.File) bool {
	return file.Go != nil && version.Compare("go"+file.Go.Version, "go"+goVersion()) > 0
}

// goVersion is the version of Go that runs this command, as go.mod has it: 1.26.8.
func goVersion() string {
	v, _, _ := strings.Cut(strings.TrimPrefix(runtime.Version(), "go"), " ")
	return v
}

// writeModule writes a go.mod file that asks for the Go that runs.
func writeModule(dir string, file *modfile.File) error {
	if err := file.AddGoStmt(goVersion()); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "go.mod"), modfile.Format(file.Syntax), 0o644)
}

// goCommand runs the go command in a folder, and returns its output even if it fails.
func goCommand(dir string, env []string, args ...string) ([]byte, error) {
	var complaints bytes.Buffer
	c := exec.Command("go", args...)
	c.Dir = dir
	c.Env = append(os.Environ(), append(env, "GOWORK=off")...)
	c.Stderr = &complaints
	out, err := c.Output()
	if err != nil {
		err = fmt.Errorf("go %s: %w\n%s", args[0], err, &complaints)
	}
	return out, err
}
