package condition

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"cel.dev/cel-go/cel"
	celast "cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/interpreter"

	"ksim/internal/scenario/source"
	"ksim/sim/cluster/truth"
)

type celActivation = interpreter.Activation

// Condition is a compiled CEL expression that evaluates to a boolean. It caches its last result.
type Condition struct {
	Text string
	// Inputs lists the parts of the cluster state that the expression reads. DependsOnTime is true if it reads the scenario
	// time t.
	Inputs        []truth.StateCategory
	DependsOnTime bool
	// TimeThresholds lists the known scenario times at which the passage of time alone can change the result.
	TimeThresholds []time.Duration
	// LatestComparedTime is the largest constant with which the expression compares t, or 0 if there is none.
	LatestComparedTime time.Duration
	// MentionedWorkloads lists the workload names that the expression passes to podsOf.
	MentionedWorkloads []NameOccurrence
	// References lists the variables, fields and traffic probes that the expression reads.
	References References
	// imagesPassedToServing lists the image names that the expression passes to the CEL function serving().
	imagesPassedToServing []string
	// IsConstant is true if the result can never change. ConstantValue then holds that result.
	IsConstant, ConstantValue bool

	// UnverifiedFields lists the status and Lease fields that the expression reads, if it relies on nothing else. Anyone
	// with API write access can forge these fields.
	UnverifiedFields []string

	dependsOnTimeContinuously bool     // true if time can also change the result between TimeThresholds
	listVariables             []string // the object list variables, such as pods, that the expression uses
	program                   cel.Program
	lint                      func() []CompileIssue // finds the warnings; only validation needs them
	// compiles the operands of a top-level &&, for DescribeState; returns nil for any other expression
	compileConjuncts func() []*Condition
	// lazily compiles the variant optimized for large clusters; returns nil if there is none
	incrementalProgram   func() cel.Program
	leftOperand          func() cel.Program // lazily compiles the left operand of a top-level comparison, for Explain
	lastGeneration       uint64             // sum of the inputs' change counters at the last evaluation, plus 1
	timeThresholdsPassed int                // number of TimeThresholds that had passed at the last evaluation
	lastResult           Result
	totalCost            uint64 // accumulated CEL cost of all evaluations, if cost tracking is enabled
}

// Result is the outcome of evaluating a condition.
type Result struct {
	Holds bool
	Err   string // the evaluation error, if any; Holds is then false
	// IsNotFoundError is true if the error is only that an object, a field or an element of a list does not exist.
	IsNotFoundError bool
	// TooExpensive is true if evaluation exceeded the cost limit. The condition is then not evaluated again.
	TooExpensive bool
}

// NameOccurrence is a name that occurs in an expression, with its byte offset in the expression's text.
type NameOccurrence struct {
	Offset int
	Name   string
}

// CompileIssue is a compile error or a warning in an expression, with its byte offset in the expression's text.
type CompileIssue struct {
	Offset  int
	Message string
}

