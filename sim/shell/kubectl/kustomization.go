package kubectl

import (
	"errors"
	"fmt"
	"strings"

	"ksim/sim"
	"ksim/sim/shell/kubectl/kustomize"
)

func runKustomize(k *kubectl, args []string) error {
	dir := "."
	switch {
	case len(args) > 1:
		return errors.New("specify one path to kustomization.yaml")
	case len(args) == 1:
		dir = args[0]
	}
	manifests, err := k.buildKustomization(dir)
	switch file := k.stringFlag("output"); {
	case err != nil:
		return err
	case file == "":
		_, err = k.Stdout.Write(manifests)
		return err
	case k.Env.IsDir(k.Env.PathOnMachine(file)):
		return sim.Refusalf("--output with a directory is not modelled by ksim")
	default:
		return k.Env.Machine.Disk().WriteFile(k.Env.PathOnMachine(file), manifests)
	}
}

// treatKustomizationAsFile sets -f to the directory given by -k, so that commands only have to handle -f. readManifestDocuments builds the
// kustomization later.
func (k *kubectl) treatKustomizationAsFile() error {
	switch {
	case !k.hasFlag("kustomize"):
		return nil
	case k.hasFlag("filename"):
		return errors.New("only one of -f or -k can be specified")
	case k.boolFlag("recursive"):
		return errors.New("the -k flag can't be used with -f or -R")
	}
	return k.flags.Set("filename", k.stringFlag("kustomize"))
}

// buildKustomization returns the manifests of the kustomization in a directory, and prints its warnings.
func (k *kubectl) buildKustomization(dir string) ([]byte, error) {
	if dir == "" {
		return nil, errors.New("must build at directory: directory path cannot be empty")
	}
	if strings.Contains(dir, "://") || strings.HasPrefix(dir, "github.com/") {
		return nil, sim.Refusalf("a remote kustomization is not modelled by ksim")
	}
	manifests, warnings, err := kustomize.Build(kustomize.Files{
		Read:  func(path string) ([]byte, error) { return k.Env.Machine.Disk().ReadFile(k.Env.PathOnMachine(path)) },
		IsDir: func(path string) bool { return k.Env.IsDir(k.Env.PathOnMachine(path)) },
	}, k.Env.Abs(dir))
	for _, warning := range warnings {
		fmt.Fprintln(k.Stderr, warning)
	}
	return manifests, err
}
