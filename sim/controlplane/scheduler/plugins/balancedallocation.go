package plugins

import (
	"math/bits"

	fwk "ksim/sim/controlplane/scheduler/framework"
)

// BalancedAllocation prefers nodes whose CPU and memory utilization are, or would become, similar.
//
// Models kube-scheduler's NodeResourcesBalancedAllocation plugin over CPU and memory
// (pkg/scheduler/framework/plugins/noderesources/balanced_allocation.go, v1.36, and its earlier versions). Leaves out:
// other resources.
type BalancedAllocation struct{ features *fwk.Features }

// fullUtilization is a utilization of 100%. Utilization is a fixed-point number in billionths.
const whole = 1_000_000_000

var skipBalanced = fwk.NewStatus(fwk.Skip, balancedAllocation)

// Name implements fwk.Plugin.
func (pl *BalancedAllocation) Name() string { return balancedAllocation }

// PreScore implements fwk.PreScorePlugin.
func (pl *BalancedAllocation) PreScore(_ *fwk.CycleState, pod *fwk.PodInfo, _ []*fwk.NodeInfo) *fwk.Status {
	if pl.features.BalancedSkipsBestEffort && pod.Requests.MilliCPU == 0 && pod.Requests.Memory == 0 {
		return skipBalanced
	}
	return nil
}

// Score implements fwk.ScorePlugin.
func (pl *BalancedAllocation) Score(_ *fwk.CycleState, pod *fwk.PodInfo, node *fwk.NodeInfo) int64 {
	has, used := &node.Allocatable, &node.Requested
	cpu, memory := pod.Requests.MilliCPU, pod.Requests.Memory
	if pl.features.BalancedDefaults {
		used = &node.NonZeroRequested
		cpu = pod.NonZero.MilliCPU
		memory = pod.NonZero.Memory
	}
	if pl.features.BalancedDistance {
		c, m := share(used.MilliCPU+cpu, has.MilliCPU), share(used.Memory+memory, has.Memory)
		if c >= whole || m >= whole {
			return 0
		}
		return (whole - distance(c, m)) * pl.features.MaxNodeScore / whole
	}
	with := balance(used.MilliCPU+cpu, used.Memory+memory, has)
	if !pl.features.BalancedChange {
		return with
	}
	without := balance(used.MilliCPU, used.Memory, has)
	return fwk.MaxNodeScore/2 + (fwk.MaxNodeScore/2+with-without)/2
}

// balanceScore returns 100 minus the standard deviation, in percent, of the CPU and memory utilization. For two values,
// that is half their difference.
func balance(cpu, memory int64, has *fwk.Resource) int64 {
	if has.MilliCPU == 0 || has.Memory == 0 {
		return fwk.MaxNodeScore
	}
	d := distance(share(cpu, has.MilliCPU), share(memory, has.Memory))
	return (2*whole - d) * fwk.MaxNodeScore / (2 * whole)
}

func distance(a, b int64) int64 { return max(a-b, b-a) }

// utilization returns part as a fraction of capacity, capped at fullUtilization.
func share(part, capacity int64) int64 {
	if part >= capacity {
		return whole
	}
	high, low := bits.Mul64(uint64(max(part, 0)), whole)
	quotient, _ := bits.Div64(high, low, uint64(capacity))
	return int64(quotient)
}
