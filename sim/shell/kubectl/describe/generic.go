package describe

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"unicode"

	kjson "sigs.k8s.io/json"

	"ksim/sim/api"
)

// describeGenericObject lists the fields of an object that has no dedicated describer (genericDescriber).
func (p *describer) describeGenericObject(obj api.Object) {
	text, err := json.Marshal(obj)
	content := map[string]any{}
	if err == nil {
		err = kjson.UnmarshalCaseSensitivePreserveInts(text, &content)
	}
	if err != nil {
		panic(err) // cannot fail: API objects are always serializable
	}
	if res := api.ResourceOf(obj); res != nil && content["kind"] == nil {
		content["apiVersion"], content["kind"] = res.GVK.GroupVersion().String(), res.GVK.Kind
	}
	p.field(0, "Name", obj.GetName())
	p.field(0, "Namespace", obj.GetNamespace())
	p.labelsAndAnnotations(obj)
	if meta, ok := content["metadata"].(map[string]any); ok {
		for _, shown := range [...]string{"managedFields", "name", "namespace", "labels", "annotations"} {
			delete(meta, shown)
		}
	}
	p.genericFields(0, content)
	p.events(obj)
}

func (p *describer) genericFields(level int, fields map[string]any) {
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		switch value := fields[name].(type) {
		case map[string]any:
			p.printf(level, "%s:\n", fieldTitle(name))
			p.genericFields(level+1, value)
		case []any:
			p.printf(level, "%s:\n", fieldTitle(name))
			for _, item := range value {
				if inner, ok := item.(map[string]any); ok {
					p.genericFields(level+1, inner)
				} else {
					p.printf(level+1, "%v\n", item)
				}
			}
		default:
			p.field(level, fieldTitle(name), value)
		}
	}
}

// fieldTitle converts a field name to words, such as holderIdentity to "Holder Identity" (smartLabelFor).
func fieldTitle(name string) string {
	if strings.IndexFunc(name, func(r rune) bool { return !unicode.IsLetter(r) && r != '-' }) >= 0 {
		return name
	}
	var words []string
	start := 0
	letters := []rune(name)
	for i := 1; i <= len(letters); i++ {
		switch {
		case i < len(letters) && !unicode.IsUpper(letters[i]):
			continue // still inside a word
		case i < len(letters) && unicode.IsUpper(letters[i-1]) && (i+1 == len(letters) || unicode.IsUpper(letters[i+1])):
			continue // still inside an acronym
		}
		word := string(letters[start:i])
		switch upper := strings.ToUpper(word); upper {
		case "API", "URL", "UID", "GUID":
			word = upper
		default:
			word = strings.ToUpper(word[:1]) + word[1:]
		}
		words = append(words, word)
		start = i
	}
	return strings.Join(words, " ")
}
