package config

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Models the validation of kubeadm's configuration (cmd/kubeadm/app/apis/kubeadm/validation/validation.go,
// util/endpoint.go, v1.34): addresses, names, subnets and feature gates. Leaves out: the sizes of subnets, and which
// release has which feature gate.

// featureGates lists the feature gates that any release of kubeadm has had (cmd/kubeadm/app/features/features.go).
var featureGates = strings.Fields(`Auditing ControlPlaneKubeletLocalMode CoreDNS DynamicKubeletConfig EtcdLearnerMode
	HighAvailability IPv6DualStack NodeLocalCRISocket PublicKeysECDSA RootlessControlPlane SelfHosting StoreCertsInSecrets
	UnversionedKubeletConfigMap UpgradeAddonsBeforeControlPlane WaitForAllControlPlaneComponents`)

// ParseFeatureGates parses the value of --feature-gates.
func ParseFeatureGates(text string) (map[string]bool, error) {
	gates := map[string]bool{}
	for _, gate := range strings.FieldsFunc(text, func(c rune) bool { return c == ',' }) {
		name, value, found := strings.Cut(gate, "=")
		if !found {
			return nil, fmt.Errorf("missing bool value for feature-gate key:%s", gate)
		}
		if !slices.Contains(featureGates, name) {
			return nil, fmt.Errorf("unrecognized feature-gate key: %s", name)
		}
		on, err := strconv.ParseBool(value)
		if err != nil {
			return nil, fmt.Errorf("invalid value %v for feature-gate key: %s, use true|false instead", value, name)
		}
		gates[name] = on
	}
	return gates, nil
}

// Validate returns kubeadm's error if a configuration whose defaults are set is invalid.
func (c *ClusterConfiguration) Validate() error {
	if err := validateEndpoint(c.ControlPlaneEndpoint); err != nil {
		return err
	}
	var errs field.ErrorList
	for _, subnets := range [][2]string{{"serviceSubnet", c.Networking.ServiceSubnet}, {"podSubnet", c.Networking.PodSubnet}} {
		for subnet := range strings.SplitSeq(subnets[1], ",") {
			if _, err := netip.ParsePrefix(subnet); err != nil && subnets[1] != "" {
				errs = append(errs, field.Invalid(field.NewPath("networking", subnets[0]), subnets[1], "couldn't parse subnet"))
			}
		}
	}
	for _, name := range c.APIServer.CertSANs {
		plain := validation.IsDNS1123Subdomain(name)
		wildcard := validation.IsWildcardDNS1123Subdomain(name)
		if len(plain) > 0 && len(wildcard) > 0 && !IsIPAddress(name) {
			errs = append(errs, field.Invalid(field.NewPath("apiServer", "certSANs"), name, "altname is not a valid IP address, DNS "+
				"label or a DNS label with subdomain wildcards: "+strings.Join(slices.Concat(plain, wildcard), "; ")))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.FeatureGates)) {
		if !slices.Contains(featureGates, name) {
			errs = append(errs, field.Invalid(field.NewPath("featureGates"), c.FeatureGates, name+" is not a valid feature name."))
		}
	}
	if c.Etcd.Local != nil && c.Etcd.External != nil {
		errs = append(errs, field.Invalid(field.NewPath("etcd"), "", ".Etcd.Local and .Etcd.External are mutually exclusive"))
	}
	if len(errs) > 0 {
		return errs.ToAggregate()
	}
	return nil
}

// validateEndpoint checks a controlPlaneEndpoint, which may be empty and may lack the port.
func validateEndpoint(endpoint string) error {
	host, port := endpoint, ""
	if i := strings.LastIndexByte(endpoint, ':'); i >= 0 && !IsIPAddress(endpoint) {
		host, port = strings.Trim(endpoint[:i], "[]"), endpoint[i+1:]
	}
	if number, err := strconv.Atoi(port); port != "" && (err != nil || number < 1 || number > 65535) {
		return fmt.Errorf("hostport %s: port %s must be a valid number between 1 and 65535, inclusive", endpoint, port)
	}
	if endpoint != "" && !IsIPAddress(host) && len(validation.IsDNS1123Subdomain(host)) > 0 {
		return fmt.Errorf("hostport %s: host '%s' must be a valid IP address or a valid RFC-1123 DNS subdomain", endpoint, host)
	}
	return nil
}

// IsContainerdSocket reports whether a CRI socket is that of containerd, the only runtime on simulated machines.
func IsContainerdSocket(socket string) bool {
	return strings.TrimPrefix(strings.TrimPrefix(socket, "unix://"), "/var") == "/run/containerd/containerd.sock"
}

// IsIPAddress reports whether text is an IPv4 or IPv6 address.
func IsIPAddress(text string) bool {
	_, err := netip.ParseAddr(text)
	return err == nil
}
