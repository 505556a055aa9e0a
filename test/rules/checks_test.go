package rules_test

// This file implements the checks for the rules that are listed in rules_test.go.

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

func checkImports(s *sourceFile) (found []ruleViolation) {
	dir := filepath.ToSlash(filepath.Dir(s.path))
	for _, spec := range s.file.Imports {
		path, _ := strconv.Unquote(spec.Path.Value)
		inner, ours := strings.CutPrefix(path, modulePath+"/")
		if path == modulePath {
			inner, ours = rootPackageDir, true
		}
		if ours {
			from, to := layerOf(dir), layerOf(inner)
			switch {
			case from < 0:
				found = append(found, ruleViolation{s.line(spec), 0, dir + " has no place in the layers"})
			case to < 0:
				found = append(found, ruleViolation{s.line(spec), 0, inner + " has no place in the layers"})
			case to > from:
				found = append(found, ruleViolation{s.line(spec), 0, dir + " must not know " + inner + ": imports point down"})
			}
		}
		for _, rule := range forbiddenImports {
			below := rule[0] == "" || dir == rule[0] || strings.HasPrefix(dir, rule[0]+"/")
			if below && (inner == rule[1] || strings.HasPrefix(inner, rule[1]+"/") || strings.HasPrefix(path, rule[1])) {
				found = append(found, ruleViolation{s.line(spec), 0, dir + " must not know " + path + ": " + rule[2]})
			}
		}
	}
	return found
}

// bannedImports maps each banned import to the reason or its replacement.
var bannedImports = map[string]string{
	"context":       "a lifetime is a sim.Scope, a deadline is an argument",
	"sync":          "one event runs at a time",
	"sync/atomic":   "one event runs at a time",
	"os":            "a machine's files are on its hardware.Disk; the host's belong to cmd/",
	"os/exec":       "nothing outside is run",
	"os/signal":     "signals are hardware.Signal",
	"io/ioutil":     "a machine's files are on its hardware.Disk",
	"net":           "the network is sim/hardware's",
	"net/http":      "the network is sim/hardware's",
	"crypto/rand":   "Kernel.Rand",
	"math/rand":     "Kernel.Rand",
	"hash/maphash":  "its seed differs from run to run",
	"runtime":       "nothing depends on the machine that runs the simulation",
	"runtime/debug": "nothing depends on the machine that runs the simulation",
	"unsafe":        "nothing depends on addresses",
	"syscall":       "nothing outside is called",
}

// bannedCalls maps each banned function to its replacement.
var bannedCalls = map[string]string{
	"time.Now": "Scope.Now or Machine.Clock", "time.Since": "Time.Sub", "time.Until": "Time.Sub",
	"time.Sleep": "Proc.Sleep", "time.After": "Scope.After", "time.AfterFunc": "Scope.After",
	"time.Tick": "Scope.After", "time.NewTimer": "Scope.After", "time.NewTicker": "Scope.After",
	"time.LoadLocation": "UTC", "time.Local": "UTC",
	"path/filepath.Glob": "no host files", "path/filepath.Walk": "no host files", "path/filepath.WalkDir": "no host files",
	"path/filepath.Abs": "no host files", "path/filepath.EvalSymlinks": "no host files",
}

func checkBannedCalls(s *sourceFile) (found []ruleViolation) {
	for _, spec := range s.file.Imports {
		path, _ := strconv.Unquote(spec.Path.Value)
		if instead, banned := bannedImports[path]; banned {
			found = append(found, ruleViolation{s.line(spec), 0, fmt.Sprintf("%s is banned here: %s", path, instead)})
		}
	}
	ast.Inspect(s.file, func(n ast.Node) bool {
		sel, ok := n.(*ast.SelectorExpr)
		if !ok {
			return true
		}
		path := s.importPathOf(sel.X)
		if instead, banned := bannedCalls[path+"."+sel.Sel.Name]; banned {
			found = append(found, ruleViolation{s.line(sel), 0,
				fmt.Sprintf("%s.%s is banned here: use %s", path, sel.Sel.Name, instead)})
		}
		global := path == "math/rand/v2" && !strings.HasPrefix(sel.Sel.Name, "New")
		if fn, isFunc := s.info.Uses[sel.Sel].(*types.Func); global && isFunc && fn != nil {
			found = append(found, ruleViolation{s.line(sel), 0, "the global source is banned here: use Kernel.Rand"})
		}
		return true
	})
	return found
}

func checkConcurrency(s *sourceFile) (found []ruleViolation) {
	add := func(n ast.Node, what string) {
		found = append(found, ruleViolation{s.line(n), 0, what + " is banned here: use Scope.Go, sim.Future, sim.Queue"})
	}
	ast.Inspect(s.file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GoStmt:
			add(n, "a goroutine")
		case *ast.ChanType:
			add(n, "a channel")
		case *ast.SelectStmt:
			add(n, "select")
		case *ast.SendStmt:
			add(n, "a channel")
		}
		return true
	})
	return found
}

