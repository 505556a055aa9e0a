package keepalived

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ksim/sim"
	"ksim/sim/hardware"
)

// fixture is two load balancers that share a VIP, and a client. The client opens a new connection every 50 ms, and also
// holds one long-lived connection on which it sends a byte every 0.5 s.
type fixture struct {
	*testing.T
	kernel           *sim.Kernel
	datacenter       *hardware.Datacenter
	balancerMachines [2]*hardware.Machine
	client           *hardware.Process
	lastActionAt     sim.Time   // when the most recent action was applied
	failedDials      []sim.Time // start times of the dials that failed
	vipOwnerHistory  []vipOwnerChange
	connResetTimes   []sim.Time // times at which the long-lived connection was reset
}

// vipOwnerChange records which machines hold the VIP from a given time on.
type vipOwnerChange struct {
	at   sim.Time
	name string
}

func newFixture(t *testing.T, seed uint64, noPreempt bool) *fixture {
	k := sim.New(seed)
	t.Cleanup(k.Close)
	p := &fixture{T: t, kernel: k, datacenter: hardware.New(k, hardware.NetworkConfig{Latency: 200 * time.Microsecond})}
	p.datacenter.AddFloatingIP("lb", "10.0.0.10")
	for i := range p.balancerMachines {
		m := p.datacenter.AddMachine(hardware.MachineSpec{Name: fmt.Sprintf("lb-%d", i+1)})
		config := &Config{Name: "VI_1", StartAsMaster: i == 0 && !noPreempt, Interface: "eth0", RouterID: 51,
			Priority: 100 - 10*i, AdvertInterval: time.Second, NoPreempt: noPreempt, VirtualIP: "10.0.0.10/24"}
		require.NoError(t, m.Disk().WriteFileSync(ConfigPath, []byte(config.Text())))
		m.OnBoot(func() { p.startServices(m) })
		p.balancerMachines[i] = m
		m.PowerOn()
	}
	admin := p.datacenter.AddMachine(hardware.MachineSpec{Name: "admin"})
	admin.PowerOn()
	p.client = admin.StartProcess("client", func(*hardware.Process) {})
	p.runUntil(10 * time.Second)
	require.Equal(t, "lb-1", p.vipOwnerHistory[len(p.vipOwnerHistory)-1].name)
	p.dialRepeatedly()
	p.holdConnection()
	phase := 11*time.Second + k.Rand("phase").Between(0, time.Second)
	p.runUntil(phase)
	return p
}

// startServices starts the processes that run on a load balancer machine.
func (f *fixture) startServices(m *hardware.Machine) {
	m.StartProcess("haproxy", func(process *hardware.Process) {
		_, err := process.Listen(6443, func(c *hardware.Conn) { c.OnMessage(func(any) {}) })
		require.NoError(f, err)
	})
	m.StartProcess("keepalived", func(process *hardware.Process) { Main(process, nil, nil) })
}

// dialRepeatedly opens a new connection every 50 ms.
func (f *fixture) dialRepeatedly() {
	began := f.kernel.Now()
	f.client.Dial("lb:6443", 100*time.Millisecond, func(c *hardware.Conn, err error) {
		if err != nil {
			f.failedDials = append(f.failedDials, began)
			return
		}
		c.Close()
	})
	f.client.Scope().After(50*time.Millisecond, "open", f.dialRepeatedly)
}

// holdConnection keeps one connection open, reconnecting whenever it is reset.
func (f *fixture) holdConnection() {
	f.client.Dial("lb:6443", time.Minute, func(c *hardware.Conn, err error) {
		require.NoError(f, err)
		c.OnClose(func(err error) {
			require.ErrorIs(f, err, hardware.ErrReset)
			f.connResetTimes = append(f.connResetTimes, f.kernel.Now())
			f.holdConnection()
		})
		var send func()
		send = func() {
			if !c.Closed() {
				c.Send("x")
				f.client.Scope().After(500*time.Millisecond, "send", send)
			}
		}
		send()
	})
}

// runUntil runs the simulation until the given time and records changes in who holds the VIP.
func (f *fixture) runUntil(at time.Duration) {
	for f.kernel.Now() < sim.Time(at) {
		require.NoError(f, f.kernel.RunUntil(min(f.kernel.Now().Add(time.Millisecond), sim.Time(at))))
		var names []string
		for _, m := range f.balancerMachines {
			if m.HasFloatingIP("lb") {
				names = append(names, m.Name)
			}
		}
		name := strings.Join(names, " ")
		if len(f.vipOwnerHistory) == 0 || f.vipOwnerHistory[len(f.vipOwnerHistory)-1].name != name {
			f.vipOwnerHistory = append(f.vipOwnerHistory, vipOwnerChange{f.kernel.Now(), name})
		}
	}
}

