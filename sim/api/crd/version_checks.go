package crd

import (
	"encoding/json"
	"fmt"
	"net/url"
	"reflect"
	"slices"
	"strings"

	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Models the validation of a definition's versions and of its updates (apiextensions-apiserver
// pkg/apis/apiextensions/validation, v0.37): subresources, printer columns, selectable fields, conversion, stored versions and
// protected groups. Leaves out: the address and certificate of a conversion webhook, and the list of versions in messages.

// errorPath returns the error path for a field of version i, such as its schema. If the field is equal in all versions, upstream's internal
// CRD type moves it to the top of the spec, and the path is spec.<shared> instead of spec.versions[i].<own>. In that case, ok is true only
// for the first version, so that errors are reported once.
func (s *Spec) errorPath(i int, own, shared string, part func(*Version) any) (at *field.Path, ok bool) {
	for j := range s.Versions {
		if !reflect.DeepEqual(part(&s.Versions[j]), part(&s.Versions[i])) {
			return field.NewPath("spec", "versions").Index(i).Child(own), true
		}
	}
	return field.NewPath("spec", shared), i == 0
}

func (s *Spec) validateVersions(at *field.Path) field.ErrorList {
	var l errorList
	stored := 0
	seen := map[string]bool{}
	for i := range s.Versions {
		v := &s.Versions[i]
		if v.Storage {
			stored++
		}
		if wrong := validation.IsDNS1035Label(v.Name); len(wrong) > 0 {
			l.add(field.Invalid(at.Index(i).Child("name"), v.Name, strings.Join(wrong, ",")))
		}
		if seen[v.Name] {
			l.add(field.Invalid(at, v.Name, "must contain unique version names"))
		}
		seen[v.Name] = true
		if v.DeprecationWarning != nil && !v.Deprecated {
			l.add(field.Invalid(at.Index(i).Child("deprecationWarning"), *v.DeprecationWarning, "can only be set for deprecated versions"))
		}
		l.checkVersionSchema(s, i, latestMinor)
		if at, ok := s.errorPath(i, "subresources", "subresources", func(v *Version) any { return v.Subresources }); ok {
			l.checkScale(v.Subresources, at.Child("scale"))
		}
		if at, ok := s.errorPath(i, "additionalPrinterColumns", "additionalPrinterColumns", func(v *Version) any { return v.Columns }); ok {
			l.checkColumns(v.Columns, at)
		}
		if at, ok := s.errorPath(i, "selectableFields", "selectableFields", func(v *Version) any { return v.SelectableFields }); ok {
			l.checkSelectableFields(v, at)
		}
	}
	if stored != 1 {
		l.add(field.Invalid(at, len(s.Versions), "must have exactly one version marked as storage version"))
	}
	l.checkConversion(s.Conversion, field.NewPath("spec", "conversion"))
	return l.errs
}

// rootSchema returns the schema of the version, or nil.
func (v *Version) rootSchema() *Schema {
	if v.Schema == nil {
		return nil
	}
	return v.Schema.OpenAPIV3Schema
}

func (l *errorList) checkVersionSchema(s *Spec, i, libraryMinor int) {
	v := &s.Versions[i]
	root := v.rootSchema()
	if root == nil {
		l.add(field.Required(field.NewPath("spec", "versions").Index(i).Child("schema", "openAPIV3Schema"), ""))
		return
	}
	at, ok := s.errorPath(i, "schema", "validation", func(v *Version) any { return v.Schema })
	if !ok {
		return
	}
	at = at.Child("openAPIV3Schema")
	if v.Subresources != nil && v.Subresources.Status != nil && (len(root.alternatives(at)) > 0 || root.Default != nil || root.Enum != nil) {
		l.add(field.Invalid(at, field.OmitValueType{}, "only [Description Type Format Title Maximum ExclusiveMaximum Minimum "+
			"ExclusiveMinimum MaxLength MinLength Pattern MaxItems MinItems UniqueItems MultipleOf Required Items Properties ExternalDocs "+
			"Example XPreserveUnknownFields XValidations] fields are allowed at the root of the schema if the status subresource is enabled"))
	}
	l.add(validateSchema(root, at, libraryMinor)...)
}

// checkJSONPath checks a required path, which must begin with one of the prefixes.
func (l *errorList) checkJSONPath(at *field.Path, path, under string, prefixes ...string) {
	switch {
	case path == "":
		l.add(field.Required(at, ""))
	case path[0] != '.':
		l.add(field.Invalid(at, path, "must be a simple json path starting with ."))
	case !slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(path, prefix) }):
		l.add(field.Invalid(at, path, "should be a json path under "+under))
	}
}

