package batch

import (
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"slices"
	"sync"

	"ksim/internal/host/version"
)

// currentBuildID returns a name for the running program, such as "ksim v1.2.0 (source 3f9a…)". Programs with the same name have the same
// results.
//
// A program that was built from a commit without local changes is identified by a hash of that commit and its build
// settings, so that the binaries of one release can share results across operating systems and processors. Any other
// program is identified by a hash of its executable.
var currentBuildID = sync.OnceValues(func() (string, error) {
	if info, ok := debug.ReadBuildInfo(); ok {
		if digest := sourceDigest(info); digest != "" {
			return fmt.Sprintf("ksim %s (source %.16s)", version.Current(), digest), nil
		}
	}
	digest, err := executableDigest()
	return fmt.Sprintf("ksim %s (program %.16s)", version.Current(), digest), err
})

// sourceDigest returns a hash of the commit, the Go version and the build flags that select code. It returns "" if these do not fully
// identify the code, for example because of uncommitted changes.
func sourceDigest(info *debug.BuildInfo) string {
	settings := map[string]string{}
	for _, setting := range info.Settings {
		settings[setting.Key] = setting.Value
	}
	// A module in a local directory has no checksum, and can change without a commit.
	isFromFolder := func(m *debug.Module) bool {
		if m.Replace != nil {
			m = m.Replace
		}
		return m.Sum == ""
	}
	if settings["vcs.revision"] == "" || settings["vcs.modified"] != "false" || slices.ContainsFunc(info.Deps, isFromFolder) {
		return ""
	}
	return Digest(settings["vcs.revision"], info.GoVersion, settings["-tags"], settings["-gcflags"], settings["-ldflags"],
		settings["GOEXPERIMENT"])
}

// executableDigest returns the SHA-256 of the program's file.
func executableDigest() (string, error) {
	file, err := openExecutable()
	if err != nil {
		return "", err
	}
	defer file.Close()
	hash := sha256.New()
	if _, err := io.Copy(hash, file); err != nil {
		return "", err
	}
	return fmt.Sprintf("%x", hash.Sum(nil)), nil
}

func openExecutable() (*os.File, error) {
	// On Linux, this is the running program even if a new build has replaced its file.
	if file, err := os.Open("/proc/self/exe"); err == nil {
		return file, nil
	}
	path, err := os.Executable()
	if err != nil {
		return nil, err
	}
	return os.Open(path)
}
