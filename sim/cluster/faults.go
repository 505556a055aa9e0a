package cluster

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/cluster/packages"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
	"ksim/sim/hardware"
	"ksim/sim/lb/balancer"
)

// faultInjector injects faults into machines, processes and the network. Each fault takes effect immediately and is
// recorded as a trace event that is the cause of everything that follows. Its methods return an error if the target
// does not exist or is not running.
type faultInjector struct {
	cluster                 *Cluster
	scope                   *sim.Scope
	lastRebootEnd           sim.Time
	pauses                  map[*sim.Scope]*pauseState        // the latest pause of each machine or process, by its scope
	reboots                 map[string]*pendingReboot         // reboots in progress, by machine name
	faultedMachinesByTarget map[string][]truth.FaultedMachine // the machines hit so far, by target; used by the fault command
}

// pauseState is a past or current suspension of a machine or a process.
type pauseState struct {
	end        sim.Time
	isInEffect func() bool // false once the target has been resumed or killed
}

// pendingReboot is a machine reboot in progress.
type pendingReboot struct {
	powerOnTime sim.Time // when the machine powers on again
	powerOn     func()
}

// LastFaultEndTime returns when the last reboot or pause ends. If none is in progress, that time is not in the future.
func (f *faultInjector) LastFaultEndTime() sim.Time {
	now := f.scope.Now()
	last := min(f.lastRebootEnd, now)
	for _, r := range f.reboots { // any order: only the maximum counts
		last = max(last, r.powerOnTime)
	}
	for _, p := range f.pauses { // any order: only the maximum counts
		if p.isInEffect() || p.end <= now {
			last = max(last, p.end)
		}
	}
	return last
}

func newFaultInjector(c *Cluster) *faultInjector {
	return &faultInjector{cluster: c, scope: c.kernel.Root().Child("faults"), faultedMachinesByTarget: map[string][]truth.FaultedMachine{},
		reboots: map[string]*pendingReboot{}, pauses: map[*sim.Scope]*pauseState{}}
}

// FaultedMachinesByTarget returns the machines that faults have hit, keyed by the dynamic target that selected them.
func (f *faultInjector) FaultedMachinesByTarget() map[string][]truth.FaultedMachine {
	return f.faultedMachinesByTarget
}

// Faults returns the cluster's fault injector.
func (c *Cluster) Faults() *faultInjector { return c.faults }

// emit records a fault in the trace and makes it the cause of subsequent events.
func (f *faultInjector) emit(object, reason, format string, args ...any) {
	f.cluster.kernel.SetCause(f.scope.Emit(sim.Event{Level: sim.LevelFault, Reason: reason, Object: object,
		Message: fmt.Sprintf(format, args...)}))
	f.cluster.groundTruth.onFault()
}

// runningMachine returns the named machine, or an error if it does not exist or is off.
func (f *faultInjector) runningMachine(name string) (*hardware.Machine, error) {
	m := f.cluster.datacenter.Machine(name)
	switch {
	case m == nil:
		return nil, fmt.Errorf("no machine %q", name)
	case !m.Up():
		return nil, fmt.Errorf("%s is off", name)
	}
	return m, nil
}

// Crash cuts a machine's power. A machine that is already off stays off, and any pending reboot is canceled.
func (f *faultInjector) Crash(machine string) error {
	m := f.cluster.datacenter.Machine(machine)
	delete(f.reboots, machine)
	switch {
	case m == nil:
		return fmt.Errorf("no machine %q", machine)
	case !m.Up():
		return nil
	}
	f.emit("machine/"+machine, "MachineCrashed", "%s loses power", machine)
	m.PowerOff()
	return nil
}

// PowerOn powers a machine on. It does nothing if the machine is already on. A machine that is shutting down is powered on
// again as soon as it is off.
func (f *faultInjector) PowerOn(machine string) error {
	m := f.cluster.datacenter.Machine(machine)
	switch {
	case m == nil:
		return fmt.Errorf("no machine %q", machine)
	case m.Up() && m.Stopping():
		f.powerOnAfterShutdown(m, 0)
		return nil
	case m.Up():
		return nil
	}
	delete(f.reboots, machine) // a reboot that was waiting to start the machine has nothing left to do
	f.emit("machine/"+machine, "MachineStarted", "%s is switched on", machine)
	m.PowerOn()
	return nil
}