func (l *errorList) checkScale(s *Subresources, at *field.Path) {
	if s == nil || s.Scale == nil {
		return
	}
	l.checkJSONPath(at.Child("specReplicasPath"), string(s.Scale.SpecReplicasPath), ".spec", ".spec.")
	l.checkJSONPath(at.Child("statusReplicasPath"), string(s.Scale.StatusReplicasPath), ".status", ".status.")
	if path := string(s.Scale.LabelSelectorPath); path != "" {
		l.checkJSONPath(at.Child("labelSelectorPath"), path, "either .spec or .status", ".spec.", ".status.")
	}
}

func (l *errorList) checkColumns(columns []Column, at *field.Path) {
	kinds := []string{"boolean", "date", "integer", "number", "string"}
	formats := []string{"byte", "date", "date-time", "double", "float", "int32", "int64", "password"}
	for i, c := range columns {
		if c.Name == "" {
			l.add(field.Required(at.Index(i).Child("name"), ""))
		}
		if !slices.Contains(kinds, c.Type) {
			l.requireValue(at.Index(i).Child("type"), c.Type, "", "must be one of "+strings.Join(kinds, ","))
		}
		if c.Format != "" && !slices.Contains(formats, c.Format) {
			l.add(field.Invalid(at.Index(i).Child("format"), c.Format, "must be one of "+strings.Join(formats, ",")))
		}
		l.checkJSONPath(at.Index(i).Child("JSONPath"), c.JSONPath, ".", ".")
	}
}

func (l *errorList) checkSelectableFields(v *Version, at *field.Path) {
	const maxSelectableFields = 8
	for i, f := range v.SelectableFields {
		fieldPath := at.Index(i).Child("jsonPath")
		switch _, s, err := orEmpty(v.rootSchema()).resolveFieldPath(f.JSONPath); {
		case f.JSONPath == "":
			l.add(field.Required(fieldPath, ""))
		case strings.Contains(f.JSONPath, "["):
			l.add(field.Invalid(fieldPath, f.JSONPath, "is an invalid path: array notation is not allowed"))
		case err != nil:
			l.add(field.Invalid(fieldPath, f.JSONPath, "is an invalid path: "+err.Error()))
		case FieldPath(f.JSONPath).Fields()[0] == "metadata":
			l.add(field.Invalid(fieldPath, f.JSONPath, "must not point to fields in metadata"))
		case !slices.Contains([]string{"string", "boolean", "integer"}, s.Type):
			l.add(field.Invalid(fieldPath, f.JSONPath,
				"must point to a field of type string, boolean or integer. Enum string fields and strings with formats are allowed."))
		case slices.Contains(v.SelectableFields[:i], f):
			l.add(field.Duplicate(fieldPath, f.JSONPath))
		}
	}
	if len(v.SelectableFields) > maxSelectableFields {
		l.add(field.TooMany(at, len(v.SelectableFields), maxSelectableFields))
	}
}

func (l *errorList) checkConversion(text json.RawMessage, at *field.Path) {
	var conversion *struct {
		Strategy string
		Webhook  struct {
			ClientConfig             *struct{ URL, Service any }
			ConversionReviewVersions []string
		}
	}
	if len(text) > 0 {
		if err := json.Unmarshal(text, &conversion); err != nil {
			l.add(field.Invalid(at, field.OmitValueType{}, err.Error()))
			return
		}
	}
	if conversion == nil {
		return
	}
	config := conversion.Webhook.ClientConfig
	configAt := at.Child("webhookClientConfig")
	versions := conversion.Webhook.ConversionReviewVersions
	versionsAt := at.Child("conversionReviewVersions")
	if conversion.Strategy != "Webhook" {
		if conversion.Strategy == "" {
			l.add(field.Required(at.Child("strategy"), ""))
		} else if conversion.Strategy != "None" {
			l.add(field.NotSupported(at.Child("strategy"), conversion.Strategy, []string{"None", "Webhook"}))
		}
		l.forbidIf(config != nil, configAt, "should not be set when strategy is not set to Webhook")
		l.forbidIf(len(versions) > 0, versionsAt, "should not be set when strategy is not set to Webhook")
		return
	}
	if config == nil {
		l.add(field.Required(configAt, "required when strategy is set to Webhook"))
	} else if (config.URL == nil) == (config.Service == nil) {
		l.add(field.Required(configAt, "exactly one of url or service is required"))
	}
	if len(versions) == 0 {
		l.add(field.Required(versionsAt, ""))
	} else if !slices.Contains(versions, "v1") && !slices.Contains(versions, "v1beta1") {
		l.add(field.Invalid(versionsAt, versions, "must include at least one of v1, v1beta1"))
	}
}

