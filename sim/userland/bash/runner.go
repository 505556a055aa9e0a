package bash

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"mvdan.cc/sh/v3/syntax"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// runner is the interpreter state of a Shell while it executes statements.
type runner struct {
	*Shell
	proc         *sim.Proc
	causeEventID sim.EventID // the trace event of the scenario step or command that started the shell
	// number of enclosing conditions; inside one, a failure does not trigger set -e
	conditionDepth int
	exiting        bool // the shell is exiting
	// only the current command is aborted, for exceeding a limit; the shell stays open
	abortCommandOnly        bool
	abandoningLine          bool                       // an arithmetic error is ending the current command line; see abandonLine
	returning               bool                       // the current function or sourced file is returning
	loopDepth               int                        // number of enclosing loops
	loopsToExit             int                        // number of loops that a break or continue still has to exit
	continuingLoop          bool                       // a continue is in progress
	locals                  []map[string]savedVariable // for each active function call, the variables that its locals shadow
	sourceDepth             int                        // number of files currently being sourced
	frames                  []callFrame                // the running functions and sourced files, outermost first
	expressionDepth         int                        // number of variables whose values are being evaluated as arithmetic
	substitutionFiles       []string                   // temporary files created for <(...)
	statusSetBySubstitution bool                       // a $(...) has set the exit status during the current command

	// exitStatusHandled is true if set -e and the ERR trap have already acted on LastExitStatus, or must ignore it, as after "false && true".
	exitStatusHandled bool
}

// isSkippingStatements reports whether an exit, return, break, continue or arithmetic error is skipping the remaining statements.
func (r *runner) isSkippingStatements() bool {
	return r.isLeavingAllLoops() || r.loopsToExit > 0 || r.continuingLoop
}

func (r *runner) runStatements(list []*syntax.Stmt, io program.Streams) {
	for _, stmt := range list {
		if r.isSkippingStatements() {
			return
		}
		r.runStatement(stmt, io)
	}
}

// runLines runs the top-level statements of a script. After an arithmetic error, it continues with the next line, even under set -e.
// It returns the last statement that such an error has ended or skipped, or nil.
func (r *runner) runLines(list []*syntax.Stmt, io program.Streams) (abandoned *syntax.Stmt) {
	for _, stmt := range list {
		if r.isSkippingStatements() {
			break
		}
		if abandoned != nil && stmt.Pos().Line() == abandoned.End().Line() {
			abandoned = stmt
			continue
		}
		r.runStatement(stmt, io)
		if r.abandoningLine {
			r.abandoningLine = false
			abandoned = stmt
			r.LastExitStatus = 1
		}
	}
	return abandoned
}

// abandonLine acts on an error in an arithmetic expansion or assignment. bash drops the rest of the command line, and dash and BusyBox
// end the script.
func (r *runner) abandonLine() {
	r.abandoningLine = true
	r.exiting = r.exiting || !r.isBash() && !r.Interactive
}

func (r *runner) fail(io program.Streams, status int, format string, args ...any) {
	r.PrintError(io.Stderr, "bash: "+format, args...)
	r.LastExitStatus = status
}

// refuse is like fail for something that ksim does not model; see program.Call.Refusef.
func (r *runner) refuse(io program.Streams, status int, format string, args ...any) {
	r.fail(io, status, "%v", sim.Refusalf(format, args...))
}

// maxCommandNesting limits the nesting of commands. Real bash has no limit and crashes with a stack overflow. A heuristic: the
// value is far above what scripts need.
const maxCommandNesting = 1000

// budgetStepsPerCommand is the budget cost of one shell command, in awk steps. A heuristic: a command takes ten times as long
// as a step, but is charged less so that scripts can do more.
const budgetStepsPerCommand = 3

