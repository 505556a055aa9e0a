package describe

import (
	"fmt"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"

	"ksim/sim/api"
	"ksim/sim/controlplane/controllers/endpointslice"
)

// endpointSlicesOf returns the EndpointSlices of a Service. In releases without EndpointSlice mirroring, some Services have none, so it
// builds them from the Service's Endpoints.
func (p *describer) endpointSlicesOf(namespace, service string) ([]api.Object, error) {
	if p.Release.EndpointSliceMirroring {
		return p.Search(api.EndpointSlices, namespace, labels.SelectorFromSet(labels.Set{discoveryv1.LabelServiceName: service}), nil)
	}
	var slices []api.Object
	if endpoints, err := p.Find(api.Endpoints, namespace, service); err == nil { // A Service may have no Endpoints object, so ignore the error.
		slices = endpointslice.FromEndpoints(endpoints.(*corev1.Endpoints))
	}
	return slices, nil
}

func (p *describer) service(s *corev1.Service) error {
	slices, err := p.endpointSlicesOf(s.Namespace, s.Name)
	if err != nil {
		slices = nil // kubectl ignores this error
	}
	p.header(s)
	p.field(0, "Selector", labels.FormatLabels(s.Spec.Selector))
	p.field(0, "Type", s.Spec.Type)
	writeFieldIfSet(p, "IP Family Policy", s.Spec.IPFamilyPolicy)
	var families []string
	for _, f := range s.Spec.IPFamilies {
		families = append(families, string(f))
	}
	p.field(0, "IP Families", textOrNone(strings.Join(families, ",")))
	p.field(0, "IP", s.Spec.ClusterIP)
	p.field(0, "IPs", textOrNone(strings.Join(s.Spec.ClusterIPs, ",")))
	p.writeListIfNotEmpty("External IPs", s.Spec.ExternalIPs)
	if s.Spec.LoadBalancerIP != "" {
		p.field(0, "Desired LoadBalancer IP", s.Spec.LoadBalancerIP)
	}
	if s.Spec.ExternalName != "" {
		p.field(0, "External Name", s.Spec.ExternalName)
	}
	var balancers []string
	for _, i := range s.Status.LoadBalancer.Ingress {
		text := i.IP
		if text == "" {
			text = i.Hostname
		} else if i.IPMode != nil {
			text += " (" + string(*i.IPMode) + ")"
		}
		balancers = append(balancers, text)
	}
	if balancers != nil {
		p.field(0, "LoadBalancer Ingress", strings.Join(balancers, ", "))
	}
	for i := range s.Spec.Ports {
		p.servicePort(&s.Spec.Ports[i], slices)
	}
	p.field(0, "Session Affinity", s.Spec.SessionAffinity)
	if s.Spec.ExternalTrafficPolicy != "" {
		p.field(0, "External Traffic Policy", s.Spec.ExternalTrafficPolicy)
	}
	writeFieldIfSet(p, "Internal Traffic Policy", s.Spec.InternalTrafficPolicy)
	if s.Spec.HealthCheckNodePort != 0 {
		p.field(0, "HealthCheck NodePort", s.Spec.HealthCheckNodePort)
	}
	p.writeListIfNotEmpty("LoadBalancer Source Ranges", s.Spec.LoadBalancerSourceRanges)
	writeFieldIfSet(p, "Traffic Distribution", s.Spec.TrafficDistribution)
	p.events(s)
	return nil
}

// writeListIfNotEmpty writes a comma-separated list field, or nothing if the list is empty.
func (p *describer) writeListIfNotEmpty(title string, list []string) {
	if len(list) > 0 {
		p.field(0, title, strings.Join(list, ","))
	}
}

