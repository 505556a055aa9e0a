package version

import (
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestVersionIsThatOfKsimAndNotOfAProgramThatImportsIt(t *testing.T) {
	const packagePath = "example.org/sim/internal/host/version"
	released := debug.Module{Path: "example.org/sim", Version: "v1.2.0"}
	replaced := debug.Module{Path: released.Path, Version: released.Version, Replace: &debug.Module{Path: "../sim", Version: "(devel)"}}
	importer := debug.Module{Path: "example.org", Version: "v9.0.0"}

	assert.Equal(t, "v1.2.0", moduleVersionOfPackage(packagePath, &debug.BuildInfo{Main: released}))
	assert.Equal(t, "v1.2.0", moduleVersionOfPackage(packagePath, &debug.BuildInfo{Main: importer, Deps: []*debug.Module{&released}}))
	assert.Equal(t, "devel", moduleVersionOfPackage(packagePath, &debug.BuildInfo{Main: importer, Deps: []*debug.Module{&replaced}}))
}
