package controlplane

import (
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/version"
	kjson "sigs.k8s.io/json"
	"sigs.k8s.io/yaml"

	"ksim/sim/api/quantity"
)

// Models the validation of flags that several components share (component-base logs, metrics and compatibility; apiserver
// pkg/server/options/serving.go, v0.34). Leaves out: the feature gates that some logging options need.

// PodNetworkCIDR is the range that the addresses of all simulated pods come from.
const PodNetworkCIDR = "10.244.0.0/16"

// TLSRules returns the rules for the settings that hold a server's lowest TLS version and its cipher suites.
func TLSRules(minVersion, cipherSuites string) []Rule {
	return []Rule{
		RequireOneOf(minVersion, "VersionTLS10 VersionTLS11 VersionTLS12 VersionTLS13", `unknown tls version "{}"`),
		RequireEach(cipherSuites, "Cipher suite {} not supported or doesn't exist", func(name string) bool {
			return slices.ContainsFunc(slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites()), func(s *tls.CipherSuite) bool {
				return s.Name == name || strings.HasSuffix(name, "POLY1305") && s.Name == name+"_SHA256"
			})
		}),
	}
}

// AddServerRules adds the rules that kube-apiserver, kube-controller-manager and kube-scheduler share.
func (f *Flags) AddServerRules() {
	previous := fmt.Sprintf("1.%d", f.minor-1)
	f.AddRules(TLSRules("tls-min-version", "tls-cipher-suites")...)
	f.AddRules(
		RequireOneOf("logging-format", "text json", `format: Invalid value: "{}": Unsupported log format`),
		RequireOneOf("show-hidden-metrics-for-version", previous, "--show-hidden-metrics-for-version must be omitted or have the value '"+
			previous+"'. Only the previous minor version is allowed"),
		Rule{[]string{"emulated-version"}, f.checkEmulatedVersion})
}

func (f *Flags) checkEmulatedVersion(s Settings) error {
	oldest := max(31, f.minor-3)
	for _, text := range s.List("emulated-version") {
		v, err := version.Parse(strings.TrimPrefix(text, "kube="))
		if err != nil {
			return err
		}
		if minor := int(v.Minor()); v.Major() != 1 || minor < oldest || minor > f.minor {
			return fmt.Errorf("emulation version %s is not between [1.%d, 1.%d.0]", v, oldest, f.minor)
		}
	}
	return nil
}

// AddDelegatingServerChecks adds the rules, files and assumptions of a component that serves only its health and metrics,
// and lets the API server decide who may read them.
func (f *Flags) AddDelegatingServerChecks() {
	f.AddServerRules()
	f.AddRules(RequireBetween("secure-port", "0", "65535",
		"--secure-port {} must be between 1 and 65535, inclusive. It cannot be turned off with 0"))
	const authentication = "failed to get delegated authentication kubeconfig: "
	f.AddFileFlags(FileFlag{Name: "authentication-kubeconfig", Check: NewKubeconfigCheck(authentication + authentication + "{error}")},
		FileFlag{Name: "authorization-kubeconfig", Check: NewKubeconfigCheck("failed to get delegated authorization kubeconfig: {error}")})
	// ksim assumes the path that kubeadm sets.
	f.AssumeValues("authorization-kubeconfig", "/etc/kubernetes/"+strings.TrimPrefix(f.program, "kube-")+".conf")
}

// CheckKind returns an error if text is not a YAML or JSON object of the given kind.
func CheckKind(text []byte, kind string) error {
	var meta metav1.TypeMeta
	switch err := yaml.Unmarshal(text, &meta); {
	case err != nil:
		return fmt.Errorf("couldn't get version/kind; json parse error: %w", err)
	case meta.Kind == "":
		return errors.New("Object 'Kind' is missing in '" + string(text) + "'")
	case meta.APIVersion == "" && kind != "EncryptionConfiguration":
		return errors.New("Object 'apiVersion' is missing in '" + string(text) + "'")
	case meta.Kind != kind && meta.Kind+"uration" != kind: // EncryptionConfig is the former name of EncryptionConfiguration
		return fmt.Errorf("no kind %q is registered for version %q", meta.Kind, meta.APIVersion)
	}
	return nil
}

// DecodeConfig decodes a configuration file of the given kind into file. Unknown fields are reported in strictErr.
func DecodeConfig(text []byte, kind string, file any) (strictErr, err error) {
	if err := CheckKind(text, kind); err != nil {
		return nil, err
	}
	data, err := yaml.YAMLToJSON(text)
	if err != nil {
		return nil, err
	}
	if err := quantity.CheckJSON(data, file); err != nil {
		return nil, err
	}
	strictErrs, err := kjson.UnmarshalStrict(data, file)
	if err == nil && len(strictErrs) > 0 {
		return runtime.NewStrictDecodingError(strictErrs), nil
	}
	return nil, err
}

// ClientConnection is the field clientConnection of a configuration file (component-base/config/v1alpha1).
type ClientConnection struct {
	Kubeconfig         string  `json:"kubeconfig"`
	AcceptContentTypes string  `json:"acceptContentTypes"`
	ContentType        string  `json:"contentType"`
	QPS                float32 `json:"qps"` // float: the type of the real field; it is converted to a FixedPointDecimal
	Burst              int32   `json:"burst"`
}
