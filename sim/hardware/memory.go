package hardware

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"time"

	"ksim/sim"
)

// Models a machine's memory and the OOM killer (Linux 6.8, mm/oom_kill.c): when programs need more than there is, the
// one with the highest sum of resident memory and oom_score_adj is killed, until the rest fits. The same
// happens among containers at the limit of the pods' cgroup. Leaves out: the page cache, the memory that files in tmpfs
// take, paging to swap, and the slowness of a machine that is short of memory.

const (
	// DefaultMemoryBytes is a machine's memory unless its MachineSpec says otherwise. A heuristic for a small server.
	DefaultMemoryBytes = 16 << 30
	// systemMemoryBytes is what the kernel, the kubelet and containerd use. An estimate; not measured.
	systemMemoryBytes = 450 << 20
	// KernelLogName is the name under which Machine.Logs returns the kernel's messages.
	KernelLogName = "kernel"
)

// MemoryUser is a process or container that the OOM killer can choose.
type MemoryUser interface {
	// DescribeForOOMKiller returns what the kernel knows about the process or container.
	DescribeForOOMKiller() OOMVictim
	// KillForLackOfMemory kills the process or container immediately.
	KillForLackOfMemory()
}

// OOMVictim describes a candidate of the OOM killer.
type OOMVictim struct {
	Command     string
	PID         int // 0 if the victim is not a simulated process
	OOMScoreAdj int // from -1000 (never killed) to 1000 (killed first)
	Cgroup      string
	// LimitingCgroup is the cgroup at whose limit the victim was killed, or "" if the machine ran out of memory.
	LimitingCgroup string
}

// podsCgroup is the cgroup that holds all pods, named as by the systemd cgroup driver.
const podsCgroup = "/kubepods.slice"

type memoryClaim struct {
	user  MemoryUser
	bytes int64
	inPod bool
}

// memory is the state of a machine's memory during one boot.
type memory struct {
	claims       []memoryClaim
	claimedBytes int64       // the sum of the claims, which may exceed the machine's memory until the OOM killer runs
	usageCause   sim.EventID // the trace event of the most recent large claim
	releaseCause sim.EventID // see MemoryReleaseCause
	oomTimer     sim.Timer
	oomAt        sim.Time
	swaps        []SwapArea
	watchers     []resourceWatcher

	podClaimedBytes int64 // the bytes claimed by containers in the pods' cgroup; included in claimed
	podLimitBytes   int64 // the memory limit of the pods' cgroup, in bytes; 0 means none
	tmpfs           []tmpfsMount
}

type resourceWatcher struct {
	scope    *sim.Scope
	onChange func(killed *OOMVictim)
}

// WatchResources calls fn whenever memory use grows, a LargeFile changes, or the OOM killer acts on the machine or the pods' cgroup.
// killed is the OOM killer's victim, and otherwise nil. fn is called synchronously until scope s is killed, even while s is frozen.
func (m *Machine) WatchResources(s *sim.Scope, fn func(killed *OOMVictim)) {
	m.memory.watchers = slices.DeleteFunc(m.memory.watchers, func(w resourceWatcher) bool { return !w.scope.Alive() })
	m.memory.watchers = append(m.memory.watchers, resourceWatcher{s, fn})
}

func (m *Machine) notifyResourceWatchers(killed *OOMVictim) {
	for _, w := range m.memory.watchers {
		if w.scope.Alive() {
			w.onChange(killed)
		}
	}
}

// MemoryCapacity returns the machine's memory in bytes.
func (m *Machine) MemoryCapacity() int64 { return cmp.Or(m.spec.MemoryBytes, DefaultMemoryBytes) }

// SystemMemory returns the bytes that the kernel and system daemons use, in addition to the claims of MemoryUsers.
func (m *Machine) SystemMemory() int64 { return min(systemMemoryBytes, m.MemoryCapacity()/4) }

// MemoryUsed returns the bytes in use, which is at most MemoryCapacity.
func (m *Machine) MemoryUsed() int64 {
	return min(m.SystemMemory()+m.memory.demand(), m.MemoryCapacity())
}

// PodMemoryUsed returns the bytes that all containers together use.
func (m *Machine) PodMemoryUsed() int64 {
	return min(m.memory.podClaimedBytes-m.memory.bytesOverPodLimit(), m.MemoryCapacity()-m.SystemMemory())
}