// checkTraceMessageParsing finds code that searches, splits or parses a trace event's Message instead of using its typed fields.
func checkTraceMessageParsing(s *sourceFile) (found []ruleViolation) {
	ast.Inspect(s.file, func(n ast.Node) bool {
		call, ok := n.(*ast.CallExpr)
		if !ok {
			return true
		}
		fun, ok := call.Fun.(*ast.SelectorExpr)
		if !ok || strings.HasPrefix(fun.Sel.Name, "Trim") || strings.HasPrefix(fun.Sel.Name, "Sprint") ||
			!slices.Contains([]string{"strings", "regexp", "fmt"}, s.importPathOf(fun.X)) {
			return true
		}
		for _, arg := range call.Args {
			ast.Inspect(arg, func(n ast.Node) bool {
				if e, ok := n.(*ast.SelectorExpr); ok && e.Sel.Name == "Message" && s.info.TypeOf(e.X) != nil &&
					strings.HasSuffix(s.info.TypeOf(e.X).String(), ".Event") {
					found = append(found, ruleViolation{s.line(n), 0, "an event's Message is for display: decide by its typed fields"})
				}
				return true
			})
		}
		return true
	})
	return found
}

// blamesKsim matches text that names ksim as a word, unlike the annotation "ksim.dev/made-for", or that calls something not modelled.
var blamesKsim = regexp.MustCompile(`(^|[ (])ksim[ :']|by ksim|not modell?ed`)

// reportingFunctions are the functions that make a refusal or a notice of their arguments.
var reportingFunctions = []string{"Refusalf", "Refusef", "refuse", "ReportRefusal", "reportRefusal", "ReportRefused",
	"ReportUnmodeled", "reportUnmodeled"}

// checkUntypedRefusals finds strings that blame ksim outside the arguments of a refusal or a notice. A learner who meets such a
// message would be graded without a review.
func checkUntypedRefusals(s *sourceFile) (found []ruleViolation) {
	if strings.HasPrefix(s.path, "sim/gateway/") { // it answers real clients, which no drill's supervisor sees
		return nil
	}
	ast.Inspect(s.file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CallExpr:
			name := types.ExprString(n.Fun)
			return !slices.Contains(reportingFunctions, name[strings.LastIndex(name, ".")+1:])
		case *ast.BasicLit:
			if text, _ := strconv.Unquote(n.Value); blamesKsim.MatchString(text) {
				found = append(found, ruleViolation{s.line(n), 0, n.Value + " must be in sim.Refusalf, Call.Refusef or a notice"})
			}
		}
		return true
	})
	return found
}

// checkGlobalVariableWrites finds writes to package-level variables. Read-only tables are allowed, but mutable state is not.
func checkGlobalVariableWrites(s *sourceFile) (found []ruleViolation) {
	written := func(e ast.Expr, how string) {
		if v := s.packageVariable(e); v != "" {
			found = append(found, ruleViolation{s.line(e), 0,
				fmt.Sprintf("package-level variable %s is %s: two simulations would see each other", v, how)})
		}
	}
	ast.Inspect(s.file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.AssignStmt:
			for _, e := range n.Lhs {
				written(e, "assigned")
			}
		case *ast.IncDecStmt:
			written(n.X, "changed")
		case *ast.UnaryExpr:
			if n.Op == token.AND {
				written(n.X, "pointed to")
			}
		case *ast.CallExpr:
			id, ok := n.Fun.(*ast.Ident)
			if ok && slices.Contains([]string{"delete", "clear", "copy"}, id.Name) && len(n.Args) > 0 {
				written(n.Args[0], "changed")
			}
		}
		return true
	})
	return found
}

// packageVariable returns the name of the package-level variable that an expression refers to or is part of, or "".
func (s *sourceFile) packageVariable(e ast.Expr) string {
	for {
		switch x := e.(type) {
		case *ast.ParenExpr:
			e = x.X
		case *ast.IndexExpr:
			e = x.X
		case *ast.StarExpr:
			e = x.X
		case *ast.SelectorExpr:
			if s.importPathOf(x.X) != "" {
				e = x.Sel
				continue
			}
			e = x.X
		case *ast.Ident:
			v, ok := s.info.Uses[x].(*types.Var)
			if ok && v.Pkg() != nil && v.Parent() == v.Pkg().Scope() {
				return x.Name
			}
			return ""
		default:
			return ""
		}
	}
}

func checkFloatUsage(s *sourceFile) (found []ruleViolation) {
	ast.Inspect(s.file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Ident:
			if (n.Name == "float64" || n.Name == "float32") && !s.hasWaiver(n, "float") {
				found = append(found, ruleViolation{s.line(n), 0,
					"a float decides nothing here; if it must be one, say `// float: reason`"})
			}
		}
		return true
	})
	return found
}

