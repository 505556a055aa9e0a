package config

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	kjson "sigs.k8s.io/json"
	"sigs.k8s.io/yaml"

	"ksim/sim"
	"ksim/sim/api"
)

// Models how kubeadm reads its configuration (cmd/kubeadm/app/util/config/common.go, strict/strict.go,
// initconfiguration.go, v1.15 to v1.36): API versions, kinds and unknown fields. Leaves out: the configuration of
// kube-proxy, and the other settings that UnmodeledSettings lists.

const apiGroupPrefix = "kubeadm.k8s.io/"

// File holds the documents of a kubeadm configuration file. A field is nil if the file has no such document.
type File struct {
	Cluster    *ClusterConfiguration
	Init       *InitConfiguration
	Join       *JoinConfiguration
	Upgrade    *UpgradeConfiguration
	Reset      *ResetConfiguration
	Kubelet    map[string]any // the fields of a KubeletConfiguration
	otherKinds []string
	APIVersion string // the kubeadm API version, such as v1beta4
}

// WarnFunc reports a non-fatal kubeadm warning, given the kubeadm source file that logs it and the message.
type WarnFunc func(place, text string)

// lastSupportingRelease maps each old API version to the kubeadm release that users are told to migrate it with.
var lastSupportingRelease = map[string]string{"v1alpha1": "v1.11", "v1alpha2": "v1.12", "v1alpha3": "v1.14", "v1beta1": "v1.15",
	"v1beta2": "v1.22"}

// Read parses a kubeadm configuration file. If strict is set, unknown fields are errors instead of warnings.
func Read(text []byte, kubeadm *api.Release, strict bool, warn WarnFunc) (*File, error) {
	f := &File{}
	for _, document := range regexp.MustCompile(`(?m)^---.*$`).Split(string(text), -1) {
		if strings.TrimSpace(document) == "" {
			continue
		}
		data, err := yaml.YAMLToJSON([]byte(document))
		if err != nil {
			return nil, err
		}
		var meta Meta
		if err := kjson.UnmarshalCaseSensitivePreserveInts(data, &meta); err != nil {
			return nil, err
		}
		if meta.APIVersion == "" || meta.Kind == "" {
			return nil, errors.New("invalid configuration for GroupVersionKind " + formatGVK(meta) + ": kind and apiVersion is " +
				"mandatory information that must be specified")
		}
		if meta.Kind == "KubeletConfiguration" {
			if err := kjson.UnmarshalCaseSensitivePreserveInts(data, &f.Kubelet); err != nil {
				return nil, err
			}
			continue
		}
		if !strings.HasPrefix(meta.APIVersion, apiGroupPrefix) {
			f.otherKinds = append(f.otherKinds, meta.Kind)
			continue
		}
		if err := f.readDocument(data, meta, readOptions{kubeadm, strict, warn}); err != nil {
			return nil, err
		}
	}
	return f, nil
}

func formatGVK(meta Meta) string {
	g, version, _ := strings.Cut(meta.APIVersion, "/")
	return g + "/" + version + ", Kind=" + meta.Kind
}

type readOptions struct {
	kubeadmRelease *api.Release
	strict         bool
	warn           WarnFunc
}