// Compile type-checks and compiles an expression. On failure it returns nil and the issues found.
func (l *Language) Compile(text string) (*Condition, []CompileIssue) {
	ast, issues := l.compile(text)
	if issues.Err() != nil {
		return nil, l.convertIssues(text, issues)
	}
	if issue := checkBoolean(ast); issue != nil {
		return nil, issue
	}
	c := &Condition{Text: text}
	var wrong []CompileIssue
	checked := ast.NativeRep()
	celast.PostOrderVisit(celast.NavigateAST(checked), celast.NewExprVisitor(func(e celast.Expr) {
		switch e.Kind() {
		case celast.IdentKind:
			if !isMacroBoundVariable(e.(celast.NavigableExpr)) {
				c.recordVariableUse(variableName(e))
			}
		case celast.CallKind:
			for _, input := range stateReadByFunction(e.AsCall().FunctionName()) {
				c.addInput(input)
			}
			if call := e.AsCall(); call.FunctionName() == "podsOf" {
				if name, ok := stringLiteral(call.Args()[1]); ok {
					at := checked.SourceInfo().GetStartLocation(call.Args()[1].ID())
					c.MentionedWorkloads = append(c.MentionedWorkloads, NameOccurrence{byteOffset(text, at.Line(), at.Column()), name})
				}
			}
			if call := e.AsCall(); call.FunctionName() == "serving" {
				if image, ok := stringLiteral(call.Args()[2]); ok && !slices.Contains(c.imagesPassedToServing, image) {
					c.imagesPassedToServing = append(c.imagesPassedToServing, image)
				}
			}
			name, message := l.findUnknownName(e.AsCall())
			if message == "" {
				name, message = l.findInvalidEnumValue(checked, e.AsCall())
			}
			if message != "" {
				at := checked.SourceInfo().GetStartLocation(name.ID())
				wrong = append(wrong, CompileIssue{byteOffset(text, at.Line(), at.Column()), message})
			}
		}
	}))
	if wrong != nil {
		return nil, wrong
	}
	slices.Sort(c.Inputs)
	c.References = findReferences(checked)
	c.UnverifiedFields = unverifiedFields(checked.Expr(), c.Inputs)
	if c.DependsOnTime {
		l.findTimeThresholds(c, checked)
	}
	program, err := l.env.Program(ast, costLimitOptions(checked)...)
	if err != nil {
		return nil, []CompileIssue{{0, err.Error()}}
	}
	c.program = program
	// the expression is independent of the cluster, so evaluate it now to surface errors
	if len(c.Inputs) == 0 && !c.DependsOnTime {
		out, _, err := program.Eval(cel.NoVars())
		if err != nil {
			return nil, []CompileIssue{{0, errorMessage(err)}}
		}
		c.IsConstant, c.ConstantValue = true, out == types.True
	} else if value, known := constantResult(checked.Expr()); known {
		c.IsConstant, c.ConstantValue = true, value
	}
	c.incrementalProgram = lazyProgram(func() cel.Program { return l.compileIncremental(ast) })
	c.leftOperand = lazyProgram(func() cel.Program { return l.compileLeftOperand(checked) })
	c.compileConjuncts = func() []*Condition { return l.compileConjuncts(checked) }
	c.lint = func() []CompileIssue { return l.lint(text, checked) }
	return c, nil
}

// Warnings returns the likely mistakes in the condition: comparisons with a string that is misspelled or impossible, and tests for the zero
// value of a field that is absent when it has that value.
func (c *Condition) Warnings() []CompileIssue { return c.lint() }

// compileConjuncts compiles the operands of an expression of the form a && b. It returns nil if the expression has another form, or if
// an operand is not a condition on its own.
func (l *Language) compileConjuncts(checked *celast.AST) []*Condition {
	e := checked.Expr()
	if e.Kind() != celast.CallKind || e.AsCall().FunctionName() != operators.LogicalAnd {
		return nil
	}
	var conjuncts []*Condition
	for _, operand := range e.AsCall().Args() {
		text, err := cel.ExprToString(operand, checked.SourceInfo())
		if err != nil {
			return nil
		}
		conjunct, issues := l.Compile(text)
		if issues != nil {
			return nil
		}
		conjuncts = append(conjuncts, conjunct)
	}
	return conjuncts
}

// checkBoolean returns an issue if the expression does not have a boolean type.
func checkBoolean(ast *cel.Ast) []CompileIssue {
	out := ast.OutputType()
	if out.IsExactType(cel.BoolType) || out.IsExactType(cel.DynType) {
		return nil
	}
	return []CompileIssue{{0, fmt.Sprintf("the expression is %s, want a condition: true or false", describeCELType(out.String()))}}
}

// lazyProgram returns a function that calls compile on first use and caches the result.
func lazyProgram(compile func() cel.Program) func() cel.Program {
	var program cel.Program
	done := false
	return func() cel.Program {
		if !done {
			program, done = compile(), true
		}
		return program
	}
}

