package crd

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"regexp"
	"slices"
	"unicode/utf8"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"ksim/sim/api/crd/formats"
)

// Models the OpenAPI keywords in schemas of custom resources (kube-openapi pkg/validation/validate, apiextensions-apiserver
// pkg/apiserver/validation, v0.37): types, formats, bounds, patterns, enums, allOf, anyOf, oneOf and not.

// keywordResult is the outcome of checking a value against the keywords of a schema.
type keywordResult struct {
	errs              field.ErrorList
	checkedValueCount int // how many values were checked; of several failed alternatives, the one that got furthest is reported
}

func (r *keywordResult) add(errs ...*field.Error) {
	for _, err := range errs {
		if len(r.errs) == 0 || r.errs[len(r.errs)-1].Error() != err.Error() {
			r.errs = append(r.errs, err)
		}
	}
}

func (r *keywordResult) merge(other keywordResult) {
	r.add(other.errs...)
	r.checkedValueCount += other.checkedValueCount
}

// name returns the node's path as messages quote it.
func (n valueNode) name() string {
	if n.path == nil {
		return ""
	}
	return n.path.String()
}

// invalidError returns an Invalid error with kube-openapi's wording.
func (n valueNode) invalidError(value any, format string, args ...any) *field.Error {
	return field.Invalid(n.path, value, n.name()+" in body "+fmt.Sprintf(format, args...))
}

func (n valueNode) wrongTypeError(want, got string) *field.Error {
	return field.TypeInvalid(n.path, got, fmt.Sprintf("%s in body must be of type %s: %q", n.name(), want, got))
}

// validateKeywords checks a value and everything in it.
func (n valueNode) validateKeywords() keywordResult {
	s := n.schema
	r := keywordResult{checkedValueCount: 1}
	if s == nil || n.ratcheted || n.value == nil && s.Nullable {
		return r
	}
	kind := jsonTypeOf(n.value)
	switch {
	case s.acceptsType(kind):
	case s.IntOrString:
		r.add(n.wrongTypeError("integer,string", kind))
	default:
		r.add(n.wrongTypeError(s.Type, kind))
	}
	if n.value != nil {
		r.merge(n.validateAlternatives())
	}
	switch value := n.value.(type) {
	case nil, bool:
	case string:
		r.add(n.validateString(value)...)
	case map[string]any:
		r.merge(n.validateObject(value))
	case []any:
		r.merge(n.validateList(value))
	default:
		r.add(n.validateNumber()...)
	}
	if len(s.Enum) > 0 && !slices.ContainsFunc(s.Enum, func(allowed any) bool { return jsonText(allowed) == jsonText(n.value) }) {
		r.add(field.NotSupported(n.path, n.value, enumTexts(s.Enum)))
	}
	return r
}

func enumTexts(values []any) []string {
	var texts []string
	for _, value := range values {
		text, isString := value.(string)
		if !isString {
			text = jsonText(value)
		}
		texts = append(texts, text)
	}
	return texts
}

// matchSchemas checks the value against each schema. It returns how many schemas accept it and, of the failed checks, the one that covered
// the most values.
func (n valueNode) matchSchemas(schemas ...*Schema) (valid int, best keywordResult) {
	for _, s := range schemas {
		r := valueNode{schema: s, path: n.path, value: n.value, minor: n.minor}.validateKeywords()
		if len(r.errs) == 0 {
			valid++
		} else if r.checkedValueCount > best.checkedValueCount {
			best = r
		}
	}
	return valid, best
}

// validateAlternatives checks anyOf, oneOf, allOf and not. As upstream, it reports their errors without a field path.
func (n valueNode) validateAlternatives() keywordResult {
	var r keywordResult
	s := n.schema
	fail := func(text string) { r.add(field.Invalid(nil, "", fmt.Sprintf("%q must %s", n.name(), text))) }
	if valid, best := n.matchSchemas(s.AnyOf...); len(s.AnyOf) > 0 && valid == 0 {
		fail("validate at least one schema (anyOf)")
		r.merge(best)
	}
	if valid, best := n.matchSchemas(s.OneOf...); len(s.OneOf) > 0 && valid == 0 {
		fail("validate one and only one schema (oneOf). Found none valid")
		r.merge(best)
	} else if valid > 1 {
		fail(fmt.Sprintf("validate one and only one schema (oneOf). Found %d valid alternatives", valid))
	}
	satisfied := 0
	for _, part := range s.AllOf {
		valid, failure := n.matchSchemas(part)
		satisfied += valid
		r.merge(failure)
	}
	if len(s.AllOf) > 0 && satisfied == 0 {
		fail("validate all the schemas (allOf). None validated")
	} else if satisfied < len(s.AllOf) {
		fail("validate all the schemas (allOf)")
	}
	if valid, _ := n.matchSchemas(s.Not); s.Not != nil && valid > 0 {
		fail("not validate the schema (not)")
	}
	return r
}