func (p *describer) servicePort(port *corev1.ServicePort, slices []api.Object) {
	name := port.Name
	if name == "" {
		name = "<unset>"
	}
	p.printf(0, "Port:\t%s\t%d/%s\n", name, port.Port, port.Protocol)
	target := port.TargetPort.StrVal
	if port.TargetPort.Type == intstr.Int {
		target = strconv.Itoa(int(port.TargetPort.IntVal))
	}
	p.printf(0, "TargetPort:\t%s/%s\n", target, port.Protocol)
	writeFieldIfSet(p, "AppProtocol", port.AppProtocol)
	if port.NodePort != 0 {
		p.printf(0, "NodePort:\t%s\t%d/%s\n", name, port.NodePort, port.Protocol)
	}
	p.field(0, "Endpoints", endpointsText(slices, port.Name))
}

// endpointsText formats the first three ready addresses of a port, followed by the number of remaining ones.
func endpointsText(slices []api.Object, port string) string {
	if len(slices) == 0 {
		return "<none>"
	}
	var all []string
	more := false // as in kubectl, even an unready endpoint after the third adds the "more" suffix
	add := func(e *discoveryv1.Endpoint, number string) {
		more = more || len(all) == 3
		if e.Conditions.Ready == nil || *e.Conditions.Ready {
			address := e.Addresses[0]
			if number != "" {
				address = address + ":" + number
			}
			all = append(all, address)
		}
	}
	for _, obj := range slices {
		s := obj.(*discoveryv1.EndpointSlice)
		for i := range s.Endpoints {
			if len(s.Ports) == 0 {
				add(&s.Endpoints[i], "")
			}
		}
		for _, own := range s.Ports {
			for i := range s.Endpoints {
				if own.Name != nil && *own.Name == port && own.Port != nil {
					add(&s.Endpoints[i], strconv.Itoa(int(*own.Port)))
				}
			}
		}
	}
	if !more {
		return strings.Join(all, ",")
	}
	return fmt.Sprintf("%s + %d more...", strings.Join(all[:3], ","), len(all)-3)
}

func (p *describer) endpoints(e *corev1.Endpoints) {
	p.header(e)
	p.printf(0, "Subsets:\n")
	for i := range e.Subsets {
		s := &e.Subsets[i]
		for _, part := range [...]struct {
			title string
			list  []corev1.EndpointAddress
		}{{"Addresses", s.Addresses}, {"NotReadyAddresses", s.NotReadyAddresses}} {
			var ips []string
			for _, a := range part.list {
				ips = append(ips, a.IP)
			}
			p.field(1, part.title, textOrNone(strings.Join(ips, ",")))
		}
		if len(s.Ports) > 0 {
			p.printf(1, "Ports:\n    Name\tPort\tProtocol\n    ----\t----\t--------\n")
		}
		for _, port := range s.Ports {
			name := port.Name
			if name == "" {
				name = "<unset>"
			}
			p.printf(2, "%s\t%d\t%s\n", name, port.Port, port.Protocol)
		}
		p.printf(0, "\n")
	}
	p.events(e)
}

func valueOrUnset[T any](value *T) string {
	if value == nil {
		return "<unset>"
	}
	return fmt.Sprint(*value)
}

func (p *describer) endpointSlice(s *discoveryv1.EndpointSlice) {
	p.header(s)
	p.field(0, "AddressType", s.AddressType)
	if len(s.Ports) == 0 {
		p.printf(0, "Ports: <unset>\n")
	} else {
		p.printf(0, "Ports:\n  Name\tPort\tProtocol\n  ----\t----\t--------\n")
	}
	for _, port := range s.Ports {
		name := valueOrUnset(port.Name)
		if name == "" {
			name = "<unset>"
		}
		p.printf(1, "%s\t%s\t%s\n", name, valueOrUnset(port.Port), valueOrUnset(port.Protocol))
	}
	if len(s.Endpoints) == 0 {
		p.printf(0, "Endpoints: <none>\n")
	} else {
		p.printf(0, "Endpoints:\n")
	}
	for i := range s.Endpoints {
		e := &s.Endpoints[i]
		p.printf(1, "- Addresses:\t%s\n", textOrNone(strings.Join(e.Addresses, ", ")))
		p.printf(2, "Conditions:\n")
		p.field(3, "Ready", valueOrUnset(e.Conditions.Ready))
		p.field(2, "Hostname", valueOrUnset(e.Hostname))
		if e.TargetRef != nil {
			p.field(2, "TargetRef", e.TargetRef.Kind+"/"+e.TargetRef.Name)
		}
		p.field(2, "NodeName", valueOrUnset(e.NodeName))
		p.field(2, "Zone", valueOrUnset(e.Zone))
	}
	p.events(s)
}

