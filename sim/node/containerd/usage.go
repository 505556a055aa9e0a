package containerd

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api/metrics"
	"ksim/sim/api/quantity"
	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// Models a container's CPU and memory usage and its CPU limit (Linux CFS bandwidth control): a steady
// baseline, a cost per request, a full core for a loop that never sleeps, and the load that the stress program is asked
// to generate. Leaves out: competition between containers for a machine's CPU.

// ResourceUsage is a program's resource usage. In an annotation, a zero field means the image's default.
type ResourceUsage struct {
	MilliCPU      int64         // constant CPU usage, in millicores
	Memory        int64         // memory usage, in bytes
	CPUPerRequest time.Duration // CPU time per request; a response takes at least this long
}

// parseSetting parses the value of the annotation key cpu, memory or request.
func (u *ResourceUsage) parseSetting(key, value string) (err error) {
	if key == "request" {
		u.CPUPerRequest, err = parseBehaviorDuration(value, "")
		return err
	}
	amount, err := quantity.Parse(value)
	switch {
	case err != nil || amount.Sign() < 0 || key == "cpu" && amount.CmpInt64(maxCores) > 0:
		return fmt.Errorf("want a quantity as in a container's resources, such as 250m or 64Mi, found %q", value)
	case key == "cpu":
		u.MilliCPU = amount.MilliValue()
	default:
		u.Memory = amount.Value()
	}
	return nil
}

const (
	mebibyte = 1 << 20
	maxCores = 1024
	// defaultCPUPerRequest is the CPU time per request if a server's ResourceUsage specifies none. An estimate for
	// nginx with a new connection; not measured.
	defaultCPUPerRequest = 200 * time.Microsecond
	// cpuQuotaPeriod is the period over which a CPU limit is enforced (the kubelet's cpuCFSQuotaPeriod).
	cpuQuotaPeriod = 100 * time.Millisecond
)

// idleUsageByImage holds the resource usage of idle programs. The values are estimates, close to what kubectl top shows in a
// small cluster. hpa-example computes a million square roots in PHP for each request.
var idleUsageByImage = map[string]ResourceUsage{
	"kube-apiserver": {40, 260 * mebibyte, 0}, "etcd": {20, 50 * mebibyte, 0}, "kube-controller-manager": {12, 50 * mebibyte, 0},
	"kube-scheduler": {5, 20 * mebibyte, 0}, "kube-proxy": {1, 15 * mebibyte, 0}, "coredns": {2, 14 * mebibyte, 0},
	"metrics-server": {3, 18 * mebibyte, 0}, "nginx": {0, 3 * mebibyte, 0}, "pause": {0, mebibyte / 4, 0},
	"hpa-example": {1, 10 * mebibyte, 100 * time.Millisecond},
}

// cpuUsageMeter tracks a container's CPU usage.
type cpuUsageMeter struct {
	cpuPerRequest         time.Duration         // CPU time per request
	totalRequestCPU       time.Duration         // total CPU time spent on requests
	busyUntil             sim.Time              // when the container will have finished all queued requests
	quotaPeriodIndex      int64                 // the index of the quota period that contains busyUntil
	usedInPeriod          time.Duration         // CPU time used in that quota period by busyUntil
	scriptBudgets         []*program.WorkBudget // the execution budgets of the running scripts
	busyLoopCPU           time.Duration         // CPU time used by busy loops up to busyLoopsCountedUntil
	busyLoopsCountedUntil sim.Time
	// the part of the container's CPU time that was already added to the machine's counter
	reportedCPU time.Duration
}

