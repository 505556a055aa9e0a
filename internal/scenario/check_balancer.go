package scenario

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/validation"

	"k8s.io/utils/ptr"

	"ksim/internal/scenario/source"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/lb/kubevip"
)

// Limits on load balancer settings. They are ksim's own, not taken from upstream.
const (
	maxBalancers = 2
	// more frequent health checks would dominate the simulation's running time
	minHealthCheckInterval = 100 * time.Millisecond
)

// balancerDefaults returns the defaults of a kind of load balancer, and the names of the settings that it accepts.
// It returns nil for an unknown kind.
func balancerDefaults(kind spec.BalancerKind, in *LoadBalancer) (lb *spec.LoadBalancer, settings string) {
	const cloudSettings = "check inter fall rise hairpin"
	switch kind {
	case spec.BalancerHAProxy, spec.BalancerKeepalived:
		return haproxyDefaults(kind, spec.BalancerPlacement(in.Placement))
	case spec.BalancerPerNode:
		return proxyDefaults(in.Proxy)
	case spec.BalancerKubeVIP:
		return &spec.LoadBalancer{Placement: spec.BalancerOnControlPlanes}, "on lease balance"
	case spec.BalancerDNS:
		// An estimate of the default TTL of most DNS providers; not measured.
		return &spec.LoadBalancer{TTL: 5 * time.Minute}, "ttl"
	case spec.BalancerAWS: // defaults from the AWS guide "Health checks for your target groups" (2022)
		return &spec.LoadBalancer{HealthCheck: "tcp", Inter: 30 * time.Second, Fall: 3, Rise: 3, Hairpin: spec.HairpinFails},
			cloudSettings
	case spec.BalancerAzure: // the minimum values allowed by the Azure guide "Load Balancer health probes"
		return &spec.LoadBalancer{HealthCheck: "tcp", Inter: 5 * time.Second, Fall: 2, Rise: 2, Hairpin: spec.HairpinFails},
			cloudSettings
	case spec.BalancerGCP: // defaults of "gcloud compute health-checks create"
		return &spec.LoadBalancer{HealthCheck: "tcp", Inter: 5 * time.Second, Fall: 2, Rise: 2, Hairpin: spec.HairpinToOwnServer},
			cloudSettings
	}
	return nil, ""
}

// proxyDefaults returns the defaults and accepted settings of a per-node proxy. The values are those of kubespray
// v2.28.
func proxyDefaults(proxy string) (lb *spec.LoadBalancer, settings string) {
	switch proxy {
	case "haproxy":
		return &spec.LoadBalancer{PerNodeProxyProgram: proxy, HealthCheck: "/healthz", Inter: 15 * time.Second, Fall: 2, Rise: 2,
			Timeout: 5 * time.Minute}, "proxy check inter fall rise timeout"
	case "k3s":
		return &spec.LoadBalancer{PerNodeProxyProgram: "k3s-agent"}, "proxy"
	}
	return &spec.LoadBalancer{PerNodeProxyProgram: "nginx", Timeout: 10 * time.Minute}, "proxy timeout failTimeout"
}

// haproxyDefaults returns the defaults and accepted settings of HAProxy, with or without keepalived's check script.
func haproxyDefaults(kind spec.BalancerKind, on spec.BalancerPlacement) (lb *spec.LoadBalancer, settings string) {
	// HAProxy defaults to inter 2s, fall 3 and rise 2 (configuration manual, section 5.2).
	lb = &spec.LoadBalancer{Placement: cmp.Or(on, spec.BalancerOnDedicatedMachines), HealthCheck: "/healthz", Inter: 2 * time.Second, Fall: 3, Rise: 2,
		Timeout: time.Hour, Count: 1}
	settings = "on check inter fall rise timeout nopreempt advertInt priority"
	if kind == spec.BalancerKeepalived {
		lb.Placement = cmp.Or(on, spec.BalancerOnControlPlanes)
		lb.Count = maxBalancers
		settings = settings + " script"
	}
	switch {
	case lb.Placement == spec.BalancerOnControlPlanes:
		return lb, settings
	case kind == spec.BalancerKeepalived:
		return lb, settings + " zones"
	}
	return lb, settings + " count zones"
}

// balancerChoice holds those settings of a "loadBalancer" section that decide which load balancer it describes. A field is empty if it is
// not given. All other settings only tune a load balancer.
type balancerChoice struct {
	kind      spec.BalancerKind
	placement spec.BalancerPlacement
	count     string
}

