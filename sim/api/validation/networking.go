package validation

import (
	"net/netip"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/validation/path"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"
)

// Models the validation of Ingresses, IngressClasses and NetworkPolicies (pkg/apis/networking/validation/validation.go,
// v1.36). Leaves out: tolerating existing values that an older release accepted.

// validateIngress follows ValidateIngressSpec in pkg/apis/networking/validation.
func (f *validator) validateIngress(s *networkingv1.IngressSpec, at *field.Path) {
	if len(s.Rules) == 0 && s.DefaultBackend == nil {
		f.addInvalid(at, s.Rules, "either `defaultBackend` or `rules` must be specified")
	}
	if s.DefaultBackend != nil {
		f.validateIngressBackend(s.DefaultBackend, at.Child("defaultBackend"))
	}
	for i := range s.Rules {
		r, fieldPath := &s.Rules[i], at.Child("rules").Index(i)
		if _, err := netip.ParseAddr(r.Host); err == nil {
			f.addInvalid(fieldPath.Child("host"), r.Host, "must be a DNS name, not an IP address")
		}
		if r.Host != "" {
			f.validateIngressHost(fieldPath.Child("host"), r.Host)
		}
		if r.HTTP == nil {
			continue
		}
		paths := fieldPath.Child("http").Child("paths")
		if len(r.HTTP.Paths) == 0 {
			f.addRequired(paths, "")
		}
		for j := range r.HTTP.Paths {
			f.validateIngressPath(&r.HTTP.Paths[j], paths.Index(j))
		}
	}
	for i := range s.TLS {
		f.validateIngressTLS(&s.TLS[i], at.Child("tls").Index(i))
	}
	if c := s.IngressClassName; c != nil {
		f.validateDNSSubdomain(at.Child("ingressClassName"), *c)
	}
}

// validateIngressHost validates a host name whose first label may be a wildcard.
func (f *validator) validateIngressHost(at *field.Path, host string) {
	if strings.Contains(host, "*") {
		f.addInvalid(at, host, validation.IsWildcardDNS1123Subdomain(host)...)
	} else {
		f.validateDNSSubdomain(at, host)
	}
}

// validateIngressTLS follows the upstream function of the same name.
func (f *validator) validateIngressTLS(t *networkingv1.IngressTLS, at *field.Path) {
	for i, host := range t.Hosts {
		f.validateIngressHost(at.Child("hosts").Index(i), host)
	}
	if t.SecretName != "" {
		f.validateDNSSubdomain(at.Child("secretName"), t.SecretName)
	}
}

func (f *validator) validateIngressPath(p *networkingv1.HTTPIngressPath, at *field.Path) {
	if p.PathType == nil {
		f.addRequired(at.Child("pathType"), "pathType must be specified")
		return
	}
	switch *p.PathType {
	case networkingv1.PathTypeExact, networkingv1.PathTypePrefix:
		if !strings.HasPrefix(p.Path, "/") {
			f.addInvalid(at.Child("path"), p.Path, "must be an absolute path")
		}
		for _, part := range [...]string{"//", "/./", "/../", "%2f", "%2F"} {
			if strings.Contains(p.Path, part) {
				f.addInvalid(at.Child("path"), p.Path, "must not contain '"+part+"'")
			}
		}
		for _, end := range [...]string{"/..", "/."} {
			if strings.HasSuffix(p.Path, end) {
				f.addInvalid(at.Child("path"), p.Path, "cannot end with '"+end+"'")
			}
		}
	case networkingv1.PathTypeImplementationSpecific:
		if p.Path != "" && !strings.HasPrefix(p.Path, "/") {
			f.addInvalid(at.Child("path"), p.Path, "must be an absolute path")
		}
	default:
		f.add(field.NotSupported(at.Child("pathType"), *p.PathType, []networkingv1.PathType{
			networkingv1.PathTypeExact, networkingv1.PathTypeImplementationSpecific, networkingv1.PathTypePrefix}))
	}
	f.validateIngressBackend(&p.Backend, at.Child("backend"))
}