// applyActionAndWait clears earlier observations, applies an action and runs for 20 s.
func (f *fixture) applyActionAndWait(what func()) {
	f.lastActionAt = f.kernel.Now()
	f.failedDials = nil
	f.vipOwnerHistory = nil
	f.connResetTimes = nil
	what()
	f.runUntil(f.kernel.Now().Duration() + 20*time.Second)
}

// owners returns who has held the VIP since the most recent action, in order.
func (f *fixture) owners() (names []string) {
	for _, change := range f.vipOwnerHistory {
		names = append(names, change.name)
	}
	return names
}

func (f *fixture) keepalivedProcess(lb int) *hardware.Process {
	for _, process := range f.balancerMachines[lb].Processes() {
		if process.Name == "keepalived" {
			return process
		}
	}
	return nil
}

// secondsSinceAction returns the time from the most recent action to at, in seconds.
func (f *fixture) secondsSinceAction(at sim.Time) float64 { return at.Sub(f.lastActionAt).Seconds() }

// secondsRange is an inclusive range of times, in seconds.
type secondsRange [2]float64

func (r secondsRange) requireContains(t *testing.T, what string, got float64) {
	t.Helper()
	require.True(t, r[0] <= got && got <= r[1], "%s after %.2f s, want %.2f to %.2f", what, got, r[0], r[1])
}

// TestAddressMovesAsMeasured compares the model with keepalived 2.2.7 on two real machines. The bounds follow from the
// mechanism: the last advertisement is sent 0 to 1 s before a machine goes silent, the client sends every 0.5 s, and
// TCP retransmits after 0.2, 0.4, 0.8, 1.6, 3.2 and 6.4 s. The measurements fall within these bounds.
func TestAddressMovesAsMeasured(t *testing.T) {
	off := func(p *fixture) { p.balancerMachines[0].PowerOff() }
	for name, c := range map[string]struct {
		before, happens func(p *fixture)
		fail            bool // new connections fail until the other machine has the VIP
		owner           string
		taken, reset    secondsRange
	}{
		// Measured: dials fail from 0.03 to 3.3 s; takeover at 3.44 to 3.47 s; reset at 3.7 and 6.0 s.
		"lb-1 loses power": {nil, off, true, "lb-2", secondsRange{2.64, 3.66}, secondsRange{2.64, 6.9}},
		// Measured: no dial fails; takeover at 3.70 to 3.76 s; reset at 3.8 and 4.1 s.
		"lb-1 comes back": {off, func(p *fixture) { p.balancerMachines[0].PowerOn() }, false, "lb-1", secondsRange{3.70, 3.76}, secondsRange{3.70, 4.26}},
		// Measured: dials fail for 0.5 to 0.7 s; takeover at 0.67 to 0.85 s; reset at 0.8 and 1.0 s.
		"keepalived is stopped": {nil, func(p *fixture) { p.keepalivedProcess(0).Signal(hardware.SIGTERM) }, true, "lb-2",
			secondsRange{0.64, 0.85}, secondsRange{0.64, 1.31}},
		// Measured: no dial fails; takeover at 3.31 to 3.34 s; reset at 3.5 and 3.7 s.
		"keepalived is killed": {nil, func(p *fixture) { p.keepalivedProcess(0).Signal(hardware.SIGKILL) }, false, "lb-1 lb-2",
			secondsRange{2.64, 3.66}, secondsRange{2.64, 4.16}},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(8) {
				p := newFixture(t, seed, false)
				if c.before != nil {
					p.applyActionAndWait(func() { c.before(p) })
				}
				p.applyActionAndWait(func() { c.happens(p) })
				last := p.vipOwnerHistory[len(p.vipOwnerHistory)-1]
				require.Equal(t, c.owner, last.name)
				c.taken.requireContains(t, "taken", p.secondsSinceAction(last.at))
				require.Len(t, p.connResetTimes, 1)
				c.reset.requireContains(t, "reset", p.secondsSinceAction(p.connResetTimes[0]))
				require.Equal(t, c.fail, len(p.failedDials) > 0)
				if c.fail {
					require.InDelta(t, p.secondsSinceAction(last.at), p.secondsSinceAction(p.failedDials[len(p.failedDials)-1]), 0.1)
				}
			}
		})
	}
}

