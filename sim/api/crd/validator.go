package crd

import (
	"cmp"
	"encoding/json"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"

	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/api/validation/path"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Models the validation of custom resources (apiextensions-apiserver pkg/registry/customresource, pkg/apiserver/schema:
// listtype, objectmeta, v0.37): the schema, the fields of the scale subresource, embedded resources, sets and map lists, and
// CEL rules since v1.25. Since v1.30, ratcheting lets an update keep an invalid value that it does not change. Errors are
// ordered by field name, where a real server's order is random. Leaves out: the feature gates for rules and ratcheting.

// Validator validates the objects of one version of a CRD. It keeps compiled rules, and is not safe for concurrent use.
type Validator struct {
	version  *Version
	root     *Schema
	minor    int
	compiler compiler
}

// NewValidator returns a validator for the CRD version v. minor is the API server's minor release; 0 means the newest.
func NewValidator(v *Version, minor int) *Validator {
	// Stored rules may use every library that the server has.
	minor = cmp.Or(minor, latestMinor)
	validator := &Validator{version: v, minor: minor, compiler: compiler{minor: minor}}
	if v.Schema != nil && v.Schema.OpenAPIV3Schema != nil {
		validator.root = v.Schema.OpenAPIV3Schema.asEmbeddedResource()
	}
	return validator
}

// asEmbeddedResource returns a shallow copy of a root schema in which rules can use apiVersion, kind and metadata.
func (s *Schema) asEmbeddedResource() *Schema {
	root := *s
	root.EmbeddedResource = true
	return &root
}

// Validate validates a pruned and defaulted object, except for its metadata. old is nil for a new object. If statusOnly
// is set, the schema is applied only to the status, but all rules are evaluated.
func (v *Validator) Validate(object, old map[string]any, statusOnly bool) field.ErrorList {
	if v.root == nil {
		return nil
	}
	root := valueNode{schema: v.root, value: object, minor: v.minor}
	if old != nil {
		root = root.withOld(old)
	}
	var errs field.ErrorList
	if status, ok := object["status"]; statusOnly && ok {
		errs = root.child(v.root.Properties["status"], field.NewPath("status"), status, old["status"]).validateKeywords().errs
	} else if !statusOnly {
		errs = root.validateKeywords().errs
	}
	errs = append(errs, v.validateScaleFields(object)...)
	for _, child := range root.children(true) {
		errs = append(errs, child.validateEmbeddedResources()...)
	}
	if old == nil || len(valueNode{schema: v.root, value: old}.validateListTypes()) == 0 {
		errs = append(errs, root.validateListTypes()...)
	}
	if v.minor < firstMinorWithCELRules || !v.root.hasRules() {
		return errs
	}
	if slices.ContainsFunc(errs, blocksCELRules) {
		return append(errs, field.Invalid(nil, nil,
			"some validation rules were not checked because the object was invalid; correct the existing errors to complete validation"))
	}
	evaluation := ruleEvaluation{compiler: &v.compiler}
	evaluation.visit(root)
	return append(errs, evaluation.errs...)
}

// blocksCELRules reports whether an error prevents CEL rules from running, because they rely on the types, presence and sizes of values.
func blocksCELRules(err *field.Error) bool {
	return slices.Contains([]field.ErrorType{field.ErrorTypeNotSupported, field.ErrorTypeRequired, field.ErrorTypeTooLong,
		field.ErrorTypeTooMany, field.ErrorTypeTypeInvalid}, err.Type)
}

func (s *Schema) hasRules() bool {
	if s == nil {
		return false
	}
	for _, p := range s.Properties { // any order: any rule counts
		if p.hasRules() {
			return true
		}
	}
	return len(s.CELRules) > 0 || s.Items.hasRules() || s.valueSchema().hasRules()
}

func (v *Validator) validateScaleFields(object map[string]any) field.ErrorList {
	if v.version.Subresources == nil || v.version.Subresources.Scale == nil {
		return nil
	}
	var errs field.ErrorList
	scale := v.version.Subresources.Scale
	for _, p := range []FieldPath{scale.SpecReplicasPath, scale.StatusReplicasPath} {
		at := field.NewPath(string(p))
		switch replicas, _, err := unstructured.NestedInt64(object, p.Fields()...); {
		case err != nil:
			errs = append(errs, field.Invalid(at, replicas, err.Error()))
		case replicas < 0:
			errs = append(errs, field.Invalid(at, replicas, "should be a non-negative integer"))
		case replicas > math.MaxInt32:
			errs = append(errs, field.Invalid(at, replicas, "should be less than or equal to 2147483647"))
		}
	}
	return errs
}

// valueNode is a value in an object, with its schema and its counterpart in the stored object.
type valueNode struct {
	schema    *Schema // nil if the value has no schema
	path      *field.Path
	value     any
	old       any  // the corresponding value in the stored object; nil if there is none
	minor     int  // the server's release
	ratcheted bool // the value is unchanged, so validation ratcheting ignores its errors
}

func (n valueNode) withOld(old any) valueNode {
	n.old = old
	n.ratcheted = n.ratcheted || n.minor >= firstMinorWithRatcheting && old != nil && reflect.DeepEqual(n.value, old)
	return n
}

func (n valueNode) child(s *Schema, at *field.Path, value, old any) valueNode {
	return valueNode{schema: s, path: at, value: value, minor: n.minor, ratcheted: n.ratcheted}.withOld(old)
}

// children returns the fields or items of a value that have a schema. List items are matched with their old values only in a map list.
// With bracketKeys, the path of a map entry is a[key] instead of a.key; upstream's checks differ in this.
func (n valueNode) children(bracketKeys bool) []valueNode {
	var children []valueNode
	switch value := n.value.(type) {
	case map[string]any:
		old, _ := n.old.(map[string]any)
		for _, name := range slices.Sorted(maps.Keys(value)) {
			s, _ := n.schema.propertySchema(name)
			if s == nil {
				continue
			}
			at := n.path.Child(name)
			if bracketKeys && n.schema.Properties[name] == nil {
				at = n.path.Key(name)
			}
			children = append(children, n.child(s, at, value[name], old[name]))
		}
	case []any:
		if n.schema.Items == nil {
			return nil
		}
		oldByKey := map[string]any{}
		if old, ok := n.old.([]any); ok && n.schema.ListType == "map" {
			for _, item := range old {
				oldByKey[jsonText(n.schema.listKey(item))] = item
			}
		}
		for i, item := range value {
			var old any
			if len(oldByKey) > 0 {
				old = oldByKey[jsonText(n.schema.listKey(item))]
			}
			children = append(children, n.child(n.schema.Items, n.path.Index(i), item, old))
		}
	}
	return children
}

func jsonText(value any) string {
	text, _ := json.Marshal(value) // cannot fail: the value was decoded from JSON
	return string(text)
}

// listKey returns what identifies an item: its key fields in a map list, and the item itself in a set.
func (s *Schema) listKey(item any) any {
	if s.ListType != "map" {
		return item
	}
	object, _ := item.(map[string]any)
	key := map[string]any{}
	for _, name := range s.ListMapKeys {
		if value, ok := object[name]; ok {
			key[name] = value
		}
	}
	return key
}

// validateListTypes reports the second occurrence of each item in a set, and of each key in a map list.
func (n valueNode) validateListTypes() field.ErrorList {
	var errs field.ErrorList
	if items, ok := n.value.([]any); ok && (n.schema.ListType == "set" || n.schema.ListType == "map") {
		occurrences := map[string]int{}
		for i, item := range items {
			key := n.schema.listKey(item)
			text := jsonText(key)
			occurrences[text]++
			if occurrences[text] == 2 {
				errs = append(errs, field.Duplicate(n.path.Index(i), key))
			}
		}
	}
	for _, child := range n.children(true) {
		errs = append(errs, child.validateListTypes()...)
	}
	return errs
}

func (n valueNode) validateEmbeddedResources() field.ErrorList {
	var errs field.ErrorList
	if object, ok := n.value.(map[string]any); ok && n.schema.EmbeddedResource {
		errs = append(validateTypeMeta(object, n.path), validateEmbeddedMetadata(object["metadata"], n.path.Child("metadata"))...)
	}
	for _, child := range n.children(true) {
		errs = append(errs, child.validateEmbeddedResources()...)
	}
	return errs
}

func validateTypeMeta(object map[string]any, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	for _, name := range []string{"apiVersion", "kind"} {
		value, found := object[name]
		text, isString := value.(string)
		switch {
		case !found:
			errs = append(errs, field.Required(at.Child(name), ""))
		case !isString:
			errs = append(errs, field.Invalid(at.Child(name), value, "must be a string"))
		case text == "":
			errs = append(errs, field.Invalid(at.Child(name), text, "must not be empty"))
		case name == "apiVersion":
			if _, err := schema.ParseGroupVersion(text); err != nil {
				errs = append(errs, field.Invalid(at.Child(name), text, err.Error()))
			}
		default:
			if wrong := validation.IsDNS1035Label(strings.ToLower(text)); len(wrong) > 0 {
				errs = append(errs, field.Invalid(at.Child(name), text,
					"may have mixed case, but should otherwise match: "+strings.Join(wrong, ",")))
			}
		}
	}
	return errs
}

func validateEmbeddedMetadata(value any, at *field.Path) field.ErrorList {
	var metadata metav1.ObjectMeta
	if err := json.Unmarshal([]byte(jsonText(value)), &metadata); err != nil {
		return field.ErrorList{field.Invalid(at, value, err.Error())}
	}
	metadata.Name = cmp.Or(metadata.Name, "optional")
	errs := apivalidation.ValidateObjectMeta(&metadata, metadata.Namespace != "", path.ValidatePathSegmentName, at)
	sortErrors(errs) // sort for determinism: labels and annotations are validated in map iteration order
	return errs
}

func sortErrors(errs field.ErrorList) {
	slices.SortFunc(errs, func(a, b *field.Error) int { return strings.Compare(a.Error(), b.Error()) })
}