// resourceUsage returns the container's resource usage, taken from its annotation or else from the defaults for its command or
// image.
func (c *Container) resourceUsage() ResourceUsage {
	usual, known := idleUsageByImage[path.Base(c.image.Repository)]
	switch {
	case c.shellProcess != nil && !c.serving:
		usual = ResourceUsage{Memory: minMemory}
	case !known:
		usual = ResourceUsage{MilliCPU: 1, Memory: 10 * mebibyte}
	}
	own := c.configuredUsage()
	return ResourceUsage{cmp.Or(own.MilliCPU, usual.MilliCPU), cmp.Or(own.Memory, usual.Memory),
		cmp.Or(own.CPUPerRequest, usual.CPUPerRequest)}
}

// configuredUsage returns the usage that is set explicitly, by the container's annotation or by the flags of stress.
func (c *Container) configuredUsage() ResourceUsage {
	own := c.Behavior.ResourceUsage
	if c.runsStress() {
		load := c.stressLoad()
		own.MilliCPU = cmp.Or(own.MilliCPU, load.Cores*1000)
		if c.shellProcess == nil { // in a script, stress claims its memory only once it runs
			own.Memory = cmp.Or(own.Memory, load.Memory)
		}
	}
	own.Memory = max(own.Memory, c.stressMemory)
	return own
}

// runsStress reports whether the container's image or command is stress.
func (c *Container) runsStress() bool {
	first := ""
	if script, found := inlineScript(c.Argv); found {
		first, _, _ = strings.Cut(strings.TrimSpace(script), " ")
	} else if len(c.Argv) > 0 {
		first = c.Argv[0]
	}
	return IsStressProgram(c.image.Repository) || IsStressProgram(first)
}

func (c *Container) stressLoad() StressLoad {
	words := c.Argv
	if script, found := inlineScript(words); found {
		words = strings.Fields(script)
	}
	return ParseStress(words, c.runtime.machine.MemoryCapacity())
}

// delayRequestForCPU accounts for a request's CPU time. It returns true if it takes over the request, which is then answered
// once the container has had that CPU time. Such requests are served one at a time, and are throttled until the next
// period when the quota is used up.
func (c *Container) delayRequestForCPU(call *hardware.Call) bool {
	m := &c.cpuMeter
	if c.customHandler != nil && c.customHandler(call) {
		return true
	}
	if m.totalRequestCPU == 0 {
		m.cpuPerRequest = c.resourceUsage().CPUPerRequest
	}
	cost := m.cpuPerRequest
	if cost == 0 {
		m.totalRequestCPU += defaultCPUPerRequest
		return false
	}
	now, quota := c.runtime.kernel.Now(), cpuQuotaPeriod
	if limit := c.Limits.Cpu().MilliValue(); limit > 0 && limit < 1000 {
		quota = max(cpuQuotaPeriod*time.Duration(limit)/1000, time.Millisecond)
	}
	at := max(now, m.busyUntil).Sub(c.StartedSimTime)
	if at-now.Sub(c.StartedSimTime) > maxRequestBacklog {
		return true // the backlog is full, so the request gets no response
	}
	for left := min(cost, maxRequestBacklog); left > 0; {
		if period := int64(at / cpuQuotaPeriod); period != m.quotaPeriodIndex {
			m.quotaPeriodIndex, m.usedInPeriod = period, 0
		}
		end := time.Duration(m.quotaPeriodIndex+1) * cpuQuotaPeriod
		run := min(left, quota-m.usedInPeriod, end-at)
		at = at + run
		left = left - run
		m.usedInPeriod = m.usedInPeriod + run
		if left > 0 {
			at = end
		}
	}
	m.busyUntil = c.StartedSimTime.Add(at)
	c.scope.At(m.busyUntil, "answer", func() {
		m.totalRequestCPU += cost
		c.reply(call)
	})
	return true
}

// maxRequestBacklog limits how much request processing time a server may have queued. A heuristic that approximates the listen backlog.
const maxRequestBacklog = time.Minute

