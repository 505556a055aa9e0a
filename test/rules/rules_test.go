// Package rules_test enforces the source code rules from docs/architecture.md that the compiler cannot check. TestSourceRules
// checks every file, and TestRulesCatchViolations checks that each rule detects a violation. To check a single package:
// go test ./test/rules -run 'TestSourceRules/sim/raft$'
package rules_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/tools/go/packages"
)

const modulePath = "ksim"

const kubeletConfigTypesFile = "sim/node/kubelet/configfile/v1beta1/types.go"

// ruleExceptions lists the places that may break a rule, each with a reason. An exception that is no longer needed must be
// removed.
var ruleExceptions = []ruleException{
	{"sim/kernel.go", "virtual-time", "runtime/debug", 0, "the stack of a panic, for its message"},
	{"sim/proc.go", "virtual-time", "runtime/debug", 0, "the stack of a panic, for its message"},
	{"sim/gateway/kubeapi/streams/forward.go", "virtual-time", "net/http", 0, "it reads and writes messages in memory"},
	{"sim/userland/coreutils/instruction_limit.go", "no-concurrency", "a channel", 0, "an interface of awk and jq; nothing is sent"},
	{"sim/raft/election_timer.go", "virtual-time", "unsafe", 0, "the raft library's election timeouts are a private field"},
	{"sim/userland/bash/expand.go", "virtual-time", "syscall", 0, "the error ENOTDIR, which the library for globs expects"},
	{"internal/scenario/runner/clients.go", "no-mutable-state", "etcdProtocol", 0, "set once, during initialization"},
	{"sim/raft/mvcc/store.go", "virtual-time", "unsafe", 0, "keys are viewed as strings without a copy; they never change"},
	{kubeletConfigTypesFile, "floats", "", 0, "the file has a field for the ratio of traces that are kept"},
	{"sim/shell/etcdctl/usage.go", "imports", "cobra", 0, "what etcdctl says of its command line is cobra's"},
	{"internal/ui/cockpit/screen.go", "imports", "tcell", 0, "it shows the screen on a terminal, and reads its keys"},
	{"sim/cluster/packages/repository.go", "release-table", "", 0, "which package repository had a release is history, and cannot change"},
	{"sim/api/resource.go", "refusals", "", 0, "the API server makes a notice of this warning"},
	{"sim/api/warnings/missing_controller.go", "refusals", "", 0, "the API server makes a notice of this warning"},
	{"sim/api/fields/fields.go", "refusals", "", 0, "the API server makes a notice of this finding"},
	{"sim/api/fields/newer.go", "refusals", "", 0, "a warning about an object that is accepted"},
	{"sim/api/quantity/quantity.go", "refusals", "exponent", 0, "a limit against absurd input, which no repair needs"},
	{"sim/api/validation/workloads.go", "refusals", "at most", 0, "a limit against absurd input, which no repair needs"},
	{"sim/cluster/metrics.go", "refusals", "the load", 0, "only a copy of a real cluster answers so, also to its own autoscalers"},
	{"sim/cluster/programs.go", "refusals", "runs no", 0, "it goes to a unit's journal, not to a shell"},
	{"sim/cluster/secrets.go", "refusals", "does not run", 0, "the text of an annotation"},
	{"sim/controlplane/apiserver/notices.go", "refusals", "webhooks", 0, "a constant for a notice"},
	{"sim/controlplane/controllers/controller_descriptors.go", "refusals", "does not model", 0, "a line in the controller manager's log"},
	{"sim/lb/kubevip/config.go", "refusals", "vip_arp", 0, "the caller gives a notice about the variable"},
	{"sim/node/containerd/contents.go", "refusals", "does not run", 0, "a remark on a command that succeeds"},
	{"sim/node/containerd/unsimulated.go", "refusals", "", 0, "warnings about objects that are accepted"},
	{"sim/node/kubelet/streams.go", "refusals", "protocol", 0, "only real clients ask for this check"},
	{"sim/shell/check.go", "refusals", "ksim help", 0, "a finding about a script that has not run"},
	{"sim/shell/commands.go", "refusals", "modelled by ksim", 0, "unsupportedCommands reports each of these commands"},
	{"sim/shell/fetch/cluster_http.go", "refusals", "empty page", 0, "a remark on a command that succeeds"},
	{"sim/shell/hostctl/information.go", "refusals", "other messages", 0, "a remark on a command that succeeds"},
	{"sim/shell/hostctl/nc.go", "refusals", "only connects", 0, "a remark on a command that succeeds"},
	{"sim/shell/kubeadm/addon.go", "refusals", "would install", 0, "a remark on a command that succeeds"},
	{"sim/shell/kubectl/kubectl.go", "refusals", "there are", 0, "a finding about a script that has not run"},
	{"sim/userland/program/advice.go", "refusals", "", 0, "the prefix of advice"},
}

