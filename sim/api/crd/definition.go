package crd

import (
	"encoding/json"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	kjson "sigs.k8s.io/json"
)

// Models CustomResourceDefinitions (apiextensions-apiserver pkg/apis/apiextensions,
// pkg/registry/customresourcedefinition, v0.36): names, versions, subresources, printer columns and validation of the
// CRD itself. Leaves out: conversion webhooks, and defaulting on read.

// The condition types of a CRD, and the finalizer that keeps a CRD until its custom resources are deleted.
const (
	NamesAccepted = "NamesAccepted"
	Established   = "Established"
	Terminating   = "Terminating"
	Finalizer     = "customresourcecleanup.apiextensions.k8s.io"
)

// Definition is a CustomResourceDefinition.
type Definition struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              Spec   `json:"spec"`
	Status            Status `json:"status"`
}

// Spec is the spec of a CustomResourceDefinition.
type Spec struct {
	Group                 string          `json:"group"`
	Names                 Names           `json:"names"`
	Scope                 string          `json:"scope"` // either "Namespaced" or "Cluster"
	Versions              []Version       `json:"versions"`
	Conversion            json.RawMessage `json:"conversion"`
	PreserveUnknownFields bool            `json:"preserveUnknownFields"`
}

// Names holds the names under which a custom resource is served.
type Names struct {
	Plural     string   `json:"plural"`
	Singular   string   `json:"singular"`
	ShortNames []string `json:"shortNames"`
	Kind       string   `json:"kind"`
	ListKind   string   `json:"listKind"`
	Categories []string `json:"categories"`
}

// Version is one API version of a custom resource.
type Version struct {
	Name               string            `json:"name"`
	Served             bool              `json:"served"`
	Storage            bool              `json:"storage"`
	Deprecated         bool              `json:"deprecated"`
	DeprecationWarning *string           `json:"deprecationWarning"`
	Schema             *Validation       `json:"schema"`
	Subresources       *Subresources     `json:"subresources"`
	Columns            []Column          `json:"additionalPrinterColumns"`
	SelectableFields   []SelectableField `json:"selectableFields"`
}

// SelectableField is a field that can be used in field selectors.
type SelectableField struct {
	JSONPath string `json:"jsonPath"`
}

// Validation holds the OpenAPI schema of a CRD version.
type Validation struct {
	OpenAPIV3Schema *Schema `json:"openAPIV3Schema"`
}

// Subresources lists the subresources that a CRD version enables.
type Subresources struct {
	Status *struct{} `json:"status"`
	Scale  *Scale    `json:"scale"`
}

// Scale maps the fields of the scale subresource to paths in a custom resource.
type Scale struct {
	SpecReplicasPath   FieldPath `json:"specReplicasPath"`
	StatusReplicasPath FieldPath `json:"statusReplicasPath"`
	LabelSelectorPath  FieldPath `json:"labelSelectorPath"`
}

// FieldPath is a dotted field path such as .spec.replicas.
type FieldPath string

// Fields splits the path into field names.
func (p FieldPath) Fields() []string { return strings.Split(strings.TrimPrefix(string(p), "."), ".") }

// Column is an additional printer column shown by kubectl get.
type Column struct {
	Name        string `json:"name"`
	Type        string `json:"type"`
	Format      string `json:"format"`
	Description string `json:"description"`
	Priority    int32  `json:"priority"`
	JSONPath    string `json:"jsonPath"`
}

// Status is the status of a CustomResourceDefinition.
type Status struct {
	Conditions     []Condition     `json:"conditions"`
	AcceptedNames  Names           `json:"acceptedNames"`
	StoredVersions []string        `json:"storedVersions"`
	Generation     json.RawMessage `json:"observedGeneration"`
}

// Condition is a status condition of a CustomResourceDefinition.
type Condition struct {
	Type               string          `json:"type"`
	Status             string          `json:"status"`
	LastTransitionTime *metav1.Time    `json:"lastTransitionTime"`
	Reason             string          `json:"reason"`
	Message            string          `json:"message"`
	Generation         json.RawMessage `json:"observedGeneration"`
}

// IsDefinition reports whether u is a CustomResourceDefinition.
func IsDefinition(u *unstructured.Unstructured) bool {
	return u.GetKind() == "CustomResourceDefinition" && strings.HasPrefix(u.GetAPIVersion(), "apiextensions.k8s.io/")
}

// Parse decodes a CustomResourceDefinition. It returns unknown fields in unknown, and an error if a value has the wrong
// type.
func Parse(u *unstructured.Unstructured) (d *Definition, unknown []error, err error) {
	text, err := u.MarshalJSON()
	if err != nil {
		return nil, nil, err
	}
	d = &Definition{}
	unknown, err = kjson.UnmarshalStrict(text, d)
	return d, unknown, err
}

// IsConditionTrue reports whether the CRD has the given condition with status True.
func (d *Definition) IsConditionTrue(condition string) bool {
	return slices.ContainsFunc(d.Status.Conditions, func(c Condition) bool {
		return c.Type == condition && c.Status == "True"
	})
}