func jsonTypeOf(value any) string {
	switch value := value.(type) {
	case nil:
		return "null"
	case string:
		return "string"
	case bool:
		return "boolean"
	case map[string]any:
		return "object"
	case []any:
		return "array"
	default:
		if n, ok := parseRational(value); ok && n.IsInt() && n.Num().IsInt64() {
			return "integer"
		}
		return "number"
	}
}

func parseRational(value any) (*big.Rat, bool) { return new(big.Rat).SetString(fmt.Sprint(value)) }

func (s *Schema) acceptsType(kind string) bool {
	switch {
	case s.IntOrString:
		return kind == "integer" || kind == "string"
	case s.Type == "" || s.Type == kind:
		return true
	}
	return s.Type == "number" && kind == "integer"
}

func (n valueNode) validateString(text string) field.ErrorList {
	var errs field.ErrorList
	s, length := n.schema, utf8.RuneCountInString(text)
	switch {
	case s.MaxLength != nil && length > *s.MaxLength:
		errs = append(errs, field.TooLong(n.path, "", *s.MaxLength))
	case s.MinLength != nil && length < *s.MinLength:
		errs = append(errs, n.invalidError(text, "should be at least %d chars long", *s.MinLength))
	case s.Pattern != "":
		if matched, err := regexp.MatchString(s.Pattern, text); err != nil || !matched {
			errs = append(errs, n.invalidError(text, "should match '%s'", s.Pattern))
		}
	}
	if (s.Type == "string" || s.Type == "") && !formats.IsValid(s.Format, text) {
		errs = append(errs, n.wrongTypeError(s.Format, text))
	}
	return errs
}

func (n valueNode) validateNumber() field.ErrorList {
	number, ok := parseRational(n.value)
	if !ok {
		return nil
	}
	var errs field.ErrorList
	s := n.schema
	if n.minor >= firstMinorWithIntegerFormats && s.Type == "integer" && !fitsInteger(number, s.Format) {
		format := "(default format)"
		if s.Format == "int32" || s.Format == "int64" {
			format = "with format " + s.Format
		}
		errs = append(errs, field.Invalid(nil, "", fmt.Sprintf("Checked value must be of type integer %s in %s", format, n.name())))
	}
	if factor, ok := parseRational(string(s.MultipleOf)); ok && factor.Sign() > 0 && !new(big.Rat).Quo(number, factor).IsInt() {
		errs = append(errs, n.invalidError(n.value, "should be a multiple of %s", s.MultipleOf))
	}
	errs = append(errs, n.validateBound(number, s.Minimum, s.ExclusiveMinimum, -1, "greater than")...)
	return append(errs, n.validateBound(number, s.Maximum, s.ExclusiveMaximum, 1, "less than")...)
}

func fitsInteger(number *big.Rat, format string) bool {
	if !number.IsInt() || !number.Num().IsInt64() {
		return false
	}
	value := number.Num().Int64()
	return format != "int32" || value == int64(int32(value))
}

// validateBound checks a minimum (wrongSide -1) or a maximum (wrongSide 1).
func (n valueNode) validateBound(number *big.Rat, limit *json.Number, exclusive bool, wrongSide int, relation string) field.ErrorList {
	if limit == nil {
		return nil
	}
	bound, ok := parseRational(*limit)
	if !ok {
		return nil
	}
	if !exclusive {
		relation += " or equal to"
	}
	if side := number.Cmp(bound); side == wrongSide || side == 0 && exclusive {
		return field.ErrorList{n.invalidError(n.value, "should be %s %s", relation, *limit)}
	}
	return nil
}

func (n valueNode) validateObject(object map[string]any) keywordResult {
	var r keywordResult
	s := n.schema
	if s.MinProperties != nil && len(object) < *s.MinProperties {
		r.add(n.invalidError(len(object), "should have at least %d properties", *s.MinProperties))
	}
	if s.MaxProperties != nil && len(object) > *s.MaxProperties {
		r.add(field.TooMany(n.path, len(object), *s.MaxProperties))
	}
	if s.AdditionalProperties != nil && !s.AdditionalProperties.Allows {
		for _, name := range slices.Sorted(maps.Keys(object)) {
			if s.Properties[name] == nil {
				r.add(field.Invalid(n.path, name, n.name()+"."+name+" in body is a forbidden property"))
			}
		}
	}
	for _, child := range n.children(false) {
		r.merge(child.validateKeywords())
	}
	for _, name := range s.Required {
		if _, found := object[name]; !found {
			r.add(field.Required(n.path.Child(name), ""))
		}
	}
	return r
}

func (n valueNode) validateList(items []any) keywordResult {
	var r keywordResult
	s := n.schema
	for _, child := range n.children(false) {
		r.merge(child.validateKeywords())
	}
	if s.MinItems != nil && len(items) < *s.MinItems {
		r.add(n.invalidError(len(items), "should have at least %d items", *s.MinItems))
	}
	if s.MaxItems != nil && len(items) > *s.MaxItems {
		r.add(field.TooMany(n.path, len(items), *s.MaxItems))
	}
	return r
}