// checkVersion checks that kubeadm supports a document's API version (upstream's validateSupportedVersion).
func (r readOptions) checkVersion(meta Meta) error {
	version := strings.TrimPrefix(meta.APIVersion, apiGroupPrefix)
	const migrate = "run 'kubeadm config migrate --old-config old.yaml --new-config new.yaml', which will write the " +
		"new, similar spec using a newer API version."
	kind := ""
	if r.kubeadmRelease.Kubeadm.VersionErrorNamesKind {
		kind = fmt.Sprintf(" (kind: %q)", meta.Kind)
	}
	names := strings.NewReplacer()
	if r.kubeadmRelease.Kubeadm.LongMigrateFileNames {
		names = strings.NewReplacer("old.yaml", "old-config-file", "new.yaml", "new-config-file")
	}
	switch {
	case strings.HasPrefix(r.kubeadmRelease.Kubeadm.ConfigAPIVersion, "v1alpha") || strings.HasPrefix(version, "v1alpha") &&
		r.kubeadmRelease.Kubeadm.DeprecatedConfigAPIVersion == version:
		return sim.Refusalf("ksim models kubeadm's configuration from v1beta1 on, which kubeadm v1.13 brought")
	case version == r.kubeadmRelease.Kubeadm.ConfigAPIVersion:
		return nil
	case version == r.kubeadmRelease.Kubeadm.DeprecatedConfigAPIVersion:
		r.warn("common.go", fmt.Sprintf("your configuration file uses a deprecated API spec: %q%s. Please use %s",
			meta.APIVersion, kind, names.Replace(strings.TrimPrefix(migrate, "run "))))
		return nil
	case lastSupportingRelease[version] != "" && version < r.kubeadmRelease.Kubeadm.ConfigAPIVersion:
		return fmt.Errorf("your configuration file uses an old API spec: %q%s. Please use kubeadm %s instead and %s",
			meta.APIVersion, kind, lastSupportingRelease[version], names.Replace(migrate))
	}
	return fmt.Errorf("no kind %q is registered for version %q in scheme %q", meta.Kind, meta.APIVersion,
		"k8s.io/kubernetes/cmd/kubeadm/app/apis/kubeadm/scheme/scheme.go:31")
}

// readDocument parses one YAML document into f.
func (f *File) readDocument(data []byte, meta Meta, r readOptions) error {
	if err := r.checkVersion(meta); err != nil {
		return err
	}
	f.APIVersion = strings.TrimPrefix(meta.APIVersion, apiGroupPrefix)
	var into any
	switch meta.Kind {
	case "ClusterConfiguration":
		f.Cluster = &ClusterConfiguration{}
		into = f.Cluster
	case "InitConfiguration":
		f.Init = &InitConfiguration{}
		into = f.Init
	case "JoinConfiguration":
		f.Join = &JoinConfiguration{}
		into = f.Join
	case "UpgradeConfiguration":
		f.Upgrade = &UpgradeConfiguration{}
		into = f.Upgrade
	case "ResetConfiguration":
		f.Reset = &ResetConfiguration{}
		into = f.Reset
	case "ClusterStatus": // kubeadm ignores this kind in a configuration file
		return nil
	}
	if into == nil || (meta.Kind == "UpgradeConfiguration" || meta.Kind == "ResetConfiguration") && f.APIVersion < "v1beta4" {
		return fmt.Errorf("no kind %q is registered for version %q in scheme %q", meta.Kind, meta.APIVersion,
			"k8s.io/kubernetes/cmd/kubeadm/app/apis/kubeadm/scheme/scheme.go:31")
	}
	unknown, err := kjson.UnmarshalStrict(data, into)
	if err != nil {
		return err
	}
	for _, field := range unsupportedFields(f.APIVersion, string(data)) {
		unknown = append(unknown, fmt.Errorf("unknown field %q", field))
	}
	if len(unknown) == 0 {
		return nil
	}
	texts := make([]string, 0, len(unknown))
	for _, u := range unknown {
		texts = append(texts, u.Error())
	}
	message := fmt.Sprintf("error unmarshaling configuration schema.GroupVersionKind{Group:\"kubeadm.k8s.io\", Version:%q, "+
		"Kind:%q}: strict decoding error: %s", f.APIVersion, meta.Kind, strings.Join(texts, ", "))
	if r.strict {
		return errors.New(message)
	}
	r.warn("initconfiguration.go", message)
	return nil
}

// Fields that v1beta4 added or removed. The lists omit names that also occur elsewhere in a configuration with another meaning.
var (
	v1beta4OnlyFields = []string{"encryptionAlgorithm", "certificateValidityPeriod", "caCertificateValidityPeriod", "extraEnvs",
		"timeouts", "imagePullSerial", "dryRun"}
	fieldsRemovedInV1beta4 = []string{"timeoutForControlPlane", "timeout"}
)

// unsupportedFields returns the fields of a document that its API version does not have.
func unsupportedFields(version, data string) []string {
	fields := fieldsRemovedInV1beta4
	if version < "v1beta4" {
		fields = v1beta4OnlyFields
	}
	return slices.DeleteFunc(slices.Clone(fields), func(name string) bool {
		return !strings.Contains(data, "\""+name+"\":")
	})
}