// choiceOfBalancer returns the choice in a "loadBalancer" section, which may be nil.
func choiceOfBalancer(section *source.Node) balancerChoice {
	var choice balancerChoice
	if section != nil {
		for _, entry := range section.ResolveParam().MapEntries {
			choice.set(entry.Key.Text, entry.Value.Text)
		}
	}
	return choice
}

// set records a setting of the section, unless it only tunes the load balancer.
func (c *balancerChoice) set(key, value string) {
	switch key {
	case "kind":
		c.kind = spec.BalancerKind(value)
	case "on":
		c.placement = spec.BalancerPlacement(value)
	case "count":
		c.count = value
	}
}

// impliedKind returns the kind of load balancer that the choice describes by itself.
func (c balancerChoice) impliedKind() spec.BalancerKind {
	if c.kind == "" && c.placement == spec.BalancerOnControlPlanes {
		return spec.BalancerKeepalived // the setup described in kubeadm's ha-considerations.md
	}
	return cmp.Or(c.kind, spec.BalancerHAProxy)
}

// changeFrom returns the choice without the placement and the count that it has in common with the current one.
func (c balancerChoice) changeFrom(current balancerChoice) balancerChoice {
	if c.placement == current.placement {
		c.placement = ""
	}
	if c.count == current.count {
		c.count = ""
	}
	return c
}

// replaces reports whether the choice asks for another kind of load balancer than the current one.
func (c balancerChoice) replaces(current spec.BalancerKind) bool {
	if c.kind == "" && c.count == "" {
		switch {
		case c.placement == "", current == spec.BalancerKeepalived: // keepalived can run in either place
			return false
		case current == spec.BalancerKubeVIP:
			return c.placement != spec.BalancerOnControlPlanes
		}
	}
	return c.impliedKind() != current
}

// dropInapplicableSettings removes the settings from a "loadBalancer" section that a load balancer of the given kind and placement does not
// accept, except for those in keep, and returns their names. An empty placement selects the kind's default.
func dropInapplicableSettings(section *source.Node, kind spec.BalancerKind, placement spec.BalancerPlacement, keep []string) []string {
	in := &LoadBalancer{Placement: string(placement)}
	if proxy := section.Get("proxy"); proxy != nil {
		in.Proxy = proxy.Text
	}
	defaults, accepted := balancerDefaults(kind, in)
	if defaults == nil { // the decoder will report the unknown kind
		return nil
	}
	keep = slices.Concat(keep, strings.Fields(accepted), []string{"kind"})
	var dropped []string
	for _, entry := range section.MapEntries {
		if key := entry.Key.Text; !slices.Contains(keep, key) {
			dropped = append(dropped, key)
			section.Delete(key)
		}
	}
	return dropped
}

