package containerd

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"ksim/sim"
	"ksim/sim/api/metrics"
	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// Models a container's CPU and memory usage and its limits (Linux CFS bandwidth control and the OOM killer): a steady
// baseline, a cost per request, a full core for a loop that never sleeps, and the load that the stress program is asked
// to generate. Leaves out: competition between containers for a machine's CPU or memory.

// Load is a program's resource usage. In an annotation, a zero field means the image's default.
type Load struct {
	MilliCPU      int64         // constant CPU usage, in millicores
	Memory        int64         // memory usage, in bytes
	CPUPerRequest time.Duration // CPU time per request; a response takes at least this long
}

// set parses the value of the annotation key cpu, memory or request.
func (l *Load) set(key, value string) (err error) {
	if key == "request" {
		l.CPUPerRequest, err = parseBehaviorDuration(value, "")
		return err
	}
	amount, err := resource.ParseQuantity(value)
	switch {
	case err != nil || amount.Sign() < 0 || key == "cpu" && amount.CmpInt64(maxCores) > 0:
		return fmt.Errorf("want a quantity as in a container's resources, such as 250m or 64Mi, found %q", value)
	case key == "cpu":
		l.MilliCPU = amount.MilliValue()
	default:
		l.Memory = amount.Value()
	}
	return nil
}

const (
	mebi     = 1 << 20
	maxCores = 1024
	// defaultRequestCost is the CPU time per request if a server's Load specifies none. An estimate for nginx with a new
	// connection; not measured.
	defaultRequestCost = 200 * time.Microsecond
	// quotaPeriod is the period over which a CPU limit is enforced (the kubelet's cpuCFSQuotaPeriod).
	quotaPeriod = 100 * time.Millisecond
	// timeToOOM is how long a program takes to reach its memory limit. An estimate; not measured.
	timeToOOM = 300 * time.Millisecond
)

// imageLoads holds the resource usage of idle programs. The values are estimates, close to what kubectl top shows in a
// small cluster. hpa-example computes a million square roots in PHP for each request.
var imageLoads = map[string]Load{
	"kube-apiserver": {40, 260 * mebi, 0}, "etcd": {20, 50 * mebi, 0}, "kube-controller-manager": {12, 50 * mebi, 0},
	"kube-scheduler": {5, 20 * mebi, 0}, "kube-proxy": {1, 15 * mebi, 0}, "coredns": {2, 14 * mebi, 0},
	"metrics-server": {3, 18 * mebi, 0}, "nginx": {0, 3 * mebi, 0}, "pause": {0, mebi / 4, 0},
	"hpa-example": {1, 10 * mebi, 100 * time.Millisecond},
}

// usageMeter tracks a container's CPU usage.
type usageMeter struct {
	requestCost       time.Duration     // CPU time per request
	requestCPU        time.Duration     // total CPU time spent on requests
	busyUntil         sim.Time          // when the container will have finished all queued requests
	period            int64             // the index of the quota period that contains busyUntil
	usedInPeriod      time.Duration     // CPU time used in that quota period by busyUntil
	scripts           []*program.Budget // the execution budgets of the running scripts
	loopCPU           time.Duration     // CPU time used by busy loops up to loopsCountedUntil
	loopsCountedUntil sim.Time
	reportedCPU       time.Duration // the part of the container's CPU time that was already added to the machine's counter
}

// load returns the container's resource usage, taken from its annotation or else from the defaults for its command or
// image.
func (c *Container) load() Load {
	usual, known := imageLoads[path.Base(c.image.Repository)]
	switch {
	case c.shell != nil && !c.serving:
		usual = Load{Memory: mebi / 2}
	case !known:
		usual = Load{MilliCPU: 1, Memory: 10 * mebi}
	}
	own := c.configuredLoad()
	return Load{cmp.Or(own.MilliCPU, usual.MilliCPU), cmp.Or(own.Memory, usual.Memory),
		cmp.Or(own.CPUPerRequest, usual.CPUPerRequest)}
}

