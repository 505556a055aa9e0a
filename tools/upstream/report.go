package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// reviewAdvice tells the maintainer what to do about changes in each category of releaseFeature.
var reviewAdvice = []struct{ category, advice string }{
	{"kind", "Kinds and API versions. Is each served by default (sim/api/served.go)? Is it deprecated " +
		"(sim/api/warnings)? Declare a kind that go.mod has no type for with defineUnstructured (sim/api/registry_rare.go)."},
	{"field", "Fields of stable API versions. ksim names a new one as not modelled. Once go.mod has its type, it needs " +
		"a row in sim/api/fields/table.txt."},
	{"kubelet", "Fields of the kubelet's configuration file. Does the simulated kubelet act on one?"},
	{"gate", "Feature gates of k8s.io/apiserver. Does a new default change a fact of " + releaseGoSourceFile + "?"},
	{"command", "Commands of kubectl. ksim knows those of the default release. Does a new one need an answer?"},
	{"flag", "Flags of kubectl. ksim names a new one as not modelled. A removed one needs a row in versionedFlags " +
		"(sim/shell/kubectl/flags.go)."},
}

// manualUpdateChecklist lists what must be updated by hand because no published library exposes it.
var manualUpdateChecklist = []string{
	releaseGoSourceFile + ": NewestMinor, and a row of bundledImages (cmd/kubeadm/app/constants/constants.go)",
	"sim/api/release*.go: facts that follow the gates of pkg/features/kube_features.go, defaults, flags of components",
	"tools/apifields: add the release, check the rows of supplement.txt that say never, and run it",
	"sim/controlplane/apiserver/roles, sim/shell/kubeadm/addons: default roles, manifests of add-ons",
	releaseGoSourceFile + ": NewestVerifiedMinor, after you have checked all of this and the upstream files below",
}

func printSection(out io.Writer, title string, lines []string) {
	if len(lines) == 0 {
		lines = []string{"none"}
	}
	fmt.Fprintf(out, "%s\n  %s\n\n", title, strings.Join(lines, "\n  "))
}

// printUpgradeReport prints the changes that a maintainer must review to support release r.
func (p *project) printUpgradeReport(out io.Writer, r release, c kubernetesCheckouts) error {
	for _, d := range reviewAdvice {
		printSection(out, d.advice, p.releaseHistory.changes(d.category, r.minor))
	}
	printSection(out, "The libraries do not tell these. Read the changelog and the source of kubernetes/kubernetes.",
		manualUpdateChecklist)
	ranges, cited, err := findUpstreamReferences(os.DirFS(p.root), r.minor-1)
	if err != nil {
		return err
	}
	printSection(out, fmt.Sprintf(
		"Texts in which a range of releases ends with v1.%d. Extend those that you have checked.", r.minor-1), ranges)
	title := "Upstream files that ksim follows and that differ between the checkouts"
	if c.oldDir == "" {
		title = "Upstream files that ksim follows. With -old and -new, only those that have changed are listed."
	}
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(cited)) {
		if verdict, listed := c.compare(name); listed {
			lines = append(lines, name+verdict+": "+strings.Join(cited[name], " "))
		}
	}
	printSection(out, title, lines)
	return nil
}

var (
	// upstreamCitationPattern matches comments that cite upstream sources: a component's "Models" paragraph, and any
	// line that names a release.
	upstreamCitationPattern = regexp.MustCompile(`(?m)^// Models .*(\n//.*)*|// .*\bv1\.\d+.*`)
	// upstreamPathPattern matches the path of a file or directory in kubernetes/kubernetes or one of its libraries.
	upstreamPathPattern = regexp.MustCompile(`(?:^|[\s(:])((?:pkg|cmd|plugin|staging|tools|util)/[\w/.-]*\w)`)
)

// findUpstreamReferences searches ksim's files. It returns the lines where a range of releases ends at the given minor release,
// and the upstream paths that comments cite, each with the citing files.
func findUpstreamReferences(ksim fs.FS, minor int) (ranges []string, cited map[string][]string, err error) {
	cited = map[string][]string{}
	end := regexp.MustCompile(fmt.Sprintf(`(to|\.\.\.|…|and) v?1\.%d\b`, minor))
	err = fs.WalkDir(ksim, ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && e.IsDir() && (name == ".git" || name == "tools") {
			return fs.SkipDir
		}
		if err != nil || !slices.Contains([]string{".go", ".md", ".txt", ".txtar", ".yaml", ".html"}, path.Ext(name)) {
			return err
		}
		text, err := fs.ReadFile(ksim, name)
		for _, at := range end.FindAllIndex(text, -1) {
			ranges = append(ranges, fmt.Sprintf("%s:%d", name, 1+bytes.Count(text[:at[0]], []byte("\n"))))
		}
		for _, comment := range upstreamCitationPattern.FindAllString(string(text), -1) {
			for _, found := range upstreamPathPattern.FindAllStringSubmatch(comment, -1) {
				if found[1] != "tools/upstream" && !slices.Contains(cited[found[1]], name) {
					cited[found[1]] = append(cited[found[1]], name)
				}
			}
		}
		return err
	})
	return ranges, cited, err
}

// kubernetesCheckouts holds the directories of two kubernetes/kubernetes checkouts to compare. Both are empty if none were given.
type kubernetesCheckouts struct{ oldDir, newDir string }

func (c kubernetesCheckouts) validateDirs() error {
	var errs []error
	for _, dir := range []string{c.oldDir, c.newDir} {
		if _, err := os.Stat(filepath.Join(dir, "pkg")); dir != "" && err != nil {
			errs = append(errs, fmt.Errorf("%s is no checkout of kubernetes/kubernetes: %w", dir, err))
		}
	}
	return errors.Join(errs...)
}

// compare reports whether a maintainer must review an upstream path. The verdict is a suffix for the report, such as " (changed)".
func (c kubernetesCheckouts) compare(name string) (verdict string, listed bool) {
	if c.oldDir == "" {
		return "", true
	}
	before, now := readUpstreamFiles(os.DirFS(c.oldDir), name), readUpstreamFiles(os.DirFS(c.newDir), name)
	switch {
	case len(before) == 0 && len(now) == 0:
		return " (in neither checkout)", true
	case len(now) == 0:
		return " (removed)", true
	}
	return " (changed)", !maps.Equal(before, now)
}

// readUpstreamFiles returns the contents of all non-test files under a path. The path may be relative to the checkout's
// root or to one of its staging libraries.
func readUpstreamFiles(checkout fs.FS, name string) map[string]string {
	files := map[string]string{}
	places, _ := fs.Glob(checkout, "staging/src/k8s.io/*/"+name) // cannot fail: the glob pattern is valid
	for _, place := range append(places, name) {
		// ignore errors: most candidate paths do not exist
		_ = fs.WalkDir(checkout, place, func(file string, _ fs.DirEntry, _ error) error {
			if text, err := fs.ReadFile(checkout, file); err == nil && !strings.HasSuffix(file, "_test.go") {
				files[file] = string(text)
			}
			return nil
		})
	}
	return files
}