// Reboot shuts a machine down cleanly and powers it on again once downtime has elapsed since the call. It replaces a reboot
// that is still shutting down.
func (f *faultInjector) Reboot(machine string, downtime time.Duration) error {
	m, err := f.runningMachine(machine)
	if err != nil {
		return err
	}
	if m.Frozen() {
		return fmt.Errorf("%s is paused, so it cannot shut down; use fault crash and fault start", machine)
	}
	f.emit("machine/"+machine, "MachineRebooting", "%s shuts down, and starts again %s later", machine, downtime)
	// The kubelet reacts to the shutdown at once. Its events must not become the cause of the command's next fault.
	defer f.cluster.kernel.SetCause(f.cluster.kernel.Cause())
	f.powerOnAfterShutdown(m, downtime)
	return nil
}

// powerOnAfterShutdown shuts a machine down, unless that has begun, and powers it on when it is off and downtime has elapsed.
func (f *faultInjector) powerOnAfterShutdown(m *hardware.Machine, downtime time.Duration) {
	machine := m.Name
	f.lastRebootEnd = max(f.lastRebootEnd, f.scope.Now().Add(downtime))
	r := &pendingReboot{powerOnTime: f.scope.Now().Add(downtime)}
	r.powerOn = func() {
		if f.reboots[machine] != r {
			return
		}
		delete(f.reboots, machine)
		if !m.Up() {
			f.emit("machine/"+machine, "MachineStarted", "%s starts again", machine)
			m.PowerOn()
		}
	}
	f.reboots[machine] = r
	m.Shutdown(func() {
		f.cluster.groundTruth.changeCounters.Increment(truth.CategoryMachines)
		f.scope.After(r.powerOnTime.Sub(f.scope.Now()), "MachineStarted", r.powerOn)
	})
}

// FinishReboots cuts all pending reboots short: the machines power on now, or as soon as they have shut down.
func (f *faultInjector) FinishReboots() {
	f.lastRebootEnd = min(f.lastRebootEnd, f.scope.Now())
	for _, m := range f.cluster.datacenter.Machines() {
		if r := f.reboots[m.Name]; r != nil {
			r.powerOnTime = f.scope.Now()
			if !m.Up() {
				r.powerOn()
			}
		}
	}
}

// findProcess returns a component's process on a machine that is neither off nor paused.
func (f *faultInjector) findProcess(component, machine string) (*hardware.Process, error) {
	m, err := f.runningMachine(machine)
	if err != nil {
		return nil, err
	}
	if m.Frozen() {
		return nil, errNoSignalsWhilePaused(machine)
	}
	for _, p := range m.Processes() {
		if p.Name == component {
			return p, nil
		}
	}
	return nil, fmt.Errorf("no process %s on %s", component, machine)
}

func errNoSignalsWhilePaused(machine string) error {
	return fmt.Errorf("%s is paused, so its processes cannot get signals", machine)
}

// Kill sends SIGKILL to a component. Its supervisor then restarts it.
func (f *faultInjector) Kill(component, machine string) error {
	p, err := f.findProcess(component, machine)
	if err != nil {
		return err
	}
	f.emit("process/"+machine+"/"+component, "ProcessKilled", "%s on %s is killed (SIGKILL)", component, machine)
	p.Signal(hardware.SIGKILL)
	return nil
}

// KillPod crashes the running containers of a pod.
func (f *faultInjector) KillPod(namespace, name string) error {
	for _, h := range f.cluster.hosts {
		if h.runtime == nil || !h.machine.Up() {
			continue
		}
		for c := range h.runtime.ContainerSummaries() {
			if c.Namespace == namespace && c.Pod == name && c.Running {
				if h.machine.Frozen() {
					return errNoSignalsWhilePaused(h.Name)
				}
				f.emit("pod/"+namespace+"/"+name, "ContainerKilled", "the containers of pod %s on %s are killed", name, h.Name)
				h.runtime.CrashPod(namespace, name)
				return nil
			}
		}
	}
	return fmt.Errorf("no container of pod %s/%s runs on any machine", namespace, name)
}

