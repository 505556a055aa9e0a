package validation

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"
)

// validateService follows the function of the same name in pkg/apis/core/validation/validation.go, v1.36.
func (f *validator) validateService(s *corev1.Service) {
	at := specPath()
	headless := s.Spec.ClusterIP == corev1.ClusterIPNone
	if len(s.Spec.Ports) == 0 && !headless && s.Spec.Type != corev1.ServiceTypeExternalName {
		f.addRequired(at.Child("ports"), "")
	}
	switch s.Spec.Type {
	case corev1.ServiceTypeLoadBalancer, corev1.ServiceTypeNodePort:
		if headless {
			f.addInvalid(at.Child("clusterIPs").Index(0), s.Spec.ClusterIP,
				"may not be set to 'None' for "+string(s.Spec.Type)+" services")
		}
	case corev1.ServiceTypeExternalName:
		if len(s.Spec.ClusterIPs) > 0 {
			f.addForbidden(at.Child("clusterIPs"), "may not be set for ExternalName services")
		}
		if name := strings.TrimSuffix(s.Spec.ExternalName, "."); name == "" {
			f.addRequired(at.Child("externalName"), "")
		} else {
			f.validateDNSSubdomain(at.Child("externalName"), name)
		}
	}
	names := map[string]bool{}
	for i := range s.Spec.Ports {
		f.validateServicePort(&s.Spec.Ports[i], len(s.Spec.Ports) > 1, names, at.Child("ports").Index(i))
	}
	f.validateLabels(at.Child("selector"), s.Spec.Selector)
	validateEnum(f, at.Child("sessionAffinity"), s.Spec.SessionAffinity,
		corev1.ServiceAffinityClientIP, corev1.ServiceAffinityNone)
	f.validateSessionAffinityTimeout(s)
	for i, ip := range s.Spec.ExternalIPs {
		f.validateEndpointIP(at.Child("externalIPs").Index(i), ip)
	}
	validateEnum(f, at.Child("type"), s.Spec.Type, corev1.ServiceTypeClusterIP, corev1.ServiceTypeExternalName,
		corev1.ServiceTypeLoadBalancer, corev1.ServiceTypeNodePort)
	f.validateUniqueServicePorts(s)
	f.validateLoadBalancerFields(s)
	f.validateTrafficPolicies(s)
	validateOptionalEnum(f, at.Child("trafficDistribution"), s.Spec.TrafficDistribution, f.trafficDistributions()...)
}

func (f *validator) trafficDistributions() []string {
	if f.isBeforeMinor(preferSameTrafficMinor) {
		return []string{"PreferClose"}
	}
	return []string{"PreferClose", "PreferSameZone", "PreferSameNode"}
}

func (f *validator) validateSessionAffinityTimeout(s *corev1.Service) {
	const maxSeconds = 24 * 60 * 60
	config := s.Spec.SessionAffinityConfig
	if s.Spec.SessionAffinity != corev1.ServiceAffinityClientIP || config == nil || config.ClientIP == nil {
		return
	}
	if seconds := config.ClientIP.TimeoutSeconds; seconds != nil && (*seconds <= 0 || *seconds > maxSeconds) {
		f.addInvalid(specPath().Child("sessionAffinityConfig", "clientIP", "timeoutSeconds"), *seconds,
			"must be greater than 0 and less than 86400")
	}
}

// validateLoadBalancerFields validates the fields that only a Service of type LoadBalancer may have.
func (f *validator) validateLoadBalancerFields(s *corev1.Service) {
	const onlyLoadBalancers = "may only be used when `type` is 'LoadBalancer'"
	at := specPath()
	isLoadBalancer := s.Spec.Type == corev1.ServiceTypeLoadBalancer
	ranges := at.Child("LoadBalancerSourceRanges") // upstream's spelling
	if len(s.Spec.LoadBalancerSourceRanges) > 0 && !isLoadBalancer {
		f.addForbidden(ranges, onlyLoadBalancers)
	}
	for i, cidr := range s.Spec.LoadBalancerSourceRanges {
		f.validateCIDR(ranges.Index(i), strings.TrimSpace(cidr))
	}
	if s.Spec.AllocateLoadBalancerNodePorts != nil && !isLoadBalancer {
		f.addForbidden(at.Child("allocateLoadBalancerNodePorts"), onlyLoadBalancers)
	}
	if class := s.Spec.LoadBalancerClass; class != nil && isLoadBalancer {
		f.validateQualifiedName(at.Child("loadBalancerClass"), *class)
	} else if class != nil {
		f.addForbidden(at.Child("loadBalancerClass"), onlyLoadBalancers)
	}
	isLocal := s.Spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal
	if s.Spec.HealthCheckNodePort != 0 && (!isLoadBalancer || !isLocal) {
		f.addInvalid(at.Child("healthCheckNodePort"), s.Spec.HealthCheckNodePort,
			"may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is 'Local'")
	}
}