// ValidateWrite runs the CRD checks that depend on the server's minor release or on the stored CRD. stored is nil on create. Call it after
// Validate has succeeded.
func ValidateWrite(definition, stored *unstructured.Unstructured, minor int) field.ErrorList {
	d, _, err := Parse(definition)
	if err != nil {
		return field.ErrorList{field.Invalid(field.NewPath("spec"), "", err.Error())}
	}
	var l errorList
	old := &Definition{}
	if stored != nil {
		if old, _, err = Parse(stored); err != nil {
			return nil // a malformed definition may be replaced by any valid one
		}
		l.checkUpdate(d, old)
	}
	// A new rule may use only the libraries of the previous release, so that the server can be rolled back.
	if minor >= firstMinorWithCELRules && !reflect.DeepEqual(d.Spec.Versions, old.Spec.Versions) {
		for i := range d.Spec.Versions {
			if d.Spec.Versions[i].rootSchema().hasRules() {
				l.checkVersionSchema(&d.Spec, i, minor-1)
			}
		}
	}
	if minor < firstMinorWithoutV1beta1 { // the following checks do not apply to apiextensions.k8s.io/v1beta1
		return l.errs
	}
	if stored == nil || d.Annotations[approvalAnnotation] != old.Annotations[approvalAnnotation] {
		l.checkApproval(d)
	}
	if d.Spec.PreserveUnknownFields && !old.Spec.PreserveUnknownFields {
		l.add(field.Invalid(field.NewPath("spec", "preserveUnknownFields"), true,
			"cannot set to true, set x-kubernetes-preserve-unknown-fields to true in spec.versions[*].schema instead"))
	}
	return l.errs
}

func (l *errorList) checkUpdate(d, old *Definition) {
	if old.IsConditionTrue(Established) {
		l.add(apivalidation.ValidateImmutableField(d.Spec.Scope, old.Spec.Scope, field.NewPath("spec", "scope"))...)
		l.add(apivalidation.ValidateImmutableField(d.Spec.Names.Kind, old.Spec.Names.Kind, field.NewPath("spec", "names", "kind"))...)
	}
	for i, name := range d.Status.StoredVersions {
		if !slices.ContainsFunc(d.Spec.Versions, func(v Version) bool { return v.Name == name }) {
			l.add(field.Invalid(field.NewPath("status", "storedVersions").Index(i), name, fmt.Sprintf("missing from spec.versions; "+
				"%[1]s was previously a storage version, and must remain in spec.versions until a storage migration ensures no data "+
				"remains persisted in %[1]s and removes %[1]s from status.storedVersions", name)))
		}
	}
}

const approvalAnnotation = "api-approved.kubernetes.io"

// checkApproval checks the approval annotation that a CRD needs if its group is k8s.io, kubernetes.io or a subdomain of either.
func (l *errorList) checkApproval(d *Definition) {
	if group := "." + d.Spec.Group; !strings.HasSuffix(group, ".k8s.io") && !strings.HasSuffix(group, ".kubernetes.io") {
		return
	}
	const demand = `protected groups must have approval annotation "` + approvalAnnotation + `"`
	const reference = ", see https://github.com/kubernetes/enhancements/pull/1111"
	at := field.NewPath("metadata", "annotations").Key(approvalAnnotation)
	value := d.Annotations[approvalAnnotation]
	link, err := url.ParseRequestURI(value)
	switch {
	case value == "":
		l.add(field.Required(at, demand+reference))
	case !strings.HasPrefix(value, "unapproved") && (err != nil || link.Host == ""):
		l.add(field.Invalid(at, value, demand+` with either a URL or a reason starting with "unapproved"`+reference))
	}
}