// Pause suspends a component for d, or the whole machine if component is "". It replaces a pause that is still in progress.
func (f *faultInjector) Pause(component, machine string, d time.Duration) error {
	if component == "" {
		m, err := f.runningMachine(machine)
		if err != nil {
			return err
		}
		f.emit("machine/"+machine, "MachinePaused", "%s is frozen for %s", machine, d)
		m.Freeze()
		boot := m.Scope()
		isFrozen := func() bool { return boot.Alive() && m.Frozen() }
		f.schedulePauseEnd(boot, isFrozen, d, "MachineResumed", func() {
			f.emit("machine/"+machine, "MachineResumed", "%s continues after %s", machine, f.scope.Now().Sub(m.FrozenSince()).Round(time.Millisecond))
			m.Thaw()
		})
		return nil
	}
	p, err := f.findProcess(component, machine)
	if err != nil {
		return err
	}
	f.emit("process/"+machine+"/"+component, "ProcessPaused", "%s on %s is stopped (SIGSTOP) for %s", component,
		machine, d)
	p.Signal(hardware.SIGSTOP)
	began := f.scope.Now()
	// Check when the process was stopped: if a user has since sent SIGCONT and then SIGSTOP, this fault must not resume it.
	isStopped := func() bool {
		since, _ := p.StoppedSince()
		return p.Alive() && p.Stopped() && since <= began
	}
	f.schedulePauseEnd(p.Scope(), isStopped, d, "ProcessResumed", func() {
		message := "%s on %s continues (SIGCONT)"
		if p.Machine().Frozen() {
			message = "%s on %s gets SIGCONT, but its machine is still frozen"
		}
		f.emit("process/"+machine+"/"+component, "ProcessResumed", message, component, machine)
		p.Signal(hardware.SIGCONT)
	})
	return nil
}

// schedulePauseEnd calls resume after d, unless the pause is no longer in effect by then, or the scope has been paused again.
func (f *faultInjector) schedulePauseEnd(paused *sim.Scope, isInEffect func() bool, d time.Duration, timerName string, resume func()) {
	this := &pauseState{end: f.scope.Now().Add(d), isInEffect: isInEffect}
	f.pauses[paused] = this
	if d == 0 { // the next command must already see that the pause is over
		resume()
		return
	}
	f.scope.After(d, timerName, func() {
		if isInEffect() && f.pauses[paused] == this {
			resume()
		}
	})
}

// Isolate cuts a machine off from all other machines.
func (f *faultInjector) Isolate(machine string) error {
	m, err := f.runningMachine(machine)
	if err != nil {
		return err
	}
	f.emit("machine/"+machine, "MachineIsolated", "%s is cut off from every other machine", machine)
	f.cluster.datacenter.Isolate(m)
	return nil
}

// listMachines joins machine names for a trace event. A long list, such as a large zone, is cut to the first few names.
func listMachines(names []string) string {
	const longestFullList, namedInLongList = 16, 8 // A heuristic: a list fills at most three lines of a report.
	if len(names) <= longestFullList {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:namedInLongList], ", "), len(names)-namedInLongList)
}

// balancersBetween returns the running load balancers that are on neither side of a partition, provided that each side has an API server
// and a worker. Such a balancer can route a kubelet across the partition, so the nodes that become NotReady need not be those on the
// minority side.
func (f *faultInjector) balancersBetween(a, b []string) []string {
	for _, group := range [][]string{a, b} {
		for _, role := range []spec.Role{spec.RoleControlPlane, spec.RoleWorker} {
			if !slices.ContainsFunc(f.cluster.hosts, func(h *host) bool { return h.HasRole(role) && slices.Contains(group, h.Name) }) {
				return nil
			}
		}
	}
	var names []string
	for _, h := range f.cluster.hosts {
		if !h.HasRole(spec.RoleLoadBalancer) {
			continue
		}
		if slices.Contains(a, h.Name) || slices.Contains(b, h.Name) {
			return nil // A load balancer inside one of the groups may hold the virtual IP.
		}
		if h.machine.Up() && !h.machine.Isolated() && h.machine.DowntimeCause("haproxy", f.scope.Now()) == 0 {
			names = append(names, h.Name)
		}
	}
	return names
}