// isMacroBoundVariable reports whether an identifier is bound by an enclosing macro, like t in taints.exists(t, t.key == "x").
func isMacroBoundVariable(ident celast.NavigableExpr) bool {
	inner := ident
	for outer, ok := inner.Parent(); ok; outer, ok = inner.Parent() {
		if outer.Kind() == celast.ComprehensionKind {
			loop := outer.AsComprehension()
			bound := []string{loop.IterVar(), loop.IterVar2(), loop.AccuVar()}
			if inner.ID() != loop.IterRange().ID() && slices.Contains(bound, ident.AsIdent()) {
				return true
			}
		}
		inner = outer
	}
	return false
}

func (c *Condition) recordVariableUse(name string) {
	if name == "t" {
		c.DependsOnTime = true
	}
	for _, v := range allVariables {
		if v.name == name {
			c.addInput(v.stateInput)
			if v.isList() {
				c.listVariables = append(c.listVariables, name)
			}
		}
	}
}

func (c *Condition) addInput(input truth.StateCategory) {
	if !slices.Contains(c.Inputs, input) {
		c.Inputs = append(c.Inputs, input)
	}
}

// findUnknownName looks for a string literal in a call that names a machine, node, probe or component that does not
// exist. It returns the literal and an error message, or "" if there is none.
func (l *Language) findUnknownName(call celast.CallExpr) (at celast.Expr, message string) {
	args := call.Args()
	check := func(i int, what string, known []string) (celast.Expr, string) {
		if i >= len(args) {
			return nil, ""
		}
		name, ok := stringLiteral(args[i])
		if !ok || known == nil || slices.Contains(known, name) {
			return nil, ""
		}
		return args[i], fmt.Sprintf("no %s %q%s; available: %s", what, name, source.SuggestClosestWord(name, known), joinTruncated(known))
	}
	switch call.FunctionName() {
	case "leaders", "holder":
		return check(1, "leader-elected component", LeaderElectedComponents())
	case "serving":
		if image, ok := stringLiteral(args[2]); ok && (image == "" || strings.ContainsAny(image, "/@")) {
			return args[2], `want an image's name without its registry, such as "nginx" or "nginx:1.28"`
		}
	case "on":
		if len(args) == 1 {
			return check(0, "machine", l.scenarioNames.Nodes)
		}
	case operators.Index:
		of := args[0]
		switch {
		case of.Kind() == celast.IdentKind && of.AsIdent() == "nodes":
			return check(1, "node", l.scenarioNames.Nodes)
		case of.Kind() == celast.IdentKind && of.AsIdent() == "machines":
			return check(1, "machine", l.scenarioNames.Machines)
		case of.Kind() == celast.IdentKind && of.AsIdent() == "traffic":
			return check(1, "traffic", l.scenarioNames.TrafficProbes)
		case of.Kind() == celast.SelectKind && of.AsSelect().FieldName() == "ready" &&
			of.AsSelect().Operand().Kind() == celast.IdentKind && of.AsSelect().Operand().AsIdent() == "api":
			return check(1, "API server on", l.scenarioNames.APIServerMachines)
		}
	}
	return nil, ""
}

// stringLiteral returns the value of e if e is a string literal.
func stringLiteral(e celast.Expr) (string, bool) {
	if e.Kind() != celast.LiteralKind {
		return "", false
	}
	text, ok := e.AsLiteral().(types.String)
	return string(text), ok
}

func joinTruncated(words []string) string {
	if len(words) == 0 {
		return "none"
	}
	if len(words) > 12 {
		return strings.Join(words[:12], ", ") + ", ..."
	}
	return strings.Join(words, ", ")
}

// compileLeftOperand compiles the left operand of a comparison. It returns nil if the expression is not a comparison.
func (l *Language) compileLeftOperand(checked *celast.AST) cel.Program {
	e := checked.Expr()
	if e.Kind() != celast.CallKind || len(e.AsCall().Args()) != 2 {
		return nil
	}
	if !slices.Contains(comparisonOperators[:], e.AsCall().FunctionName()) {
		return nil
	}
	return l.compileSubexpression(checked, e.AsCall().Args()[0])
}

