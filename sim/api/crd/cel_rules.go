package crd

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/cost"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"ksim/sim/api/crd/celenv"
)

// Models the rules in x-kubernetes-validations (apiextensions-apiserver pkg/apiserver/schema/cel, v0.37): type checks, transition rules,
// optionalOldSelf, messageExpression, reason and fieldPath. Leaves out: the warning for a failed rule that ratcheting excuses, and the fact
// that older releases lack some of these fields.

// validationRule is an item of x-kubernetes-validations. Errors print it with these field names, as upstream does.
type validationRule struct {
	Rule              string
	Message           string
	MessageExpression string
	Reason            *string
	FieldPath         string
	OptionalOldSelf   *bool
}

func (r *validationRule) hasOptionalOldSelf() bool {
	return r.OptionalOldSelf != nil && *r.OptionalOldSelf
}

// rules decodes the schema's own x-kubernetes-validations.
func (s *Schema) rules() ([]validationRule, error) {
	text, err := json.Marshal(s.CELRules)
	if err != nil {
		return nil, err
	}
	var rules []validationRule
	err = json.Unmarshal(text, &rules)
	return rules, err
}

// expression is a type-checked CEL expression, or the reason why it does not compile.
type expression struct {
	env     *cel.Env
	ast     *cel.Ast
	program cel.Program
	err     error
}

// compiledRule is a rule with its expressions.
type compiledRule struct {
	validationRule
	condition   expression
	message     expression // the zero value if the rule has no messageExpression
	usesOldSelf bool
}

// compiler compiles the rules of schemas on first use.
type compiler struct {
	minor    int // the release whose libraries are available
	baseEnv  *cel.Env
	compiled map[*Schema][]compiledRule
}

// rulesOf returns the compiled rules of s itself.
func (c *compiler) rulesOf(s *Schema) ([]compiledRule, error) {
	if known, ok := c.compiled[s]; ok || len(s.CELRules) == 0 {
		return known, nil
	}
	rules, err := s.rules()
	if err != nil {
		return nil, err
	}
	if c.baseEnv == nil {
		c.compiled = map[*Schema][]compiledRule{}
		if c.baseEnv, err = celenv.New(c.minor); err != nil {
			return nil, err
		}
	}
	var compiled []compiledRule
	for _, rule := range rules {
		env, err := c.environment(s, rule.hasOptionalOldSelf())
		if err != nil {
			return nil, err
		}
		compiled = append(compiled, compileRule(env, rule))
	}
	c.compiled[s] = compiled
	return compiled, nil
}

// environment declares self and oldSelf as values of s.
func (c *compiler) environment(s *Schema, optionalOldSelf bool) (*cel.Env, error) {
	provider := &typeProvider{Provider: c.baseEnv.CELTypeProvider(), objects: map[string]*Schema{}}
	self := provider.typeOf(s, "selfType")
	if self == nil {
		return nil, errors.New("unable to convert structural schema to CEL declarations")
	}
	oldSelf := self
	if optionalOldSelf {
		oldSelf = cel.OptionalType(self)
	}
	return c.baseEnv.Extend(cel.CustomTypeProvider(provider), cel.Variable("self", self), cel.Variable("oldSelf", oldSelf))
}

func compileRule(env *cel.Env, rule validationRule) compiledRule {
	r := compiledRule{validationRule: rule}
	r.condition = compileExpression(env, rule.Rule, cel.BoolType, "", "cel expression must evaluate to a bool")
	if r.condition.err != nil {
		return r
	}
	for _, reference := range r.condition.ast.NativeRep().ReferenceMap() { // any order: any reference to oldSelf counts
		if reference.Name == "oldSelf" {
			r.usesOldSelf = true
		}
	}
	if rule.MessageExpression != "" {
		r.message = compileExpression(env, rule.MessageExpression, cel.StringType, "messageExpression ",
			"messageExpression must evaluate to a string")
	}
	return r
}

func compileExpression(env *cel.Env, source string, result *cel.Type, errorPrefix, wrongResult string) expression {
	ast, issues := env.Compile(source)
	if issues.Err() != nil {
		return expression{err: fmt.Errorf("%scompilation failed: %s", errorPrefix, issues)}
	}
	if !ast.OutputType().IsExactType(result) {
		return expression{err: errors.New(wrongResult)}
	}
	program, err := env.Program(ast, cel.EvalOptions(cel.OptOptimize), cel.CostLimit(maxRuntimeCostPerRule),
		cel.CostTrackerOptions(cost.TrackerPresenceTestHasCost(false)))
	if err != nil {
		return expression{err: fmt.Errorf("%s instantiation failed: %w", cmp.Or(strings.TrimSpace(errorPrefix), "program"), err)}
	}
	return expression{env: env, ast: ast, program: program}
}

// ruleEvaluation evaluates the rules for one object.
type ruleEvaluation struct {
	compiler  *compiler
	costSpent uint64
	stopped   bool // a cost limit was reached
	errs      field.ErrorList
}