type ruleException struct {
	path             string // a file path, or a package path for rules about packages
	rule             string
	messageSubstring string // a substring of the findings to excuse; "" excuses all of them
	maxExcusedSize   int    // for size limits, the largest size that is excused
	reason           string
}

// sourceFile is a parsed Go file with the type information that the rules need.
type sourceFile struct {
	path  string // the path relative to the repository root
	fset  *token.FileSet
	file  *ast.File
	info  *types.Info
	lines []string
}

type ruleViolation struct {
	line         int
	measuredSize int // the measured size, for findings about a size limit
	message      string
}

type sourceRule struct {
	name           string
	dirs           []string // the directory trees in which the rule applies; empty means everywhere
	appliesToTests bool     // the rule also applies to test files
	check          func(*sourceFile) []ruleViolation
}

// virtualTimeDirs lists the directory trees that must use only virtual time.
var virtualTimeDirs = []string{"sim", "internal/scenario", "internal/teach/drill", "internal/teach/learn",
	"internal/teach/proof", "internal/teach/shrink", "internal/plan/experiment", "internal/plan/outage",
	"internal/plan/whatif"}

// releaseTables matches the files that may compare a Kubernetes minor version with a number. Package api imports the other
// packages, so they cannot use api.Release.
var releaseTables = []string{"sim/api/release*.go", "sim/api/crd/release.go", "sim/api/crd/celenv/release.go",
	"sim/api/fields/releases.go", "sim/api/validation/release.go"}

// etcdVersionDirs lists the directory trees in which a minor version is etcd's.
var etcdVersionDirs = []string{"sim/raft", "sim/shell/etcdctl", "sim/gateway/etcdapi"}

var sourceRules = []sourceRule{
	{"imports", nil, false, checkImports},
	{"virtual-time", virtualTimeDirs, false, checkBannedCalls},
	{"no-concurrency", virtualTimeDirs, false, checkConcurrency},
	{"no-mutable-state", virtualTimeDirs, false, checkGlobalVariableWrites},
	{"floats", []string{"sim"}, false, checkFloatUsage},
	{"map-order", nil, false, checkMapIterationOrder},
	{"leftovers", nil, true, checkLeftoverNotes},
	{"messages", []string{"cmd", "internal/report", "internal/live", "internal/ui"}, false, checkTraceMessageParsing},
	{"release-table", []string{"sim", "internal", "cmd", "simtest"}, false, checkReleaseComparisons},
	{"refusals", []string{"sim"}, false, checkUntypedRefusals},
}