// Partition blocks traffic between two groups of machines, or only from a to b if oneWay is set. With reject,
// connections are refused instead of timing out.
func (f *faultInjector) Partition(a, b []string, oneWay, reject bool) error {
	left, err := f.findMachines(a)
	if err != nil {
		return err
	}
	right, err := f.findMachines(b)
	if err != nil {
		return err
	}
	how := "packets are lost"
	if reject {
		how = "connections are refused"
	}
	if bridges := f.balancersBetween(a, b); len(bridges) > 0 {
		how += "; neither side includes " + listMachines(bridges) + ", so API requests may still cross over"
	}
	cut := "are cut off from"
	switch {
	case oneWay:
		cut = "can send nothing to"
	case len(a) == 1:
		cut = "is cut off from"
	}
	for _, name := range slices.Concat(a, b) {
		f.emit("machine/"+name, "NetworkPartitioned", "%s %s %s: %s", listMachines(a), cut, listMachines(b), how)
	}
	for _, from := range left {
		for _, to := range right {
			f.cluster.datacenter.CutLink(from, to, reject)
			if !oneWay {
				f.cluster.datacenter.CutLink(to, from, reject)
			}
		}
	}
	return nil
}

// findMachines returns the named machines, whether they are on or off.
func (f *faultInjector) findMachines(names []string) ([]*hardware.Machine, error) {
	machines := make([]*hardware.Machine, 0, len(names))
	for _, name := range names {
		m := f.cluster.datacenter.Machine(name)
		if m == nil {
			return nil, fmt.Errorf("no machine %q", name)
		}
		machines = append(machines, m)
	}
	return machines, nil
}

// SlowLink adds latency between two machines in both directions.
func (f *faultInjector) SlowLink(a, b string, latency, jitter time.Duration) error {
	m, err := f.findMachines([]string{a, b})
	if err != nil {
		return err
	}
	amount := latency.String()
	if jitter > 0 {
		amount += " to " + (latency + jitter).String()
	}
	f.emit("machine/"+a, "LinkSlowed", "%s more latency between %s and %s, each way", amount, a, b)
	f.cluster.datacenter.SlowLink(m[0], m[1], latency, jitter)
	f.cluster.datacenter.SlowLink(m[1], m[0], latency, jitter)
	return nil
}

// DropLink drops perMillion out of every million packets between two machines, in both directions.
func (f *faultInjector) DropLink(a, b string, perMillion int64) error {
	m, err := f.findMachines([]string{a, b})
	if err != nil {
		return err
	}
	f.emit("machine/"+a, "LinkLossy", "%d.%02d %% of the packets between %s and %s are lost", perMillion/10000,
		perMillion/100%100, a, b)
	f.cluster.datacenter.SetLinkPacketLoss(m[0], m[1], perMillion)
	f.cluster.datacenter.SetLinkPacketLoss(m[1], m[0], perMillion)
	return nil
}

// Inject records a fault's event and then applies the fault to a machine, which may be powered off.
func (f *faultInjector) Inject(machine string, fault hardware.FaultInjection) error {
	m, err := f.findMachines([]string{machine})
	if err != nil {
		return err
	}
	f.emit("machine/"+machine, fault.Reason, "%s", fault.Message)
	fault.Apply(m[0])
	if h := f.cluster.hostsByName[m[0].Name]; h != nil && m[0].Faults().Has(hardware.FaultSlowDisk) {
		h.reportSlowDiskOfNode()
	}
	return nil
}

// reportSlowDiskOfNode gives a notice that a slow disk does not affect pods, unless the machine is mainly there to run etcd.
func (h *host) reportSlowDiskOfNode() {
	if h.runtime != nil && (h.HasRole(spec.RoleWorker) || !h.HasRole(spec.RoleEtcd)) {
		h.machine.ReportUnmodeled("fault slow-disk does not slow down the kubelet, the container runtime or applications",
			"on a real node, pods start late and applications that write are slow")
	}
}