// bytesOverPodLimit returns by how much the claims of containers exceed the limit of the pods' cgroup.
func (mem *memory) bytesOverPodLimit() int64 {
	if mem.podLimitBytes == 0 {
		return 0
	}
	return max(mem.podClaimedBytes-mem.podLimitBytes, 0)
}

// demand returns the sum of the claims, with those of containers capped at the limit of the pods' cgroup.
func (mem *memory) demand() int64 { return mem.claimedBytes - mem.bytesOverPodLimit() }

// LimitPodMemory sets the bytes that all containers together may use until the machine shuts down; 0 means no limit.
func (m *Machine) LimitPodMemory(bytes int64) {
	m.memory.podLimitBytes = bytes
	m.scheduleOOMKiller(0)
}

// MemoryUsageCause returns the trace event that last claimed a large part of the memory.
func (m *Machine) MemoryUsageCause() sim.EventID { return m.memory.usageCause }

// MemoryReleaseCause returns the trace event that last released a large part of the memory, or 0 if a large claim has followed it.
func (m *Machine) MemoryReleaseCause() sim.EventID { return m.memory.releaseCause }

func (m *Machine) isOutOfMemory() bool {
	return m.SystemMemory()+m.memory.demand() > m.MemoryCapacity()
}

func (m *Machine) needsOOMKiller() bool { return m.isOutOfMemory() || m.memory.bytesOverPodLimit() > 0 }

// ClaimMemory sets how many bytes a MemoryUser needs; 0 releases its memory. growth is how long it takes to reach that size. If the machine
// has too little memory by then, the OOM killer runs.
func (m *Machine) ClaimMemory(user MemoryUser, bytes int64, growth time.Duration) {
	m.claimMemory(memoryClaim{user: user, bytes: bytes}, growth)
}

// ClaimPodMemory is ClaimMemory for a container, which also counts towards the limit of the pods' cgroup.
func (m *Machine) ClaimPodMemory(user MemoryUser, bytes int64, growth time.Duration) {
	m.claimMemory(memoryClaim{user: user, bytes: bytes, inPod: true}, growth)
}

func (m *Machine) claimMemory(claim memoryClaim, growth time.Duration) {
	if !m.up {
		return
	}
	mem := &m.memory
	claim.bytes = min(claim.bytes, 2*m.MemoryCapacity()) // a larger claim has the same effect but could overflow sums
	grows := claim.bytes
	if i := slices.IndexFunc(mem.claims, func(c memoryClaim) bool { return c.user == claim.user }); i >= 0 {
		grows -= mem.claims[i].bytes
		mem.claims = slices.Delete(mem.claims, i, i+1)
	}
	if claim.bytes > 0 {
		mem.claims = append(mem.claims, claim)
	}
	mem.claimedBytes += grows
	if claim.inPod {
		mem.podClaimedBytes += grows
	}
	if !m.needsOOMKiller() {
		mem.oomTimer.Stop()
	}
	if grows < 0 && -grows > m.MemoryCapacity()/50 {
		mem.releaseCause = m.datacenter.kernel.Cause()
	}
	if grows <= 0 {
		return
	}
	if grows > m.MemoryCapacity()/50 {
		mem.usageCause, mem.releaseCause = m.datacenter.kernel.Cause(), 0
	}
	m.scheduleOOMKiller(growth)
	m.notifyResourceWatchers(nil)
}

// scheduleOOMKiller makes the OOM killer run within the given time, if memory is short.
func (m *Machine) scheduleOOMKiller(within time.Duration) {
	mem := &m.memory
	if at := m.datacenter.kernel.Now().Add(within); m.needsOOMKiller() && (!mem.oomTimer.Pending() || at < mem.oomAt) {
		mem.oomTimer.Stop()
		mem.oomTimer, mem.oomAt = m.scope.At(at, "oom-killer", m.runOOMKiller), at
	}
}

// ResidentLimit returns the most memory, in bytes, that any one container can have resident. While the claims exceed the machine's
// memory or the limit of the pods' cgroup, the largest users get only this much.
func (m *Machine) ResidentLimit() int64 {
	limit := m.MemoryCapacity() - m.SystemMemory()
	if m.isOutOfMemory() {
		limit = maxClaimSizeToFit(m.memory.claims, limit)
	}
	if m.memory.bytesOverPodLimit() > 0 {
		limit = min(limit, maxClaimSizeToFit(m.memory.podClaims(), m.memory.podLimitBytes))
	}
	return limit
}

func (mem *memory) podClaims() []memoryClaim {
	return slices.DeleteFunc(slices.Clone(mem.claims), func(c memoryClaim) bool { return !c.inPod })
}

