package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/fstest"

	"golang.org/x/mod/modfile"
)

// tempDirWithFiles creates a temporary directory with the given files, passed as alternating names and contents.
func tempDirWithFiles(t *testing.T, files ...string) string {
	t.Helper()
	dir := t.TempDir()
	for i := 0; i < len(files); i += 2 {
		name := filepath.Join(dir, files[i])
		must(t, os.MkdirAll(filepath.Dir(name), 0o755))
		must(t, os.WriteFile(name, []byte(files[i+1]), 0o644))
	}
	return dir
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// assertContains checks that text contains each part. A part prefixed with "!" must not occur.
func assertContains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if part, lacks := strings.CutPrefix(part, "!"); strings.Contains(text, part) == lacks {
			t.Errorf("contains %q: %t, in:\n%s", part, lacks, text)
		}
	}
}

const sampleAPITypesSource = `package v1
// +enum
type Protocol string
const (
	// ProtocolUDP is the UDP
	// protocol.
	ProtocolUDP Protocol = "UDP"
	ProtocolTCP = Protocol(tcp)
	tcp = "TCP"
)
type Inner struct {
	Name string 'json:"name"'
}
type Port struct {
	Inner 'json:",inline"'
	// +optional
	Host string 'json:"host"'
	// +required
	Port int 'json:"port,omitempty"'
	Protocol *Protocol 'json:"protocol,omitempty"'
}
`

func newTestProject(t *testing.T) (root string, types apiModuleDirs) {
	t.Helper()
	before := &releaseHistory{}
	before.add(37, map[string]string{"kind a/v1beta1 Old": "", "field core/v1.Port port": "", "gate Fast": "beta, off",
		"command kubectl get": "", "flag kubectl get --old": "bool, default false"})
	return tempDirWithFiles(t, "go.mod", "require k8s.io/api v0.37.2", releaseGoSourceFile, "DefaultMinor = 37", releaseHistoryFile, before.String(),
			newerAPIFieldsFile, "", kubectlUsageDir+"help.json", "old", explainDefinitionsFile, "", schemaMarkersFile, "", kubeletConfigTypesFile, "",
			"docs/a.md", "First.\nFrom v1.11 to v1.37.\n",
			"sim/a.go", "// Models a (pkg/a/a.go and\n// pkg/same, pkg/gone.go, v1.36).\n\n// Not pkg/other.go.\n",
			"sim/b.go", "// Models b (client-go tools/b.go, v0.36).\n"),
		apiModuleDirs{tempDirWithFiles(t, "core/v1/types.go", strings.ReplaceAll(sampleAPITypesSource, "'", "`")),
			tempDirWithFiles(t, "pkg/apis/meta/v1/types.go", "package v1\n// +structType=atomic\ntype Selector struct{}")}
}

var nextReleaseExtractorOutput = &extractorOutput{Commands: "kubectl get\t\n\tnew\t\tstring\t\t\nkubectl put\tp\n", Help: "new",
	Kubelet: "package v1beta1\ntype   A int", Features: map[string]string{"kind a/v1 New": "", "gate Fast": "beta, on",
		"field core/v1.Port port": "", "field core/v1.Port color": ""}}

func runUpdate(t *testing.T, root string, types apiModuleDirs, r release, c kubernetesCheckouts) (
	report string, file func(string) string) {
	t.Helper()
	p, err := openProject(root)
	must(t, err)
	var out bytes.Buffer
	must(t, p.update(&out, r, nextReleaseExtractorOutput, types, c))
	return out.String(), func(name string) string {
		text, err := os.ReadFile(p.path(name))
		must(t, err)
		return string(text)
	}
}

func TestNewReleaseIsRecordedAndChangesAreListed(t *testing.T) {
	root, types := newTestProject(t)
	changes := []string{"new: a/v1 New\n", "removed: a/v1beta1 Old", "new: core/v1.Port color", "!Port port",
		"changed: Fast (beta, on; before: beta, off)", "new: kubectl put (p)", "new: kubectl get --new (string)",
		"removed: kubectl get --old", "docs/a.md:2", "pkg/same: sim/a.go", "tools/b.go: sim/b.go", "!pkg/other.go"}
	report, file := runUpdate(t, root, types, release{38, 0}, kubernetesCheckouts{})
	assertContains(t, report, append(changes, "have changed\n  "+newerAPIFieldsFile)...)
	assertContains(t, file(newerAPIFieldsFile), "38\tcore/v1.Port color\n", "!Port port", "!kubectl")
	assertContains(t, file(kubectlUsageDir+"later.txt"), "38\tkubectl get --new\n", "!--old")
	assertContains(t, file(kubeletConfigTypesFile), "k8s.io/kubelet v0.38.0; DO NOT EDIT.", "type A int")
	assertContains(t, file(kubectlUsageDir+"help.json"), "old")

	report, _ = runUpdate(t, root, types, release{38, 0}, kubernetesCheckouts{})
	assertContains(t, report, append(changes, "have changed\n  none")...)

	known := file(releaseHistoryFile)
	// only the default release provides the help texts
	report, _ = runUpdate(t, root, types, release{37, 0}, kubernetesCheckouts{})
	assertContains(t, report, "help.json", "!new: ")
	if file(releaseHistoryFile) != known {
		t.Error("an older release has changed the history")
	}

	report, _ = runUpdate(t, root, types, release{39, 0}, kubernetesCheckouts{})
	assertContains(t, report, "!new: ", "!removed: ")
	assertContains(t, file(newerAPIFieldsFile), "38\tcore/v1.Port color\n")
}