func (f *validator) validateIngressBackend(b *networkingv1.IngressBackend, at *field.Path) {
	switch {
	case b.Resource != nil && b.Service != nil:
		f.addInvalid(at, "", "cannot set both resource and service backends")
	case b.Resource != nil:
		f.validateObjectReference(b.Resource.APIGroup, b.Resource.Kind, b.Resource.Name, at.Child("resource"))
	case b.Service == nil:
		f.addInvalid(at, "", "resource or service backend is required")
	default:
		port := b.Service.Port
		switch {
		case b.Service.Name == "":
			f.addRequired(at.Child("service").Child("name"), "")
		case f.isBeforeMinor(relaxedServiceNamesMinor):
			f.addInvalid(at.Child("service").Child("name"), b.Service.Name, validation.IsDNS1035Label(b.Service.Name)...)
		default:
			f.validateDNSLabel(at.Child("service").Child("name"), b.Service.Name)
		}
		switch fieldPath := at.Child("service").Child("port"); {
		case port.Name != "" && port.Number != 0:
			f.addInvalid(at, "", "cannot set both port name & port number")
		case port.Name != "":
			f.addInvalid(fieldPath.Child("name"), port.Name, validation.IsValidPortName(port.Name)...)
		case port.Number != 0:
			f.addInvalid(fieldPath.Child("number"), port.Number, validation.IsValidPortNum(int(port.Number))...)
		default:
			f.addRequired(at, "port name or number is required")
		}
	}
}

// validateObjectReference follows upstream's validateIngressTypedLocalObjectReference.
func (f *validator) validateObjectReference(group *string, kind, name string, at *field.Path) {
	if group != nil {
		f.validateDNSSubdomain(at.Child("apiGroup"), *group)
	}
	f.validatePathSegment(at.Child("kind"), kind)
	f.validatePathSegment(at.Child("name"), name)
}

// validatePathSegment validates a required name that is used as a URL path segment.
func (f *validator) validatePathSegment(at *field.Path, name string) {
	if name == "" {
		f.addRequired(at, "")
	} else {
		f.addInvalid(at, name, path.IsValidPathSegmentName(name)...)
	}
}

// validateIngressClass follows upstream's validateIngressClassSpec.
func (f *validator) validateIngressClass(s *networkingv1.IngressClassSpec, at *field.Path) {
	if s.Controller == "" {
		f.addRequired(at.Child("controller"), "")
	} else {
		f.add(validation.IsDomainPrefixedPath(at.Child("controller"), s.Controller)...)
	}
	p, fieldPath := s.Parameters, at.Child("parameters")
	if p == nil {
		return
	}
	f.validateObjectReference(p.APIGroup, p.Kind, p.Name, fieldPath)
	const cluster, namespaced = networkingv1.IngressClassParametersReferenceScopeCluster,
		networkingv1.IngressClassParametersReferenceScopeNamespace
	switch scope := ptr.Deref(p.Scope, ""); {
	case scope != cluster && scope != namespaced:
		validateEnum(f, fieldPath.Child("scope"), scope, cluster, namespaced)
	case scope == cluster && p.Namespace != nil:
		f.addForbidden(fieldPath.Child("namespace"), "`parameters.scope` is set to 'Cluster'")
	case scope == namespaced && p.Namespace == nil:
		f.addRequired(fieldPath.Child("namespace"), "`parameters.scope` is set to 'Namespace'")
	case scope == namespaced:
		f.validateDNSLabel(fieldPath.Child("namespace"), *p.Namespace)
	}
}

