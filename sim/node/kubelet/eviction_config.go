package kubelet

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"ksim/sim/api/quantity"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/node/kubelet/configfile"
	"ksim/sim/node/kubelet/configfile/v1beta1"
)

// Models the kubelet's settings for eviction, reserved resources and swap (ParseThresholdConfig in
// pkg/kubelet/eviction/helpers.go; pkg/kubelet/cm/{container_manager,node_container_manager}_linux.go, v1.36). Leaves
// out: thresholds for inodes and PIDs, which are never met, and the cgroups of the daemons for which resources are reserved.

// The eviction signals that ksim observes.
const (
	signalMemory            = "memory.available"
	signalAllocatableMemory = "allocatableMemory.available"
	signalNodeFS            = "nodefs.available"
	signalImageFS           = "imagefs.available" // the same file system as nodefs
)

// resourceConfig holds the settings that say how much of the machine is left to pods.
type resourceConfig struct {
	hard, soft, softGracePeriod, minimumReclaim map[string]string // by signal
	kubeReserved, systemReserved                map[string]string // by resource
	pressureTransitionPeriod                    time.Duration
	maxPodGracePeriod                           int32 // in seconds, for soft evictions
	failSwapOn                                  bool
	enforcesAllocatableOnPods                   bool // enforceNodeAllocatable includes pods
}

// defaultResourceConfig returns the defaults from pkg/kubelet/apis/config/v1beta1/defaults{,_linux}.go.
func defaultResourceConfig() resourceConfig {
	return resourceConfig{
		hard: map[string]string{signalMemory: "100Mi", signalNodeFS: "10%", "nodefs.inodesFree": "5%", signalImageFS: "15%",
			"imagefs.inodesFree": "5%"},
		pressureTransitionPeriod:  5 * time.Minute,
		failSwapOn:                true,
		enforcesAllocatableOnPods: true,
	}
}

func (c *resourceConfig) addFlags(f *controlplane.Flags) {
	f.Var(&pairsFlag{pairs: &c.hard, separator: "<"}, "eviction-hard", "")
	f.Var(&pairsFlag{pairs: &c.soft, separator: "<"}, "eviction-soft", "")
	f.Var(&pairsFlag{pairs: &c.softGracePeriod, separator: "="}, "eviction-soft-grace-period", "")
	f.Var(&pairsFlag{pairs: &c.minimumReclaim, separator: "="}, "eviction-minimum-reclaim", "")
	f.Var(&pairsFlag{pairs: &c.kubeReserved, separator: "="}, "kube-reserved", "")
	f.Var(&pairsFlag{pairs: &c.systemReserved, separator: "="}, "system-reserved", "")
	f.DurationVar(&c.pressureTransitionPeriod, "eviction-pressure-transition-period", c.pressureTransitionPeriod, "")
	f.Int32Var(&c.maxPodGracePeriod, "eviction-max-pod-grace-period", c.maxPodGracePeriod, "")
	f.BoolVar(&c.failSwapOn, "fail-swap-on", c.failSwapOn, "")
}

// pairsFlag is a flag such as memory.available<1Gi,nodefs.available<5%. Its first use replaces the default map.
type pairsFlag struct {
	pairs           *map[string]string
	separator       string
	defaultsCleared bool
}

// Set implements pflag.Value.
func (f *pairsFlag) Set(text string) error {
	if !f.defaultsCleared {
		*f.pairs, f.defaultsCleared = map[string]string{}, true
	}
	for pair := range strings.SplitSeq(text, ",") {
		key, value, ok := strings.Cut(pair, f.separator)
		if ok {
			(*f.pairs)[strings.TrimSpace(key)] = strings.TrimSpace(value)
		} else if pair != "" {
			return fmt.Errorf("malformed pair, expect string%sstring", f.separator)
		}
	}
	return nil
}

// String implements pflag.Value.
func (f *pairsFlag) String() string {
	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(*f.pairs)) {
		pairs = append(pairs, key+f.separator+(*f.pairs)[key])
	}
	return strings.Join(pairs, ",")
}

// Type implements pflag.Value.
func (f *pairsFlag) Type() string { return "mapStringString" }

