package controlplane

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	utilerrors "k8s.io/apimachinery/pkg/util/errors"

	"ksim/sim/controlplane/flagtable"
	"ksim/sim/hardware"
)

// Flags and the fields of configuration files are both settings: a name and a value in canonical text. This file validates
// settings, and finds those that a simulated program ignores.

// Settings returns the value of a flag or configuration field, which is its default if it is not set.
type Settings func(name string) string

// List returns the elements of a list, or the KEY=VALUE pairs of a map.
func (s Settings) List(name string) []string {
	if s(name) == "" {
		return nil
	}
	return strings.Split(s(name), ",")
}

// Number returns the value of a numeric setting, or of a duration setting in nanoseconds. It returns 0 for any other setting.
func (s Settings) Number(name string) *big.Rat { return parseNumber(s(name)) }

// Less reports whether the number or duration a is less than b.
func (s Settings) Less(a, b string) bool { return s.Number(a).Cmp(s.Number(b)) < 0 }

func parseNumber(text string) *big.Rat {
	if d, err := time.ParseDuration(text); err == nil {
		return big.NewRat(int64(d), 1)
	}
	if number, ok := new(big.Rat).SetString(text); ok {
		return number
	}
	return new(big.Rat)
}

// Rule is a check that a real program makes of its settings before it starts.
type Rule struct {
	// Names lists the settings that can break the rule; it is checked only if one of them is set. A rule without names checks for a
	// required setting, so it is checked only against a program's complete command line.
	Names []string
	Check func(s Settings) error
}

// RejectIf returns a Rule that fails with message if broken returns true. names is separated by spaces. In the message,
// {} stands for the value of the first setting.
func RejectIf(names, message string, broken func(s Settings) bool) Rule {
	list := strings.Fields(names)
	return Rule{list, func(s Settings) error {
		switch {
		case !broken(s):
			return nil
		case len(list) == 0:
			return errors.New(message)
		}
		return errors.New(strings.ReplaceAll(message, "{}", s(list[0])))
	}}
}

// RequireBetween returns a Rule that a number or duration is within inclusive bounds, of which either may be "".
func RequireBetween(name, low, high, message string) Rule {
	return RejectIf(name, message, func(s Settings) bool {
		value := s.Number(name)
		return low != "" && value.Cmp(parseNumber(low)) < 0 || high != "" && value.Cmp(parseNumber(high)) > 0
	})
}

// RequireEach returns a Rule that every element of a setting is valid. In the message, {} stands for the first that is not.
func RequireEach(name, message string, valid func(element string) bool) Rule {
	return Rule{[]string{name}, func(s Settings) error {
		for _, element := range s.List(name) {
			if !valid(element) {
				return errors.New(strings.ReplaceAll(message, "{}", element))
			}
		}
		return nil
	}}
}

// RequireOneOf returns a Rule that every element of a setting is one of the space-separated values. message is as for RequireEach.
func RequireOneOf(name, values, message string) Rule {
	return RequireEach(name, message, func(element string) bool { return slices.Contains(strings.Fields(values), element) })
}

func (r Rule) appliesTo(set map[string]string) bool {
	return slices.ContainsFunc(r.Names, func(name string) bool {
		_, ok := set[name]
		return ok
	})
}

// checkRules returns the errors of all rules that concern the settings in set, as one error.
func checkRules(rules []Rule, set map[string]string, s Settings) error {
	var errs []error
	for _, rule := range rules {
		if len(rule.Names) == 0 || rule.appliesTo(set) {
			errs = append(errs, rule.Check(s))
		}
	}
	if all := utilerrors.NewAggregate(errs); all != nil {
		return all
	}
	return nil
}

// UnmodeledSetting is a setting that has no effect in ksim. The fields What and RealEffect mean the same as in sim.Notice.
type UnmodeledSetting struct {
	Flag             string // the flag that made the setting, if any
	Element          string // the element of the flag's list that has no effect; "" if the whole flag has none
	OmittedByUser    bool   // the user left the setting out, but the model acts as if it were set
	What, RealEffect string
}

// ReportUnmodeled gives a notice for each setting.
func ReportUnmodeled(p *hardware.Process, settings []UnmodeledSetting) {
	for _, s := range settings {
		p.ReportUnmodeled(s.What, s.RealEffect)
	}
}

// ConfigSchema describes a program's configuration file. A field is named by its path, such as "iptables.syncPeriod". Changing a field that
// is not listed in ModeledFields causes a warning, so a field added to the file's Go type is never silently ignored.
type ConfigSchema struct {
	Program       string
	ModeledFields []string            // the fields that the simulated program reads
	Defaults      map[string]string   // the real defaults that are not zero
	Assumed       map[string][]string // by field, the values that match ksim's behavior; if absent, only the default does
	FieldByFlag   map[string]string   // the field that each flag sets
	Rules         []Rule
}

// Config is the configuration of a program: the fields that its file and its flags set.
type Config struct {
	schema       *ConfigSchema
	valueByField map[string]string
	flagByField  map[string]string // by field, the flag that set it, if any
}

func (s *ConfigSchema) emptyConfig() *Config {
	return &Config{schema: s, valueByField: map[string]string{}, flagByField: map[string]string{}}
}

