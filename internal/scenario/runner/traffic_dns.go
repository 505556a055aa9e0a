package runner

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
	"ksim/sim/cluster/truth"
)

// resolveService looks up the address that the cluster's DNS has for the Service. It sends no query, so DNS failures do not
// affect the probe.
func (p *trafficProbe) resolveService() {
	changes := p.run.actualClusterState.ChangeCounters().ByCategory[truth.CategoryServices]
	if changes == p.serviceGeneration {
		return
	}
	p.serviceGeneration = changes
	old, oldAddress := p.service, p.address
	p.service = p.serviceKnownToDNS()
	p.updateAddress()
	if p.service == nil && old == nil && p.serviceChangeEvent == 0 { // It may have been deleted before the probe's first request.
		p.serviceChangeEvent = p.deletionOf(api.TraceNameForResource(api.Services, p.target.Namespace, p.target.Name), p.run.Start)
	}
	if isSameServiceVersion(p.service, old) {
		return
	}
	previousChange := p.serviceChangeEvent
	if p.service != nil {
		p.serviceChangeEvent = api.TraceEventOfWrite(p.run.Kernel, p.service)
	} else {
		p.serviceChangeEvent = p.deletionOf(api.TraceObjectName(old), p.run.Kernel.Now().Add(-p.interval()))
	}
	replaced := p.run.actualClusterState.EtcdReplacementCause()
	if replaced <= max(previousChange, p.serviceChangeEvent) {
		return
	}
	p.serviceChangeEvent = replaced // the Service changed because etcd's data was replaced, not through a write
	if p.stats.lastRequestSucceeded && p.address != oldAddress {
		p.reportUnmodeled("resolves "+p.target.String()+" from etcd's replaced data at once",
			"a real CoreDNS may keep the old address until it restarts, and requests to that can still succeed")
	}
}

// isSameServiceVersion reports whether a and b are the same version of one Service, or both nil.
func isSameServiceVersion(a, b *corev1.Service) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.UID == b.UID && a.ResourceVersion == b.ResourceVersion
}

// serviceKnownToDNS returns the probe's Service as the cluster's DNS knows it, or nil if there is none.
func (p *trafficProbe) serviceKnownToDNS() *corev1.Service {
	for _, object := range p.run.actualClusterState.PublishedObjects(api.Services) {
		if service, ok := object.(*corev1.Service); ok && service.Namespace == p.target.Namespace && service.Name == p.target.Name {
			return service
		}
	}
	return nil
}

// updateAddress sets the probe's address from p.service, or the reason why it has none.
func (p *trafficProbe) updateAddress() {
	p.address = ""
	if p.service == nil {
		p.noAddressReason = "no such Service"
		return
	}
	if err := p.target.CheckReachable(p.service); err != nil {
		p.noAddressReason = err.Error()
		if ip := p.service.Spec.ClusterIP; ip == "" || ip == corev1.ClusterIPNone {
			p.reportUnmodeled("counts all requests as failed while "+p.target.String()+" has no cluster IP",
				"a real client connects to the addresses that it gets from DNS, and may succeed")
		}
		return
	}
	port, _ := p.target.ResolvePort(p.service) // cannot fail after CheckReachable
	p.address = fmt.Sprintf("%s:%d", p.service.Spec.ClusterIP, port.Port)
}

// reportUnmodeled raises a notice whose text is "the probe NAME " followed by the argument what.
func (p *trafficProbe) reportUnmodeled(what, realEffect string) {
	p.run.Kernel.ReportUnmodeled("", "the probe "+p.spec.Name+" "+what, realEffect)
}
