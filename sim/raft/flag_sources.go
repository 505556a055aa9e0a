package raft

import (
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"sigs.k8s.io/yaml"

	"ksim/sim/hardware"
)

// Models where etcd takes its settings from (server/etcdmain/config.go, pkg/flags/flag.go, embed/config.go, v3.6): the
// command line and the ETCD_* variables, or else a configuration file alone.

// flagValue is the value of one flag. It implements flag.Value.
type flagValue struct {
	upstreamFlag
	minor       int         // the minor etcd version
	configValue pflag.Value // where Config stores the value; nil if the flag is not modeled
	text        string      // the value in canonical form
	isSet       bool
}

func (v *flagValue) String() string { return v.text }

// IsBoolFlag reports whether the flag may be given without a value.
func (v *flagValue) IsBoolFlag() bool { return v.kind == boolFlag || v.kind == obsoleteFlag }

func (v *flagValue) Set(text string) error {
	text, err := v.parse(text, v.minor)
	if err != nil {
		return err
	}
	v.text, v.isSet = text, true
	if v.configValue != nil && v.configValue.Set(text) != nil {
		return errors.New("value out of range")
	}
	return nil
}

// etcdFlagSet holds the flags of one etcd version.
type etcdFlagSet struct {
	minor  int
	flags  *flag.FlagSet
	values map[string]*flagValue
}

// newEtcdFlagSet returns the flags of an etcd version. A flag that is also defined in modeled forwards its value to that flag set.
func newEtcdFlagSet(minor int, modeled *pflag.FlagSet) *etcdFlagSet {
	s := &etcdFlagSet{minor: minor, flags: flag.NewFlagSet("etcd", flag.ContinueOnError), values: map[string]*flagValue{}}
	s.flags.SetOutput(io.Discard)
	s.flags.Usage = func() {}
	for _, f := range upstreamFlags {
		if !f.existsIn(minor) {
			continue
		}
		v := &flagValue{upstreamFlag: f, minor: minor, text: f.defaultValue}
		if bound := modeled.Lookup(f.name); bound != nil {
			v.configValue = bound.Value
		}
		s.values[f.name] = v
		s.flags.Var(v, f.name, "")
	}
	return s
}

// isSet reports whether the flag exists and was set.
func (s *etcdFlagSet) isSet(name string) bool { return s.values[name] != nil && s.values[name].isSet }

// value returns the value of a flag that is not modeled, or "" if this version lacks the flag.
func (s *etcdFlagSet) value(name string) string {
	if v := s.values[name]; v != nil {
		return v.text
	}
	return ""
}

// unmodeled returns the names of the flags whose values would make a difference that ksim does not model, sorted.
func (s *etcdFlagSet) unmodeled() []string {
	var names []string
	for _, name := range slices.Sorted(maps.Keys(s.values)) {
		if v := s.values[name]; v.configValue == nil && v.text != v.defaultValue && !slices.Contains(v.valuesWithoutNotice, v.text) {
			names = append(names, name)
		}
	}
	return names
}

// readConfigFileOrEnv applies the configuration file or, if configFile is "", the ETCD_* environment variables of p.
func (s *etcdFlagSet) readConfigFileOrEnv(p *hardware.Process, log *memberLogger, configFile string) error {
	if configFile == "" {
		return s.readEnvironment(p, log)
	}
	log.info("etcdmain/config.go:195", "loaded server configuration, other configuration command line flags and environment "+
		"variables will be ignored if provided", "path", configFile)
	text, err := p.ReadFile(configFile)
	if err != nil {
		return err
	}
	return s.readConfigFile(text)
}

// envFlagConflictError reports an ETCD_* environment variable whose flag is also on the command line.
type envFlagConflictError struct{ variable string }

const envFlagConflictMessage = "conflicting environment variable is shadowed by corresponding command-line flag (either unset " +
	"environment variable or disable flag))"