// NewConfig returns the configuration in file, which points to the struct that a configuration file was decoded into.
func (s *ConfigSchema) NewConfig(file any) *Config {
	c := s.emptyConfig()
	c.addFields("", reflect.ValueOf(file).Elem())
	delete(c.valueByField, "apiVersion")
	delete(c.valueByField, "kind")
	return c
}

// addFields records the fields of a struct that are not zero. As upstream, zero means the default, except behind a pointer.
func (c *Config) addFields(prefix string, object reflect.Value) {
	for i := range object.NumField() {
		name, _, _ := strings.Cut(object.Type().Field(i).Tag.Get("json"), ",")
		field := object.Field(i)
		if field.IsZero() {
			continue
		}
		value := reflect.Indirect(field)
		_, hasOwnFormat := value.Addr().Interface().(json.Marshaler)
		_, hasOwnParser := value.Addr().Interface().(json.Unmarshaler)
		switch {
		case name == "":
			c.addFields(prefix, value)
		case value.Kind() == reflect.Struct && !hasOwnFormat && !hasOwnParser:
			c.addFields(prefix+name+".", value)
		default:
			if text := formatField(value); field.Kind() == reflect.Pointer || text != "" && text != "0" && text != "0s" {
				c.valueByField[prefix+name] = text
			}
		}
	}
}

// formatField returns a field's value in the form that a flag's value has.
func formatField(value reflect.Value) string {
	var elements []string
	switch value.Kind() {
	case reflect.Map:
		for _, key := range value.MapKeys() { // any order: the pairs are sorted below
			elements = append(elements, fmt.Sprintf("%v=%v", key, value.MapIndex(key)))
		}
		slices.Sort(elements)
	case reflect.Slice:
		for i := range value.Len() {
			elements = append(elements, formatField(value.Index(i)))
		}
	default:
		data, _ := json.Marshal(value.Addr().Interface()) // cannot fail: the value was decoded from JSON
		if text, err := strconv.Unquote(string(data)); err == nil {
			return text
		}
		return string(data)
	}
	return strings.Join(elements, ",")
}

// ApplyFlags overrides fields with the flags that were given.
func (c *Config) ApplyFlags(f *Flags) {
	for flag, value := range f.givenValues { // any order: each flag sets a field of its own
		if field, ok := c.schema.FieldByFlag[flag]; ok {
			c.valueByField[field], c.flagByField[field] = value, flag
		}
	}
}

// Value returns the value of a field, or its default. c.Value can be used as a Settings.
func (c *Config) Value(field string) string {
	if value, ok := c.valueByField[field]; ok {
		return value
	}
	return c.schema.Defaults[field]
}

// IsSet reports whether the file or a flag has set a field.
func (c *Config) IsSet(field string) bool {
	_, ok := c.valueByField[field]
	return ok
}

// Validate checks the schema's rules.
func (c *Config) Validate() error { return c.Check(c.schema.Rules) }

// Check returns the errors of all the given rules, as one error.
func (c *Config) Check(rules []Rule) error { return checkRules(rules, c.valueByField, c.Value) }

// Unmodeled returns the changed fields and flags that the program does not read. f may be nil.
func (c *Config) Unmodeled(f *Flags) []UnmodeledSetting {
	s := c.schema
	var all []UnmodeledSetting
	if f != nil { // a flag that sets an unmodeled field is reported below, with that field
		all = slices.DeleteFunc(f.unmodeledFlags(), func(u UnmodeledSetting) bool {
			field := s.FieldByFlag[u.Flag]
			return field != "" && !slices.Contains(s.ModeledFields, field)
		})
	}
	fields := slices.Concat(slices.Sorted(maps.Keys(c.valueByField)), slices.Sorted(maps.Keys(s.Assumed)))
	slices.Sort(fields)
	for _, field := range slices.Compact(fields) {
		flag := c.flagByField[field]
		if slices.Contains(s.ModeledFields, field) || c.hasAssumedValue(field) || flag != "" && f.isModeled(flag) {
			continue
		}
		what := s.Program + " configuration field " + field
		if !c.IsSet(field) {
			what = "leaving out " + what
		} else if flag != "" {
			what = s.Program + " --" + flag
		}
		all = append(all, UnmodeledSetting{Flag: flag, OmittedByUser: !c.IsSet(field), What: what + " has no effect",
			RealEffect: flagtable.DescribeEffectOnRealCluster(s.Program, s.flagFor(field))})
	}
	return all
}

func (c *Config) hasAssumedValue(field string) bool {
	value := c.Value(field)
	if assumed, ok := c.schema.Assumed[field]; ok {
		return slices.Contains(assumed, value)
	}
	byDefault, ok := c.schema.Defaults[field]
	return value == byDefault || !ok && slices.Contains([]string{"false", "0", "0s"}, value)
}

// CheckGates validates the field featureGates in a minor release, and drops the gates that it sets to their defaults.
func (c *Config) CheckGates(minor int) error {
	changed, err := flagtable.ChangedGates(c.valueByField["featureGates"], minor)
	if err == nil && len(changed) == 0 {
		delete(c.valueByField, "featureGates")
	}
	return err
}

// flagFor returns the flag that sets a field, or the field's own name if there is none.
func (s *ConfigSchema) flagFor(field string) string {
	for flag, sets := range s.FieldByFlag { // any order: at most one flag sets a field
		if sets == field {
			return flag
		}
	}
	return field
}