// chargeWorkBudget charges work to the shell's budget. If the budget is exceeded, it prints an error, aborts the current command
// and returns false.
func (r *runner) chargeWorkBudget(kind program.WorkKind, n int, io program.Streams) bool {
	if r.Budget.Spend(r.proc, kind, n) {
		return true
	}
	r.LastExitStatus = 1
	if r.Budget.OOMKilled() {
		r.LastExitStatus = program.ExitKilled
	}
	if what := r.Budget.TakeError(); what != "" {
		r.fail(io, r.LastExitStatus, "%s", what)
	}
	r.exiting, r.abortCommandOnly = true, true
	return false
}

func (r *runner) runStatement(stmt *syntax.Stmt, io program.Streams) {
	r.NestingDepth++
	defer func() { r.NestingDepth-- }()
	r.BlockIfSuspended(r.proc, "")
	r.exitStatusHandled = false
	if !r.chargeWorkBudget(program.WorkSteps, budgetStepsPerCommand, io) {
		return
	}
	if r.NestingDepth > maxCommandNesting {
		r.fail(io, 1, "maximum nesting level exceeded (%d)", maxCommandNesting)
		r.exiting, r.abortCommandOnly = true, true
		return
	}
	if err := CheckSupported(stmt); err != nil {
		r.fail(io, program.ExitUsage, "%v", err)
		r.applyErrTrapAndErrexit(stmt, io)
		return
	}
	if stmt.Background {
		r.startJob(stmt, io)
		return
	}
	unredirected := io
	io, files, ok := r.redirect(stmt.Redirs, io)
	if ok {
		r.runCommand(stmt.Cmd, io)
	} else if r.runsInChildProcess(stmt.Cmd) && !r.abortCommandOnly {
		// bash expands the redirections after it has forked, so an error in them ends only the child.
		r.abandoningLine = false
		r.exiting = false
	}
	isSettled := isAndOrList(stmt.Cmd) || isCompound(stmt.Cmd) && r.exitStatusHandled
	for _, f := range files {
		err := f.close()
		isSettled = isSettled && err == nil
		switch {
		case errors.Is(err, hardware.ErrNoSpace):
			r.LastExitStatus = 1
			fmt.Fprintf(io.Stderr, "%s: write error: No space left on device\n", errorPrefix(stmt.Cmd))
		case err != nil:
			r.fail(io, 1, "%s: %v", f.path, err)
		}
	}
	if !r.isSkippingStatements() {
		r.runPendingTrap(unredirected) // run traps before set -e acts on the status of an interrupted wait
	}
	if stmt.Negated {
		if r.LastExitStatus == 0 {
			r.LastExitStatus = 1
		} else {
			r.LastExitStatus = 0
		}
	} else if !isSettled {
		r.applyErrTrapAndErrexit(stmt, io)
	}
	r.exitStatusHandled = true
}

// runsInChildProcess reports whether real bash is certain to fork for a command: it is a subshell, or calls neither a function nor a builtin.
func (r *runner) runsInChildProcess(cmd syntax.Command) bool {
	switch cmd := cmd.(type) {
	case *syntax.Subshell:
		return true
	case *syntax.CallExpr:
		if len(cmd.Args) == 0 {
			return false
		}
		name := cmd.Args[0].Lit() // "" if the name has yet to be expanded
		return name != "" && r.functions[name] == nil && !isBuiltinOfRealBash(name)
	}
	return false
}

// applyErrTrapAndErrexit runs the ERR trap and applies set -e, if a statement has failed outside of a condition.
func (r *runner) applyErrTrapAndErrexit(stmt *syntax.Stmt, io program.Streams) {
	if r.LastExitStatus == 0 || r.conditionDepth > 0 || r.isSkippingStatements() {
		return
	}
	if r.errTrapCommand != "" {
		status := r.LastExitStatus
		r.conditionDepth++
		r.eval(r.errTrapCommand, io)
		r.conditionDepth--
		r.LastExitStatus = status
	}
	if r.options.errexit {
		r.exiting = true
		r.FailedStatement = stmt
	}
}