// configuredLoad returns the usage that is set explicitly, by the container's annotation or by the flags of stress.
func (c *Container) configuredLoad() Load {
	own := c.Behavior.Load
	words := c.Argv
	if script, found := inlineScript(words); found {
		words = strings.Fields(script)
	}
	isStress := func(word string) bool { return strings.HasPrefix(path.Base(word), "stress") }
	if !isStress(c.image.Repository) && (len(words) == 0 || !isStress(words[0])) {
		return own
	}
	var cores, hogs, total int64
	each, hangs := int64(256*mebi), false
	for i, word := range words {
		flag, value, joined := strings.Cut(strings.TrimLeft(word, "-"), "=")
		if !joined && i+1 < len(words) {
			value = words[i+1]
		}
		number, _ := strconv.ParseUint(value, 10, 10) // 0 if the value is not a number
		switch flag {
		case "c", "cpu", "cpus":
			cores = int64(number)
		case "m", "vm":
			hogs = int64(number)
		case "vm-bytes":
			each = stressBytes(value)
		case "vm-hang":
			hangs = true
		case "mem-total":
			total = stressBytes(value)
		}
	}
	if !hangs {
		cores += hogs
	}
	return Load{cmp.Or(own.MilliCPU, cores*1000), cmp.Or(own.Memory, total+hogs*each), own.CPUPerRequest}
}

// stressBytes parses a size argument of stress, such as 150M. Units are powers of 1024.
func stressBytes(text string) int64 {
	text = strings.TrimRight(strings.ToUpper(text), "IB")
	if strings.ContainsAny(text, "KMG") {
		text += "i"
	}
	amount, _ := resource.ParseQuantity(text) // 0 if the text is not a quantity
	return min(amount.Value(), 1<<50)
}

// limitMemory schedules an OOM kill if the container is configured to use more memory than its limit.
func (c *Container) limitMemory() {
	if limit, has := c.Limits[corev1.ResourceMemory]; has && !limit.IsZero() && c.configuredLoad().Memory > limit.Value() {
		c.scope.After(timeToOOM, "ContainerDied", func() { c.runtime.recordExit(c, 137, "OOMKilled") })
	}
}

// deferRequest accounts for a request's CPU time. It returns true if it takes over the request, which is then answered
// once the container has had that CPU time. Such requests are served one at a time, and are throttled until the next
// period when the quota is used up.
func (c *Container) deferRequest(call *hardware.Call) bool {
	m := &c.meter
	if c.customHandler != nil && c.customHandler(call) {
		return true
	}
	if m.requestCPU == 0 {
		m.requestCost = c.load().CPUPerRequest
	}
	cost := m.requestCost
	if cost == 0 {
		m.requestCPU += defaultRequestCost
		return false
	}
	now, quota := c.runtime.kernel.Now(), quotaPeriod
	if limit := c.Limits.Cpu().MilliValue(); limit > 0 && limit < 1000 {
		quota = max(quotaPeriod*time.Duration(limit)/1000, time.Millisecond)
	}
	at := max(now, m.busyUntil).Sub(c.Started)
	if at-now.Sub(c.Started) > maxBacklog {
		return true // the backlog is full, so the request gets no response
	}
	for left := min(cost, maxBacklog); left > 0; {
		if period := int64(at / quotaPeriod); period != m.period {
			m.period, m.usedInPeriod = period, 0
		}
		end := time.Duration(m.period+1) * quotaPeriod
		run := min(left, quota-m.usedInPeriod, end-at)
		at = at + run
		left = left - run
		m.usedInPeriod = m.usedInPeriod + run
		if left > 0 {
			at = end
		}
	}
	m.busyUntil = c.Started.Add(at)
	c.scope.At(m.busyUntil, "answer", func() {
		m.requestCPU += cost
		c.reply(call)
	})
	return true
}

// maxBacklog is the most work that a server queues. A heuristic that stands for the backlog of its listening socket.
const maxBacklog = time.Minute

