package integration_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ksim/internal/thorough"
	"ksim/sim/api"
	"ksim/simtest"
)

// findProgramsOnPath returns all versions of a real program on the PATH, such as kubectl and kubectl-1.36. It skips the test
// if there are none or KSIM_TESTS=all is not set.
func findProgramsOnPath(t *testing.T, name string) (found []string) {
	t.Helper()
	thorough.SkipUnlessFullSuite(t)
	versioned := regexp.MustCompile("^" + name + `(-[0-9.]+)?$`)
	for _, folder := range filepath.SplitList(os.Getenv("PATH")) {
		entries, _ := os.ReadDir(folder) // a directory on the PATH need not exist
		for _, e := range entries {
			if versioned.MatchString(e.Name()) && !slices.Contains(found, e.Name()) {
				found = append(found, e.Name())
			}
		}
	}
	if len(found) == 0 {
		t.Skipf("notice: %s is not on the PATH, so it is not tried", name)
	}
	return found
}

// versionSettingForKubectl adds the setting that matches the cluster's version to a versioned kubectl, such as v1.38 for
// kubectl-1.38. Any other name gets the default release.
func versionSettingForKubectl(kubectl string, set ...string) []string {
	if release, err := api.ParseRelease(strings.TrimPrefix(kubectl, "kubectl-")); err == nil {
		return append(set, "kubernetes="+release.Version())
	}
	return set
}

// runRealProgram runs a real program against a cluster and returns its combined output. It fails the test if the program fails.
func runRealProgram(t *testing.T, c *simtest.Cluster, program string, args ...string) string {
	t.Helper()
	command := exec.Command(program, args...)
	command.Env = append(os.Environ(), c.Env...)
	out, err := command.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
	return string(out)
}