// Two machines that cannot reach each other both hold the VIP. When the link heals, the one with the higher priority
// keeps it. If that one advertises first, the other yields silently, and clients keep sending to the loser until their
// neighbor entry expires, after 15 to 45 s plus 8 s. The higher_prio_send_advert setting exists to prevent this.
func TestBothHaveTheAddressWhileTheirLinkIsCut(t *testing.T) {
	for _, answers := range []bool{false, true} {
		lost := 0
		for seed := range uint64(5) {
			p := newFixture(t, seed, false)
			if answers {
				config, err := p.balancerMachines[1].Disk().ReadFile(ConfigPath)
				require.NoError(t, err)
				require.NoError(t, p.balancerMachines[1].Disk().WriteFileSync(ConfigPath,
					append([]byte("global_defs {\nvrrp_higher_prio_send_advert\n}\n"), config...)))
				p.applyActionAndWait(p.balancerMachines[1].PowerOff)
				p.applyActionAndWait(p.balancerMachines[1].PowerOn)
			}
			p.applyActionAndWait(func() {
				p.datacenter.CutLink(p.balancerMachines[0], p.balancerMachines[1], false)
				p.datacenter.CutLink(p.balancerMachines[1], p.balancerMachines[0], false)
			})
			require.Equal(t, "lb-1 lb-2", p.vipOwnerHistory[len(p.vipOwnerHistory)-1].name)
			require.Len(t, p.connResetTimes, 1, "the client was told of lb-2 last")
			p.applyActionAndWait(func() { p.datacenter.HealNetwork() })
			p.runUntil(p.lastActionAt.Duration() + time.Minute)
			require.Equal(t, "lb-1", p.vipOwnerHistory[len(p.vipOwnerHistory)-1].name)
			require.Len(t, p.connResetTimes, 1)
			if n := len(p.failedDials); n > 1 {
				secondsRange{23, 54}.requireContains(t, "back", p.secondsSinceAction(p.failedDials[n-1]))
				lost++
			}
		}
		if answers {
			require.Zero(t, lost)
		} else {
			require.True(t, lost > 0 && lost < 5, "%d of 5: either may speak first", lost)
		}
	}
}

// The same configuration was copied to both machines. After a partition both are masters, and the one with the higher
// IP address remains master (RFC 3768, 6.4.3).
func TestHigherIPWinsBetweenEqualPriorityMasters(t *testing.T) {
	p := newFixture(t, 1, false)
	for i, m := range p.balancerMachines {
		config := &Config{Name: "VI_1", Interface: "eth0", RouterID: 51, Priority: 100, AdvertInterval: time.Second,
			VirtualIP: "10.0.0.10/24"}
		require.NoError(t, m.Disk().WriteFileSync(ConfigPath, []byte(config.Text())))
		p.keepalivedProcess(i).Signal(hardware.SIGKILL)
		m.StartProcess("keepalived", func(process *hardware.Process) { Main(process, nil, nil) })
	}
	p.runUntil(20 * time.Second)
	p.datacenter.CutLink(p.balancerMachines[0], p.balancerMachines[1], false)
	p.datacenter.CutLink(p.balancerMachines[1], p.balancerMachines[0], false)
	p.runUntil(30 * time.Second)
	p.datacenter.HealNetwork()
	p.runUntil(40 * time.Second)
	require.Equal(t, "lb-2", p.vipOwnerHistory[len(p.vipOwnerHistory)-1].name)
}

func TestWithNopreemptTheAddressStays(t *testing.T) {
	p := newFixture(t, 1, true)
	p.applyActionAndWait(p.balancerMachines[0].PowerOff)
	p.applyActionAndWait(p.balancerMachines[0].PowerOn)
	require.Equal(t, []vipOwnerChange{{p.lastActionAt + sim.Time(time.Millisecond), "lb-2"}}, p.vipOwnerHistory)
	require.Empty(t, p.connResetTimes)
}

// Measured: the VIP is back after 0.61 s with priority 101, and after 0.23 s with priority 200.
func TestDeletedAddressReturnsAfterTheSkewTime(t *testing.T) {
	p := newFixture(t, 1, false)
	p.applyActionAndWait(func() { p.balancerMachines[0].DropFloatingIP("lb") })
	require.Len(t, p.vipOwnerHistory, 2)
	require.Equal(t, "lb-1", p.vipOwnerHistory[1].name)
	secondsRange{0.60, 0.62}.requireContains(t, "back", p.secondsSinceAction(p.vipOwnerHistory[1].at))
}