func (f *validator) validateCIDR(at *field.Path, cidr string) {
	if _, err := netip.ParsePrefix(cidr); err != nil {
		f.addInvalid(at, cidr, invalidCIDRMessage)
	}
}

// ValidateClusterIPs validates the cluster IPs and IP families of a Service, which the server needs before it can allocate addresses.
// ValidateCreate and ValidateUpdate include these rules.
func ValidateClusterIPs(s *corev1.Service) field.ErrorList {
	f := &validator{}
	f.validateClusterIPs(s)
	return f.errs
}

func (f *validator) validateClusterIPs(s *corev1.Service) {
	if s.Spec.Type == corev1.ServiceTypeExternalName {
		return
	}
	at := specPath().Child("clusterIPs")
	switch {
	case len(s.Spec.ClusterIPs) == 0:
	case s.Spec.ClusterIP == "":
		f.addInvalid(at, s.Spec.ClusterIPs, "must be empty when `clusterIP` is not specified")
	case s.Spec.ClusterIPs[0] != s.Spec.ClusterIP:
		f.addInvalid(at, s.Spec.ClusterIPs, "first value must match `clusterIP`")
	}
	families := map[string]bool{}
	for i, family := range s.Spec.IPFamilies {
		validateOptionalEnum(f, specPath().Child("ipFamilies").Index(i), &family, corev1.IPv4Protocol, corev1.IPv6Protocol)
		f.validateUnique(specPath().Child("ipFamilies").Index(i), families, string(family))
	}
	validateOptionalEnum(f, specPath().Child("ipFamilyPolicy"), s.Spec.IPFamilyPolicy, corev1.IPFamilyPolicyPreferDualStack,
		corev1.IPFamilyPolicyRequireDualStack, corev1.IPFamilyPolicySingleStack)
	for i, text := range s.Spec.ClusterIPs {
		ip, err := netip.ParseAddr(text)
		switch {
		case text == corev1.ClusterIPNone && i == 0:
			if len(s.Spec.ClusterIPs) > 1 {
				f.addInvalid(at.Index(i), text, "'None' must be the first and only value")
			}
		case err != nil:
			f.validateIP(at.Index(i), text)
		case ip.Is4() && i < len(s.Spec.IPFamilies) && s.Spec.IPFamilies[i] == corev1.IPv6Protocol:
			f.addInvalid(at.Index(i), text, fmt.Sprintf("expected an IPv6 value as indicated by `ipFamilies[%d]`", i))
		}
	}
}

func (f *validator) validateServicePort(p *corev1.ServicePort, named bool, names map[string]bool, at *field.Path) {
	if p.Name != "" {
		f.validateDNSLabel(at.Child("name"), p.Name)
		f.validateUnique(at.Child("name"), names, p.Name)
	} else if named {
		f.addRequired(at.Child("name"), "")
	}
	f.addInvalid(at.Child("port"), p.Port, validation.IsValidPortNum(int(p.Port))...)
	f.validateProtocol(at.Child("protocol"), p.Protocol)
	f.validatePort(p.TargetPort, at.Child("targetPort"))
	if p.AppProtocol != nil {
		f.validateQualifiedName(at.Child("appProtocol"), *p.AppProtocol)
	}
}