// LoseDisk resets a machine's disk to its state before the machine joined the cluster: only programs and their units
// remain. Everything that kubeadm created is removed, as after kubeadm reset. Without kubeadm, the configuration is
// installed along with the programs, so it remains too.
func (f *faultInjector) LoseDisk(machine string) error {
	m, err := f.findMachines([]string{machine})
	if err != nil {
		return err
	}
	f.emit("machine/"+machine, "DiskLost", "the content of the disk of %s is gone", machine)
	f.cluster.groundTruth.onDiskLost(machine)
	f.reportRunningWithoutDisk(m[0])
	h := f.cluster.hostsByName[m[0].Name]
	h.isBeingReinstalled = true
	defer func() { h.isBeingReinstalled = false }()
	disk := m[0].Disk()
	stays := []string{packages.DpkgStatusFile, phases.ProxyConf, balancer.K3sServerListPath}
	if f.cluster.spec.InstallMethod == spec.InstallKubeadm {
		disk.Remove("/etc/kubernetes")
		disk.Remove("/root")
		disk.MakeDir(phases.ManifestDir) // the kubelet package creates this directory
	} else {
		stays = append(stays, phases.KubeletConfigPath, phases.KubeletClientCertificate)
	}
	kept := map[string]hardware.FileContent{}
	for _, path := range stays {
		if content, err := disk.Read(path); err == nil {
			kept[path] = content
		}
	}
	m[0].EraseExceptVolumes(func() { disk.Remove("/var/lib") })
	for _, path := range stays {
		if content := kept[path]; content != nil {
			if err := disk.WriteSync(path, content); err != nil {
				return err
			}
		}
	}
	disk.SyncAll() // so that a power loss cannot bring the removed files back
	return nil
}

// reportRunningWithoutDisk gives a notice if a machine that has just lost its disk is not switched off or rebooted soon. LoseDisk only
// removes files, so its programs carry on with what they have in memory.
func (f *faultInjector) reportRunningWithoutDisk(m *hardware.Machine) {
	const gracePeriod = 10 * time.Second // A heuristic: long enough for the user to follow up with "fault crash" or "fault reboot".
	boot := m.BootCount()
	keepsRunning := func() bool { return m.Up() && !m.Stopping() && m.BootCount() == boot }
	decide := f.cluster.Kernel().ReportUnmodeledIf(keepsRunning, m.Name, "fault lose-disk only removes files while the machine keeps running",
		"on a real machine, programs get I/O errors and stop; add fault crash or fault reboot")
	f.scope.After(gracePeriod, "RunningWithoutDisk", decide)
}

// maxClockOffsetYears keeps a clock's offset and its Unix time within 64 bits of nanoseconds.
const maxClockOffsetYears = 200

// SkewClock shifts a machine's wall clock by d.
func (f *faultInjector) SkewClock(machine string, d time.Duration) error {
	m, err := f.findMachines([]string{machine})
	if err != nil {
		return err
	}
	hours := m[0].Clock().Offset().Hours() + d.Hours()
	isSaturated := d.Abs() == math.MaxInt64 // time.Time.Sub clamps its result to this value on overflow
	if isSaturated || math.Abs(hours) > maxClockOffsetYears*365*24 {
		return sim.Refusalf("a clock that is off by more than %d years is not modelled by ksim", maxClockOffsetYears)
	}
	f.emit("machine/"+machine, "ClockJumped", "the wall clock of %s jumps by %s", machine, d)
	m[0].Datacenter().WakePeriodicCheckers() // wake idle etcd members, which compare their clocks
	m[0].Clock().AddSkew(d)
	return nil
}

// Heal clears the network, disk and clock faults of the named machines, or of all machines if none is named.
func (f *faultInjector) Heal(machines []string) error {
	chosen, err := f.findMachines(machines)
	if err != nil {
		return err
	}
	object, scopeText := "cluster/faults", "everywhere"
	if len(machines) > 0 {
		object, scopeText = "machine/"+machines[0], "on "+listMachines(machines)
	}
	f.emit(object, "Healed", "network, disks and clocks are healed %s", scopeText)
	f.cluster.datacenter.HealNetwork(chosen...)
	if len(chosen) == 0 {
		chosen = f.cluster.datacenter.Machines()
	}
	for _, m := range chosen {
		m.Disk().SetSlow(0, 0)
		m.Disk().SetFull(false)
		m.Clock().AddSkew(-m.Clock().Offset())
	}
	return nil
}