func (e *envFlagConflictError) Error() string {
	return "the environment variable " + e.variable + " conflicts with the corresponding command-line flag"
}

// readEnvironment sets the flags from the ETCD_* variables (SetFlagsFromEnv).
func (s *etcdFlagSet) readEnvironment(p *hardware.Process, log *memberLogger) (err error) {
	for _, assignment := range p.Environ() {
		variable, text, _ := strings.Cut(assignment, "=")
		name, isForEtcd := strings.CutPrefix(variable, "ETCD_")
		if !isForEtcd {
			continue
		}
		v := s.values[strings.ReplaceAll(strings.ToLower(name), "_", "-")]
		switch {
		case v != nil && v.isSet && s.minor >= 4:
			return &envFlagConflictError{variable}
		case v != nil && v.isSet:
			log.info("flags/flag.go:89", "recognized environment variable, but unused", "environment-variable", variable)
		case v == nil || text == "" || name != strings.ToUpper(name) || name == "VERSION":
			log.warn("flags/flag.go:94", "unrecognized environment variable", "environment-variable", assignment)
		default:
			if wrong := v.Set(text); wrong != nil {
				err = fmt.Errorf("invalid value %q for %s: %w", text, variable, wrong)
				continue
			}
			log.info("flags/flag.go:113", "recognized and used environment variable", "variable-name", variable, "variable-value", text)
		}
	}
	return err
}

// tlsFileKeys maps the keys of a configuration file's client-transport-security to their flags. The same keys in
// peer-transport-security stand for the same flags with the prefix peer-.
var tlsFileKeys = map[string]string{"cert-file": "cert-file", "key-file": "key-file", "client-cert-file": "client-cert-file",
	"client-key-file": "client-key-file", "client-cert-auth": "client-cert-auth", "trusted-ca-file": "trusted-ca-file",
	"auto-tls": "auto-tls", "allowed-cn": "cert-allowed-cn", "allowed-hostname": "cert-allowed-hostname",
	"skip-client-san-verification": "skip-client-san-verification"}

