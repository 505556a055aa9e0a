package bash

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/pattern"
	"mvdan.cc/sh/v3/syntax"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// reportExpansionError prints an expansion error. An unset required variable also terminates the script (see set -u and
// ${x:?} in bash(1)).
func (r *runner) reportExpansionError(io program.Streams, err error) {
	if errors.Is(err, errReported) {
		return
	}
	if strings.Contains(err.Error(), "expansion would exceed") { // The expand package exports no type for its limits.
		r.refuse(io, 1, "an expansion of more than %d MiB or a million words is not modelled by ksim", maxExpansionBytes>>20)
		r.exiting, r.abortCommandOnly = true, true
		return
	}
	if _, ok := errors.AsType[expand.UnsetParameterError](err); ok {
		r.exiting = true
		r.MetUnsetVariable = true
	}
	r.fail(io, 1, "%v", err)
}

// maxExpansionBytes is the expand package's limit for the result of one expansion.
const maxExpansionBytes = 16 << 20

// expandFields expands words into arguments. On failure it prints an error and returns false.
func (r *runner) expandFields(io program.Streams, words ...*syntax.Word) ([]string, bool) {
	if !r.chargeWorkBudget(program.WorkMemory, r.estimateExpansionSize(words...), io) {
		return nil, false
	}
	var list []string
	for _, word := range words {
		fields, err := expandWord(r, word, io, expandIntoFields)
		if err != nil {
			r.reportExpansionError(io, err)
			return nil, false
		}
		list = append(list, fields...)
	}
	size := 0
	for _, field := range list {
		size += len(field)
	}
	return list, r.chargeWorkBudget(program.WorkMemory, size, io)
}

// expandLiteral expands a word into a single string, without field splitting.
func (r *runner) expandLiteral(word *syntax.Word, io program.Streams) (string, bool) {
	if !r.chargeWorkBudget(program.WorkMemory, r.estimateExpansionSize(word), io) {
		return "", false
	}
	text, err := r.literalText(word, io)
	if err != nil {
		r.reportExpansionError(io, err)
		return "", false
	}
	return text, r.chargeWorkBudget(program.WorkMemory, len(text), io)
}

// matchesPattern reports whether text matches a glob pattern in case or [[.
func (r *runner) matchesPattern(word *syntax.Word, text string, io program.Streams) bool {
	pat, err := expandWord(r, word, io, expand.Pattern)
	if err != nil {
		r.reportExpansionError(io, err)
		return false
	}
	expr, err := pattern.Regexp(pat, pattern.EntireString|pattern.ExtendedOperators)
	if err != nil {
		return pat == text // a malformed pattern is matched literally
	}
	return regexp.MustCompile(expr).MatchString(text)
}

// evalArithmetic evaluates the expressions of (( )) or let. The exit status is 0 if the last result is nonzero.
func (r *runner) evalArithmetic(io program.Streams, list ...syntax.ArithmExpr) {
	result := 0
	for _, expr := range list {
		var err error
		if result, err = r.expandAndEvaluate(expr, io); err != nil {
			r.reportExpansionError(io, err)
			return
		}
	}
	if result == 0 {
		r.LastExitStatus = 1
	} else {
		r.LastExitStatus = 0
	}
}

// letBuiltin implements the let builtin. Each argument is an arithmetic expression, optionally quoted.
func (r *runner) letBuiltin(cmd *syntax.LetClause, io program.Streams) {
	list := make([]syntax.ArithmExpr, len(cmd.Exprs))
	for i, expr := range cmd.Exprs {
		list[i] = expr
		word, isWord := expr.(*syntax.Word)
		if !isWord {
			continue
		}
		text, ok := r.expandLiteral(word, io)
		if !ok {
			return
		}
		parsed, err := syntax.NewParser().Arithmetic(strings.NewReader(text))
		if err != nil {
			r.fail(io, 1, "let: %s: syntax error in expression", text)
			return
		}
		list[i] = parsed
	}
	r.evalArithmetic(io, list...)
}

