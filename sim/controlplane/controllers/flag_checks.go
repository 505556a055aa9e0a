package controllers

import (
	"errors"
	"fmt"
	"math/big"
	"net/netip"
	"slices"
	"strings"

	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models how kube-controller-manager validates its flags (cmd/kube-controller-manager/app/options, core.go, v1.36).

// addFlagChecks declares which flag values the real program rejects, and which values ksim's behavior assumes.
func (o *Options) addFlagChecks(f *controlplane.Flags, release *api.Release) {
	f.AddDelegatingServerChecks()
	f.AddRules(flagRules...)
	f.AddRules(controlplane.Rule{Names: []string{"controllers"},
		Check: func(controlplane.Settings) error { return o.checkControllers(release) }})
	if release.OnlyExternalCloudProviders {
		f.AddRules(
			controlplane.RequireOneOf("cloud-provider", "external", `cloud provider "{}" was specified, but built-in cloud providers are `+
				"disabled. Please set --cloud-provider=external and migrate to an external cloud provider"),
			controlplane.RequireOneOf("cidr-allocator-type", "RangeAllocator", "built-in cloud providers are disabled. The ipam {} is not available"))
	}
	f.AddFileFlags(controlplane.FileFlag{Name: "leader-migration-config", Needs: "enable-leader-migration",
		Check: controlplane.NewFileCheck(`unable to read leader migration configuration from "{}": {error}`, "", nil)})
	f.RestrictModeledValues("controllers", func(word string) bool {
		name := strings.TrimPrefix(word, "-")
		return !slices.ContainsFunc(unmodeledControllers, func(k controllerDescriptor) bool { return k.hasName(name) })
	})

	// ksim assumes the flag values that kubeadm sets.
	f.AssumeValues("use-service-account-credentials", "true")
	f.AssumeTrueIfOtherGiven("allocate-node-cidrs", "cluster-cidr")
	f.AssumeValues("cluster-cidr", controlplane.PodNetworkCIDR, "")
	f.AssumeValues("node-cidr-mask-size", "24", "0")

	// Without a cloud provider, nothing uses the name.
	f.String("cluster-name", "kubernetes", "")
	// The controller manager uses the Service IP range only to avoid giving Nodes an overlapping podCIDR.
	f.String("service-cluster-ip-range", "", "")
	f.RestrictModeledValues("service-cluster-ip-range", func(cidr string) bool {
		prefix, err := netip.ParsePrefix(cidr)
		return err == nil && !prefix.Overlaps(netip.MustParsePrefix(controlplane.PodNetworkCIDR))
	})
}

func positiveFlagRule(name string) controlplane.Rule {
	return controlplane.RequireBetween(name, "1", "", name+" must be greater than 0, but got {}")
}

func positiveUpToRules(name, limit string) []controlplane.Rule {
	return []controlplane.Rule{
		controlplane.RequireBetween(name, "1", "", name+" must not be less than 1, but got {}"),
		controlplane.RequireBetween(name, "", limit, name+" must not be more than "+limit+", but got {}"),
	}
}

var flagRules = slices.Concat(
	[]controlplane.Rule{
		controlplane.RequireBetween("attach-detach-reconcile-sync-period", "1s", "",
			"duration time must be greater than one second as set via command line option reconcile-sync-loop-period"),
		positiveFlagRule("concurrent-cron-job-syncs"),
		positiveFlagRule("concurrent-daemonset-syncs"),
		positiveFlagRule("concurrent-ephemeralvolume-syncs"),
		positiveFlagRule("concurrent-horizontal-pod-autoscaler-syncs"),
		positiveFlagRule("concurrent-job-syncs"),
		positiveFlagRule("concurrent-statefulset-syncs"),
		controlplane.RejectIf("service-cluster-ip-range", "--service-cluster-ip-range can not contain more than two entries",
			func(s controlplane.Settings) bool { return len(s.List("service-cluster-ip-range")) > 2 }),
	},
	positiveUpToRules("concurrent-service-endpoint-syncs", "50"),
	positiveUpToRules("max-endpoints-per-slice", "1000"),
	positiveUpToRules("mirroring-concurrent-service-endpoint-syncs", "50"),
	positiveUpToRules("mirroring-max-endpoints-per-subset", "1000"))

// checkNodeIPAM returns the node IPAM controller's startup error, or nil. The process exits with it once it becomes the leader.
func (o *Options) checkNodeIPAM(s controlplane.Settings) error {
	if s("allocate-node-cidrs") != "true" || !o.isControllerEnabled("node-ipam-controller nodeipam") {
		return nil
	}
	for i, cidr := range strings.Split(s("cluster-cidr"), ",") {
		prefix, err := netip.ParsePrefix(strings.TrimSpace(cidr))
		if err != nil {
			return fmt.Errorf("invalid CIDR[%d]: <nil> (invalid CIDR address: %s)", i, cidr)
		}
		maskSize := big.NewRat(24, 1)
		for _, name := range []string{"node-cidr-mask-size", "node-cidr-mask-size-ipv4"} {
			if s.Number(name).Sign() != 0 {
				maskSize = s.Number(name)
			}
		}
		if prefix.Addr().Is4() && maskSize.Cmp(big.NewRat(int64(prefix.Bits()), 1)) < 0 {
			return errors.New("Controller: Invalid --cluster-cidr, mask size of cluster CIDR must be less than or equal to " +
				"--node-cidr-mask-size configured for CIDR family")
		}
	}
	return nil
}
