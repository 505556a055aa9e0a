package main

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/ui/cli"
)

// licenseNotice is a license file that must be distributed with the program.
type licenseNotice struct {
	name string // for example "github.com/spf13/cobra v1.10.2: LICENSE.txt"
	text string
}

const (
	licenseNoticesHeader = "ksim contains Go and the libraries below. Each text stands here once, under the names of all\n" +
		"that it belongs to.\n"
	licenseNoticesSeparator = "\n================================================================================\n"
)

// licenseFilePattern matches the names of license, notice and author files. It excludes documentation licenses.
var licenseFilePattern = regexp.MustCompile(`^(?i:licen[cs]e|copying|notice|patents|copyright|authors)(\.(txt|md|libyaml))?$`)

// TestLicensesAreComplete checks that "ksim version --licenses" prints exactly the notices of Go and of the linked
// modules, at the versions in go.mod.
func TestLicensesAreComplete(t *testing.T) {
	if *updateGoldenFlag {
		var all []licenseNotice
		for _, system := range []string{"linux", "darwin", "windows"} {
			all = append(all, licenseNoticesForOS(t, system)...)
		}
		written := formatLicenseNotices(all)
		var packed bytes.Buffer
		writer, err := gzip.NewWriterLevel(&packed, gzip.BestCompression)
		require.NoError(t, err)
		_, err = io.WriteString(writer, written)
		require.NoError(t, errors.Join(err, writer.Close()))
		require.NoError(t, os.WriteFile("licenses.txt.gz", packed.Bytes(), 0o644))
		compressedLicenseNotices = packed.String()
	}
	var printed bytes.Buffer
	streams := bufferedStreams()
	streams.Out = &printed
	require.Equal(t, cli.ExitOK, Main([]string{"version", "--licenses"}, streams))
	text := map[string]string{} // license text by notice name
	for _, part := range strings.Split(printed.String(), licenseNoticesSeparator)[1:] {
		names, of, found := strings.Cut(part, "\n\n")
		require.True(t, found, part)
		for name := range strings.Lines(names + "\n") {
			text[strings.TrimSpace(name)] = of
		}
	}
	const again = "go test ./cmd/ksim -run Licenses -update"
	for _, n := range licenseNoticesForOS(t, "") {
		assert.Equal(t, normalizeSpace(n.text), normalizeSpace(text[n.name]), "%s: %s", n.name, again)
	}
	needed, err := os.ReadFile("../../go.mod")
	require.NoError(t, err)
	for name := range text {
		module, _, _ := strings.Cut(name, ": ")
		versioned := strings.Contains(module, " v")
		assert.True(t, !versioned || strings.Contains(string(needed), "\t"+module), "%s: %s", name, again)
	}
}

// normalizeSpace collapses every run of whitespace in text to a single space.
func normalizeSpace(text string) string { return strings.Join(strings.Fields(text), " ") }

// formatLicenseNotices renders each distinct license text once, under the names of all notices that share it.
func formatLicenseNotices(all []licenseNotice) string {
	names, texts := map[string][]string{}, map[string]string{}
	for _, n := range all {
		key := normalizeSpace(n.text)
		if !slices.Contains(names[key], n.name) {
			names[key], texts[key] = append(names[key], n.name), strings.Trim(n.text, "\r\n")
		}
	}
	keys := slices.SortedFunc(maps.Keys(names), func(a, b string) int {
		slices.Sort(names[a])
		slices.Sort(names[b])
		return slices.Compare(names[a], names[b])
	})
	var b strings.Builder
	b.WriteString(licenseNoticesHeader)
	for _, key := range keys {
		fmt.Fprintf(&b, "%s%s\n\n%s\n", licenseNoticesSeparator, strings.Join(names[key], "\n"), strings.ReplaceAll(texts[key], "\r", ""))
	}
	return b.String()
}

// licenseNoticesForOS returns the license notices of everything linked into ksim for the given GOOS. An empty GOOS means the
// host's.
func licenseNoticesForOS(t *testing.T, system string) []licenseNotice {
	t.Helper()
	command := exec.Command("go", "list", "-deps", "-json=Dir,Standard,Module", ".")
	if system != "" {
		command.Env = append(os.Environ(), "GOOS="+system, "CGO_ENABLED=0")
	}
	command.Stderr = os.Stderr
	listed, err := command.Output()
	require.NoError(t, err)
	root, err := exec.Command("go", "env", "GOROOT").Output()
	require.NoError(t, err)
	goRoot := strings.TrimSpace(string(root))
	found := map[string]licenseNotice{}
	for decoder := json.NewDecoder(bytes.NewReader(listed)); decoder.More(); {
		var p struct {
			Dir      string
			Standard bool
			Module   *struct {
				Path, Version, Dir string
				Main               bool
			}
		}
		require.NoError(t, decoder.Decode(&p))
		switch {
		case strings.Contains(p.Dir, "/crypto/internal/boring"):
			// BoringSSL is linked only with GOEXPERIMENT=boringcrypto.
		case p.Standard:
			collectLicenseNotices(t, found, "Go", goRoot, p.Dir)
		case !p.Module.Main:
			collectLicenseNotices(t, found, p.Module.Path+" "+p.Module.Version, p.Module.Dir, p.Dir)
		}
	}
	// ksim quotes help texts, messages and default objects from Kubernetes and etcd. Both use the same license as
	// k8s.io/api.
	for name, n := range found {
		if strings.HasPrefix(name, "k8s.io/api v") {
			n.name = "Kubernetes and etcd, whose help texts and messages ksim has: LICENSE"
			found[n.name] = n
			break
		}
	}
	return append(slices.Collect(maps.Values(found)), bundledLicenseNotices(t)...)
}

// bundledLicenseNotices returns the notices of the fonts and scripts that are committed to this repository and embedded in
// ksim. Each is beside its files, and is called NAME.LICENSE or LICENSES.txt.
func bundledLicenseNotices(t *testing.T) []licenseNotice {
	t.Helper()
	var notices []licenseNotice
	repository := os.DirFS("../..")
	require.NoError(t, fs.WalkDir(repository, "internal", func(path string, file fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".LICENSE") && file.Name() != "LICENSES.txt" {
			return err
		}
		text, err := fs.ReadFile(repository, path)
		notices = append(notices, licenseNotice{"For web pages: " + path, string(text)})
		return err
	}))
	require.NotEmpty(t, notices)
	return notices
}

// collectLicenseNotices adds the notices found in a package directory and in its parents up to the module root.
func collectLicenseNotices(t *testing.T, found map[string]licenseNotice, module, root, dir string) {
	t.Helper()
	foundAny := false
	for {
		files, err := os.ReadDir(dir)
		require.NoError(t, err)
		for _, file := range files {
			if file.IsDir() || !licenseFilePattern.MatchString(file.Name()) {
				continue
			}
			text, err := os.ReadFile(filepath.Join(dir, file.Name()))
			require.NoError(t, err)
			inside, err := filepath.Rel(root, filepath.Join(dir, file.Name()))
			require.NoError(t, err)
			name := module + ": " + filepath.ToSlash(inside)
			found[name], foundAny = licenseNotice{name, string(text)}, true
		}
		if dir == root {
			break
		}
		dir = filepath.Dir(dir)
	}
	require.True(t, foundAny, "%s has no license text: may ksim contain it?", module)
}