func TestSourceRules(t *testing.T) {
	t.Chdir("../..")
	sources := loadSources(t)
	used := map[int]bool{}
	byPackage := map[string][]*sourceFile{}
	for _, s := range sources {
		dir := filepath.ToSlash(filepath.Dir(s.path))
		byPackage[dir] = append(byPackage[dir], s)
	}
	dirs := make([]string, 0, len(byPackage))
	for dir := range byPackage { // any order: the directories are sorted below
		dirs = append(dirs, dir)
	}
	sort.Strings(dirs)
	for _, dir := range dirs {
		t.Run(dir, func(t *testing.T) {
			for _, s := range byPackage[dir] {
				for _, l := range sourceRules {
					for _, f := range s.ruleViolations(l) {
						if !hasRuleException(s.path, l.name, f, used) {
							t.Errorf("%s:%d: %s: %s", s.path, f.line, l.name, f.message)
						}
					}
				}
			}
		})
	}
	for i, e := range ruleExceptions {
		if !used[i] && !testing.Short() {
			t.Errorf("exception %s of %s is not needed any more: remove it", e.rule, e.path)
		}
	}
}

func hasRuleException(path, rule string, f ruleViolation, used map[int]bool) bool {
	for i, e := range ruleExceptions {
		if e.path == path && e.rule == rule && strings.Contains(f.message, e.messageSubstring) {
			used[i] = true
			return e.maxExcusedSize == 0 || f.measuredSize <= e.maxExcusedSize
		}
	}
	return false
}

func (s *sourceFile) ruleViolations(l sourceRule) []ruleViolation {
	if strings.HasSuffix(s.path, "_test.go") && !l.appliesToTests {
		return nil
	}
	in := len(l.dirs) == 0
	for _, tree := range l.dirs {
		in = in || strings.HasPrefix(s.path, tree+"/")
	}
	if !in {
		return nil
	}
	return l.check(s)
}

// loadSources parses and type-checks the project. Test files are only parsed, and the types of dependencies come from
// export data.
func loadSources(t *testing.T) []*sourceFile {
	t.Helper()
	config := &packages.Config{
		Mode: packages.NeedName | packages.NeedFiles | packages.NeedSyntax | packages.NeedTypes |
			packages.NeedTypesInfo | packages.NeedImports,
		Fset: token.NewFileSet(),
	}
	loaded, err := packages.Load(config, "./...")
	require.NoError(t, err)
	var sources []*sourceFile
	for _, p := range loaded {
		for _, e := range p.Errors {
			if !strings.Contains(e.Msg, "no non-test Go files") {
				t.Errorf("%s", e)
			}
		}
		for _, file := range p.Syntax {
			path := config.Fset.File(file.Pos()).Name()
			sources = append(sources, newSourceFile(t, path, config.Fset, file, p.TypesInfo))
		}
	}
	var tests []string
	require.NoError(t, filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if d.IsDir() && (d.Name() == ".git" || d.Name() == "testdata") {
			return filepath.SkipDir
		}
		if strings.HasSuffix(path, "_test.go") {
			tests = append(tests, path)
		}
		return err
	}))
	for _, path := range tests {
		file, err := parser.ParseFile(config.Fset, path, nil, parser.ParseComments)
		require.NoError(t, err)
		sources = append(sources, newSourceFile(t, path, config.Fset, file, &types.Info{}))
	}
	slices.SortFunc(sources, func(a, b *sourceFile) int { return strings.Compare(a.path, b.path) })
	return slices.DeleteFunc(sources, func(s *sourceFile) bool { return s.path == "deps.go" })
}

func newSourceFile(t *testing.T, path string, fset *token.FileSet, file *ast.File, info *types.Info) *sourceFile {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	if filepath.IsAbs(path) {
		root, err := os.Getwd()
		require.NoError(t, err)
		path, err = filepath.Rel(root, path)
		require.NoError(t, err)
	}
	s := &sourceFile{path: filepath.ToSlash(path), fset: fset, file: file, info: info}
	s.lines = strings.Split(string(text), "\n")
	return s
}

func (s *sourceFile) line(n ast.Node) int { return s.fset.Position(n.Pos()).Line }

