package crd

import (
	"math"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Models the validation of the schema in a definition (apiextensions-apiserver pkg/apis/apiextensions/validation,
// pkg/apiserver/schema/defaulting/validation.go, v0.37): keywords, list and map types, defaults and rules. Leaves out:
// defaults inside embedded metadata, x-kubernetes-preserve-unknown-fields: false, and the exceptions for definitions that were
// stored before a check was added.

// schemaChecker validates the schema of one version.
type schemaChecker struct {
	errorList
	compiler     compiler
	compileRules bool // the schema is sound enough to derive CEL types from it
	ruleErrors   field.ErrorList
	totalCost    uint64
}

// schemaPosition is the location of a nested schema within the root schema.
type schemaPosition struct {
	at                     *field.Path
	occurrences            uint64      // the maximum number of values that one object can have at this position; math.MaxUint64 if unbounded
	uncorrelatableListPath *field.Path // the outermost enclosing list whose items cannot be correlated with their old values on update, or nil
}

// elementPosition returns the position of the items or values of a list or map.
func (p schemaPosition) elementPosition(container *Schema, keyword string) schemaPosition {
	if container.Type == "array" && container.ListType != "map" && p.uncorrelatableListPath == nil {
		p.uncorrelatableListPath = p.at
	}
	p.at = p.at.Child(keyword)
	if limit := container.declaredMaxSize(); limit != nil && p.occurrences != math.MaxUint64 {
		p.occurrences = multiplyCosts(p.occurrences, uint64(max(0, *limit)))
	} else {
		p.occurrences = math.MaxUint64
	}
	return p
}

// validateSchema validates a root schema. Its rules may use the CEL libraries of the given release.
func validateSchema(root *Schema, at *field.Path, libraryMinor int) field.ErrorList {
	c := schemaChecker{compiler: compiler{minor: libraryMinor}}
	c.forbidIf(root.Nullable, at.Child("nullable"), "nullable cannot be true at the root")
	c.add(root.validateStructural(at)...)
	if len(c.errs) == 0 {
		c.checkDefaults(root, at)
	}
	c.compileRules = len(c.errs) == 0
	for _, name := range []string{"apiVersion", "kind", "metadata"} {
		p := root.Properties[name]
		c.forbidIf(p != nil && p.Default != nil, at.Child("properties").Key(name).Child("default"), "must not be set in top-level "+name)
	}
	c.check(root.asEmbeddedResource(), schemaPosition{at: at, occurrences: 1})
	c.add(c.ruleErrors...)
	c.forbidIf(c.totalCost > maxEstimatedCostPerSchema, at,
		costMessage("x-kubernetes-validations estimated rule cost total for entire OpenAPIv3 schema", c.totalCost, maxEstimatedCostPerSchema))
	return c.errs
}

// checkDefaults checks that each default is a valid value of its schema.
func (c *schemaChecker) checkDefaults(s *Schema, at *field.Path) {
	if s == nil {
		return
	}
	if s.Default != nil {
		n := valueNode{schema: s, path: at.Child("default"), value: s.Default}
		pruned := runtime.DeepCopyJSONValue(s.Default)
		s.Prune(pruned, false, "")
		if !reflect.DeepEqual(pruned, s.Default) {
			c.add(field.Invalid(n.path, s.Default, "must not have unknown fields"))
		}
		errs := n.validateKeywords().errs
		for _, err := range errs { // upstream's messages name the value relative to the default
			err.Detail = strings.TrimPrefix(strings.TrimPrefix(err.Detail, n.name()), ".")
		}
		if len(errs) == 0 && s.hasRules() {
			evaluation := ruleEvaluation{compiler: &c.compiler}
			evaluation.visit(n.withOld(s.Default))
			errs = evaluation.errs
		}
		c.add(errs...)
	}
	c.checkDefaults(s.Items, at.Child("items"))
	for _, p := range s.properties(at) {
		c.checkDefaults(p.Schema, p.at)
	}
}

func (c *schemaChecker) check(s *Schema, p schemaPosition) {
	if s == nil {
		return
	}
	before := len(c.errs)
	if known := []string{"array", "boolean", "integer", "number", "object", "string"}; s.Type != "" && !slices.Contains(known, s.Type) {
		c.add(field.NotSupported(p.at.Child("type"), s.Type, known))
	}
	c.forbidIf(s.Type == "null", p.at.Child("type"), "type cannot be set to null, use nullable as an alternative")
	c.forbidIf(s.UniqueItems, p.at.Child("uniqueItems"), "uniqueItems cannot be set to true since the runtime complexity becomes quadratic")
	if more := s.AdditionalProperties; more != nil && len(s.Properties) > 0 {
		c.forbidIf(!more.Allows || more.Schema != nil, p.at.Child("additionalProperties"),
			"additionalProperties and properties are mutual exclusive")
	}
	c.check(s.valueSchema(), p.elementPosition(s, "additionalProperties"))
	for _, sub := range append(s.properties(p.at), s.alternatives(p.at)...) {
		c.check(sub.Schema, schemaPosition{sub.at, p.occurrences, p.uncorrelatableListPath})
	}
	c.check(s.Items, p.elementPosition(s, "items"))
	if s.MapType != "" {
		c.requireValue(p.at.Child("type"), s.Type, "object", "must be object if x-kubernetes-map-type is specified")
		if known := []string{"atomic", "granular"}; !slices.Contains(known, s.MapType) {
			c.add(field.NotSupported(p.at.Child("x-kubernetes-map-type"), s.MapType, known))
		}
	}
	c.checkListType(s, p.at)
	if len(s.CELRules) == 0 {
		return
	}
	c.checkRuleFields(s, p.at.Child("x-kubernetes-validations"))
	if c.compileRules && len(c.errs) == before {
		c.checkRuleExpressions(s, p)
	}
}

func (c *schemaChecker) checkListType(s *Schema, at *field.Path) {
	if len(s.ListMapKeys) > 0 {
		c.requireValue(at.Child("x-kubernetes-list-type"), s.ListType, "map", "must be map if x-kubernetes-list-map-keys is non-empty")
	}
	if s.ListType == "" {
		return
	}
	c.requireValue(at.Child("type"), s.Type, "array", "must be array if x-kubernetes-list-type is specified")
	if known := []string{"atomic", "set", "map"}; !slices.Contains(known, s.ListType) {
		c.add(field.NotSupported(at.Child("x-kubernetes-list-type"), s.ListType, known))
		return
	}
	item, itemAt := s.Items, at.Child("items")
	if item == nil || s.ListType == "atomic" {
		return
	}
	c.forbidIf(item.Nullable, itemAt.Child("nullable"), "cannot be nullable when x-kubernetes-list-type is "+s.ListType)
	const mustBeAtomic = "must be atomic as item of a list with x-kubernetes-list-type=set"
	switch {
	case s.ListType == "map":
		c.checkListKeys(s, at)
	case item.Type == "array" && item.ListType != "" && item.ListType != "atomic":
		c.add(field.Invalid(itemAt.Child("x-kubernetes-list-type"), item.ListType, mustBeAtomic))
	case item.Type == "object" && item.MapType != "atomic":
		c.add(field.Invalid(itemAt.Child("x-kubernetes-map-type"), nil, mustBeAtomic))
	}
}

func (c *schemaChecker) checkListKeys(s *Schema, at *field.Path) {
	item := s.Items
	keysAt := at.Child("x-kubernetes-list-map-keys")
	if len(s.ListMapKeys) == 0 {
		c.add(field.Required(keysAt, "must not be empty if x-kubernetes-list-type is map"))
	}
	if item.Type != "object" {
		c.add(field.Invalid(at.Child("items", "type"), item.Type, "must be object if parent array's x-kubernetes-list-type is map"))
		return
	}
	for i, name := range s.ListMapKeys {
		if slices.Contains(s.ListMapKeys[:i], name) {
			c.add(field.Invalid(keysAt, s.ListMapKeys, "must not contain duplicate entries"))
		}
		key := item.Properties[name]
		keyAt := at.Child("items", "properties").Key(name)
		if key == nil {
			c.add(field.Invalid(keysAt, s.ListMapKeys, "entries must all be names of item properties"))
			continue
		}
		if key.Type == "array" || key.Type == "object" {
			c.add(field.Invalid(keyAt.Child("type"), item.Type, "must be a scalar type if parent array's x-kubernetes-list-type is map"))
		}
		if key.Default == nil && !slices.Contains(item.Required, name) {
			c.add(field.Required(keyAt.Child("default"),
				"this property is in x-kubernetes-list-map-keys, so it must have a default or be a required property"))
		}
		c.forbidIf(key.Nullable, keyAt.Child("nullable"), "this property is in x-kubernetes-list-map-keys, so it cannot be nullable")
	}
}

func (c *schemaChecker) checkRuleFields(s *Schema, rulesAt *field.Path) {
	rules, err := s.rules()
	if err != nil {
		c.add(field.Invalid(rulesAt, field.OmitValueType{}, err.Error()))
		return
	}
	reasons := []string{"FieldValueDuplicate", "FieldValueForbidden", "FieldValueInvalid", "FieldValueRequired"}
	for i, r := range rules {
		at := rulesAt.Index(i)
		rule, message := strings.TrimSpace(r.Rule), strings.TrimSpace(r.Message)
		switch {
		case rule == "":
			c.add(field.Required(at.Child("rule"), "rule is not specified"))
		case r.Message != "" && message == "":
			c.add(field.Invalid(at.Child("message"), r.Message, "must be non-empty if specified"))
		case strings.ContainsAny(message, "\r\n"):
			c.add(field.Invalid(at.Child("message"), r.Message, "must not contain line breaks"))
		case strings.ContainsAny(rule, "\r\n") && message == "":
			c.add(field.Required(at.Child("message"), "message must be specified if rule contains line breaks"))
		}
		if r.Reason != nil && !slices.Contains(reasons, *r.Reason) {
			c.add(field.NotSupported(at.Child("reason"), *r.Reason, reasons))
		}
		if _, _, err := s.resolveFieldPath(r.FieldPath); err != nil {
			c.add(field.Invalid(at.Child("fieldPath"), r.FieldPath, "must be a valid path"))
		}
	}
}

func (c *schemaChecker) checkRuleExpressions(s *Schema, p schemaPosition) {
	report := func(err *field.Error) { c.ruleErrors = append(c.ruleErrors, err) }
	rulesAt := p.at.Child("x-kubernetes-validations")
	rules, err := c.compiler.rulesOf(s)
	if err != nil {
		report(field.InternalError(rulesAt, err))
		return
	}
	occurrences := p.occurrences
	if occurrences == math.MaxUint64 {
		occurrences = maxRequestBytes / (s.minJSONSize() + 1)
	}
	for i, r := range rules {
		at := rulesAt.Index(i)
		if r.condition.err != nil {
			report(field.Invalid(at.Child("rule"), r.validationRule, r.condition.err.Error()))
			continue
		}
		c.checkCost(s, r.condition, occurrences, at.Child("rule"))
		if r.message.err != nil {
			report(field.Invalid(at.Child("messageExpression"), r.validationRule, r.message.err.Error()))
		}
		if r.usesOldSelf && p.uncorrelatableListPath != nil {
			report(field.Invalid(at.Child("rule"), r.Rule,
				"oldSelf cannot be used on the uncorrelatable portion of the schema within "+p.uncorrelatableListPath.String()))
		}
		if !r.usesOldSelf && r.OptionalOldSelf != nil {
			report(field.Invalid(at.Child("optionalOldSelf"), *r.OptionalOldSelf, "may not be set if oldSelf is not used in rule"))
		}
	}
}

func (c *schemaChecker) checkCost(s *Schema, x expression, occurrences uint64, at *field.Path) {
	estimate, err := x.env.EstimateCost(x.ast, costEstimator{s})
	if err != nil {
		c.ruleErrors = append(c.ruleErrors, field.InternalError(at, err))
		return
	}
	total := multiplyCosts(estimate.Max, occurrences)
	c.totalCost += min(total, math.MaxUint64-c.totalCost)
	if total > maxEstimatedCostPerRule {
		c.ruleErrors = append(c.ruleErrors, field.Forbidden(at, costMessage("estimated rule cost", total, maxEstimatedCostPerRule)))
	}
}