// wordExpansionConfig returns the configuration for word expansion, backed by the shell's options and the machine's files.
// expandWord adds the variables and $(...).
func (r *runner) wordExpansionConfig(streams program.Streams) *expand.Config {
	c := &expand.Config{
		NoUnset:   r.options.nounset,
		NullGlob:  r.options.nullglob,
		DotGlob:   r.options.dotglob,
		GlobStar:  r.options.globstar,
		ProcSubst: func(sub *syntax.ProcSubst) (string, error) { return r.runProcessSubstitution(sub, streams) },
	}
	if !r.options.noglob {
		c.ReadDir2 = r.readDir
	}
	return c
}

// runCommandSubstitution implements $(...) and returns the output.
func (r *runner) runCommandSubstitution(sub *syntax.CmdSubst, streams program.Streams) string {
	out := &program.Pipe{}
	inner := r.subshell(r.proc)
	// Unlike sh, bash turns set -e off inside $(...). With StopsAtFailure it stays on, so that no failure is hidden.
	if !r.StopsAtFailure && r.isBash() && !r.options.inheritErrexit {
		inner.options.errexit = false
	}
	inner.runStatements(r.substitutedStatements(sub), program.Streams{Stdin: streams.Stdin, Stdout: out, Stderr: streams.Stderr})
	inner.RunExitTrap(r.proc, program.Streams{Stdout: out, Stderr: streams.Stderr})
	out.CloseWrite()
	r.LastExitStatus, r.statusSetBySubstitution = inner.LastExitStatus, true
	return out.ReadAll(r.proc)
}

// substitutedStatements returns the statements that a command substitution runs. In bash, $(<FILE) is short for $(cat <FILE).
func (r *runner) substitutedStatements(sub *syntax.CmdSubst) []*syntax.Stmt {
	if len(sub.Stmts) != 1 || !r.isBash() {
		return sub.Stmts
	}
	stmt := *sub.Stmts[0]
	if stmt.Cmd != nil || len(stmt.Redirs) != 1 || stmt.Redirs[0].Op != syntax.RdrIn {
		return sub.Stmts
	}
	stmt.Cmd = &syntax.CallExpr{Args: []*syntax.Word{unquotedWord("command"), unquotedWord("cat")}}
	return []*syntax.Stmt{&stmt}
}

// runProcessSubstitution implements <(...) by running the commands to completion and storing their output in a file. Concurrent
// execution and >(...) are not modeled.
func (r *runner) runProcessSubstitution(sub *syntax.ProcSubst, streams program.Streams) (string, error) {
	if sub.Op != syntax.CmdIn {
		return "", sim.Refusalf("%s...) is not modelled by ksim", sub.Op)
	}
	out := &program.Pipe{}
	inner := r.subshell(r.proc)
	inner.runStatements(sub.Stmts, program.Streams{Stdout: out, Stderr: streams.Stderr})
	out.CloseWrite()
	disk := r.Machine.Disk()
	for n := 63; n > 0; n-- {
		if name := "/dev/fd/" + strconv.Itoa(n); !disk.Exists(name) {
			r.substitutionFiles = append(r.substitutionFiles, name)
			return name, disk.Write(name, program.DecodeContent(r.proc.Kernel(), []byte(out.ReadAllToForward(r.proc))))
		}
	}
	return "", errors.New("too many open files")
}

// removeSubstitutionFiles removes all but the first n of the files created for <(...).
func (r *runner) removeSubstitutionFiles(n int) {
	for _, name := range r.substitutionFiles[n:] {
		r.Machine.Disk().Remove(name)
	}
	r.substitutionFiles = r.substitutionFiles[:n]
}

func (r *runner) readDir(dir string) ([]fs.DirEntry, error) {
	disk := r.Machine.Disk()
	dir = r.PathOnMachine(cmp.Or(dir, "."))
	// The expander tells by these two errors whether the last component of a pattern such as */name exists.
	if !disk.IsDir(dir) {
		if _, isLink := disk.Readlink(dir); isLink || disk.Exists(dir) {
			return nil, syscall.ENOTDIR
		}
		return nil, fs.ErrNotExist
	}
	var entries []fs.DirEntry
	for _, name := range disk.DirEntries(dir) {
		entries = append(entries, dirEntry{name, disk.IsDir(r.PathOnMachine(dir + "/" + name))})
	}
	return entries, nil
}