// maxClaimSizeToFit returns the highest per-claim cap, in bytes, at which the claims add up to at most room. It is a whole number of MiB.
func maxClaimSizeToFit(claims []memoryClaim, room int64) int64 {
	mebibytes := sort.Search(int(room>>20)+1, func(n int) bool {
		sum := int64(0)
		for _, c := range claims {
			sum += min(c.bytes, int64(n+1)<<20)
		}
		return sum > room
	})
	return int64(mebibytes) << 20
}

// runOOMKiller kills processes and containers until the rest fit in the machine's memory and in the pods' cgroup (out_of_memory,
// oom_badness).
func (m *Machine) runOOMKiller() {
	for m.needsOOMKiller() {
		claims := m.memory.claims
		total := m.MemoryCapacity()
		room := m.MemoryCapacity() - m.SystemMemory()
		cgroup := ""
		if !m.isOutOfMemory() {
			claims = m.memory.podClaims()
			total = m.memory.podLimitBytes
			room = m.memory.podLimitBytes
			cgroup = podsCgroup
		}
		limit := maxClaimSizeToFit(claims, room)
		badness := func(c memoryClaim) int64 {
			return min(c.bytes, limit) + int64(c.user.DescribeForOOMKiller().OOMScoreAdj)*(total/1000)
		}
		largest := slices.MaxFunc(claims, func(a, b memoryClaim) int { return cmp.Compare(a.bytes, b.bytes) })
		worst := slices.MaxFunc(claims, func(a, b memoryClaim) int { return cmp.Compare(badness(a), badness(b)) })
		victim := worst.user.DescribeForOOMKiller()
		victim.LimitingCgroup = cgroup
		m.logOOMKill(largest.user.DescribeForOOMKiller(), &victim, min(worst.bytes, limit), total)
		m.claimMemory(memoryClaim{user: worst.user, inPod: worst.inPod}, 0)
		worst.user.KillForLackOfMemory()
		m.notifyResourceWatchers(&victim)
	}
}

// KillAtMemoryLimit OOM-kills a process or container that has reached its cgroup's memory limit. limit is in bytes.
func (m *Machine) KillAtMemoryLimit(user MemoryUser, limit int64) {
	victim := user.DescribeForOOMKiller()
	victim.LimitingCgroup = victim.Cgroup
	m.logOOMKill(victim, &victim, limit, limit)
	user.KillForLackOfMemory()
}

// logOOMKill writes the main lines of the kernel's report. It assigns a PID to a victim that has none.
func (m *Machine) logOOMKill(trigger OOMVictim, victim *OOMVictim, resident, limit int64) {
	if victim.PID == 0 {
		m.pidCounter++
		victim.PID = 300 + m.pidCounter
	}
	const maxCommandLength = 15 // TASK_COMM_LEN
	victim.Command = victim.Command[:min(len(victim.Command), maxCommandLength)]
	m.LogKernel(fmt.Sprintf("%.15s invoked oom-killer: gfp_mask=0xcc0(GFP_KERNEL), order=0, oom_score_adj=%d", trigger.Command,
		trigger.OOMScoreAdj))
	kib := resident >> 10
	constraint := "NONE"
	scope := "global_oom"
	title := "Out of memory"
	if victim.LimitingCgroup != "" {
		constraint = "MEMCG"
		scope = "oom_memcg=" + victim.LimitingCgroup
		title = "Memory cgroup out of memory"
		m.LogKernel(fmt.Sprintf("memory: usage %dkB, limit %[1]dkB, failcnt 20", limit>>10))
	}
	m.LogKernel(fmt.Sprintf("oom-kill:constraint=CONSTRAINT_%s,nodemask=(null),cpuset=/,mems_allowed=0,%s,task_memcg=%s,"+
		"task=%s,pid=%d,uid=0", constraint, scope, victim.Cgroup, victim.Command, victim.PID))
	m.LogKernel(fmt.Sprintf("%s: Killed process %d (%s) total-vm:%dkB, anon-rss:%dkB, file-rss:0kB, shmem-rss:0kB, UID:0 pgtables:%dkB "+
		"oom_score_adj:%d", title, victim.PID, victim.Command, kib+kib/8, kib, kib/512, victim.OOMScoreAdj))
}

// LogKernel adds a line to the kernel's log, which dmesg and journalctl -k show.
func (m *Machine) LogKernel(line string) {
	(&Process{Name: KernelLogName, machine: m, scope: m.scope}).Log(preformattedLogLine(line))
}