// checkLoadBalancer validates the load balancer settings and stores them in the cluster spec. By default, a cluster has
// a load balancer only if it has several control plane nodes, or machines with the role load-balancer.
func (c *validator) checkLoadBalancer(in *ClusterSection, s *spec.ClusterSpec) {
	listed := s.MachinesWithRole(spec.RoleLoadBalancer)
	b := cmp.Or(in.LoadBalancer, c.balancerOfDump(), &LoadBalancer{Off: len(s.ControlPlanes()) <= 1 && len(listed) == 0})
	if b.Off {
		if len(listed) > 0 {
			c.errorf(b, "loadBalancer: false, but %s has the role load-balancer", listed[0].Name)
		}
		return
	}
	choice := balancerChoice{kind: spec.BalancerKind(b.Kind), placement: spec.BalancerPlacement(b.Placement)}
	if b.Count != nil {
		choice.count = strconv.Itoa(*b.Count)
	}
	kind := choice.impliedKind()
	if copied := c.balancerOfDump(); copied != nil && !copied.Off && !choice.replaces(spec.BalancerKind(copied.Kind)) {
		kind = spec.BalancerKind(copied.Kind)
		b.Proxy = cmp.Or(b.Proxy, copied.Proxy)
	}
	lb, settings := balancerDefaults(kind, b)
	if lb == nil { // the decoder has already reported the unknown kind
		return
	}
	c.checkBalancerSettings(b, kind, strings.Fields(settings))
	c.checkBalancerValues(b)
	lb.Kind, lb.HealthCheck = kind, cmp.Or(b.HealthCheck, lb.HealthCheck)
	lb.Inter = ptr.Deref(b.CheckInterval, lb.Inter)
	lb.Fall = ptr.Deref(b.UnhealthyThreshold, lb.Fall)
	lb.Rise = ptr.Deref(b.HealthyThreshold, lb.Rise)
	lb.Timeout, lb.NoPreempt = ptr.Deref(b.Timeout, lb.Timeout), ptr.Deref(b.Nopreempt, false)
	lb.Count, lb.Zones = min(ptr.Deref(b.Count, lb.Count), maxBalancers), b.Zones
	lb.TTL, lb.Hairpin = ptr.Deref(b.TTL, lb.TTL), cmp.Or(spec.HairpinMode(b.Hairpin), lb.Hairpin)
	lb.FailTimeout = c.requireWholeSeconds(b.FailTimeout, "failTimeout", 0)
	s.LoadBalancer = lb
	if len(listed) > 0 {
		c.placeBalancerOnListedMachines(b, lb, listed)
	}
	// Warn about unused zones only if count is unset. A file that sets count may list extra zones on purpose, so that --set can raise the
	// count.
	if len(listed) == 0 && b.Count == nil && lb.Count > 0 && len(lb.Zones) > lb.Count {
		c.warn(&b.Zones, 0, "zones: zone %s gets no load balancer, because count defaults to %d; count can be at most %d",
			lb.Zones[lb.Count], lb.Count, maxBalancers)
	}
	if kind.IsCloud() && lb.Hairpin == spec.HairpinFails && len(s.ControlPlanes()) == 1 {
		c.Problems.AddAt(cmp.Or(c.NodeOf(&b.Hairpin), c.NodeOf(b)), "the only control plane node would never reach its own "+
			"API server through this load balancer, and kubeadm init would fail; set hairpin: works")
	}
	c.checkCloudLimits(b, kind)
	c.checkVRRP(b, s)
	switch kind {
	case spec.BalancerKeepalived:
		c.checkKeepalivedScript(b, lb)
	case spec.BalancerKubeVIP:
		c.checkKubeVIP(b, s)
	}
	if networkNode := c.NodeOf(&in.Network); networkNode.Get("betweenZones") != nil && b.Kind != "" && s.VirtualIPSpansZones() {
		c.warn(&b.Kind, 0, "kind: the virtual IP moves by ARP, so all zones must be in one subnet; ksim assumes they are")
	}
}

// checkCloudLimits warns about health check settings that the cloud provider would refuse. The limits are those of CreateTargetGroup in
// AWS's API and of a probe in Azure's. For Google Cloud, it checks only that the interval is a whole number of seconds.
func (c *validator) checkCloudLimits(b *LoadBalancer, kind spec.BalancerKind) {
	const consequence = "so a real load balancer cannot behave like this one"
	if inter := b.CheckInterval; inter != nil && kind.IsCloud() && *inter >= minHealthCheckInterval {
		allowed := ""
		switch {
		case kind == spec.BalancerAWS && (*inter < 5*time.Second || *inter > 300*time.Second):
			allowed = "5s to 5m"
		case kind == spec.BalancerAzure && *inter < 5*time.Second:
			allowed = "5s or more"
		case *inter%time.Second != 0:
			allowed = "whole seconds"
		}
		if allowed != "" {
			c.warn(inter, 0, "inter: %s, but %s allows only %s, %s", FormatDuration(*inter), kind, allowed, consequence)
		}
	}
	checkThreshold := func(what string, count *int) {
		if kind == spec.BalancerAWS && count != nil && (*count == 1 || *count > 10) { // counts below 1 are rejected by checkHealthCheckThresholds
			c.warn(count, 0, "%s: %d, but %s allows only 2 to 10, %s", what, *count, kind, consequence)
		}
	}
	checkThreshold("fall", b.UnhealthyThreshold)
	checkThreshold("rise", b.HealthyThreshold)
}

// balancerOfDump returns the load balancer settings inferred from the cluster dump, or nil if there is no dump or nothing could be
// inferred.
func (c *validator) balancerOfDump() *LoadBalancer {
	if c.Dump == nil || c.Dump.Balancer() == nil {
		return nil
	}
	b := c.Dump.Balancer()
	return &LoadBalancer{Off: b.Kind == "", Kind: string(b.Kind), Proxy: b.Proxy}
}