// dirEntry implements fs.DirEntry for a file on a machine's disk, for glob expansion.
type dirEntry struct {
	name  string
	isDir bool
}

func (e dirEntry) Name() string               { return e.name }
func (e dirEntry) IsDir() bool                { return e.isDir }
func (e dirEntry) Info() (fs.FileInfo, error) { return nil, hardware.ErrNotExist }
func (e dirEntry) Type() fs.FileMode {
	if e.isDir {
		return fs.ModeDir
	}
	return 0
}

// environ implements expand.Environ using the shell's variables.
type environ struct{ *runner }

func stringVariable(value string) expand.Variable {
	return expand.Variable{Set: true, Kind: expand.String, Str: value}
}

func intVariable(n int) expand.Variable { return stringVariable(strconv.Itoa(n)) }

func listVariable(list ...string) expand.Variable {
	return expand.Variable{Set: true, Kind: expand.Indexed, List: append([]string{}, list...)} // a nil list would expand to one field
}

// Get implements expand.Environ.
func (e environ) Get(name string) expand.Variable {
	switch name {
	case "?":
		return intVariable(e.LastExitStatus)
	case "#":
		return intVariable(len(e.params))
	case "@", "*":
		return expand.Variable{Set: true, Kind: expand.Indexed, List: append([]string{}, e.params...)}
	case "0":
		return stringVariable(e.name)
	case "$", "BASHPID":
		return intVariable(shellPID)
	case "!":
		if e.lastJobPID > 0 {
			return intVariable(e.lastJobPID)
		}
		return expand.Variable{}
	case "RANDOM":
		return intVariable(e.proc.Kernel().Rand("shell").IntN(1 << 15))
	case "SECONDS":
		return intVariable(e.secondsAtStart + int(e.proc.Now().Sub(e.startTime).Seconds()))
	case "EPOCHSECONDS":
		return stringVariable(strconv.FormatInt(e.Machine.Clock().Now().Unix(), 10))
	case "_":
		return stringVariable(e.lastArgument)
	case "UID", "EUID":
		return intVariable(0)
	case "PIPESTATUS":
		v := expand.Variable{Set: true, Kind: expand.Indexed, List: []string{}}
		for _, status := range e.pipeStatus {
			v.List = append(v.List, strconv.Itoa(status))
		}
		return v
	case "-":
		return stringVariable(e.options.enabledLetters())
	}
	if table, values := strings.CutSuffix(name, arrayValuesSuffix); values {
		return expand.Variable{Set: true, Kind: expand.Indexed, List: slices.Sorted(maps.Values(e.Vars[table].Map))}
	}
	if n, err := strconv.Atoi(name); err == nil {
		if n == 0 {
			return stringVariable(e.name)
		}
		if n < 0 || n > len(e.params) {
			return expand.Variable{}
		}
		return stringVariable(e.params[n-1])
	}
	if v, exists := e.Vars[name]; exists {
		return v
	}
	return e.predefinedVariable(name)
}

// shellPID is the value of $$. A simulated shell is not a process of its machine, so it uses the number just below the
// first PID.
const shellPID = 300

// Each implements expand.Environ.
func (e environ) Each(func(name string, v expand.Variable) bool) {}

// Set implements expand.WriteEnviron, for assignments such as ${x:=1} and $((x++)).
func (e environ) Set(name string, v expand.Variable) error {
	before := e.Vars[name]
	if before.ReadOnly {
		return fmt.Errorf("%s: readonly variable", name)
	}
	v.Exported = v.Exported || before.Exported || e.ExportsAssignments
	e.Vars[name] = v
	return nil
}

// expansionSizeEstimateCap is a size that exceeds every budget. Size estimates are capped at this value.
const expansionSizeEstimateCap = 1 << 40