// hasWaiver reports whether the node's line or the line above has a comment with the given waiver tag and a reason.
func (s *sourceFile) hasWaiver(n ast.Node, waiver string) bool {
	line := s.line(n)
	for _, i := range []int{line - 1, line - 2} {
		if i < 0 || i >= len(s.lines) {
			continue
		}
		_, after, found := strings.Cut(s.lines[i], "// "+waiver+": ")
		if found && strings.TrimSpace(after) != "" {
			return true
		}
	}
	return false
}

// importPathOf returns the import path that an identifier refers to, or "" if it is not a package name.
func (s *sourceFile) importPathOf(e ast.Expr) string {
	id, ok := e.(*ast.Ident)
	if !ok {
		return ""
	}
	if name, ok := s.info.Uses[id].(*types.PkgName); ok {
		return name.Imported().Path()
	}
	return ""
}

// rootPackageDir is the directory of the public API, whose import path is the module path.
const rootPackageDir = "."

// architectureLayers lists the architectural layers, lowest first. A package may import only from its own layer and lower ones.
var architectureLayers = []string{
	"sim", "sim/hardware", "sim/userland", "sim/api", "sim/raft", "sim/controlplane", "sim/node", "sim/lb",
	"sim/cluster", "sim/shell", "sim/gateway",
	"scenarios", "docs", "internal/scenario", "internal/teach", "internal/plan", "internal/host", "internal/testheap",
	"internal/load", "internal/report", rootPackageDir, "internal/plan/change", "internal/plan/matrix", "internal/plan/review",
	"internal/live", "internal/ui/cli", "internal/teach/grading", "internal/ui",
	"simtest", "cmd", "test/conformance", "tools/realapi", "tools/oldkubectl",
}

// forbiddenImports lists imports that the layers would allow but that are still banned. Each entry holds the importing
// package, the banned import and the reason.
var forbiddenImports = [][3]string{
	{"sim/raft", "sim/api", "etcd knows keys and bytes, nothing of Kubernetes"},
	{"sim/raft", "k8s.io/", "etcd knows keys and bytes, nothing of Kubernetes"},
	{"sim/hardware", "k8s.io/", "machines know nothing of Kubernetes"},
	{"sim/controlplane/controllers", "sim/raft", "only the API server talks to etcd"},
	{"sim/controlplane/scheduler", "sim/raft", "only the API server talks to etcd"},
	{"sim/controlplane/controllers", "sim/controlplane/scheduler", "they meet through the API only"},
	{"sim/controlplane/controllers", "sim/controlplane/apiserver", "they meet through the network only"},
	{"sim/controlplane/scheduler", "sim/controlplane/apiserver", "they meet through the network only"},
	{"sim/controlplane/scheduler", "sim/controlplane/controllers", "they meet through the API only"},
	{"sim/controlplane/apiserver", "sim/controlplane/controllers", "it is told by requests only"},
	{"sim/node/kubelet", "sim/raft", "only the API server talks to etcd"},
	{"sim", "github.com/spf13/cobra", "the simulator has no command line"},
	{"sim", "github.com/gdamore/tcell", "the simulator has no screen"},
	{"internal/scenario", "github.com/spf13/cobra", "use it without a command line"},
	{"internal/ui/cockpit", "github.com/gdamore/tcell", "screen.go alone knows the terminal"},
	{"internal/report/story", "github.com/spf13/cobra", "reports work without a command line"},
	{"", "k8s.io/client-go/informers", "they own goroutines and wall time"},
	{"", "k8s.io/client-go/tools", "its informers and elections own goroutines and wall time"},
	{"", "k8s.io/client-go/util/workqueue", "it owns goroutines and wall time"},
}

// layerOf returns the index of the most specific layer that contains a package, or -1.
func layerOf(dir string) int {
	found := -1
	for i, layer := range architectureLayers {
		inside := dir == layer || layer != "sim" && strings.HasPrefix(dir, layer+"/")
		if inside && (found < 0 || len(layer) > len(architectureLayers[found])) {
			found = i
		}
	}
	return found
}