func TestMachineWhoseLinkIsDownDoesNotHoldTheAddress(t *testing.T) {
	for name, c := range map[string]struct {
		machine int
		owners  []string
	}{"master": {0, []string{"", "lb-2"}}, "backup": {1, []string{"lb-1"}}} {
		t.Run(name, func(t *testing.T) {
			p := newFixture(t, 1, true)
			p.applyActionAndWait(func() { p.balancerMachines[c.machine].SetLinkUp(false) })
			require.Equal(t, c.owners, p.owners())
			p.applyActionAndWait(func() { p.balancerMachines[c.machine].SetLinkUp(true) })
			require.Equal(t, c.owners[len(c.owners)-1:], p.owners())
			require.Empty(t, p.failedDials)
			p.applyActionAndWait(p.balancerMachines[1-c.machine].PowerOff)
			require.Equal(t, []string{"", p.balancerMachines[c.machine].Name}, p.owners(), "it has left the FAULT state")
		})
	}
}

func TestConfigRoundTrip(t *testing.T) {
	want := &Config{Name: "VI_1", Interface: "eth0", RouterID: 51, Priority: 90, AdvertInterval: 2 * time.Second,
		NoPreempt: true, VirtualIP: "10.0.0.10/24"}
	notice := func(what, _ string) { t.Error(what) }
	got, complaints, err := Parse(want.Text(), notice)
	require.NoError(t, err)
	require.Empty(t, complaints)
	require.Equal(t, want, got)
	for text, complaint := range map[string]string{
		"state MASTER\nnopreempt": "(VI_1) Warning - nopreempt will not work with initial state MASTER - clearing",
		"priority high":           "(VI_1) priority 'high' must be between 1 & 255",
		"prioritty 7":             "Unknown keyword 'prioritty'",
	} {
		_, complaints, err = Parse("vrrp_instance VI_1 {\ninterface eth0\nvirtual_router_id 1\n"+text+"\nvirtual_ipaddress {\n10.0.0.10\n}\n}", notice)
		require.NoError(t, err)
		require.Equal(t, []string{complaint}, complaints)
	}
	_, _, err = Parse("vrrp_instance VI_1 {\n}", notice)
	require.ErrorContains(t, err, "No VIP specified")
}

func TestInvalidValuesOfHarmlessKeywordsGiveAWarning(t *testing.T) {
	valid := &Config{Name: "VI_1", Interface: "eth0", RouterID: 51, Priority: 90, AdvertInterval: time.Second, VirtualIP: "10.0.0.10/24"}
	for line, want := range map[string]string{
		"max_auto_priority": "",
		"vrrp_priority -20": "",
		"vrrp_priority 50":  "vrrp_priority '50' must be in [-20, 19] - ignoring",
		"router_id":         "router_id is missing a parameter - ignoring",
		"smtp_alert maybe":  "Invalid value 'maybe' for smtp_alert specified",
	} {
		_, warnings, err := Parse("global_defs {\n"+line+"\n}\n"+valid.Text(), func(what, _ string) { t.Error(what) })
		require.NoError(t, err)
		require.Equal(t, want, strings.Join(warnings, "\n"))
	}
}

func TestWhichScriptsAreTracked(t *testing.T) {
	const (
		script   = "vrrp_script c {\nscript /check\nweight -2\n}\n"
		instance = "vrrp_instance VI_1 {\ninterface eth0\nvirtual_router_id 1\nvirtual_ipaddress {\n10.0.0.10\n}\n" +
			"track_script {\nc\n}\npriority 100\n}\n"
		secure = "global_defs {\nenable_script_security\n}\n"
	)
	owner := strings.Replace(instance, "100", "255", 1)
	withCommand := func(command string) string { return strings.Replace(script, "/check", command, 1) + instance }
	for name, c := range map[string]struct {
		text, message string
		args          []string
	}{
		"after the instance":     {instance + script, "track script c not found", nil},
		"owner with a weight":    {script + owner, "due to address_owner", nil},
		"owner without a weight": {strings.Replace(script, "-2", "0", 1) + owner, "", []string{"/check"}},
		"security":               {secure + script + instance, "instead of keepalived_script", []string{"/check"}},
		"security with root":     {secure + withCommand("/check\nuser root"), "", []string{"/check"}},
		"unquoted arguments":     {withCommand("/check a b"), "", []string{"/check"}},
		"nested quotes":          {withCommand(`"sh -c \"exit 3\" 'a  b' ''"`), "", []string{"sh", "-c", "exit 3", "a  b", ""}},
		"unterminated quote":     {withCommand(`"sh -c 'false"`), "missing terminating '", nil},
	} {
		t.Run(name, func(t *testing.T) {
			var notices, args []string
			config, warnings, err := Parse(c.text, func(what, _ string) { notices = append(notices, what) })
			require.NoError(t, err)
			messages := strings.Join(append(warnings, notices...), "\n")
			require.Contains(t, messages, c.message)
			require.Equal(t, c.message == "", messages == "", messages)
			for _, s := range config.Scripts {
				args = s.args()
			}
			require.Equal(t, c.args, args)
		})
	}
}