func (p *describer) ingress(i *networkingv1.Ingress) {
	p.field(0, "Name", i.Name)
	p.labels("Labels", i.Labels)
	p.field(0, "Namespace", i.Namespace)
	var addresses []string
	for _, a := range i.Status.LoadBalancer.Ingress {
		addresses = append(addresses, a.IP+a.Hostname)
	}
	p.field(0, "Address", strings.Join(addresses, ","))
	class := "<none>"
	if i.Spec.IngressClassName != nil {
		class = *i.Spec.IngressClassName
	}
	p.field(0, "Ingress Class", class)
	standard := "<default>"
	if i.Spec.DefaultBackend != nil {
		standard = p.formatBackend(i.Namespace, i.Spec.DefaultBackend)
	}
	p.field(0, "Default backend", standard)
	if len(i.Spec.TLS) > 0 {
		p.printf(0, "TLS:\n")
	}
	for _, t := range i.Spec.TLS {
		if t.SecretName == "" {
			p.printf(1, "SNI routes %s\n", strings.Join(t.Hosts, ","))
		} else {
			p.printf(1, "%s terminates %s\n", t.SecretName, strings.Join(t.Hosts, ","))
		}
	}
	p.printf(0, "Rules:\n  Host\tPath\tBackends\n  ----\t----\t--------\n")
	rules := 0
	for _, r := range i.Spec.Rules {
		if r.HTTP == nil {
			continue
		}
		rules++
		host := r.Host
		if host == "" {
			host = "*"
		}
		p.printf(1, "%s\t\n", host)
		for j := range r.HTTP.Paths {
			path := &r.HTTP.Paths[j]
			p.printf(2, "\t%s \t%s\n", path.Path, p.formatBackend(i.Namespace, &path.Backend))
		}
	}
	if rules == 0 {
		p.printf(1, "*\t*\t%s\n", standard)
	}
	p.annotations("Annotations", i.Annotations)
	p.events(i)
}

func (p *describer) formatBackend(namespace string, b *networkingv1.IngressBackend) string {
	if b.Service == nil {
		if b.Resource == nil {
			return ""
		}
		group := "<none>"
		if b.Resource.APIGroup != nil {
			group = *b.Resource.APIGroup
		}
		return fmt.Sprintf("APIGroup: %s, Kind: %s, Name: %s", group, b.Resource.Kind, b.Resource.Name)
	}
	port := b.Service.Port.Name
	if port == "" {
		port = strconv.Itoa(int(b.Service.Port.Number))
	}
	name := b.Service.Name + ":" + port
	slices, err := p.endpointSlicesOf(namespace, b.Service.Name)
	var obj api.Object
	if err == nil {
		obj, err = p.Find(api.Services, namespace, b.Service.Name)
	}
	if err != nil {
		return fmt.Sprintf("%s (<error: %v>)", name, err)
	}
	for _, own := range obj.(*corev1.Service).Spec.Ports {
		if own.Port == b.Service.Port.Number || own.Name == b.Service.Port.Name && own.Name != "" {
			return fmt.Sprintf("%s (%s)", name, endpointsText(slices, own.Name))
		}
	}
	return fmt.Sprintf("%s (%s)", name, endpointsText(slices, ""))
}