// errorPrefix returns the name under which a command's write errors are reported: that of the program, or bash for the
// shell itself.
func errorPrefix(cmd syntax.Command) string {
	call, ok := cmd.(*syntax.CallExpr)
	switch {
	case !ok || len(call.Args) == 0 || call.Args[0].Lit() == "":
		return "bash"
	case call.Args[0].Lit() == "echo" || call.Args[0].Lit() == "printf":
		return "bash: " + call.Args[0].Lit()
	}
	return call.Args[0].Lit()
}

// isAndOrList reports whether cmd is an && or || list, whose parts have already been checked for failure individually.
func isAndOrList(cmd syntax.Command) bool {
	binary, ok := cmd.(*syntax.BinaryCmd)
	return ok && (binary.Op == syntax.AndStmt || binary.Op == syntax.OrStmt)
}

// isCompound reports whether cmd is a group, conditional or loop. Its exit status is that of the last statement that it ran.
func isCompound(cmd syntax.Command) bool {
	switch cmd.(type) {
	case *syntax.Block, *syntax.IfClause, *syntax.ForClause, *syntax.WhileClause, *syntax.CaseClause:
		return true
	}
	return false
}

func (r *runner) runCommand(cmd syntax.Command, io program.Streams) {
	switch cmd := cmd.(type) {
	case nil:
		r.LastExitStatus = 0
	case *syntax.CallExpr:
		r.runCallExpr(cmd, io)
	case *syntax.BinaryCmd:
		r.runBinaryCmd(cmd, io)
	case *syntax.Block:
		r.runStatements(cmd.Stmts, io)
	case *syntax.Subshell:
		inner := r.subshell(r.proc)
		inner.runStatements(cmd.Stmts, io)
		inner.RunExitTrap(r.proc, io)
		r.LastExitStatus = inner.LastExitStatus
	case *syntax.DeclClause:
		r.declare(cmd, io)
	case *syntax.IfClause:
		r.runIf(cmd, io)
	case *syntax.CaseClause:
		r.runCase(cmd, io)
	case *syntax.ForClause:
		r.runFor(cmd, io)
	case *syntax.WhileClause:
		r.runWhile(cmd, io)
	case *syntax.FuncDecl:
		if r.functions == nil {
			r.functions = map[string]*function{}
		}
		r.functions[cmd.Name.Value] = &function{body: cmd.Body, file: r.currentFile()}
		r.LastExitStatus = 0
	case *syntax.TestClause:
		r.LastExitStatus = r.runTestClause(cmd.X, io)
	case *syntax.ArithmCmd:
		r.evalArithmetic(io, cmd.X)
	case *syntax.LetClause:
		r.letBuiltin(cmd, io)
	case *syntax.TimeClause:
		r.runTimed(cmd, io)
	}
}

// CheckSupported returns a sim.Refusal if a statement uses a shell feature that is not modeled.
func CheckSupported(stmt *syntax.Stmt) error {
	if stmt.Coprocess || stmt.Disown {
		return sim.Refusalf("coprocesses are not modelled by ksim")
	}
	switch cmd := stmt.Cmd.(type) {
	case *syntax.CallExpr:
		if len(cmd.Args) == 1 && cmd.Args[0].Lit() == "exec" && len(stmt.Redirs) > 0 {
			return errExecWithoutCommand
		}
	case *syntax.ForClause:
		if cmd.Select {
			return sim.Refusalf("select is not modelled by ksim: nobody is there to choose")
		}
	case *syntax.CoprocClause:
		return sim.Refusalf("coprocesses are not modelled by ksim")
	case *syntax.DeclClause:
		if cmd.Variant.Value == "nameref" {
			return sim.Refusalf("nameref is not modelled by ksim")
		}
		if len(cmd.Assigns) > 0 {
			return sim.Refusalf("an assignment before %s is not modelled by ksim; put a semicolon between them", cmd.Variant.Value)
		}
	}
	return nil
}

