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

// utilizationScale is a utilization of 100%. Utilization is a fixed-point number in billionths.
const utilizationScale = 1_000_000_000

var statusSkipBalancedAllocation = fwk.NewStatus(fwk.Skip, balancedAllocationPluginName)

// Name implements fwk.Plugin.
func (pl *BalancedAllocation) Name() string { return balancedAllocationPluginName }

// PreScore implements fwk.PreScorePlugin.
func (pl *BalancedAllocation) PreScore(_ *fwk.CycleState, pod *fwk.PodInfo, _ []*fwk.NodeInfo) *fwk.Status {
	if pl.features.BalanceScoreSkipsBestEffort && pod.Requests.MilliCPU == 0 && pod.Requests.Memory == 0 {
		return statusSkipBalancedAllocation
	}
	return nil
}

// Score implements fwk.ScorePlugin.
func (pl *BalancedAllocation) Score(_ *fwk.CycleState, pod *fwk.PodInfo, node *fwk.NodeInfo) int64 {
	has, used := &node.Allocatable, &node.Requested
	cpu, memory := pod.Requests.MilliCPU, pod.Requests.Memory
	if pl.features.BalanceUsesDefaultRequests {
		used = &node.NonZeroRequested
		cpu = pod.NonZeroRequests.MilliCPU
		memory = pod.NonZeroRequests.Memory
	}
	if pl.features.BalanceByUtilizationGap {
		c, m := utilization(used.MilliCPU+cpu, has.MilliCPU), utilization(used.Memory+memory, has.Memory)
		if c >= utilizationScale || m >= utilizationScale {
			return 0
		}
		return (utilizationScale - absDiff(c, m)) * pl.features.MaxNodeScore / utilizationScale
	}
	with := balanceScore(used.MilliCPU+cpu, used.Memory+memory, has)
	if !pl.features.ScoreResourceBalanceDelta {
		return with
	}
	without := balanceScore(used.MilliCPU, used.Memory, has)
	return fwk.MaxNodeScore/2 + (fwk.MaxNodeScore/2+with-without)/2
}

// balanceScore returns 100 minus the standard deviation, in percent, of the CPU and memory utilization. For two values,
// that is half their difference.
func balanceScore(cpu, memory int64, has *fwk.Resource) int64 {
	if has.MilliCPU == 0 || has.Memory == 0 {
		return fwk.MaxNodeScore
	}
	d := absDiff(utilization(cpu, has.MilliCPU), utilization(memory, has.Memory))
	return (2*utilizationScale - d) * fwk.MaxNodeScore / (2 * utilizationScale)
}

func absDiff(a, b int64) int64 { return max(a-b, b-a) }

// utilization returns part as a fraction of capacity, capped at utilizationScale.
func utilization(part, capacity int64) int64 {
	if part >= capacity {
		return utilizationScale
	}
	high, low := bits.Mul64(uint64(max(part, 0)), utilizationScale)
	quotient, _ := bits.Div64(high, low, uint64(capacity))
	return int64(quotient)
}
