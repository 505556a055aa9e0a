package validation

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

func TestMetadataFastPathMatchesLibrary(t *testing.T) {
	all := []metav1.ObjectMeta{
		{Namespace: "a"}, {Namespace: "a", Name: "E"}, {Namespace: "a", Name: "e", GenerateName: "E"},
		{Namespace: "a", Name: "e", Generation: -1},
		{Namespace: "a", Name: "e", Labels: map[string]string{"a b": ""}},
		{Namespace: "a", Name: "e", Annotations: map[string]string{"a b": ""}},
		{Namespace: "a", Name: "e", Finalizers: []string{"a b"}},
		{Namespace: "a", Name: "e", OwnerReferences: []metav1.OwnerReference{{}}},
		{Namespace: "a", Name: "e", ManagedFields: []metav1.ManagedFieldsEntry{{}}},
	}
	for _, namespace := range []string{"a", "", "a.b", "A", "a-", strings.Repeat("a", 64)} {
		all = append(all, metav1.ObjectMeta{Namespace: namespace, Name: "e"})
	}
	for _, meta := range all {
		event, f := &corev1.Event{ObjectMeta: meta}, &validator{}
		f.validateMeta(event, validateSubdomainName)
		want := apivalidation.ValidateObjectMetaAccessor(event, true, apivalidation.NameIsDNSSubdomain,
			field.NewPath("metadata"))
		assert.Equal(t, want.ToAggregate(), f.errs.ToAggregate(), "%+v", meta)
	}
}

func TestErrorsAboutLabelsAndAnnotationsAreInTheOrderOfTheirKeys(t *testing.T) {
	obj := &metav1.ObjectMeta{Name: "a", Labels: map[string]string{"valid": "yes"}, Annotations: map[string]string{}}
	var wantLabels, wantAnnotations, got []any
	for letter := range strings.SplitSeq("abcdefghij", "") {
		obj.Labels[letter+"!"] = "-" + letter
		wantLabels = append(wantLabels, letter+"!", "-"+letter)
		obj.Annotations[letter+"?"] = ""
		wantAnnotations = append(wantAnnotations, letter+"?")
	}
	obj.Annotations["large"] = strings.Repeat("x", 300_000)

	errs := ValidateMeta(obj, false)

	assert.Equal(t, field.ErrorTypeTooLong, errs[len(errs)-1].Type)
	for _, e := range errs[:len(errs)-1] {
		got = append(got, e.BadValue)
	}
	assert.Equal(t, append(wantLabels, wantAnnotations...), got)
}