// validateUniqueServicePorts rejects duplicate ports and node ports, and node ports on a ClusterIP Service.
func (f *validator) validateUniqueServicePorts(s *corev1.Service) {
	type key struct {
		protocol corev1.Protocol
		number   int32
	}
	ports, nodePorts := map[key]bool{}, map[key]bool{}
	at := specPath().Child("ports")
	for i, p := range s.Spec.Ports {
		if p.NodePort == 0 {
			continue
		}
		if s.Spec.Type == corev1.ServiceTypeClusterIP {
			f.addForbidden(at.Index(i).Child("nodePort"), "may not be used when `type` is 'ClusterIP'")
		}
		k := key{p.Protocol, p.NodePort}
		if nodePorts[k] {
			f.add(field.Duplicate(at.Index(i).Child("nodePort"), p.NodePort))
		}
		nodePorts[k] = true
	}
	for i, p := range s.Spec.Ports {
		k := key{p.Protocol, p.Port}
		if ports[k] {
			f.add(field.Duplicate(at.Index(i), corev1.ServicePort{Protocol: p.Protocol, Port: p.Port}))
		}
		ports[k] = true
	}
}

// validateIP checks that ip is a valid IP address.
func (f *validator) validateIP(at *field.Path, ip string) {
	if _, err := netip.ParseAddr(ip); err != nil {
		f.addInvalid(at, ip, "must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)")
	}
}

func (f *validator) validateTrafficPolicies(s *corev1.Service) {
	nodePorts := s.Spec.Type == corev1.ServiceTypeLoadBalancer || s.Spec.Type == corev1.ServiceTypeNodePort
	at := specPath().Child("externalTrafficPolicy")
	if !nodePorts && !(s.Spec.Type == corev1.ServiceTypeClusterIP && len(s.Spec.ExternalIPs) > 0) {
		if s.Spec.ExternalTrafficPolicy != "" {
			f.addInvalid(at, s.Spec.ExternalTrafficPolicy, "may only be set for externally-accessible services")
		}
	} else {
		validateEnum(f, at, s.Spec.ExternalTrafficPolicy,
			corev1.ServiceExternalTrafficPolicyCluster, corev1.ServiceExternalTrafficPolicyLocal)
	}
	validateOptionalEnum(f, specPath().Child("internalTrafficPolicy"), s.Spec.InternalTrafficPolicy,
		corev1.ServiceInternalTrafficPolicyCluster, corev1.ServiceInternalTrafficPolicyLocal)
}

func (f *validator) validateServiceUpdate(s, old *corev1.Service) {
	f.validateClusterIPs(s)
	if len(f.errs) > 0 {
		return
	}
	external := corev1.ServiceTypeExternalName
	if old.Spec.Type != external && s.Spec.Type != external && old.Spec.ClusterIP != "" {
		at := specPath().Child("clusterIPs").Index(0)
		switch {
		case s.Spec.ClusterIP == "":
			f.addInvalid(at, s.Spec.ClusterIPs, "primary clusterIP can not be unset")
		case s.Spec.ClusterIP != old.Spec.ClusterIP:
			f.addInvalid(at, s.Spec.ClusterIPs, "may not change once set")
		}
	}
	if old.Spec.Type == corev1.ServiceTypeLoadBalancer && s.Spec.Type == corev1.ServiceTypeLoadBalancer &&
		!ptr.Equal(s.Spec.LoadBalancerClass, old.Spec.LoadBalancerClass) {
		f.addInvalid(specPath().Child("loadBalancerClass"), s.Spec.LoadBalancerClass, "may not change once set")
	}
	f.validateService(s)
}

func (f *validator) validatePDBUpdate(b, old *policyv1.PodDisruptionBudget) {
	f.validatePDB(b)
	if f.isBeforeMinor(mutablePDBMinor) && !equality.Semantic.DeepEqual(b.Spec, old.Spec) {
		f.addForbidden(specPath(), "updates to poddisruptionbudget spec are forbidden.")
	}
}