// placeBalancerOnListedMachines makes the machines with the role load-balancer run the load balancer. It rejects the settings
// that would put it elsewhere.
func (c *validator) placeBalancerOnListedMachines(b *LoadBalancer, lb *spec.LoadBalancer, listed []spec.Machine) {
	lb.Placement = spec.BalancerOnServers
	lb.Count = len(listed)
	switch {
	case lb.Kind != spec.BalancerHAProxy && lb.Kind != spec.BalancerKeepalived:
		c.errorf(&b.Kind, "kind: %s needs no machines, but %s has the role load-balancer; allowed: haproxy, keepalived", lb.Kind, listed[0].Name)
	case lb.Kind == spec.BalancerKeepalived && len(listed) == 1:
		c.errorf(b, "loadBalancer: keepalived needs two or more machines with the role load-balancer, and only %s has it", listed[0].Name)
	}
	for _, key := range []string{"on", "count", "zones"} {
		if value := c.NodeOf(b).ResolveParam().Get(key); value != nil {
			c.Problems.AddAt(value, "%s: the load balancer runs on the machines with the role load-balancer; leave out %s", key, key)
		}
	}
}

// checkVRRP validates keepalived's VRRP settings and stores them in the cluster spec. It rejects them if the cluster
// has no virtual IP.
func (c *validator) checkVRRP(b *LoadBalancer, s *spec.ClusterSpec) {
	lb := s.LoadBalancer
	if (lb.Placement == spec.BalancerOnDedicatedMachines || lb.Placement == spec.BalancerOnServers) && !s.HasVirtualIP() {
		for _, key := range []string{"nopreempt", "advertInt", "priority"} {
			if value := c.NodeOf(b).ResolveParam().Get(key); value != nil {
				c.Problems.AddAt(value, "%s: this is only for two load balancers that share an address:  count: 2", key)
			}
		}
		return
	}
	lb.AdvertInt = c.requireWholeSeconds(b.AdvertisementInterval, "advertInt", 0)
	if lb.AdvertInt > 255*time.Second { // the interval field of a VRRPv2 advertisement is one byte
		c.errorf(b.AdvertisementInterval, "advertInt: %s, want 1s to 255s", FormatDuration(lb.AdvertInt))
	}
	// The backup machines need a lower priority, and 255 is reserved for the address owner (RFC 3768).
	lb.Priority = ptr.Deref(b.Priority, 0)
	if b.Priority != nil && (lb.Priority < 2 || lb.Priority > 254) {
		c.errorf(b.Priority, "priority: %d, want 2 to 254", lb.Priority)
	}
}

// checkKeepalivedScript validates the settings of keepalived's check script and stores them in lb. The defaults come
// from kubeadm's ha-considerations.md.
func (c *validator) checkKeepalivedScript(b *LoadBalancer, lb *spec.LoadBalancer) {
	in := cmp.Or(b.KeepalivedScript, &CheckScript{})
	lb.CheckScript = spec.KeepalivedCheckScript{Interval: c.requireWholeSeconds(in.Interval, "interval", 3*time.Second), Fall: ptr.Deref(in.FailureThreshold, 10),
		Rise: ptr.Deref(in.SuccessThreshold, 2), Weight: ptr.Deref(in.Weight, -2)}
	c.checkHealthCheckThresholds(in.FailureThreshold, in.SuccessThreshold)
	switch weight := lb.CheckScript.Weight; {
	case weight < -253 || weight > 253:
		c.errorf(in.Weight, "weight: %d, want -253 to 253", weight)
	case weight != 0 && lb.NoPreempt:
		c.warn(b.Nopreempt, 0, "nopreempt: a machine whose check script fails keeps the address, because the script only "+
			"lowers its priority; with  script: {weight: 0}  it gives the address up")
	}
}