// Evaluate returns the condition's current result. If none of its inputs has changed since the previous call, it
// returns the cached result and changed is false.
func (c *Condition) Evaluate(o *Observer) (value Result, changed bool) {
	sum := uint64(1)
	changes := o.World.ChangeCounters()
	for _, input := range c.Inputs {
		sum += changes.ByCategory[input]
	}
	passed := 0
	for passed < len(c.TimeThresholds) && c.TimeThresholds[passed] <= o.Now() {
		passed++
	}
	if c.lastResult.TooExpensive || sum == c.lastGeneration && passed == c.timeThresholdsPassed && !c.dependsOnTimeContinuously {
		return c.lastResult, false
	}
	c.lastGeneration, c.timeThresholdsPassed = sum, passed
	out, details, err := c.programFor(o).Eval(celActivation(o))
	if details != nil && details.ActualCost() != nil {
		c.totalCost += *details.ActualCost()
	}
	switch {
	case isLimitExceeded(err) || c.totalCost > maxTotalCost:
		c.lastResult = Result{Err: limitExceededMessage, TooExpensive: true}
	case err != nil:
		c.lastResult = Result{Err: err.Error(), IsNotFoundError: isNotFoundError(err)}
	case out == types.True || out == types.False:
		c.lastResult = Result{Holds: out == types.True}
	default:
		c.lastResult = Result{Err: fmt.Sprintf("the expression is %s, not true or false", formatValue(out))}
	}
	return c.lastResult, true
}

// ForgetResult makes the next call of Evaluate compute the condition again, even if none of its inputs has signaled a change.
func (c *Condition) ForgetResult() { c.lastGeneration = 0 }

// WouldHoldWithTraffic reports whether the condition would hold if the probes had the given statistics. It neither uses nor changes the
// result that Evaluate keeps. A condition that cannot be evaluated does not hold.
func (c *Condition) WouldHoldWithTraffic(o *Observer, traffic map[string]TrafficView) bool {
	out, _, _ := c.programFor(o).Eval(celActivation(observerWithTraffic{o, traffic}))
	return out == types.True
}

// programFor returns the program that evaluates the condition most cheaply in the observer's cluster.
func (c *Condition) programFor(o *Observer) cel.Program {
	if o.hasLongObjectList(c.listVariables) {
		if counted := c.incrementalProgram(); counted != nil {
			return counted
		}
	}
	return c.program
}

// isNotFoundError reports whether an evaluation failed because it looked up something that does not exist. It matches error messages,
// because CEL has no error types for these cases.
func isNotFoundError(err error) bool {
	text := err.Error()
	return strings.HasPrefix(text, "no such key") || strings.HasPrefix(text, "no such attribute") ||
		strings.HasPrefix(text, "optional.none()") ||
		strings.HasPrefix(text, "index ") && strings.Contains(text, "out of ")
}

// Explain briefly explains the last result. It returns the evaluation error or the value of a comparison's left
// operand, or "" if there is neither.
func (c *Condition) Explain(o *Observer) string {
	if c.lastResult.Err != "" {
		return c.lastResult.Err
	}
	left := c.leftOperand()
	if left == nil {
		return ""
	}
	out, _, err := left.Eval(celActivation(o))
	if err != nil {
		return err.Error()
	}
	return formatValue(out)
}

func describeCELType(name string) string {
	switch {
	case strings.HasPrefix(name, "list("):
		return "a list"
	case strings.HasPrefix(name, "map("):
		return "a map"
	case name == "int" || name == "uint" || name == "double":
		return "a number"
	case name == "string" || name == "wrapper(string)":
		return "text"
	case name == "bool":
		return "true or false"
	}
	return "of type " + name
}

// byteOffset converts a CEL position (1-based line, 0-based column in runes) to a byte offset in text.
func byteOffset(text string, line, column int) int {
	offset := 0
	for ; line > 1; line-- {
		i := strings.IndexByte(text[offset:], '\n')
		if i < 0 {
			return offset
		}
		offset += i + 1
	}
	for i := range text[offset:] {
		if column == 0 {
			return offset + i
		}
		column--
	}
	return len(text)
}
