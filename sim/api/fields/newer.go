package fields

import (
	_ "embed"
	"fmt"
	"reflect"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
)

// futureReleaseFieldsText lists the fields that are newer than the k8s.io/api version that ksim is built with. tools/upstream
// generates it.
//
//go:embed later.txt
var futureReleaseFieldsText string

// CheckFutureReleaseField returns a finding if path names a field that obj's Go type lacks but a later release adds. Otherwise
// it returns nil.
func CheckFutureReleaseField(obj runtime.Object, path string, minor int) *Finding {
	t, steps := reflect.TypeOf(obj), strings.Split(path, ".")
	for _, step := range steps[:len(steps)-1] {
		name, _, _ := strings.Cut(step, "[")
		t = fieldType(t, name)
		if t == nil {
			return nil
		}
	}
	switch addedIn := minorThatAddedField(elementType(t), steps[len(steps)-1]); {
	case addedIn == 0:
		return nil
	case minor < addedIn:
		return &Finding{path, KindUnknownField, fmt.Sprintf("is unknown in %s: it came with %s", versionString(minor), versionString(addedIn))}
	default:
		return &Finding{path, KindMissingFromGoTypes,
			fmt.Sprintf("is not modelled: it came with %s, and ksim neither stores it nor acts on it", versionString(addedIn))}
	}
}

// elementType strips pointers and slices from t.
func elementType(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	return t
}

// fieldType returns the type of the named field, or the value type if t is a map. It returns nil if there is no such
// field.
func fieldType(t reflect.Type, name string) reflect.Type {
	t = elementType(t)
	switch t.Kind() {
	case reflect.Map:
		return t.Elem()
	case reflect.Struct:
		for _, f := range reflect.VisibleFields(t) {
			if own, _, _ := strings.Cut(f.Tag.Get("json"), ","); own == name {
				return f.Type
			}
		}
	}
	return nil
}

// minorThatAddedField returns the minor release that added the named field to t or to a type that t embeds, or 0 if it is not
// listed in futureReleaseFieldsText.
func minorThatAddedField(t reflect.Type, name string) int {
	if t.Kind() != reflect.Struct {
		return 0
	}
	for line := range strings.Lines(futureReleaseFieldsText) {
		if addedIn, field, _ := strings.Cut(line, "\t"); field != "" &&
			strings.HasSuffix(t.PkgPath()+"."+t.Name()+" "+name+"\n", "/"+field) {
			return parseMinor(addedIn)
		}
	}
	for field := range t.Fields() {
		if _, inline, _ := jsonName(field); inline {
			if addedIn := minorThatAddedField(field.Type, name); addedIn > 0 {
				return addedIn
			}
		}
	}
	return 0
}
