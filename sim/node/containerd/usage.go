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

// Models the processor time and memory that a container uses, and its limits (Linux's CFS bandwidth control and OOM
// killer): a steady use, a cost for each request that it answers, a whole processor for a loop without a sleep, and
// what the program stress is told to use. Leaves out: containers that compete for a machine's processors or memory.

// Load is what a program uses. A zero field is one that the annotation leaves to the image.
type Load struct {
	MilliCPU int64         // all the time
	Memory   int64         // in bytes
	Request  time.Duration // processor time for one request; the answer takes at least as long
}

// set reads one of the keys cpu, memory and request.
func (l *Load) set(key, value string) (err error) {
	if key == "request" {
		l.Request, err = behaviourDuration(value, "")
		return err
	}
	amount, err := resource.ParseQuantity(value)
	switch {
	case err != nil || amount.Sign() < 0 || key == "cpu" && amount.CmpInt64(mostCores) > 0:
		return fmt.Errorf("want a quantity as in a container's resources, such as 250m or 64Mi, found %q", value)
	case key == "cpu":
		l.MilliCPU = amount.MilliValue()
	default:
		l.Memory = amount.Value()
	}
	return nil
}

const (
	mebi      = 1 << 20
	mostCores = 1024
	// cheapRequest is counted for a request to a server whose Load names no cost. chosen: nginx with a new connection.
	cheapRequest = 200 * time.Microsecond
	// quotaPeriod is the period in which a limit is enforced (the kubelet's cpuCFSQuotaPeriod).
	quotaPeriod = 100 * time.Millisecond
	// allocating is how long a program takes to reach its memory limit. chosen.
	allocating = 300 * time.Millisecond
)

// imageLoads are what idle programs use. chosen: about what kubectl top shows in a small cluster. hpa-example computes
// a million square roots in PHP for each request.
var imageLoads = map[string]Load{
	"kube-apiserver": {40, 260 * mebi, 0}, "etcd": {20, 50 * mebi, 0}, "kube-controller-manager": {12, 50 * mebi, 0},
	"kube-scheduler": {5, 20 * mebi, 0}, "kube-proxy": {1, 15 * mebi, 0}, "coredns": {2, 14 * mebi, 0},
	"metrics-server": {3, 18 * mebi, 0}, "nginx": {0, 3 * mebi, 0}, "pause": {0, mebi / 4, 0},
	"hpa-example": {1, 10 * mebi, 100 * time.Millisecond},
}

// meter counts what a container uses.
type meter struct {
	cost     time.Duration     // of one request
	spent    time.Duration     // on requests
	busyTill sim.Time          // when it will have answered all requests
	period   int64             // the number of the period in which that is
	inPeriod time.Duration     // what it will have used in that period
	scripts  []*program.Budget // of those that run
	spun     time.Duration     // by their busy loops, until spunTill
	spunTill sim.Time
	counted  time.Duration // of all its processor time, what the machine's counter has
}

// load is what the container uses: what its annotation says, else what its command or its image is known for.
func (c *Container) load() Load {
	usual, known := imageLoads[path.Base(c.image.Repository)]
	switch {
	case c.shell != nil && !c.serving:
		usual = Load{Memory: mebi / 2}
	case !known:
		usual = Load{MilliCPU: 1, Memory: 10 * mebi}
	}
	own := c.demanded()
	return Load{cmp.Or(own.MilliCPU, usual.MilliCPU), cmp.Or(own.Memory, usual.Memory),
		cmp.Or(own.Request, usual.Request)}
}

// demanded is what the container is told to use, by its annotation or by the options of stress.
func (c *Container) demanded() Load {
	own := c.Behaviour.Load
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
		number, _ := strconv.ParseUint(value, 10, 10) // 0 if it is none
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
	return Load{cmp.Or(own.MilliCPU, cores*1000), cmp.Or(own.Memory, total+hogs*each), own.Request}
}

// stressBytes reads a size of stress, whose units are powers of 1024: 150M.
func stressBytes(text string) int64 {
	text = strings.TrimRight(strings.ToUpper(text), "IB")
	if strings.ContainsAny(text, "KMG") {
		text += "i"
	}
	amount, _ := resource.ParseQuantity(text) // 0 if it is none
	return min(amount.Value(), 1<<50)
}

// limitMemory kills a container that is told to use more memory than its limit.
func (c *Container) limitMemory() {
	if limit, has := c.Limits[corev1.ResourceMemory]; has && !limit.IsZero() && c.demanded().Memory > limit.Value() {
		c.scope.After(allocating, "ContainerDied", func() { c.runtime.ended(c, 137, "OOMKilled") })
	}
}