// visit evaluates the rules of a node and of all nodes below it.
func (e *ruleEvaluation) visit(n valueNode) {
	if n.schema == nil || n.value == nil || e.stopped {
		return
	}
	rules, err := e.compiler.rulesOf(n.schema)
	if err != nil {
		e.fail(n, "rule compiler initialization error: "+err.Error())
	}
	if len(rules) > 0 {
		self, oldSelf := n.schema.celValue(n.value), n.schema.celValue(n.old)
		for i := 0; i < len(rules) && !e.stopped; i++ {
			e.evaluateRule(n, &rules[i], self, oldSelf)
		}
	}
	for _, child := range n.children(true) {
		e.visit(child)
	}
}

// fail reports that a rule could not be evaluated.
func (e *ruleEvaluation) fail(n valueNode, detail string) {
	e.errs = append(e.errs, field.Invalid(n.path, n.schema.Type, detail))
}

func (e *ruleEvaluation) evaluate(x expression, self, oldSelf ref.Val) (ref.Val, error) {
	result, details, err := x.program.Eval(map[string]any{"self": self, "oldSelf": oldSelf})
	if details != nil && details.ActualCost() != nil {
		e.costSpent += *details.ActualCost()
	}
	return result, err
}

func (e *ruleEvaluation) evaluateRule(n valueNode, r *compiledRule, self, oldSelf ref.Val) {
	switch {
	case r.condition.err != nil:
		e.fail(n, "rule compile error: "+r.condition.err.Error())
		return
	case r.hasOptionalOldSelf() && n.old == nil:
		oldSelf = types.OptionalNone
	case r.hasOptionalOldSelf():
		oldSelf = types.OptionalOf(oldSelf)
	case r.usesOldSelf && n.old == nil:
		return
	}
	result, err := e.evaluate(r.condition, self, oldSelf)
	name := strings.TrimSpace(cmp.Or(r.Message, r.Rule))
	switch {
	case e.costSpent > maxRuntimeCostPerObject:
		e.fail(n, "validation failed due to running out of cost budget, no further validation rules will be run")
		e.stopped = true
	case err == nil:
		if result != types.True && (r.usesOldSelf || !n.ratcheted) {
			e.errs = append(e.errs, r.violation(n, e.messageOf(r, self, oldSelf)))
		}
	case strings.HasPrefix(err.Error(), "no such overload"):
		e.fail(n, fmt.Sprintf("'%v': call arguments did not match a supported operator, function or macro signature for rule: %s", err, name))
	case strings.Contains(err.Error(), "actual cost limit exceeded"):
		e.fail(n, fmt.Sprintf("'%v': no further validation rules will be run due to call cost exceeds limit for rule: %s", err, name))
		e.stopped = true
	default:
		e.fail(n, fmt.Sprintf("%v evaluating rule: %s", err, name))
	}
}

// messageOf returns the message for a failed rule. The result of a messageExpression is used only if it is a single line of at most 5
// KiB.
func (e *ruleEvaluation) messageOf(r *compiledRule, self, oldSelf ref.Val) string {
	const maxMessageBytes = 5 * 1024
	if r.message.program != nil {
		result, _ := e.evaluate(r.message, self, oldSelf) // on error, the result is not a string, so the fallback message is used
		text, _ := result.(types.String)
		line := strings.TrimSpace(string(text))
		if line != "" && len(line) <= maxMessageBytes && !strings.Contains(line, "\n") {
			return line
		}
	}
	return strings.TrimSpace(cmp.Or(r.Message, "failed rule: "+strings.TrimSpace(r.Rule)))
}

// violation returns the error for a rule that evaluated to false.
func (r *compiledRule) violation(n valueNode, message string) *field.Error {
	at := n.path
	if below, _, err := n.schema.resolveFieldPath(r.FieldPath); err == nil && below != nil {
		at = at.Child(below.String())
	}
	value := n.value
	if n.minor < firstMinorWithValuesInRuleErrors {
		value = n.schema.Type
	} else if n.schema.Type == "object" || n.schema.Type == "array" {
		value = field.OmitValueType{}
	}
	switch {
	case r.Reason == nil:
	case *r.Reason == "FieldValueForbidden":
		return field.Forbidden(at, message)
	case *r.Reason == "FieldValueRequired":
		return field.Required(at, message)
	case *r.Reason == "FieldValueDuplicate":
		return field.Duplicate(at, value)
	}
	return field.Invalid(at, value, message)
}

// resolveFieldPath resolves a path such as .spec.labels['a.b']. It returns the field.Path to use in errors, and the field's schema.
func (s *Schema) resolveFieldPath(path string) (*field.Path, *Schema, error) {
	var at *field.Path
	for path != "" {
		var name string
		switch {
		case strings.HasPrefix(path, "['") && strings.Contains(path[2:], "']"):
			name, path, _ = strings.Cut(path[2:], "']")
			name = strings.ReplaceAll(name, `\'`, "'")
		case path[0] == '.':
			end := 1 + strings.IndexAny(path[1:]+".", ".[]")
			name, path = path[1:end], path[end:]
		default:
			return nil, nil, fmt.Errorf("expected [ or . but got: %s", strings.Split(path, ".")[0])
		}
		switch {
		case s.Properties[name] != nil:
			at, s = at.Child(name), s.Properties[name]
		case s.valueSchema() != nil:
			at, s = at.Key(name), s.valueSchema()
		default:
			return nil, nil, errors.New("does not refer to a valid field")
		}
	}
	return at, s, nil
}