// hasCustomTimeouts reports whether any timeout differs from its default.
func hasCustomTimeouts(given map[string]any) bool {
	usual := defaultTimeouts("v1beta4")
	for name, value := range given { // any order: any differing timeout gives the same result
		if usual[name] != value {
			return true
		}
	}
	return false
}

// settingNames collects the names of settings.
type settingNames []string

func (s *settingNames) addIf(set bool, name string) {
	if set {
		*s = append(*s, name)
	}
}

// UnmodeledSettings lists the settings in the configuration that ksim parses but ignores.
func (c *ClusterConfiguration) UnmodeledSettings() []string {
	var list settingNames
	list.addIf(c.DNS.Image != Image{}, "dns.imageRepository or dns.imageTag")
	list.addIf(c.DNS.Type != "" && c.DNS.Type != "CoreDNS", "dns.type")
	list.addIf(c.CertificatesDir != "" && path.Clean(c.CertificatesDir) != "/etc/kubernetes/pki", "certificatesDir")
	list.addIf(c.ClusterName != "" && c.ClusterName != "kubernetes", "clusterName")
	list.addIf(c.EncryptionAlgorithm != "" && c.EncryptionAlgorithm != "RSA-2048", "encryptionAlgorithm")
	list.addIf(c.APIServer.Timeout != "" && c.APIServer.Timeout != "4m0s", "apiServer.timeoutForControlPlane")
	for _, name := range slices.Sorted(maps.Keys(c.FeatureGates)) {
		list.addIf(name != "EtcdLearnerMode", "featureGates."+name)
	}
	return list
}

// UnmodeledSettings lists the settings in the file that ksim parses but ignores on the named machine.
func (f *File) UnmodeledSettings(machine string) []string {
	list := settingNames(slices.Clone(f.otherKinds))
	if f.Cluster != nil {
		list = append(list, f.Cluster.UnmodeledSettings()...)
	}
	node := func(n *NodeRegistration) {
		list.addIf(len(n.Taints) > 0, "nodeRegistration.taints")
		list.addIf(n.Name != "" && n.Name != machine, "nodeRegistration.name")
		list.addIf(n.CRISocket != "" && !IsContainerdSocket(n.CRISocket), "nodeRegistration.criSocket")
		list.addIf(n.ImagePullPolicy != "" && n.ImagePullPolicy != "IfNotPresent", "nodeRegistration.imagePullPolicy")
	}
	if i := f.Init; i != nil {
		node(&i.NodeRegistration)
		list.addIf(i.Patches != nil, "patches")
		list.addIf(hasCustomTimeouts(i.Timeouts), "timeouts")
		list.addIf(len(i.BootstrapTokens) > 1, "bootstrapTokens after the first")
		list.addIf(len(i.BootstrapTokens) > 0 && i.BootstrapTokens[0].Expires != "", "bootstrapTokens.expires")
	}
	if j := f.Join; j != nil {
		node(&j.NodeRegistration)
		list.addIf(j.Patches != nil, "patches")
		list.addIf(hasCustomTimeouts(j.Timeouts), "timeouts")
		list.addIf(j.Discovery.Timeout != "" && j.Discovery.Timeout != "5m0s", "discovery.timeout")
		list.addIf(j.CACertPath != "" && j.CACertPath != "/etc/kubernetes/pki/ca.crt", "caCertPath")
	}
	if u := f.Upgrade; u != nil {
		list.addIf(hasCustomTimeouts(u.Timeouts), "timeouts")
		for _, step := range []*UpgradeSubcommandConfiguration{&u.Apply, &u.Node, &u.Plan} {
			list.addIf(step.Patches != nil, "patches")
			list.addIf(step.PrintConfig != nil && *step.PrintConfig, "printConfig")
			list.addIf(step.ImagePullPolicy != "" && step.ImagePullPolicy != "IfNotPresent", "imagePullPolicy")
		}
	}
	if r := f.Reset; r != nil {
		list.addIf(hasCustomTimeouts(r.Timeouts), "timeouts")
		list.addIf(r.CertificatesDir != "" && path.Clean(r.CertificatesDir) != "/etc/kubernetes/pki", "certificatesDir")
		list.addIf(r.CRISocket != "" && !IsContainerdSocket(r.CRISocket), "criSocket")
	}
	return list
}