// validatePDB validates the spec of a PodDisruptionBudget (pkg/apis/policy/validation/validation.go, v1.36). Its name
// is subject only to the generic metadata rules.
func (f *validator) validatePDB(b *policyv1.PodDisruptionBudget) {
	at := specPath()
	if b.Spec.MinAvailable != nil && b.Spec.MaxUnavailable != nil {
		f.addInvalid(at, b.Spec, "minAvailable and maxUnavailable cannot be both set")
	}
	f.validateIntOrPercent(b.Spec.MinAvailable, at.Child("minAvailable"))
	f.validateAtMost100Percent(b.Spec.MinAvailable, at.Child("minAvailable"))
	f.validateIntOrPercent(b.Spec.MaxUnavailable, at.Child("maxUnavailable"))
	f.validateAtMost100Percent(b.Spec.MaxUnavailable, at.Child("maxUnavailable"))
	f.validateSelector(b.Spec.Selector, at.Child("selector"))
	validateOptionalEnum(f, at.Child("unhealthyPodEvictionPolicy"), b.Spec.UnhealthyPodEvictionPolicy,
		policyv1.AlwaysAllow, policyv1.IfHealthyBudget)
}

func (f *validator) validateLease(s *coordinationv1.LeaseSpec) {
	if d := s.LeaseDurationSeconds; d != nil && *d <= 0 {
		f.addInvalid(specPath().Child("leaseDurationSeconds"), d, "must be greater than 0")
	}
	if n := s.LeaseTransitions; n != nil && *n < 0 {
		f.addInvalid(specPath().Child("leaseTransitions"), n, "must be greater than or equal to 0")
	}
}

// maxSecretSize is the size limit for the data of a Secret or ConfigMap: 1 MiB (pkg/apis/core/types.go).
const maxSecretSize = 1 << 20

func (f *validator) validateConfigMap(c *corev1.ConfigMap) {
	total := 0
	for _, key := range slices.Sorted(maps.Keys(c.Data)) {
		at := field.NewPath("data").Key(key)
		f.addInvalid(at, key, validation.IsConfigMapKey(key)...)
		if _, twice := c.BinaryData[key]; twice {
			f.addInvalid(at, key, "duplicate of key present in binaryData")
		}
		total += len(c.Data[key])
	}
	for _, key := range slices.Sorted(maps.Keys(c.BinaryData)) {
		f.addInvalid(field.NewPath("binaryData").Key(key), key, validation.IsConfigMapKey(key)...)
		total += len(c.BinaryData[key])
	}
	if total > maxSecretSize {
		f.add(field.TooLong(field.NewPath(""), "", maxSecretSize))
	}
}

const immutableDataMessage = "field is immutable when `immutable` is set"

func (f *validator) validateConfigMapUpdate(c, old *corev1.ConfigMap) {
	if old.Immutable != nil && *old.Immutable {
		if c.Immutable == nil || !*c.Immutable {
			f.addForbidden(field.NewPath("immutable"), immutableDataMessage)
		}
		if !maps.Equal(c.Data, old.Data) {
			f.addForbidden(field.NewPath("data"), immutableDataMessage)
		}
		if !maps.EqualFunc(c.BinaryData, old.BinaryData, bytes.Equal) {
			f.addForbidden(field.NewPath("binaryData"), immutableDataMessage)
		}
	}
	f.validateConfigMap(c)
}