func (r *runner) runBinaryCmd(cmd *syntax.BinaryCmd, io program.Streams) {
	if cmd.Op != syntax.AndStmt && cmd.Op != syntax.OrStmt {
		r.pipeline(cmd, io)
		return
	}
	r.conditionDepth++
	r.runStatement(cmd.X, io)
	r.conditionDepth--
	if (r.LastExitStatus == 0) == (cmd.Op == syntax.AndStmt) && !r.isSkippingStatements() {
		r.runStatement(cmd.Y, io)
	}
}

// evalCondition runs the condition of an if, while or until, and reports whether it succeeded.
func (r *runner) evalCondition(list []*syntax.Stmt, io program.Streams) bool {
	r.conditionDepth++
	r.runStatements(list, io)
	r.conditionDepth--
	return r.LastExitStatus == 0
}

func (r *runner) runIf(cmd *syntax.IfClause, io program.Streams) {
	for ; cmd != nil; cmd = cmd.Else {
		if len(cmd.Cond) > 0 && !r.evalCondition(cmd.Cond, io) {
			if r.isSkippingStatements() {
				return
			}
			continue
		}
		r.runStatements(cmd.Then, io)
		return
	}
	r.LastExitStatus = 0
}

func (r *runner) runCase(cmd *syntax.CaseClause, io program.Streams) {
	word, ok := r.expandLiteral(cmd.Word, io)
	if !ok {
		return
	}
	before := r.LastExitStatus
	r.LastExitStatus = 0
	falls := false // the previous item fell through with ;&
	for _, item := range cmd.Items {
		matches := falls
		for _, p := range item.Patterns {
			matches = matches || r.matchesPattern(p, word, io)
		}
		if !matches {
			continue
		}
		if !falls {
			r.LastExitStatus = before
		}
		if len(item.Stmts) == 0 {
			r.LastExitStatus = 0
		}
		r.runStatements(item.Stmts, io)
		if item.Op == syntax.Break || r.isSkippingStatements() {
			return
		}
		falls = item.Op == syntax.Fallthrough
	}
}

func (r *runner) runTimed(cmd *syntax.TimeClause, io program.Streams) {
	began := r.proc.Now()
	if cmd.Stmt != nil {
		r.runStatement(cmd.Stmt, io)
	}
	length := r.proc.Now().Sub(began)
	format := "\nreal\t%dm%d.%03ds\nuser\t0m0.000s\nsys\t0m0.000s\n"
	if cmd.PosixFormat {
		fmt.Fprintf(io.Stderr, "real %d.%02d\nuser 0.00\nsys 0.00\n", length/time.Second,
			length%time.Second/(10*time.Millisecond))
		return
	}
	fmt.Fprintf(io.Stderr, format, length/time.Minute, length%time.Minute/time.Second,
		length%time.Second/time.Millisecond)
}

func (r *runner) runCallExpr(cmd *syntax.CallExpr, io program.Streams) {
	opened := len(r.substitutionFiles)
	defer r.removeSubstitutionFiles(opened)
	r.statusSetBySubstitution = false
	words, ok := r.expandAlias(cmd.Args, io)
	if !ok {
		return
	}
	args, ok := r.expandFields(io, words...)
	if !ok {
		return
	}
	if len(args) == 0 {
		for _, a := range cmd.Assigns {
			if !r.assign(a, io, variableAttributes{}) {
				return
			}
		}
		r.lastArgument = ""
		if !r.statusSetBySubstitution { // otherwise keep the status of the last $(...)
			r.LastExitStatus = 0
		}
		return
	}
	if len(cmd.Assigns) > 0 {
		outer := map[string]savedVariable{}
		for _, a := range cmd.Assigns {
			r.saveVariable(outer, a.Name.Value)
			r.assign(a, io, variableAttributes{exported: true})
		}
		defer r.restoreVariables(outer)
	}
	if r.abandoningLine {
		return
	}
	if r.options.xtrace {
		r.printXtrace(args, io)
	}
	r.truncateIfAlsoInput(io.Stdout, args[1:]...)
	r.runExpandedCommand(args, io)
	r.lastArgument = args[len(args)-1]
}