// estimateExpansionSize estimates the size in bytes of the expansions that can multiply their input: {1..9}{a,b} and
// ${x//a/b}. It must be checked beforehand, because an expansion cannot be interrupted. Other expansions are no larger
// than their input and are measured afterwards.
func (r *runner) estimateExpansionSize(words ...*syntax.Word) int {
	size := r.estimateReplacementSize(words...)
	for _, word := range words {
		if word != nil {
			size = min(size+braceExpansionSize(word), expansionSizeEstimateCap)
		}
	}
	return size
}

// estimateReplacementSize is like estimateExpansionSize but covers only ${x//a/b}. It is used for here-documents, which
// have no brace expansion.
func (r *runner) estimateReplacementSize(words ...*syntax.Word) int {
	size, read := 0, 0
	for _, word := range words {
		if word == nil {
			continue
		}
		syntax.Walk(word, func(node syntax.Node) bool {
			if _, inner := node.(*syntax.CmdSubst); inner {
				return false // a command substitution is checked when it runs
			}
			exp, ok := node.(*syntax.ParamExp)
			if !ok || exp.Param == nil {
				return true
			}
			read += r.variableLength(exp.Param.Value)
			if exp.Repl != nil {
				size = min(size+r.variableLength(exp.Param.Value)*max(r.wordLength(exp.Repl.With), 1), expansionSizeEstimateCap)
			}
			return true
		})
	}
	// Ignore the result: an exceeded budget is reported when the caller charges the returned size to it.
	r.Budget.Spend(r.proc, program.WorkSteps, read/bytesPerBudgetStep)
	if read > maxExpansionBytes {
		size += read // The expansion may fail, and then cannot be measured. A variable that keeps doubling must still run out of memory.
	}
	return min(size, expansionSizeEstimateCap)
}

// bytesPerBudgetStep is how many bytes of a variable can be read or copied in the time of one step. An estimate; not
// measured.
const bytesPerBudgetStep = 10_000

func (r *runner) variableLength(name string) int {
	v := environ{r}.Get(name)
	if v.Kind != expand.Indexed && v.Kind != expand.Associative {
		return len(v.String())
	}
	size := 0
	for _, value := range v.List {
		size += len(value)
	}
	return size
}

// wordLength estimates the length of a word after expansion.
func (r *runner) wordLength(word *syntax.Word) int {
	size := 0
	if word == nil {
		return 0
	}
	syntax.Walk(word, func(node syntax.Node) bool {
		switch node := node.(type) {
		case *syntax.Lit:
			size += len(node.Value)
		case *syntax.SglQuoted:
			size += len(node.Value)
		case *syntax.ParamExp:
			if node.Param != nil {
				size += r.variableLength(node.Param.Value)
			}
			return false
		}
		return true
	})
	return size
}

// braceExpansionSize estimates the total size in bytes of a word's brace expansion. It returns 0 if the word has no
// braces.
func braceExpansionSize(word *syntax.Word) int {
	count := braceWordCount(word)
	if count == 0 {
		return 0
	}
	return count * max(int(word.End().Offset()-word.Pos().Offset())/2, 1)
}

// braceWordCount estimates how many words a word's brace expansion produces. It returns 0 if the word has no braces.
func braceWordCount(word *syntax.Word) int {
	copied := *word
	copied.Parts = slices.Clone(word.Parts)
	if !syntax.SplitBraces(&copied) {
		return 0
	}
	return countBraceExpansions(&copied)
}

// countBraceExpansions returns the number of words that brace expansion produces from word.
func countBraceExpansions(word *syntax.Word) int {
	count := 1
	for _, part := range word.Parts {
		exp, ok := part.(*syntax.BraceExp)
		if !ok {
			continue
		}
		n := 0
		for _, element := range exp.Elems {
			n = min(n+countBraceExpansions(element), expansionSizeEstimateCap>>8)
		}
		if exp.Sequence && len(exp.Elems) > 1 {
			from, errFrom := strconv.Atoi(exp.Elems[0].Lit())
			to, errTo := strconv.Atoi(exp.Elems[1].Lit())
			n = 256
			if errFrom == nil && errTo == nil {
				n = max(from-to, to-from) + 1
			}
		}
		count = min(count*max(n, 1), expansionSizeEstimateCap>>8)
	}
	return count
}