// validateNetworkPolicy follows ValidateNetworkPolicySpec in pkg/apis/networking/validation.
func (f *validator) validateNetworkPolicy(s *networkingv1.NetworkPolicySpec, at *field.Path) {
	f.validateSelector(&s.PodSelector, at.Child("podSelector"))
	for i := range s.Ingress {
		fieldPath := at.Child("ingress").Index(i)
		f.validatePolicyPorts(s.Ingress[i].Ports, fieldPath.Child("ports"))
		for j := range s.Ingress[i].From {
			f.validateNetworkPolicyPeer(&s.Ingress[i].From[j], fieldPath.Child("from").Index(j))
		}
	}
	for i := range s.Egress {
		fieldPath := at.Child("egress").Index(i)
		f.validatePolicyPorts(s.Egress[i].Ports, fieldPath.Child("ports"))
		for j := range s.Egress[i].To {
			f.validateNetworkPolicyPeer(&s.Egress[i].To[j], fieldPath.Child("to").Index(j))
		}
	}
	if len(s.PolicyTypes) > 2 {
		f.addInvalid(at.Child("policyTypes"), s.PolicyTypes, "may not specify more than two policyTypes")
		return
	}
	for i, t := range s.PolicyTypes {
		if t != networkingv1.PolicyTypeIngress && t != networkingv1.PolicyTypeEgress {
			f.add(field.NotSupported(at.Child("policyTypes").Index(i), t,
				[]networkingv1.PolicyType{networkingv1.PolicyTypeIngress, networkingv1.PolicyTypeEgress}))
		}
	}
}

func (f *validator) validateNetworkPolicyPeer(p *networkingv1.NetworkPolicyPeer, at *field.Path) {
	f.validateSelector(p.PodSelector, at.Child("podSelector"))
	f.validateSelector(p.NamespaceSelector, at.Child("namespaceSelector"))
	switch {
	case p.PodSelector == nil && p.NamespaceSelector == nil && p.IPBlock == nil:
		f.addRequired(at, "must specify a peer")
	case p.IPBlock != nil && (p.PodSelector != nil || p.NamespaceSelector != nil):
		f.addForbidden(at, "may not specify both ipBlock and another peer")
	}
	if p.IPBlock != nil {
		f.validateIPBlock(p.IPBlock, at.Child("ipBlock"))
	}
}

// validateIPBlock follows upstream's ValidateIPBlock.
func (f *validator) validateIPBlock(b *networkingv1.IPBlock, at *field.Path) {
	if b.CIDR == "" {
		f.addRequired(at.Child("cidr"), "")
		return
	}
	all, err := netip.ParsePrefix(b.CIDR)
	if err != nil {
		f.addInvalid(at.Child("cidr"), b.CIDR, invalidCIDRMessage)
		return
	}
	for i, except := range b.Except {
		fieldPath := at.Child("except").Index(i)
		if excluded, err := netip.ParsePrefix(except); err != nil {
			f.addInvalid(fieldPath, except, invalidCIDRMessage)
		} else if !all.Contains(excluded.Addr()) || excluded.Bits() <= all.Bits() {
			f.addInvalid(fieldPath, except, "must be a strict subset of `cidr`")
		}
	}
}

const invalidCIDRMessage = "must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)"

// validatePolicyPorts validates each port as upstream's ValidateNetworkPolicyPort does.
func (f *validator) validatePolicyPorts(ports []networkingv1.NetworkPolicyPort, at *field.Path) {
	for i, port := range ports {
		fieldPath := at.Index(i)
		validateOptionalEnum(f, fieldPath.Child("protocol"), port.Protocol, corev1.ProtocolTCP, corev1.ProtocolUDP, corev1.ProtocolSCTP)
		last := fieldPath.Child("endPort")
		if port.Port != nil {
			f.validatePort(*port.Port, fieldPath.Child("port"))
		}
		switch end := port.EndPort; {
		case end == nil:
		case port.Port == nil:
			f.addInvalid(last, *end, "may not be specified when `port` is not specified")
		case port.Port.Type == intstr.String:
			f.addInvalid(last, *end, "may not be specified when `port` is non-numeric")
		default:
			if *end < port.Port.IntVal {
				f.addInvalid(last, *end, "must be greater than or equal to `port`")
			}
			f.addInvalid(last, *end, validation.IsValidPortNum(int(*end))...)
		}
	}
}