// expandAlias replaces the first word of a command with its alias, if it has one.
func (r *runner) expandAlias(words []*syntax.Word, io program.Streams) ([]*syntax.Word, bool) {
	if len(words) == 0 || r.aliases[words[0].Lit()] == "" {
		return words, true
	}
	var first []*syntax.Word
	err := syntax.NewParser().Words(strings.NewReader(r.aliases[words[0].Lit()]), func(w *syntax.Word) bool {
		first = append(first, w)
		return true
	})
	if err != nil {
		r.fail(io, program.ExitUsage, "alias %s: %v", words[0].Lit(), err)
		return nil, false
	}
	return append(first, words[1:]...), true
}

// printXtrace prints a command before it runs, for set -x.
func (r *runner) printXtrace(args []string, io program.Streams) {
	fmt.Fprintf(io.Stderr, "+ %s\n", program.QuoteCommandLine(args))
}

// runExpandedCommand runs a function, builtin or program with already expanded arguments.
func (r *runner) runExpandedCommand(args []string, io program.Streams) {
	if f := r.functions[args[0]]; f != nil {
		r.callFunction(f, args, io)
		return
	}
	if run := findBuiltin(args); run != nil {
		r.LastExitStatus = run(r, args, io)
		return
	}
	r.runProgram(args, io)
}

// callFunction runs a shell function.
func (r *runner) callFunction(f *function, args []string, io program.Streams) {
	params, loops := r.params, r.loopDepth
	if len(r.locals) > 200 { // A heuristic: this recursion limit is far above what scripts need.
		r.fail(io, 1, "%s: maximum function nesting level exceeded (200)", args[0])
		return
	}
	r.params, r.loopDepth = args[1:], 0
	r.locals = append(r.locals, map[string]savedVariable{})
	onError := r.errTrapCommand
	if !r.options.errtrace { // a function inherits the ERR trap only with set -E
		r.errTrapCommand = ""
	}
	r.frames = append(r.frames, callFrame{name: args[0], file: f.file})
	r.runStatement(f.body, io)
	r.frames = r.frames[:len(r.frames)-1]
	if !r.options.errtrace && r.errTrapCommand == "" {
		r.errTrapCommand = onError
	}
	last := len(r.locals) - 1
	r.restoreVariables(r.locals[last])
	r.params = params
	r.loopDepth = loops
	r.locals = r.locals[:last]
	r.returning = false
}

// sigpipe is the panic value that terminates a program when it writes to a pipe without a reader.
type sigpipe struct{}

