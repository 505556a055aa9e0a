package apiserver

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"
	"sigs.k8s.io/yaml"

	"ksim/sim/controlplane"
)

// Models the configuration files that kube-apiserver loads at startup (apiserver pkg/server/options, pkg/audit/policy,
// pkg/apis/apiserver/validation, v0.36). Leaves out: the files' effects (using one gives a notice), and most validation other than checking
// the kind.

func requireKind(kind string) func(text []byte) error {
	return func(text []byte) error { return controlplane.CheckKind(text, kind) }
}

var configurationFiles = []controlplane.FileFlag{
	{Name: "egress-selector-config-file", Check: controlplane.NewFileCheck(
		`failed to read egress selector config: unable to read egress selector configuration from "{}" [{error}]`,
		"failed to read egress selector config: {error}", requireKind("EgressSelectorConfiguration"))},
	{Name: "tracing-config-file", Check: controlplane.NewFileCheck(
		`failed to read tracing config: unable to read tracing configuration from "{}": {error}`,
		"failed to read tracing config: {error}", requireKind("TracingConfiguration"))},
	{Name: "encryption-provider-config", Check: controlplane.NewFileCheck(
		`error while parsing file: error while loading file: error reading encryption provider configuration file "{}": {error}`,
		`error while parsing file: error decoding encryption provider configuration file "{}": {error}`,
		requireKind("EncryptionConfiguration"))},
	{Name: "encryption-provider-config", Check: controlplane.NewFileCheck("{error}", "error while parsing file: {error}", checkEncryptionKeys)},
	{Name: "authentication-config", Check: controlplane.NewFileCheck(
		`failed to load authentication configuration from file "{}": {error}`,
		`failed to load authentication configuration from file "{}": {error}`, requireKind("AuthenticationConfiguration"))},
	{Name: "authentication-token-webhook-config-file", Check: controlplane.NewKubeconfigCheck("{error}")},
	{Name: "oidc-ca-file", Check: controlplane.NewFileCheck("{error}", "", nil)},
	{Name: "basic-auth-file", Check: controlplane.NewFileCheck("{error}", "", nil)},
	{Name: "authorization-config", Check: controlplane.NewFileCheck("{error}",
		"failed to load AuthorizationConfiguration from file: {error}", requireKind("AuthorizationConfiguration"))},
	{Name: "authorization-policy-file", Check: controlplane.NewFileCheck("invalid authorization config: {error}", "", nil)},
	{Name: "authorization-webhook-config-file", Check: controlplane.NewKubeconfigCheck("invalid authorization config: {error}")},
	{Name: "audit-policy-file", Check: controlplane.NewFileCheck(`loading audit policy file: failed to read file path "{}": {error}`,
		"loading audit policy file: {error}: from file {}", checkAuditPolicy)},
	{Name: "audit-webhook-config-file", Needs: "audit-policy-file", Check: controlplane.NewKubeconfigCheck("initializing audit webhook: {error}")},
	{Name: "admission-control-config-file", Check: controlplane.NewFileCheck(
		`failed to apply admission: failed to read plugin config: unable to read admission control configuration from "{}" [{error}]`, "", nil)},
}

func checkAuditPolicy(text []byte) error {
	var policy struct{ Rules []struct{ Level string } }
	if err := cmp.Or(controlplane.CheckKind(text, "Policy"), yaml.Unmarshal(text, &policy)); err != nil {
		return fmt.Errorf("failed decoding: %w", err)
	}
	levels := []string{"None", "Metadata", "Request", "RequestResponse"}
	for i, rule := range policy.Rules {
		switch path := field.NewPath("rules").Index(i).Child("level"); {
		case rule.Level == "":
			return field.Required(path, "")
		case !slices.Contains(levels, rule.Level):
			return field.NotSupported(path, rule.Level, levels)
		}
	}
	if len(policy.Rules) == 0 {
		return errors.New("loaded illegal policy with 0 rules")
	}
	return nil
}

// encryptionKeyLengths has the allowed lengths in bytes of the keys of each provider.
var encryptionKeyLengths = []struct {
	provider string
	lengths  []int
}{{"aesgcm", []int{16, 24, 32}}, {"aescbc", []int{16, 24, 32}}, {"secretbox", []int{32}}}

func checkEncryptionKeys(text []byte) error {
	var config struct {
		Resources []struct {
			Providers []map[string]struct{ Keys []struct{ Secret string } }
		}
	}
	if err := yaml.Unmarshal(text, &config); err != nil {
		return err
	}
	for i, resource := range config.Resources {
		for j, provider := range resource.Providers {
			for _, allowed := range encryptionKeyLengths {
				for k, key := range provider[allowed.provider].Keys {
					path := field.NewPath("resources").Index(i).Child("providers").Index(j).Child(allowed.provider, "keys").Index(k).Child("secret")
					secret, err := base64.StdEncoding.DecodeString(key.Secret)
					if err != nil {
						return field.Invalid(path, "REDACTED", "secrets must be base64 encoded")
					}
					if !slices.Contains(allowed.lengths, len(secret)) {
						return field.Invalid(path, "REDACTED",
							fmt.Sprintf("secret is not of the expected length, got %d, expected one of %v", len(secret), allowed.lengths))
					}
				}
			}
		}
	}
	return nil
}
