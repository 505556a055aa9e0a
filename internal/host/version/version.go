// Package version tells which version of ksim is running, as a program of its own or as a library of another one.
package version

import (
	"reflect"
	"runtime/debug"
	"strings"
)

// Current returns the version of ksim's module from the Go build info, which identifies a release or a commit, or "devel".
func Current() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return developmentVersion
	}
	type inThisPackage struct{}
	return moduleVersionOfPackage(reflect.TypeFor[inThisPackage]().PkgPath(), info)
}

// WithProgramName returns the program name and version that are recorded in saved files.
func WithProgramName() string { return "ksim " + Current() }

const developmentVersion = "devel"

// moduleVersionOfPackage returns the version of the module that contains a package.
func moduleVersionOfPackage(packagePath string, info *debug.BuildInfo) string {
	for _, module := range append([]*debug.Module{&info.Main}, info.Deps...) {
		if !strings.HasPrefix(packagePath, module.Path+"/internal/") {
			continue
		}
		if module.Replace != nil {
			module = module.Replace
		}
		if strings.HasPrefix(module.Version, "v") {
			return module.Version
		}
	}
	return developmentVersion
}