// trackScriptCPU allows a script in the container to loop forever, and counts such loops as CPU usage while its process
// lives.
func (c *Container) trackScriptCPU(p *hardware.Process, b *program.WorkBudget) {
	b.BusyLoopWhenExceeded, c.cpuMeter.scriptBudgets = true, append(c.cpuMeter.scriptBudgets, b)
	p.Scope().OnKill(func() {
		c.cpuMeter.scriptBudgets = slices.DeleteFunc(c.cpuMeter.scriptBudgets, func(other *program.WorkBudget) bool { return other == b })
	})
}

// addBusyLoopCPU adds the CPU time of busy loops since the last reading: one core per loop, capped at milliCores in total.
// Loops that have ended in the meantime are not counted.
func (m *cpuUsageMeter) addBusyLoopCPU(now sim.Time, milliCores int64) {
	var used time.Duration
	since := now
	for _, b := range m.scriptBudgets {
		if b.BusyLoopStart != 0 {
			from := max(b.BusyLoopStart, m.busyLoopsCountedUntil)
			used, since = used+now.Sub(from), min(since, from)
		}
	}
	m.busyLoopCPU, m.busyLoopsCountedUntil = m.busyLoopCPU+min(used, now.Sub(since)/1000*time.Duration(milliCores)), now
}

// sampleResourceUsage returns the container's usage counters on a machine whose CPU capacity is milliCores.
func (c *Container) sampleResourceUsage(milliCores int64) metrics.UsageSample {
	now, load := c.runtime.kernel.Now(), c.resourceUsage()
	if limit := c.Limits.Cpu().MilliValue(); limit > 0 {
		milliCores = min(milliCores, limit)
	}
	steady := min(load.MilliCPU, milliCores)
	cpu := c.cpuMeter.totalRequestCPU + now.Sub(c.StartedSimTime)/1000*time.Duration(steady)
	c.cpuMeter.addBusyLoopCPU(now, milliCores-steady)
	cpu += c.cpuMeter.busyLoopCPU
	return metrics.UsageSample{Namespace: c.Namespace, Pod: c.Pod, Container: c.Name, StartTime: c.StartedSimTime, CPU: cpu,
		Memory: c.MemoryUsage()}
}

// systemMilliCPU is a node's CPU usage outside of containers. An estimate for an idle Linux host with a kubelet and
// containerd; not measured.
const systemMilliCPU = 30

// ScrapeResourceUsage returns the usage counters of all running containers and of the machine, whose capacity is given. The
// machine's counter starts at the first call, and each call adds the containers' usage since the previous one.
func (r *Runtime) ScrapeResourceUsage(capacity corev1.ResourceList) *metrics.NodeScrape {
	now, cores := r.kernel.Now(), capacity.Cpu().MilliValue()
	last := cmp.Or(r.lastUsageScrape, &metrics.NodeScrape{ScrapeTime: now, Node: metrics.UsageSample{StartTime: now}})
	next := &metrics.NodeScrape{ScrapeTime: now, NodeClockTime: r.machine.Clock().Now(), Node: last.Node}
	passed := now.Sub(last.ScrapeTime) / 1000
	used := passed * systemMilliCPU
	for _, c := range r.AllContainers() {
		if c.State == ContainerRunning {
			one := c.sampleResourceUsage(cores)
			used = used + one.CPU - c.cpuMeter.reportedCPU
			c.cpuMeter.reportedCPU = one.CPU
			next.Containers = append(next.Containers, one)
		}
	}
	next.Node.CPU += min(used, passed*time.Duration(cores))
	next.Node.Memory = r.machine.MemoryUsed()
	r.lastUsageScrape = next
	return next
}

// RunHelperProcess runs a process on the machine for as long as the container runs, to simulate part of the container's
// program. main returns a handler that sees each request first, and returns false to leave it to the default handling.
func (c *Container) RunHelperProcess(main func(*hardware.Process) (answer func(*hardware.Call) bool)) {
	p := c.runtime.machine.StartProcess(c.ProgramName(), func(p *hardware.Process) { c.customHandler = main(p) })
	c.scope.OnKill(func() { p.Signal(hardware.SIGKILL) })
}
