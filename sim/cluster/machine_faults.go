package cluster

import (
	"slices"

	"ksim/sim/hardware"
)

// faultCache holds a machine's faults for observers. During a partition, finding them means checking the link to every other machine.
type faultCache struct {
	allFaults  hardware.Faults
	generation uint64 // incremented whenever the field "allFaults" changes

	// The inputs from which the field "allFaults" was last computed.
	localFaults     hardware.Faults
	linkChangeCount uint64
}

// MachineFaults implements truth.ActualClusterState.
func (t *groundTruth) MachineFaults(name string) hardware.Faults {
	return slices.Clone(t.refreshFaults(name).allFaults)
}

// MachineFaultGeneration implements truth.ActualClusterState.
func (t *groundTruth) MachineFaultGeneration(name string) uint64 {
	return t.refreshFaults(name).generation
}

// refreshFaults brings a machine's faultCache up to date, and returns it. It is empty for an unknown or hidden machine.
func (t *groundTruth) refreshFaults(name string) *faultCache {
	h := t.cluster.hostsByName[name]
	if h == nil || h.isHiddenClient {
		return &faultCache{}
	}
	cache := &h.faultCache
	services := h.serviceFaults()
	local := append(h.machine.LocalFaults(), services...)
	linkChangeCount := t.cluster.datacenter.LinkChangeCount()
	if linkChangeCount == cache.linkChangeCount && slices.EqualFunc(local, cache.localFaults, hardware.Fault.Equal) {
		return cache
	}
	cache.localFaults = local
	cache.linkChangeCount = linkChangeCount
	if all := append(h.machine.Faults(), services...); !slices.EqualFunc(all, cache.allFaults, hardware.Fault.Equal) {
		cache.allFaults = all
		cache.generation++
	}
	return cache
}

// serviceFaults returns the faults of the machine's software: it is booting or shutting down, a service is stopped, or a certificate
// has expired.
func (h *host) serviceFaults() hardware.Faults {
	var faults hardware.Faults
	switch up := h.machine.Up(); {
	case up && !h.machine.Booted():
		faults = append(faults, hardware.Fault{Kind: hardware.FaultBooting})
	case up && h.machine.Stopping():
		faults = append(faults, hardware.Fault{Kind: hardware.FaultShuttingDown})
	}
	for _, service := range h.systemdManager.StoppedServices() {
		faults = append(faults, hardware.Fault{Kind: hardware.FaultServiceStopped, Process: service})
	}
	if h.certExpired {
		faults = append(faults, hardware.Fault{Kind: hardware.FaultCertificateExpired})
	}
	return faults
}
