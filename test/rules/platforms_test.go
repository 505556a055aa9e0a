package rules_test

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/tools/go/packages"

	"ksim/internal/thorough"
)

// TestCodeTypeChecksOnOtherSystems checks all packages and their tests for Windows and macOS. It reads the source of all dependencies,
// which takes seconds, whereas go vet would first compile them for each system, which takes minutes.
func TestCodeTypeChecksOnOtherSystems(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	for _, system := range []string{"windows", "darwin"} {
		t.Run(system, func(t *testing.T) {
			loaded, err := packages.Load(&packages.Config{
				Mode:  packages.NeedName | packages.NeedImports | packages.NeedDeps | packages.NeedTypes,
				Dir:   "../..",
				Env:   append(os.Environ(), "GOOS="+system, "CGO_ENABLED=0"),
				Tests: true,
			}, "./...")
			require.NoError(t, err)
			require.NotEmpty(t, loaded)
			for pkg := range packages.Postorder(loaded) {
				for _, problem := range pkg.Errors {
					t.Error(problem)
				}
			}
		})
	}
}