// checkKubeVIP validates kube-vip's settings and stores them in the cluster spec. It rejects clusters that cannot run
// kube-vip.
func (c *validator) checkKubeVIP(b *LoadBalancer, s *spec.ClusterSpec) {
	in := cmp.Or(b.Lease, &KubeVIPLease{})
	e := kubevip.DefaultConfig().Election
	e.LeaseDuration = c.requireWholeSeconds(in.Duration, "duration", e.LeaseDuration)
	e.RenewDeadline = c.requireWholeSeconds(in.RenewDeadline, "renewDeadline", e.RenewDeadline)
	e.RetryPeriod = c.requireWholeSeconds(in.RetryPeriod, "retryPeriod", e.RetryPeriod)
	s.LoadBalancer.Lease = spec.KubeVIPLeaseTiming{Duration: e.LeaseDuration, RenewDeadline: e.RenewDeadline,
		RetryPeriod: e.RetryPeriod}
	s.LoadBalancer.KubeVIPLoadBalancing = b.SpreadConnections
	if e.ValidateDurations() != nil {
		c.errorf(in, "lease: duration %s, renewDeadline %s, retryPeriod %s; each must be longer than the next, and "+
			"renewDeadline longer than 1.2 times retryPeriod", e.LeaseDuration, e.RenewDeadline, e.RetryPeriod)
	}
	release, err := api.ParseRelease(s.KubernetesVersion)
	switch {
	case b.Placement == string(spec.BalancerOnDedicatedMachines):
		c.errorf(&b.Placement, "on: kube-vip runs on the control plane nodes; dedicated machines need  kind: keepalived")
	case s.InstallMethod != spec.InstallKubeadm:
		c.errorf(&b.Kind, "kind: kube-vip is a static pod, so it needs  install: kubeadm;  kind: keepalived  needs no kubelet")
	case err == nil && !release.SupportsLeaseLocks:
		c.errorf(&b.Kind, "kind: kube-vip elects its leader with a Lease, so it needs Kubernetes v1.14 or later")
	}
}

// requireWholeSeconds returns a duration setting that must be a positive whole number of seconds. It returns the default if
// the setting is unset or invalid, and reports an error in the latter case.
func (c *validator) requireWholeSeconds(given *time.Duration, what string, otherwise time.Duration) time.Duration {
	if given != nil && (*given <= 0 || *given%time.Second != 0) {
		c.errorf(given, "%s: %s, want whole seconds, 1s or more", what, FormatDuration(*given))
		return otherwise
	}
	return ptr.Deref(given, otherwise)
}

// checkHealthCheckThresholds rejects health check thresholds (fall and rise) below 1.
func (c *validator) checkHealthCheckThresholds(fall, rise *int) {
	if fall != nil && *fall < 1 {
		c.errorf(fall, "fall: %d, want 1 or more", *fall)
	}
	if rise != nil && *rise < 1 {
		c.errorf(rise, "rise: %d, want 1 or more", *rise)
	}
}

// checkBalancerTimer rejects a timer of a load balancer that is zero or too long. length is nil if the timer is not set.
func (c *validator) checkBalancerTimer(name string, length *time.Duration) {
	switch {
	case length == nil:
	case *length == 0:
		c.errorf(length, "%s: 0, want more than 0", name)
	case *length > maxBalancerTimer:
		c.errorf(length, "%s: %s, want %s or less", name, FormatDuration(*length), FormatDuration(maxBalancerTimer))
	}
}

// checkBalancerSettings rejects settings that do not apply to the given kind of load balancer.
func (c *validator) checkBalancerSettings(b *LoadBalancer, kind spec.BalancerKind, allowed []string) {
	node := c.NodeOf(b)
	if node == nil {
		return
	}
	for _, p := range node.ResolveParam().MapEntries {
		if key := p.Key.Text; key != "kind" && !slices.Contains(allowed, key) {
			c.Problems.AddAt(p.Key, "%s: this setting does not apply to this load balancer (%s); allowed: %s", key, kind,
				joinOrNone(allowed))
		}
	}
}

// maxBalancerTimer is the longest time that HAProxy accepts, 2147483647 ms, in whole hours.
const maxBalancerTimer = 596 * time.Hour

// checkBalancerValues rejects values that are invalid for every kind of load balancer.
func (c *validator) checkBalancerValues(b *LoadBalancer) {
	if count := ptr.Deref(b.Count, 1); count < 1 || count > maxBalancers {
		c.errorf(b.Count, "count: %d, want 1 or %d; for none, write loadBalancer: false", count, maxBalancers)
	}
	for i := range b.Zones {
		if problems := validation.IsValidLabelValue(b.Zones[i]); b.Zones[i] == "" || problems != nil {
			c.errorf(&b.Zones[i], "zones: %q may contain only letters, digits and dashes", b.Zones[i])
		}
	}
	c.checkHealthCheckThresholds(b.UnhealthyThreshold, b.HealthyThreshold)
	c.checkBalancerTimer("inter", b.CheckInterval)
	c.checkBalancerTimer("timeout", b.Timeout)
	if b.CheckInterval != nil && *b.CheckInterval > 0 && *b.CheckInterval < minHealthCheckInterval {
		c.errorf(b.CheckInterval, "inter: %s, want %s or more", FormatDuration(*b.CheckInterval), FormatDuration(minHealthCheckInterval))
	}
}
