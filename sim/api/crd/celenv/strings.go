package celenv

import (
	"maps"
	"net/url"
	"regexp"
	"slices"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/util/validation"

	"ksim/sim/api/crd/formats"
)

// NewMap returns a CEL map that is iterated in the order of its keys, so that results do not vary between runs.
func NewMap(entries map[string]ref.Val) ref.Val {
	return sortedMap{types.NewDynamicMap(types.DefaultTypeAdapter, entries), slices.Sorted(maps.Keys(entries))}
}

type sortedMap struct {
	traits.Mapper
	keys []string
}

func (m sortedMap) Iterator() traits.Iterator { return stringList(m.keys).Iterator() }

func stringList(items []string) traits.Lister {
	return types.NewStringList(types.DefaultTypeAdapter, items)
}

func regexLibrary() []cel.EnvOption {
	return []cel.EnvOption{
		declareMethod("find", cel.StringType, find, cel.StringType, cel.StringType),
		declareMethod("findAll", cel.ListType(cel.StringType), findAll, cel.StringType, cel.StringType),
		declareMethod("findAll", cel.ListType(cel.StringType), findAll, cel.StringType, cel.StringType, cel.IntType),
	}
}

func find(args ...ref.Val) ref.Val {
	pattern, err := regexp.Compile(stringOf(args[1]))
	if err != nil {
		return types.NewErr("Illegal regex: %v", err)
	}
	return types.String(pattern.FindString(stringOf(args[0])))
}

func findAll(args ...ref.Val) ref.Val {
	pattern, err := regexp.Compile(stringOf(args[1]))
	if err != nil {
		return types.NewErr("Illegal regex: %v", err)
	}
	limit := -1
	if len(args) == 3 {
		limit = int(args[2].(types.Int))
	}
	return stringList(pattern.FindAllString(stringOf(args[0]), limit))
}

func urlLibrary() []cel.EnvOption {
	urlType := cel.OpaqueType("kubernetes.URL")
	parse := func(args ...ref.Val) ref.Val {
		// ParseRequestURI rejects relative URLs, but only Parse separates the fragment.
		u, err := url.ParseRequestURI(stringOf(args[0]))
		if err == nil {
			u, err = url.Parse(stringOf(args[0]))
		}
		if err != nil {
			return types.NewErr("URL parse error during conversion from string: %v", err)
		}
		return opaqueValue{urlType, u, u.String()}
	}
	getter := func(name string, get func(*url.URL) string) cel.EnvOption {
		return declareMethod(name, cel.StringType, func(args ...ref.Val) ref.Val { return types.String(get(args[0].Value().(*url.URL))) }, urlType)
	}
	query := func(args ...ref.Val) ref.Val {
		entries := map[string]ref.Val{}
		for name, values := range args[0].Value().(*url.URL).Query() { // any order: the loop only fills a map
			entries[name] = stringList(values)
		}
		return NewMap(entries)
	}
	return []cel.EnvOption{
		declareFunction("url", urlType, parse, cel.StringType),
		declareFunction("isURL", cel.BoolType, asValidityCheck(parse), cel.StringType),
		getter("getScheme", func(u *url.URL) string { return u.Scheme }),
		getter("getHost", func(u *url.URL) string { return u.Host }),
		getter("getHostname", (*url.URL).Hostname),
		getter("getPort", (*url.URL).Port),
		getter("getEscapedPath", (*url.URL).EscapedPath),
		declareMethod("getQuery", cel.MapType(cel.StringType, cel.ListType(cel.StringType)), query, urlType),
	}
}

// formatValidator validates a string against a named format, and returns the error messages.
type formatValidator func(text string) []string

func namedFormats() map[string]formatValidator {
	name := func(check apivalidation.ValidateNameFunc, isPrefix bool) formatValidator {
		return func(text string) []string { return check(text, isPrefix) }
	}
	schemaFormat := func(format, message string) formatValidator {
		return func(text string) []string {
			if formats.IsValid(format, text) {
				return nil
			}
			return []string{message}
		}
	}
	return map[string]formatValidator{
		"dns1123Label":           name(apivalidation.NameIsDNSLabel, false),
		"dns1123LabelPrefix":     name(apivalidation.NameIsDNSLabel, true),
		"dns1123Subdomain":       name(apivalidation.NameIsDNSSubdomain, false),
		"dns1123SubdomainPrefix": name(apivalidation.NameIsDNSSubdomain, true),
		"dns1035Label":           name(apivalidation.NameIsDNS1035Label, false),
		"dns1035LabelPrefix":     name(apivalidation.NameIsDNS1035Label, true),
		"qualifiedName":          validation.IsQualifiedName,
		"labelValue":             validation.IsValidLabelValue,
		"uuid":                   schemaFormat("uuid", "does not match the UUID format"),
		"byte":                   schemaFormat("byte", "invalid base64"),
		"date":                   schemaFormat("date", "invalid date"),
		"datetime":               schemaFormat("datetime", "invalid datetime"),
		"uri": func(text string) []string {
			if _, err := url.ParseRequestURI(text); err != nil {
				return []string{err.Error()}
			}
			return nil
		},
	}
}

func formatLibrary() []cel.EnvOption {
	formatType := cel.OpaqueType("kubernetes.NamedFormat")
	checks := namedFormats()
	named := func(args ...ref.Val) ref.Val {
		name := stringOf(args[0])
		if checks[name] == nil {
			return types.OptionalNone
		}
		return types.OptionalOf(opaqueValue{formatType, name, name})
	}
	validate := func(args ...ref.Val) ref.Val {
		reasons := checks[args[0].Value().(string)](stringOf(args[1]))
		if len(reasons) == 0 {
			return types.OptionalNone
		}
		return types.OptionalOf(stringList(reasons))
	}
	options := []cel.EnvOption{
		declareFunction("format.named", cel.OptionalType(formatType), named, cel.StringType),
		declareMethod("validate", cel.OptionalType(cel.ListType(cel.StringType)), validate, formatType, cel.StringType),
	}
	for _, name := range slices.Sorted(maps.Keys(checks)) {
		options = append(options, declareFunction("format."+name, formatType, func(...ref.Val) ref.Val { return opaqueValue{formatType, name, name} }))
	}
	return options
}