// runProgram runs a command that is neither a function nor an interpreter builtin.
func (r *runner) runProgram(args []string, io program.Streams) {
	r.BlockIfSuspended(r.proc, args[0][strings.LastIndexByte(args[0], '/')+1:])
	if r.Policy().PreferBuiltinPrograms {
		if name := program.NameFromBinPath(args[0]); r.FindProgram(name) != nil {
			args = append([]string{name}, args[1:]...)
		}
	}
	if name := path.Base(args[0]); isPackagedProgramPath(args[0]) && IsBuiltinAndProgram(name) && r.ContainerToHostPath == nil {
		args = append([]string{name}, args[1:]...)
		if run := findBuiltin(args); run != nil {
			r.LastExitStatus = run(r, args, io)
			return
		}
	}
	file, command := r.resolveCommand(args[0])
	if file != "" && r.tryRunFile(file, args, io) {
		return
	}
	if command == nil || command.Run == nil {
		r.reportCommandNotFound(args, io)
		return
	}
	if r.ContainerToHostPath == nil && strings.Contains(args[0], "/") { // programs expect their bare name
		args = append([]string{path.Base(args[0])}, args[1:]...)
	}
	defer func() {
		if v := recover(); v == (sigpipe{}) {
			r.LastExitStatus = program.ExitBrokenPipe
			// Charging 0 only checks the budget. If it is exceeded, that is why the write failed, not a broken pipe.
			if r.chargeWorkBudget(program.WorkSteps, 0, io) {
				// echo and printf are builtins, so SIGPIPE terminates the shell itself
				r.exiting = r.exiting || args[0] == "echo" || args[0] == "printf"
			}
		} else if v != nil {
			panic(v)
		}
	}()
	cause := r.traceCommand(args)
	c := &program.Call{Env: r.Environment, Proc: r.proc, Args: args, CauseEventID: cause, FindProgram: r.FindProgram,
		Exec: func(p *sim.Proc, env *program.Environment, args []string, s program.Streams) int {
			p.SetCause(cause)
			return r.Execute(p, env, args, s)
		},
		Streams: io.OnBrokenPipe(func() { panic(sigpipe{}) }).WithWriteLimit(func(n int) bool {
			return r.Budget.Spend(r.proc, program.WorkBytesWritten, n)
		})}
	r.LastExitStatus = command.Run(c)
	// report an exceeded budget here, since a separate process such as kubectl does not
	r.chargeWorkBudget(program.WorkSteps, 0, io)
	r.exiting = r.exiting || c.ExitShell
	if c.OpenedNestedShell != nil && io.Stdin.TTY() != nil {
		r.LastExitStatus = r.runInteractive(c.OpenedNestedShell, args[0], io)
	} else if c.OpenedNestedShell != nil {
		r.OpenedNestedShell = c.OpenedNestedShell
	}
}

// traceCommand records a command in the trace and makes it the cause of subsequent events. Commands that a container runs by itself, or
// a scenario to set up its cluster, are not recorded, because no user typed them; they keep the existing cause.
func (r *runner) traceCommand(args []string) (cause sim.EventID) {
	r.proc.SetCause(r.causeEventID)
	if r.IsUnattended || r.causeEventID != 0 && r.proc.Kernel().Trace().Event(r.causeEventID).Level != sim.LevelFault {
		return r.causeEventID
	}
	cause = r.Budget.TraceCommand(func() sim.EventID {
		text := program.QuoteCommandLine(args)
		return r.proc.Scope().Emit(sim.Event{Level: sim.LevelFault, Reason: "Command", Object: "command/" + args[0],
			Machine: r.Machine.Name, Component: "shell", Message: text, Name: text})
	})
	r.proc.SetCause(cause)
	return cause
}

func (r *runner) reportCommandNotFound(args []string, io program.Streams) {
	name := args[0]
	if slices.Contains(unmodeledBuiltins, name) && !r.UsesBusyBox {
		r.refuse(io, program.ExitNotFound, "%s: this builtin is not modelled by ksim", name)
		return
	}
	r.ReportMissingCommand(name, r.FindProgram)
	switch path := r.PathOnMachine(name); {
	case strings.HasPrefix(name, "--"):
		r.fail(io, program.ExitNotFound, "%s: command not found", name)
		io.PrintAdvice(program.Advice{Reason: "these flags belong to the line above, but a backslash continues a line only " +
			"as its last character; type the command again with nothing after each backslash, not even a comment"})
	case !strings.Contains(name, "/"):
		r.fail(io, program.ExitNotFound, "%s: command not found", name)
		if r.Host != nil {
			io.PrintAdvice(r.Host.CommandNotFound(r.Machine, args))
		}
	case r.IsDir(path):
		r.fail(io, program.ExitNotExecutable, "%s: Is a directory", name)
	case r.Machine.Disk().IsExecutable(path):
		r.fail(io, program.ExitNotExecutable, "%s: cannot execute binary file: Exec format error", name)
	case r.Machine.Disk().Exists(path):
		r.fail(io, program.ExitNotExecutable, "%s: Permission denied", name)
	default:
		r.fail(io, program.ExitNotFound, "%s: No such file or directory", name)
	}
}