// readConfigFile sets the flags from a configuration file. Like etcd, it ignores unknown keys.
func (s *etcdFlagSet) readConfigFile(text []byte) error {
	var file map[string]any
	useNumber := func(d *json.Decoder) *json.Decoder {
		d.UseNumber()
		return d
	}
	if err := yaml.Unmarshal(text, &file, useNumber); err != nil {
		return errors.New(strings.Replace(err.Error(), "map[string]interface {}", "embed.configYAML", 1))
	}
	for _, key := range slices.Sorted(maps.Keys(file)) {
		var err error
		switch {
		case key == "client-transport-security":
			err = s.readTLSSection(key, file[key], "")
		case key == "peer-transport-security":
			err = s.readTLSSection(key, file[key], "peer-")
		// etcd ignores TLS keys outside client-transport-security and peer-transport-security.
		case tlsFileKeys[strings.TrimPrefix(key, "peer-")] == "":
			err = s.setFromFile(key, file[key])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *etcdFlagSet) readTLSSection(name string, content any, flagPrefix string) error {
	section, ok := content.(map[string]any)
	if !ok && content != nil {
		return fileTypeError(name, content, "embed.securityConfig")
	}
	for _, key := range slices.Sorted(maps.Keys(section)) {
		if err := s.setFromFile(flagPrefix+tlsFileKeys[key], section[key]); err != nil {
			return err
		}
	}
	return nil
}

// setFromFile sets a flag to a value of a configuration file, in which durations are nanoseconds.
func (s *etcdFlagSet) setFromFile(name string, value any) error {
	v := s.values[name]
	if v == nil || value == nil || v.kind == obsoleteFlag {
		return nil
	}
	text := fmt.Sprint(value)
	_, isNumber := value.(json.Number)
	_, isBool := value.(bool)
	list, isList := value.([]any)
	goType := map[flagKind]string{boolFlag: "bool", intFlag: "int", uintFlag: "uint", durationFlag: "time.Duration"}[v.kind]
	switch {
	case v.kind == boolFlag && !isBool, v.kind != boolFlag && goType != "" && !isNumber, isList && v.kind != stringFlag:
		return fileTypeError(name, value, cmp.Or(goType, "string"))
	case v.kind == durationFlag:
		text += "ns"
	case isList:
		var items []string
		for _, item := range list {
			items = append(items, fmt.Sprint(item))
		}
		text = strings.Join(items, ",")
	case text == "":
		return nil
	}
	if err := v.Set(text); err != nil {
		return fmt.Errorf("unexpected error setting up %s: %w", name, err)
	}
	return nil
}

func fileTypeError(key string, value any, goType string) error {
	found := "string"
	switch value.(type) {
	case bool:
		found = "bool"
	case json.Number:
		found = "number"
	case []any:
		found = "array"
	case map[string]any:
		found = "object"
	}
	return fmt.Errorf("error unmarshaling JSON: while decoding JSON: json: cannot unmarshal %s into Go struct field "+
		"configYAML.%s of type %s", found, key, goType)
}

// validate checks the flags that ksim does not model, but whose values can keep etcd from starting (embed.Config.Validate).
func (s *etcdFlagSet) validate() error {
	for _, name := range slices.Sorted(maps.Keys(s.values)) {
		if current, ok := strings.CutPrefix(name, "experimental-"); ok && s.isSet(name) && s.isSet(current) {
			return fmt.Errorf("cannot set --%s and --%s at the same time, please use --%[2]s only", name, current)
		}
	}
	loggers := []string{"zap"}
	if s.minor == 4 {
		loggers = append(loggers, "capnslog")
	}
	for _, rule := range []struct {
		flag, format string
		allowed      []string
	}{
		{"logger", "unknown logger option %q", loggers},
		{"log-level", "unrecognized level: %q", []string{"", "debug", "info", "warn", "error", "dpanic", "panic", "fatal"}},
		{"log-format", "unknown log format: %s, supported values json, console", []string{"", "json", "console"}},
		{"auto-compaction-mode", "unknown auto-compaction-mode %q", []string{"periodic", "revision"}},
		{"tls-min-version", "unexpected TLS version %q (must be one of: TLS1.2, TLS1.3)", []string{"", "TLS1.2", "TLS1.3"}},
		{"tls-max-version", "unexpected TLS version %q (must be one of: TLS1.2, TLS1.3)", []string{"", "TLS1.2", "TLS1.3"}},
	} {
		if s.isSet(rule.flag) && !slices.Contains(rule.allowed, s.value(rule.flag)) {
			return fmt.Errorf(rule.format, s.value(rule.flag))
		}
	}
	for _, suite := range splitURLs(s.value("cipher-suites")) {
		if !strings.HasPrefix(suite, "TLS_") {
			return fmt.Errorf("unexpected TLS cipher suite %q", suite)
		}
	}
	discovers := s.value("discovery") != "" || s.value("discovery-srv") != "" || s.value("discovery-endpoints") != ""
	retention := cmp.Or(s.value("auto-compaction-retention"), "0")
	_, notHours := strconv.ParseUint(retention, 10, 63)
	_, notDuration := time.ParseDuration(retention)
	token, _, _ := strings.Cut(s.value("auth-token"), ",")
	switch {
	case discovers && s.value("initial-cluster") != "":
		return errors.New(`multiple discovery or bootstrap flags are set. Choose one of "initial-cluster", "discovery", ` +
			`"discovery-endpoints" or "discovery-srv"`)
	case (s.value("discovery-token") == "") != (s.value("discovery-endpoints") == ""):
		return errors.New("both --discovery-token and --discovery-endpoints must be set")
	case notHours != nil && notDuration != nil:
		return fmt.Errorf("error parsing CompactionRetention: %w", notDuration)
	case token != "" && token != "simple" && token != "jwt":
		return errors.New("auth: invalid auth options")
	}
	return nil
}