// meterScript allows a script in the container to loop forever, and counts such loops as CPU usage while its process
// lives.
func (c *Container) meterScript(p *hardware.Process, b *program.Budget) {
	b.SpinWhenExceeded, c.meter.scripts = true, append(c.meter.scripts, b)
	p.Scope().OnKill(func() {
		c.meter.scripts = slices.DeleteFunc(c.meter.scripts, func(other *program.Budget) bool { return other == b })
	})
}

// countLoops adds the CPU time of busy loops since the last reading: one core per loop, capped at milliCores in total.
// Loops that have ended in the meantime are not counted.
func (m *usageMeter) countLoops(now sim.Time, milliCores int64) {
	var used time.Duration
	since := now
	for _, b := range m.scripts {
		if b.SpinStart != 0 {
			from := max(b.SpinStart, m.loopsCountedUntil)
			used, since = used+now.Sub(from), min(since, from)
		}
	}
	m.loopCPU, m.loopsCountedUntil = m.loopCPU+min(used, now.Sub(since)/1000*time.Duration(milliCores)), now
}

// reading returns the container's usage counters on a machine whose CPU capacity is milliCores.
func (c *Container) reading(milliCores int64) metrics.Reading {
	now, load := c.runtime.kernel.Now(), c.load()
	if limit := c.Limits.Cpu().MilliValue(); limit > 0 {
		milliCores = min(milliCores, limit)
	}
	steady := min(load.MilliCPU, milliCores)
	cpu := c.meter.requestCPU + now.Sub(c.Started)/1000*time.Duration(steady)
	c.meter.countLoops(now, milliCores-steady)
	cpu += c.meter.loopCPU
	if limit := c.Limits.Memory().Value(); limit > 0 {
		load.Memory = min(load.Memory, limit)
	}
	return metrics.Reading{Namespace: c.Namespace, Pod: c.Pod, Container: c.Name, Started: c.Started, CPU: cpu,
		Memory: load.Memory}
}

// systemLoad is a node's resource usage outside of containers. An estimate for an idle Linux host with a kubelet and
// containerd; not measured.
var systemLoad = Load{MilliCPU: 30, Memory: 450 * mebi}

// MemoryUsed returns the bytes of memory used by the machine and its running containers.
func (r *Runtime) MemoryUsed() int64 {
	memory := systemLoad.Memory
	if r == nil { // the machine has no container runtime
		return memory
	}
	for _, c := range r.All() {
		if c.State == Running {
			memory += c.reading(0).Memory
		}
	}
	return memory
}

// Readings returns the usage counters of all running containers and of the machine, whose capacity is given. The
// machine's counter starts at the first call, and each call adds the containers' usage since the previous one.
func (r *Runtime) Readings(capacity corev1.ResourceList) *metrics.Readings {
	now, cores := r.kernel.Now(), capacity.Cpu().MilliValue()
	last := cmp.Or(r.readings, &metrics.Readings{At: now, Node: metrics.Reading{Started: now}})
	next := &metrics.Readings{At: now, Date: r.machine.Clock().Now(), Node: last.Node}
	passed := now.Sub(last.At) / 1000
	used, memory := passed*time.Duration(systemLoad.MilliCPU), systemLoad.Memory
	for _, c := range r.All() {
		if c.State == Running {
			one := c.reading(cores)
			used = used + one.CPU - c.meter.reportedCPU
			memory = memory + one.Memory
			c.meter.reportedCPU = one.CPU
			next.Containers = append(next.Containers, one)
		}
	}
	next.Node.CPU += min(used, passed*time.Duration(cores))
	next.Node.Memory = min(memory, capacity.Memory().Value())
	r.readings = next
	return next
}

// RunCompanion runs a process on the machine for as long as the container runs, to simulate part of the container's
// program. main returns a handler that sees each request first, and returns false to leave it to the default handling.
func (c *Container) RunCompanion(main func(*hardware.Process) (answer func(*hardware.Call) bool)) {
	p := c.runtime.machine.Start(c.Program(), func(p *hardware.Process) { c.customHandler = main(p) })
	c.scope.OnKill(func() { p.Signal(hardware.SIGKILL) })
}
