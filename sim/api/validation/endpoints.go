package validation

import (
	"net/netip"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Models the validation of Endpoints and EndpointSlices (pkg/apis/core/validation/validation.go,
// pkg/apis/discovery/validation/validation.go, v1.34). Leaves out: hints, and the limits on the number of ports and addresses.
//
// Controllers rewrite these objects for every change of a pod, so field paths are built only for errors.

// isEndpointIP reports whether text is an IP address to which a Service may send traffic.
func isEndpointIP(text string) bool {
	ip, err := netip.ParseAddr(text)
	return err == nil && !ip.IsUnspecified() && !ip.IsLoopback() && !ip.IsLinkLocalUnicast() && !ip.IsLinkLocalMulticast()
}

func (f *validator) validateEndpointIP(at *field.Path, text string) {
	switch ip, err := netip.ParseAddr(text); {
	case err != nil:
		f.validateIP(at, text)
	case ip.IsUnspecified():
		f.addInvalid(at, text, "may not be unspecified ("+text+")")
	case ip.IsLoopback():
		f.addInvalid(at, text, "may not be in the loopback range (127.0.0.0/8, ::1/128)")
	case ip.IsLinkLocalUnicast():
		f.addInvalid(at, text, "may not be in the link-local range (169.254.0.0/16, fe80::/10)")
	case ip.IsLinkLocalMulticast():
		f.addInvalid(at, text, "may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)")
	}
}

func isOptionalSubdomain(name *string) bool {
	return name == nil || len(validateSubdomainName(*name, false)) == 0
}

func (f *validator) validateEndpoints(e *corev1.Endpoints) {
	for i := range e.Subsets {
		subset := &e.Subsets[i]
		at := field.NewPath("subsets").Index(i)
		if len(subset.Addresses)+len(subset.NotReadyAddresses) == 0 {
			f.addRequired(at, "must specify `addresses` or `notReadyAddresses`")
		}
		f.validateEndpointAddresses(subset.Addresses, at, "addresses")
		f.validateEndpointAddresses(subset.NotReadyAddresses, at, "notReadyAddresses")
		for j, p := range subset.Ports {
			fieldPath := at.Child("ports").Index(j)
			if p.Name != "" {
				f.validateDNSLabel(fieldPath.Child("name"), p.Name)
			} else if len(subset.Ports) > 1 {
				f.addRequired(fieldPath.Child("name"), "")
			}
			f.addInvalid(fieldPath.Child("port"), p.Port, validation.IsValidPortNum(int(p.Port))...)
			f.validateProtocol(fieldPath.Child("protocol"), p.Protocol)
			if p.AppProtocol != nil {
				f.validateQualifiedName(fieldPath.Child("appProtocol"), *p.AppProtocol)
			}
		}
	}
}

func (f *validator) validateEndpointAddresses(addresses []corev1.EndpointAddress, subset *field.Path, name string) {
	for i := range addresses {
		a := &addresses[i]
		if !isEndpointIP(a.IP) {
			f.validateEndpointIP(subset.Child(name).Index(i).Child("ip"), a.IP)
		}
		if a.Hostname != "" && !isDNSLabel(a.Hostname) {
			f.validateDNSLabel(subset.Child(name).Index(i).Child("hostname"), a.Hostname)
		}
		if !isOptionalSubdomain(a.NodeName) {
			f.validateDNSSubdomain(subset.Child(name).Index(i).Child("nodeName"), *a.NodeName)
		}
	}
}

// validateSliceEndpoint validates endpoint i of an EndpointSlice.
func (f *validator) validateSliceEndpoint(s *discoveryv1.EndpointSlice, i int) {
	e := &s.Endpoints[i]
	at := func(name string) *field.Path { return field.NewPath("endpoints").Index(i).Child(name) }
	if len(e.Addresses) == 0 {
		f.addRequired(at("addresses"), "must contain at least 1 address")
	}
	for j, address := range e.Addresses {
		switch s.AddressType {
		case discoveryv1.AddressTypeFQDN:
			f.add(validation.IsFullyQualifiedDomainName(at("addresses").Index(j), address)...)
		case discoveryv1.AddressTypeIPv4, discoveryv1.AddressTypeIPv6:
			if !isEndpointIP(address) {
				f.validateEndpointIP(at("addresses").Index(j), address)
			} else if strings.Contains(address, ":") != (s.AddressType == discoveryv1.AddressTypeIPv6) {
				f.addInvalid(at("addresses"), address, "must be an "+string(s.AddressType)+" address")
			}
		}
	}
	if !isOptionalSubdomain(e.NodeName) {
		f.validateDNSSubdomain(at("nodeName"), *e.NodeName)
	}
	if e.Hostname != nil && !isDNSLabel(*e.Hostname) {
		f.validateDNSLabel(at("hostname"), *e.Hostname)
	}
}

func (f *validator) validateEndpointSlice(s *discoveryv1.EndpointSlice) {
	validateEnum(f, field.NewPath("addressType"), s.AddressType,
		discoveryv1.AddressTypeFQDN, discoveryv1.AddressTypeIPv4, discoveryv1.AddressTypeIPv6)
	names := map[string]bool{}
	for i, p := range s.Ports {
		at := field.NewPath("ports").Index(i)
		if p.Name != nil {
			if *p.Name != "" {
				f.validateDNSLabel(at.Child("name"), *p.Name)
			}
			f.validateUnique(at.Child("name"), names, *p.Name)
		}
		if p.Protocol == nil {
			f.addRequired(at.Child("protocol"), "")
		} else {
			f.validateProtocol(at.Child("protocol"), *p.Protocol)
		}
		if p.AppProtocol != nil {
			f.validateQualifiedName(at.Child("appProtocol"), *p.AppProtocol)
		}
	}
	if len(s.Endpoints) > 1000 {
		f.add(field.TooMany(field.NewPath("endpoints"), len(s.Endpoints), 1000))
		return
	}
	for i := range s.Endpoints {
		f.validateSliceEndpoint(s, i)
	}
}
