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

	"ksim/sim/api"
)

// Models the validation of kubeadm's configuration (cmd/kubeadm/app/apis/kubeadm/validation/validation.go,
// util/endpoint.go, v1.34): addresses, names, subnets and feature gates. Leaves out: which release has which feature gate.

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

// Validate returns kubeadm's error if a configuration whose defaults are set is invalid for that release of kubeadm.
func (c *ClusterConfiguration) Validate(release *api.Release) error {
	if err := validateEndpoint(c.ControlPlaneEndpoint); err != nil {
		return err
	}
	var errs field.ErrorList
	for _, subnets := range [][2]string{{"serviceSubnet", c.Networking.ServiceSubnet}, {"podSubnet", c.Networking.PodSubnet}} {
		for subnet := range strings.SplitSeq(subnets[1], ",") {
			at := field.NewPath("networking", subnets[0])
			prefix, err := netip.ParsePrefix(subnet)
			if err != nil && subnets[1] != "" {
				errs = append(errs, field.Invalid(at, subnets[1], "couldn't parse subnet"))
			}
			if err != nil || !release.Kubeadm.ValidatesSubnetSizes {
				continue
			}
			problem := serviceSubnetSizeProblem(prefix)
			if subnets[0] == "podSubnet" {
				problem = c.podSubnetSizeProblem(prefix, release)
			}
			if problem != "" {
				errs = append(errs, field.Invalid(at, subnet, problem))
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

// serviceSubnetSizeProblem says why a subnet is too small or too large for Services. It returns "" if the size is allowed.
func serviceSubnetSizeProblem(subnet netip.Prefix) string {
	const minAddresses, maxHostBits = 10, 20
	addressBits := subnet.Addr().BitLen()
	switch hostBits := addressBits - subnet.Bits(); {
	case hostBits > maxHostBits:
		return fmt.Sprintf("specified service subnet is too large; for %d-bit addresses, the mask must be >= %d", addressBits,
			addressBits-maxHostBits)
	case 1<<hostBits < minAddresses:
		return fmt.Sprintf("subnet with %d address(es) is too small, the minimum is %d", 1<<hostBits, minAddresses)
	}
	return ""
}

// podSubnetSizeProblem says why a subnet cannot be divided into the subnets of nodes. It returns "" if it can.
func (c *ClusterConfiguration) podSubnetSizeProblem(subnet netip.Prefix, release *api.Release) string {
	const maxMaskDifference = 16
	flag, nodeMask := "node-cidr-mask-size-ipv4", 24
	if subnet.Addr().Is6() {
		flag, nodeMask = "node-cidr-mask-size-ipv6", 64
	}
	for _, arg := range c.ControllerManager.ExtraArgs.Flags {
		if arg.Name == "allocate-node-cidrs" && arg.Value == "false" { // The network plugin allocates the node subnets, so there is nothing to check.
			return ""
		}
		setsMask := arg.Name == flag || arg.Name == "node-cidr-mask-size" && release.Kubeadm.ReadsPlainNodeMaskFlag
		if size, err := strconv.Atoi(arg.Value); err == nil && setsMask {
			nodeMask = size
		}
	}
	switch {
	case subnet.Bits() > nodeMask:
		return fmt.Sprintf("the size of pod subnet with mask %d is smaller than the size of node subnet with mask %d", subnet.Bits(), nodeMask)
	case nodeMask-subnet.Bits() > maxMaskDifference:
		return fmt.Sprintf("pod subnet mask (%d) and node-mask (%d) difference is greater than %d", subnet.Bits(), nodeMask, maxMaskDifference)
	}
	return ""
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