// worksOn counts a request, and reports whether the answer comes later: when the container has had the processor time
// for it. Such requests wait for each other, and for the next period when the limit is used up.
func (c *Container) worksOn(call *hardware.Call) bool {
	m := &c.meter
	if c.ownAnswer != nil && c.ownAnswer(call) {
		return true
	}
	if m.spent == 0 {
		m.cost = c.load().Request
	}
	cost := m.cost
	if cost == 0 {
		m.spent += cheapRequest
		return false
	}
	now, quota := c.runtime.kernel.Now(), quotaPeriod
	if limit := c.Limits.Cpu().MilliValue(); limit > 0 && limit < 1000 {
		quota = max(quotaPeriod*time.Duration(limit)/1000, time.Millisecond)
	}
	at := max(now, m.busyTill).Sub(c.Started)
	if at-now.Sub(c.Started) > longestQueue {
		return true // the request gets no answer
	}
	for left := min(cost, longestQueue); left > 0; {
		if period := int64(at / quotaPeriod); period != m.period {
			m.period, m.inPeriod = period, 0
		}
		end := time.Duration(m.period+1) * quotaPeriod
		run := min(left, quota-m.inPeriod, end-at)
		at = at + run
		left = left - run
		m.inPeriod = m.inPeriod + run
		if left > 0 {
			at = end
		}
	}
	m.busyTill = c.Started.Add(at)
	c.scope.At(m.busyTill, "answer", func() {
		m.spent += cost
		c.reply(call)
	})
	return true
}

// longestQueue is how much work a server accepts. chosen: it stands for the backlog of its socket.
const longestQueue = time.Minute

// meterScript lets a script in the container loop without end, and counts that as long as its process lives.
func (c *Container) meterScript(p *hardware.Process, b *program.Budget) {
	b.Spins, c.meter.scripts = true, append(c.meter.scripts, b)
	p.Scope().OnKill(func() {
		c.meter.scripts = slices.DeleteFunc(c.meter.scripts, func(other *program.Budget) bool { return other == b })
	})
}

// countLoops adds what busy loops have used since the last reading: a processor each, but together no more than is
// available. A loop that has ended meanwhile is not counted.
func (m *meter) countLoops(now sim.Time, milliCores int64) {
	var used time.Duration
	since := now
	for _, b := range m.scripts {
		if b.SpinsSince != 0 {
			from := max(b.SpinsSince, m.spunTill)
			used, since = used+now.Sub(from), min(since, from)
		}
	}
	m.spun, m.spunTill = m.spun+min(used, now.Sub(since)/1000*time.Duration(milliCores)), now
}

// reading is the state of the container's counters on a machine with so many thousandths of a processor.
func (c *Container) reading(milliCores int64) metrics.Reading {
	now, load := c.runtime.kernel.Now(), c.load()
	if limit := c.Limits.Cpu().MilliValue(); limit > 0 {
		milliCores = min(milliCores, limit)
	}
	steady := min(load.MilliCPU, milliCores)
	cpu := c.meter.spent + now.Sub(c.Started)/1000*time.Duration(steady)
	c.meter.countLoops(now, milliCores-steady)
	cpu += c.meter.spun
	if limit := c.Limits.Memory().Value(); limit > 0 {
		load.Memory = min(load.Memory, limit)
	}
	return metrics.Reading{Namespace: c.Namespace, Pod: c.Pod, Container: c.Name, Started: c.Started, CPU: cpu,
		Memory: load.Memory}
}

// systemLoad is what a node uses outside of its containers. chosen: an idle Linux with a kubelet and containerd.
var systemLoad = Load{MilliCPU: 30, Memory: 450 * mebi}

// MemoryUsed returns how many bytes the machine and its running containers use.
func (r *Runtime) MemoryUsed() int64 {
	memory := systemLoad.Memory
	if r == nil { // the machine has no containers
		return memory
	}
	for _, c := range r.All() {
		if c.State == Running {
			memory += c.reading(0).Memory
		}
	}
	return memory
}

// Readings returns the counters of all running containers, and of their machine, which has that capacity. The machine's
// counter begins with the first call, and gets what containers have used since the call before.
func (r *Runtime) Readings(capacity corev1.ResourceList) *metrics.Readings {
	now, cores := r.kernel.Now(), capacity.Cpu().MilliValue()
	last := cmp.Or(r.readings, &metrics.Readings{At: now, Node: metrics.Reading{Started: now}})
	next := &metrics.Readings{At: now, Date: r.machine.Clock().Now(), Node: last.Node}
	passed := now.Sub(last.At) / 1000
	used, memory := passed*time.Duration(systemLoad.MilliCPU), systemLoad.Memory
	for _, c := range r.All() {
		if c.State == Running {
			one := c.reading(cores)
			used = used + one.CPU - c.meter.counted
			memory = memory + one.Memory
			c.meter.counted = one.CPU
			next.Containers = append(next.Containers, one)
		}
	}
	next.Node.CPU += min(used, passed*time.Duration(cores))
	next.Node.Memory = min(memory, capacity.Memory().Value())
	r.readings = next
	return next
}

// Accompany runs a process on the machine as long as the container runs. It is a part of the container's program that
// ksim has, and main returns what answers requests first: that reports false for a request that is not its business.
func (c *Container) Accompany(main func(*hardware.Process) (answer func(*hardware.Call) bool)) {
	p := c.runtime.machine.Start(c.Program(), func(p *hardware.Process) { c.ownAnswer = main(p) })
	c.scope.OnKill(func() { p.Signal(hardware.SIGKILL) })
}