func checkMapIterationOrder(s *sourceFile) (found []ruleViolation) {
	sorted := map[ast.Node]bool{}
	ast.Inspect(s.file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CallExpr:
			sel, ok := n.Fun.(*ast.SelectorExpr)
			if !ok {
				return true
			}
			path := s.importPathOf(sel.X)
			if path == "slices" && strings.HasPrefix(sel.Sel.Name, "Sorted") {
				sorted[n.Args[0]] = true
			}
			iterates := path == "maps" && slices.Contains([]string{"Keys", "Values", "All"}, sel.Sel.Name) && !sorted[n]
			if (iterates || sel.Sel.Name == "MapKeys" || sel.Sel.Name == "MapRange") && !s.hasWaiver(n, "any order") {
				found = append(found, ruleViolation{s.line(n), 0,
					"this iterates in no order: wrap it in slices.Sorted, or say `// any order: reason`"})
			}
		case *ast.RangeStmt:
			kind := s.info.TypeOf(n.X)
			if kind == nil {
				return true
			}
			if _, isMap := kind.Underlying().(*types.Map); isMap && !s.hasWaiver(n, "any order") {
				found = append(found, ruleViolation{s.line(n), 0,
					"a map has no order: range over sorted keys, or say `// any order: reason`"})
			}
		}
		return true
	})
	return found
}

// checkReleaseComparisons finds a Kubernetes minor version that is compared with a number outside the tables of releases, and
// a number that is passed as a minor version. It recognizes a minor version by its name.
func checkReleaseComparisons(s *sourceFile) (found []ruleViolation) {
	if isReleaseTable(s.path) || slices.ContainsFunc(etcdVersionDirs, func(dir string) bool { return strings.HasPrefix(s.path, dir+"/") }) {
		return nil
	}
	check := func(name string, value ast.Expr) {
		name = strings.ToLower(name)
		if strings.Contains(name, "minor") && !strings.Contains(name, "etcd") && s.isNumberOutsideTables(value) {
			found = append(found, ruleViolation{s.line(value), 0,
				"a difference between releases is a named field of api.Release: add one to sim/api/release*.go"})
		}
	}
	ast.Inspect(s.file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.BinaryExpr:
			if slices.Contains([]token.Token{token.EQL, token.NEQ, token.LSS, token.LEQ, token.GTR, token.GEQ}, n.Op) {
				check(s.variableName(n.X), n.Y)
				check(s.variableName(n.Y), n.X)
			}
		case *ast.SwitchStmt:
			for _, clause := range n.Body.List {
				for _, value := range clause.(*ast.CaseClause).List {
					check(s.variableName(n.Tag), value)
				}
			}
		case *ast.CallExpr:
			if signature, ok := s.info.TypeOf(n.Fun).(*types.Signature); ok && signature.Params().Len() == 1 && len(n.Args) == 1 {
				check(signature.Params().At(0).Name(), n.Args[0])
			}
		}
		return true
	})
	return found
}

// isReleaseTable reports whether a path, absolute or relative to the repository root, is one of releaseTables.
func isReleaseTable(path string) bool {
	parts := strings.Split(filepath.ToSlash(path), "/")
	return slices.ContainsFunc(releaseTables, func(pattern string) bool {
		tail := parts[max(0, len(parts)-strings.Count(pattern, "/")-1):]
		matches, _ := filepath.Match(pattern, strings.Join(tail, "/")) // cannot fail: the patterns are valid
		return matches
	})
}

// variableName returns the name of the variable or field that an expression reads, or of the function that it calls. It returns
// "" for a constant and for any other expression.
func (s *sourceFile) variableName(e ast.Expr) string {
	if s.info.Types[e].Value != nil {
		return ""
	}
	switch e := ast.Unparen(e).(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	case *ast.CallExpr:
		return s.variableName(e.Fun)
	}
	return ""
}

// isNumberOutsideTables reports whether an expression is an integer constant that no table of releases declares. 0 does not
// count, because it stands for an unknown release or an open range.
func (s *sourceFile) isNumberOutsideTables(e ast.Expr) bool {
	value := s.info.Types[e].Value
	if value == nil || value.Kind() != constant.Int || constant.Sign(value) == 0 {
		return false
	}
	if selector, ok := e.(*ast.SelectorExpr); ok {
		e = selector.Sel
	}
	name, ok := e.(*ast.Ident)
	return !ok || !isReleaseTable(s.fset.Position(s.info.Uses[name].Pos()).Filename)
}

// checkLeftoverNotes finds text that must not be merged: work notes without an owner, and paths on a developer's machine.
func checkLeftoverNotes(s *sourceFile) (found []ruleViolation) {
	for i, line := range s.lines {
		_, comment, _ := strings.Cut(line, "//")
		switch {
		case strings.Contains(comment, "FIX"+"ME"), strings.Contains(comment, "XX"+"X"):
			found = append(found, ruleViolation{i + 1, 0, "mend it before it is merged"})
		case strings.Contains(comment, "TO"+"DO") && !strings.Contains(comment, "TO"+"DO("):
			found = append(found, ruleViolation{i + 1, 0, "a note of work to do names who will do it"})
		case strings.Contains(line, "/wo"+"rk/"), strings.Contains(line, "/tm"+"p/ksim"):
			found = append(found, ruleViolation{i + 1, 0, "a path of one machine"})
		}
	}
	return found
}