// applyFile applies the settings in a configuration file. Setting one hard threshold switches the default ones off.
func (c *resourceConfig) applyFile(file *v1beta1.KubeletConfiguration) {
	if merge := file.MergeDefaultEvictionSettings; merge != nil && *merge {
		maps.Copy(c.hard, file.EvictionHard)
	} else if file.EvictionHard != nil {
		c.hard = file.EvictionHard
	}
	c.soft, c.softGracePeriod = file.EvictionSoft, file.EvictionSoftGracePeriod
	c.minimumReclaim = file.EvictionMinimumReclaim
	c.kubeReserved, c.systemReserved = file.KubeReserved, file.SystemReserved
	c.maxPodGracePeriod = file.EvictionMaxPodGracePeriod
	overrideIfSet(&c.pressureTransitionPeriod, file.EvictionPressureTransitionPeriod)
	if file.FailSwapOn != nil {
		c.failSwapOn = *file.FailSwapOn
	}
}

// validate returns the error with which the kubelet refuses the thresholds or reservations on any machine.
func (c *resourceConfig) validate() error {
	for _, reserved := range []map[string]string{c.kubeReserved, c.systemReserved} {
		for _, name := range slices.Sorted(maps.Keys(reserved)) {
			if !slices.Contains([]string{"cpu", "memory", "ephemeral-storage", "pid"}, name) {
				return fmt.Errorf("cannot reserve %q resource", name)
			}
			amount, err := quantity.Parse(reserved[name])
			if err != nil {
				return fmt.Errorf("failed to parse quantity %q for %q resource: %w", reserved[name], name, err)
			}
			if amount.Sign() < 0 {
				return fmt.Errorf("resource quantity for %q cannot be negative: %v", name, reserved[name])
			}
		}
	}
	return configfile.CheckThresholds(&v1beta1.KubeletConfiguration{EvictionHard: c.hard, EvictionSoft: c.soft,
		EvictionSoftGracePeriod: c.softGracePeriod, EvictionMinimumReclaim: c.minimumReclaim})
}

// checkMachine returns the error with which the kubelet refuses to run on its machine (NewContainerManager,
// validateNodeAllocatable).
func (c *resourceConfig) checkMachine(p *hardware.Process, options *Options) error {
	if m := p.Machine(); c.failSwapOn && len(m.Swaps()) > 0 {
		swaps := strings.Split(strings.TrimSpace(m.ProcSwaps()), "\n")
		if !options.Release.LogsSwapDevices {
			return fmt.Errorf("running with swap on is not supported, please disable swap! or set --fail-swap-on flag to false. "+
				"/proc/swaps contained: %v", swaps)
		}
		p.Log(infoLine(fmt.Sprintf("%q /proc/swaps contents=%q", "Swap is on", strings.Join(swaps, "\n"))))
		return errors.New("running with swap on is not supported, please disable swap or set --fail-swap-on flag to false")
	}
	for _, thresholds := range []map[string]string{c.hard, c.soft} {
		for _, signal := range slices.Sorted(maps.Keys(thresholds)) {
			if value := thresholds[signal]; !isObservedSignal(signal) && isHighThreshold(value) {
				p.ReportUnmodeled("the eviction threshold "+signal+"<"+value+" is never met", "a real kubelet may evict pods")
			}
		}
	}
	if len(c.kubeReserved)+len(c.systemReserved) == 0 && c.hard[signalMemory] == "100Mi" && c.hard[signalNodeFS] == "10%" {
		return nil
	}
	capacity := options.capacity(0)
	for _, name := range reservableResources {
		if have, reserved := capacity[name], c.reservation(name, capacity[name]); reserved.Cmp(have) > 0 {
			return fmt.Errorf("invalid Node Allocatable configuration. Resource %q has a reservation of %s but capacity of %s. "+
				"Expected capacity >= reservation.", name, &reserved, &have)
		}
	}
	return nil
}

func isObservedSignal(signal string) bool {
	return signal == signalMemory || signal == signalAllocatableMemory || signal == signalNodeFS || signal == signalImageFS
}

// isHighThreshold reports whether a threshold for inodes or PIDs could be met on a machine that has not run out of them.
// A heuristic: more than half, or more than a million.
func isHighThreshold(value string) bool {
	const million = 1_000_000
	return thresholdBytes(value, 2*million) > million
}

// infoLine is a line of the kubelet's log.
type infoLine string

// String returns the line.
func (l infoLine) String() string { return string(l) }