func (f *validator) validateSecret(s *corev1.Secret) {
	at := field.NewPath("data")
	total := 0
	for _, key := range slices.Sorted(maps.Keys(s.Data)) {
		f.addInvalid(at.Key(key), key, validation.IsConfigMapKey(key)...)
		total += len(s.Data[key])
	}
	if total > maxSecretSize {
		f.add(field.TooLong(at, "", maxSecretSize))
	}
	var needed []string
	switch s.Type {
	case corev1.SecretTypeServiceAccountToken:
		if s.Annotations[corev1.ServiceAccountNameKey] == "" {
			f.addRequired(field.NewPath("metadata").Child("annotations").Key(corev1.ServiceAccountNameKey), "")
		}
	case corev1.SecretTypeDockercfg:
		needed = []string{corev1.DockerConfigKey}
	case corev1.SecretTypeDockerConfigJson:
		needed = []string{corev1.DockerConfigJsonKey}
	case corev1.SecretTypeBasicAuth:
		_, hasUser := s.Data[corev1.BasicAuthUsernameKey]
		_, hasPassword := s.Data[corev1.BasicAuthPasswordKey]
		if !hasUser && !hasPassword { // a username or a password alone is valid
			needed = []string{corev1.BasicAuthUsernameKey, corev1.BasicAuthPasswordKey}
		}
	case corev1.SecretTypeSSHAuth:
		needed = []string{corev1.SSHAuthPrivateKey}
	case corev1.SecretTypeTLS:
		needed = []string{corev1.TLSCertKey, corev1.TLSPrivateKeyKey}
	}
	for _, key := range needed {
		value, has := s.Data[key]
		isDockerConfig := key == corev1.DockerConfigKey || key == corev1.DockerConfigJsonKey
		if !has || key == corev1.SSHAuthPrivateKey && len(value) == 0 && f.minor != AnyRelease {
			f.addRequired(at.Key(key), "")
		} else if isDockerConfig && f.minor != AnyRelease {
			// AnyRelease is used for manifests, which may come from a cluster dump with redacted Secrets, so their content is not parsed.
			if err := json.Unmarshal(value, &map[string]any{}); err != nil {
				f.addInvalid(at.Key(key), "<secret contents redacted>", err.Error())
			}
		}
	}
}

func (f *validator) validateSecretUpdate(s, old *corev1.Secret) {
	f.validateImmutable(field.NewPath("type"), s.Type, old.Type)
	if old.Immutable != nil && *old.Immutable {
		if s.Immutable == nil || !*s.Immutable {
			f.addForbidden(field.NewPath("immutable"), immutableDataMessage)
		}
		if !maps.EqualFunc(s.Data, old.Data, bytes.Equal) {
			f.addForbidden(field.NewPath("data"), immutableDataMessage)
		}
	}
	f.validateSecret(s)
}

// validateEvent checks that an Event is in the namespace of its involved object, or in default if that object is
// cluster-scoped (pkg/apis/core/validation/events.go).
func (f *validator) validateEvent(e *corev1.Event) {
	f.validateMeta(e, validateSubdomainName)
	about := e.InvolvedObject.Namespace
	if about == "" {
		about = corev1.NamespaceDefault
	}
	anywhere := !e.EventTime.IsZero() && e.InvolvedObject.Namespace != ""
	if e.Namespace != about && e.Namespace != "kube-system" && !anywhere {
		f.addInvalid(field.NewPath("involvedObject").Child("namespace"), e.InvolvedObject.Namespace,
			"does not match event.namespace")
	}
}

func (f *validator) validatePodCIDRs(cidrs []string) {
	for i, cidr := range cidrs {
		f.validateCIDR(specPath().Child("podCIDRs").Index(i), cidr)
	}
	if !hasOnePerFamily(cidrs) {
		f.addInvalid(specPath().Child("podCIDRs"), cidrs, "may specify no more than one CIDR for each IP family")
	}
}

func (f *validator) validateNodeUpdate(n, old *corev1.Node) {
	f.validateTaints(n.Spec.Taints)
	if !slices.Equal(n.Spec.PodCIDRs, old.Spec.PodCIDRs) {
		f.validatePodCIDRs(n.Spec.PodCIDRs)
	}
	if n.Spec.DoNotUseExternalID != old.Spec.DoNotUseExternalID {
		f.addForbidden(specPath().Child("externalID"), "may not be updated")
	}
	if len(old.Spec.PodCIDRs) > 0 && !slices.Equal(n.Spec.PodCIDRs, old.Spec.PodCIDRs) {
		f.addForbidden(specPath().Child("podCIDRs"), `node updates may not change podCIDR except from "" to valid`)
	}
	if old.Spec.ProviderID != "" && n.Spec.ProviderID != old.Spec.ProviderID {
		f.addForbidden(specPath().Child("providerID"), `node updates may not change providerID except from "" to valid`)
	}
}

func (f *validator) validateBinding(b *corev1.Binding) {
	if b.Target.Kind != "" && b.Target.Kind != "Node" {
		f.add(field.NotSupported(field.NewPath("target").Child("kind"), b.Target.Kind, []string{"Node", "<empty>"}))
	}
	if b.Target.Name == "" {
		f.addRequired(field.NewPath("target").Child("name"), "")
	}
}