// ServedVersion returns the served version with the given name, or nil.
func (d *Definition) ServedVersion(name string) *Version {
	for i := range d.Spec.Versions {
		if v := &d.Spec.Versions[i]; v.Name == name && v.Served {
			return v
		}
	}
	return nil
}

// StorageVersion returns the name of the version in which objects are stored.
func (d *Definition) StorageVersion() string {
	for i := range d.Spec.Versions {
		if d.Spec.Versions[i].Storage {
			return d.Spec.Versions[i].Name
		}
	}
	return ""
}

// PreferredVersion returns the served version that clients use by default: the newest stable one, or else the newest
// prerelease (apimachinery pkg/version CompareKubeAwareVersionStrings).
func (d *Definition) PreferredVersion() *Version {
	var best *Version
	for i := range d.Spec.Versions {
		v := &d.Spec.Versions[i]
		if v.Served && (best == nil || compareVersions(v.Name, best.Name) > 0) {
			best = v
		}
	}
	return best
}

// SetDefaults fills in a CRD's singular name, list kind and conversion strategy if they are unset.
func SetDefaults(u *unstructured.Unstructured) {
	names, ok, _ := unstructured.NestedMap(u.Object, "spec", "names")
	if !ok {
		return
	}
	kind, _ := names["kind"].(string)
	if names["singular"] == nil && kind != "" {
		names["singular"] = strings.ToLower(kind)
	}
	if names["listKind"] == nil && kind != "" {
		names["listKind"] = kind + "List"
	}
	_ = unstructured.SetNestedMap(u.Object, names, "spec", "names") // cannot fail: names was just read from the same path
	spec := u.Object["spec"].(map[string]any)
	if spec["conversion"] == nil {
		spec["conversion"] = map[string]any{"strategy": "None"}
	}
}

// Validate validates a CustomResourceDefinition (apiextensions-apiserver pkg/apis/apiextensions/validation, v0.36).
func Validate(u *unstructured.Unstructured) field.ErrorList {
	d, unknown, err := Parse(u)
	if err != nil {
		return field.ErrorList{field.Invalid(field.NewPath("spec"), "", err.Error())}
	}
	var errs field.ErrorList
	for _, e := range unknown {
		errs = append(errs, field.Invalid(field.NewPath(""), "", e.Error()))
	}
	s, at := &d.Spec, field.NewPath("spec")
	if d.Name != s.Names.Plural+"."+s.Group {
		errs = append(errs, field.Invalid(field.NewPath("metadata", "name"), d.Name,
			`must be spec.names.plural+"."+spec.group`))
	}
	switch wrong := validation.IsDNS1123Subdomain(s.Group); {
	case s.Group == "":
		errs = append(errs, field.Required(at.Child("group"), ""))
	case len(wrong) > 0:
		errs = append(errs, field.Invalid(at.Child("group"), s.Group, strings.Join(wrong, ",")))
	case !strings.Contains(s.Group, "."):
		errs = append(errs, field.Invalid(at.Child("group"), s.Group, "should be a domain with at least one dot"))
	}
	switch s.Scope {
	case "":
		errs = append(errs, field.Required(at.Child("scope"), ""))
	case "Namespaced", "Cluster":
	default:
		errs = append(errs, field.NotSupported(at.Child("scope"), s.Scope, []string{"Cluster", "Namespaced"}))
	}
	errs = append(errs, s.Names.validate(at.Child("names"))...)
	return append(errs, s.validateVersions(at.Child("versions"))...)
}

func (n *Names) validate(at *field.Path) field.ErrorList {
	var errs field.ErrorList
	for _, name := range [...]struct{ key, value string }{{"plural", n.Plural}, {"singular", n.Singular},
		{"kind", n.Kind}, {"listKind", n.ListKind}} {
		wrong := validation.IsDNS1035Label(strings.ToLower(name.value))
		switch {
		case name.value == "":
			errs = append(errs, field.Required(at.Child(name.key), ""))
		case len(wrong) > 0 && (name.key == "kind" || name.key == "listKind"):
			errs = append(errs, field.Invalid(at.Child(name.key), name.value,
				"may have mixed case, but should otherwise match: "+strings.Join(wrong, ",")))
		case len(wrong) > 0 || name.value != strings.ToLower(name.value) && (name.key == "plural" || name.key == "singular"):
			errs = append(errs, field.Invalid(at.Child(name.key), name.value,
				strings.Join(validation.IsDNS1035Label(name.value), ",")))
		}
	}
	for i, short := range n.ShortNames {
		if wrong := validation.IsDNS1035Label(short); len(wrong) > 0 {
			errs = append(errs, field.Invalid(at.Child("shortNames").Index(i), short, strings.Join(wrong, ",")))
		}
	}
	for i, category := range n.Categories {
		if wrong := validation.IsDNS1035Label(category); len(wrong) > 0 {
			errs = append(errs, field.Invalid(at.Child("categories").Index(i), category, strings.Join(wrong, ",")))
		}
	}
	if n.Kind != "" && n.Kind == n.ListKind {
		errs = append(errs, field.Invalid(at.Child("listKind"), n.ListKind, "kind and listKind may not be the same"))
	}
	return errs
}