// thresholdBytes converts a valid threshold, a quantity or a percentage of capacity, to bytes. It returns 0 for none.
func thresholdBytes(value string, capacity int64) int64 {
	if value == "" || value == "100%" { // like 0%, 100% switches a threshold off
		return 0
	}
	number, isPercentage := strings.CutSuffix(value, "%")
	amount, _ := quantity.Parse(number) // 0 for the odd forms that only strconv.ParseFloat accepts
	if isPercentage {
		return capacity >> 10 * amount.MilliValue() / 100_000 << 10
	}
	return min(amount.Value(), 1<<60)
}

var reservableResources = [...]corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory, corev1.ResourceEphemeralStorage}

// reservedForDaemons returns the sum of kubeReserved and systemReserved for a resource.
func (c *resourceConfig) reservedForDaemons(name corev1.ResourceName) (sum resource.Quantity) {
	for _, reserved := range []map[string]string{c.kubeReserved, c.systemReserved} {
		if text := reserved[string(name)]; text != "" {
			amount, _ := quantity.Parse(text) // cannot fail: the configuration was validated
			sum.Add(amount)
		}
	}
	return sum
}

// reservation returns the part of a resource that is not allocatable: what is reserved, and the hard eviction threshold.
func (c *resourceConfig) reservation(name corev1.ResourceName, capacity resource.Quantity) resource.Quantity {
	sum := c.reservedForDaemons(name)
	switch name {
	case corev1.ResourceMemory:
		sum.Add(*resource.NewQuantity(thresholdBytes(c.hard[signalMemory], capacity.Value()), resource.BinarySI))
	case corev1.ResourceEphemeralStorage:
		sum.Add(*resource.NewQuantity(thresholdBytes(c.hard[signalNodeFS], capacity.Value()), resource.BinarySI))
	}
	return sum
}

// allocatable returns what is left of the capacity for pods.
func (c *resourceConfig) allocatable(capacity corev1.ResourceList) corev1.ResourceList {
	list := capacity.DeepCopy()
	for _, name := range reservableResources {
		left := list[name]
		left.Sub(c.reservation(name, left))
		if name == corev1.ResourceEphemeralStorage {
			left = *resource.NewQuantity(left.Value(), resource.DecimalSI)
		}
		if left.Sign() >= 0 {
			list[name] = left
		}
	}
	return list
}

// podMemoryLimit returns the limit of the pods' cgroup in bytes, or 0 for none (enforceNodeAllocatableCgroups). Unlike the allocatable
// memory, the limit is not reduced by the eviction threshold.
func (c *resourceConfig) podMemoryLimit(m *hardware.Machine) int64 {
	reserved := c.reservedForDaemons(corev1.ResourceMemory)
	if !c.enforcesAllocatableOnPods || reserved.IsZero() {
		return 0
	}
	return max(m.MemoryCapacity()-reserved.Value(), 1)
}

// thresholds returns the thresholds that ksim observes on a machine, those for memory first (byEvictionPriority).
func (c *resourceConfig) thresholds(m *hardware.Machine) (list []evictionThreshold) {
	for _, signal := range [...]string{signalMemory, signalAllocatableMemory, signalNodeFS, signalImageFS} {
		t := evictionThreshold{signal: signal, resource: corev1.ResourceEphemeralStorage, capacity: m.Disk().Capacity()}
		setting := signal
		if signal == signalMemory || signal == signalAllocatableMemory {
			t.resource, t.capacity = corev1.ResourceMemory, m.MemoryCapacity()
		}
		if signal == signalAllocatableMemory { // the pods' cgroup gets a copy of the hard threshold (addAllocatableThresholds)
			reserved := c.reservedForDaemons(corev1.ResourceMemory)
			t.capacity -= reserved.Value()
			if c.hard[signal] == "" && c.enforcesAllocatableOnPods {
				setting = signalMemory
			}
		}
		t.minimumReclaim = thresholdBytes(c.minimumReclaim[setting], t.capacity)
		t.bytes = thresholdBytes(c.hard[setting], t.capacity)
		if t.bytes > 0 {
			list = append(list, t)
		}
		t.bytes, t.soft = thresholdBytes(c.soft[signal], t.capacity), true
		if t.bytes > 0 {
			t.gracePeriod, _ = time.ParseDuration(c.softGracePeriod[signal]) // cannot fail: the configuration was validated
			list = append(list, t)
		}
	}
	return list
}