func TestKubectlIsCarriedOverIfItCannotBeCompiled(t *testing.T) {
	root, types := newTestProject(t)
	p, err := openProject(root)
	must(t, err)
	var out bytes.Buffer
	withoutKubectl := &extractorOutput{Features: nextReleaseExtractorOutput.Features, Kubelet: nextReleaseExtractorOutput.Kubelet}
	must(t, p.update(&out, release{38, 0}, withoutKubectl, types, kubernetesCheckouts{}))
	assertContains(t, out.String(), "Not read\n  kubectl", "removed: a/v1beta1 Old", "!removed: kubectl")
}

func TestCheckoutsLimitReportToChangedFiles(t *testing.T) {
	root, types := newTestProject(t)
	const library = "staging/src/k8s.io/client-go/tools/b.go"
	report, _ := runUpdate(t, root, types, release{38, 0}, kubernetesCheckouts{
		tempDirWithFiles(t, "pkg/a/a.go", "1", "pkg/same/x.go", "1", "pkg/same/x_test.go", "1", "pkg/gone.go", "1", library, "1"),
		tempDirWithFiles(t, "pkg/a/a.go", "2", "pkg/same/x.go", "1", "pkg/same/x_test.go", "2", library, "2")})
	assertContains(t, report, "pkg/a/a.go (changed): sim/a.go", "pkg/gone.go (removed)", "tools/b.go (changed)", "!pkg/same")
}

func TestInvalidArgumentsFailBeforeDownloading(t *testing.T) {
	root, _ := newTestProject(t)
	assertContains(t, run(nil, root, "v1.38", kubernetesCheckouts{}).Error(), "want one with its patch")
	assertContains(t, run(nil, root, "v1.39.0", kubernetesCheckouts{}).Error(), "read v1.38 first")
	assertContains(t, run(nil, root, "v1.38.0", kubernetesCheckouts{root, root}).Error(), "is no checkout")
}

func TestDefinitionsFollowTheCommentsOfTheTypes(t *testing.T) {
	const other = "package v1\nimport core \"k8s.io/api/core/v1\"\ntype Rule struct{ P core.Protocol `json:\"p\"` }"
	text, err := generateDefinitions(fstest.MapFS{"core/v1/types.go": {Data: []byte(strings.ReplaceAll(sampleAPITypesSource, "'", "`"))},
		"net/v1/types.go": {Data: []byte(other)}})
	must(t, err)
	var got map[string]apiTypeDefinition
	must(t, json.Unmarshal([]byte(text), &got))
	protocols := enumValues{[]string{"TCP", "UDP"}, "Possible enum values:\n - `\"TCP\"`\n - `\"UDP\"` is the UDP protocol."}
	want := map[string]apiTypeDefinition{"k8sio_api_core_v1_Inner": {Required: []string{"name"}},
		"k8sio_api_core_v1_Port": {[]string{"name", "port"}, map[string]enumValues{"protocol": protocols}},
		"k8sio_api_net_v1_Rule":  {[]string{"p"}, map[string]enumValues{"p": protocols}}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestOnlyModulesNeedingNewerGoAreCopied(t *testing.T) {
	for text, want := range map[string]bool{"": false, "go 1.21": false, "go " + goVersion(): false, "go 1.99.0": true} {
		file, err := modfile.ParseLax("go.mod", []byte(text), nil)
		must(t, err)
		if needsNewerGo(file) != want {
			t.Errorf("%q: want %t", text, want)
		}
	}
}

// The generated files that need no compilation must match go.mod and the default release.
func TestGeneratedListsAreUpToDate(t *testing.T) {
	p, err := openProject("../..")
	must(t, err)
	types, err := p.moduleDirs()
	must(t, err)
	marked, err := generateSchemaMarkers(os.DirFS(types.api), os.DirFS(types.machinery))
	must(t, err)
	for name, want := range map[string]string{newerAPIFieldsFile: p.releaseHistory.formatFeaturesAddedAfter(p.importedAPIMinor, "field"), schemaMarkersFile: marked,
		kubectlUsageDir + "later.txt": p.releaseHistory.formatFeaturesAddedAfter(p.defaultMinor, "flag")} {
		if text, _ := os.ReadFile(p.path(name)); string(text) != want {
			t.Errorf("%s is out of date: run this command for the default release", name)
		}
	}
}
