package etcdctl

import (
	"strconv"
	"strings"

	"github.com/spf13/pflag"
)

// splitVersion returns N and P of the etcd version 3.N.P.
func splitVersion(version string) (minor, patch int) {
	minorText, patchText, _ := strings.Cut(strings.TrimPrefix(version, "3."), ".")
	minor, _ = strconv.Atoi(minorText) // cannot fail: all versions have this form
	patch, _ = strconv.Atoi(patchText)
	return minor, patch
}

// versionAtLeast reports whether the program's version includes a change. versions lists, oldest first, the patch release that introduced
// the change in each minor release. All minor releases after the last one listed include it.
func (c *invocation) versionAtLeast(versions ...string) bool {
	_, ownPatch := splitVersion(c.version)
	var minor, patch int
	for _, version := range versions {
		minor, patch = splitVersion(version)
		if minor == c.etcdMinorVersion {
			return ownPatch >= patch
		}
	}
	return c.etcdMinorVersion > minor
}

// flagSetIfVersionAtLeast returns the set in which to define flags that first appeared in the given versions. For an older program it
// returns a set that is never parsed, so that the flags are unknown and keep their defaults.
func (c *invocation) flagSetIfVersionAtLeast(f *pflag.FlagSet, versions ...string) *pflag.FlagSet {
	if c.versionAtLeast(versions...) {
		return f
	}
	return pflag.NewFlagSet("", pflag.ContinueOnError)
}
