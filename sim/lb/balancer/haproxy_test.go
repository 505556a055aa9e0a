package balancer

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// fixture is a load balancer in front of two servers that respond to each request with their own name.
type fixture struct {
	kernel        *sim.Kernel
	datacenter    *hardware.Datacenter
	servers       [2]*hardware.Process
	client        *hardware.Process
	balancer      *hardware.Process
	serverHealthy [2]bool
	address       string // where the client reaches the load balancer
	checkResults  string // the first server's upcoming health check results: + passes and - fails
}

func newFixture(t *testing.T) *fixture {
	k := sim.New(1)
	t.Cleanup(k.Close)
	s := &fixture{kernel: k, datacenter: hardware.New(k, hardware.NetworkConfig{Latency: time.Millisecond}), serverHealthy: [2]bool{true, true}}
	for _, name := range []string{"cp-1", "cp-2", "lb-1", "admin"} {
		s.datacenter.AddMachine(hardware.MachineSpec{Name: name}).PowerOn()
	}
	s.address = "lb-1:6443"
	s.startServer(0)
	s.startServer(1)
	config := &Config{Port: 6443, ConnectTimeout: 5 * time.Second, IdleTimeout: time.Hour, CheckTimeout: 10 * time.Second,
		Retries: 1, Redispatch: true, CheckPath: "/healthz", CheckInterval: 2 * time.Second, UnhealthyThreshold: 3, HealthyThreshold: 2,
		Servers: []ServerConfig{{Name: "cp-1", Address: "cp-1:6443"}, {Name: "cp-2", Address: "cp-2:6443"}}}
	require.NoError(t, s.datacenter.Machine("lb-1").Disk().WriteFile(HAProxyConfigPath, []byte(config.HAProxyText())))
	s.balancer = s.datacenter.Machine("lb-1").StartProcess("haproxy", func(p *hardware.Process) {
		RunHAProxy(p, []string{"-f", HAProxyConfigPath})
	})
	s.client = s.datacenter.Machine("admin").StartProcess("client", func(*hardware.Process) {})
	s.runUntil(t, time.Second)
	return s
}

func (f *fixture) startServer(i int) {
	name := []string{"cp-1", "cp-2"}[i]
	f.servers[i] = f.datacenter.Machine(name).StartProcess("kube-apiserver", func(p *hardware.Process) {
		_, err := p.Serve(6443, func(c *hardware.Call) {
			if r, ok := c.Request.(*api.Request); ok && r.Path == "/healthz" {
				if i == 0 && f.checkResults != "" {
					f.serverHealthy[0], f.checkResults = f.checkResults[0] == '+', f.checkResults[1:]
				}
				if !f.serverHealthy[i] {
					c.Reply(&api.Response{Status: 500})
					return
				}
			}
			c.Reply(&api.Response{Status: 200, Body: name})
		})
		sim.Assert(err == nil, "%v", err)
	})
}

func (f *fixture) runUntil(t *testing.T, at time.Duration) {
	require.NoError(t, f.kernel.RunUntil(sim.Time(at)))
}

// requestResult is the result of one request and how long it took.
type requestResult struct {
	serverName string
	err        error
	took       time.Duration
	done       bool
}

func (f *fixture) request() *requestResult {
	return f.startRequest(hardware.NewTransport(f.client, hardware.TransportConfig{}))
}

func (f *fixture) startRequest(t *hardware.Transport) *requestResult {
	k := f.kernel
	a, began := &requestResult{}, k.Now()
	t.Start(f.address, &api.Request{Path: "/version"}, 0, func(resp any, err error) {
		a.err = err
		a.took = k.Now().Sub(began)
		a.done = true
		if r, ok := resp.(*api.Response); ok {
			a.serverName = r.Body
		}
	})
	return a
}

// serverUpDownEvents returns HAProxy's server up and down events so far, as text.
func (f *fixture) serverUpDownEvents() []string {
	var all []string
	for _, e := range f.kernel.Trace().Events() {
		if e.Component == "haproxy" {
			all = append(all, e.T.String()+" "+e.Reason+" "+e.Object)
		}
	}
	return all
}

func anyHostResolves(string) bool { return true }

func TestNginxConfigRoundTrips(t *testing.T) {
	want := &Config{Port: 6443, LoopbackOnly: true, LeastConn: true, ConnectTimeout: time.Second, IdleTimeout: 10 * time.Minute,
		Servers: []ServerConfig{{Address: "10.0.0.11:6443"}, {Address: "10.0.0.12:6443", FailTimeout: 30 * time.Second}},
		binds:   []bindAddress{{host: loopbackIP, port: 6443}}}
	directives, err := splitDirectives(NginxConfigPath, want.NginxText())
	require.NoError(t, err)
	parser := &nginxParser{reportUnmodeled: func(what, _ string) { t.Error(what) }, canResolveHost: anyHostResolves}
	got, err := parser.parse(directives)
	require.NoError(t, err)
	require.Equal(t, []*Config{want}, got)
}

func TestEachNginxDirectiveIsAcceptedRefusedOrReported(t *testing.T) {
	for text, want := range map[string]string{
		"worker_processes auto; daemon OFF; worker_priority -5;": "",
		"load_module modules/ngx_stream_module.so;":              "",
		"load_module /present.so;":                               "has no effect",
		"load_module /absent.so;":                                `dlopen() "/absent.so" failed`,
		"worker_processes banana;":                               `"worker_processes" directive invalid value in nginx.conf:1`,
		"worker_processes 1; worker_processes 2;":                `"worker_processes" directive is duplicate`,
		"worker_connections 1024;":                               `"worker_connections" directive is not allowed here`,
		"worker_rlimit_nofile many;":                             `"worker_rlimit_nofile" directive invalid number`,
		"pid /run/nginx.pid\nuser nginx;":                        `invalid number of arguments in "pid" directive`,
		"worker_cpu_affinity 012;":                               `invalid character "2"`,
		"error_log stderr loud;":                                 `invalid log level "loud"`,
		"stream { tcp_nodelay yes; }":                            `it must be "on" or "off"`,
		"stream { proxy_buffer_size 1g; }":                       `"proxy_buffer_size" directive invalid value`,
		"stream { preread_timeout soon; }":                       `"preread_timeout" directive invalid value`,
		"stream { preread_timeout 1w; }":                         "has no effect",
	} {
		directives, err := splitDirectives("nginx.conf", text+" events {}")
		require.NoError(t, err)
		got := ""
		parser := &nginxParser{reportUnmodeled: func(what, _ string) { got = what }, fileExists: func(file string) bool { return file == "/present.so" }}
		if _, err := parser.parse(directives); err != nil {
			got = err.Error()
		}
		assert.Contains(t, got, want, text)
		assert.Equal(t, want == "", got == "", "%s: %s", text, got)
	}
}

// useLocalProxy replaces HAProxy with a node-local proxy and moves the client to that machine.
func (f *fixture) useLocalProxy(t *testing.T, main func(*hardware.Process, []string), path string, text func(*Config) string) {
	f.balancer.Exit(0, "replaced")
	f.address = "127.0.0.1:6443"
	m := f.datacenter.Machine("lb-1")
	config := &Config{Port: 6443, ConnectTimeout: time.Second, IdleTimeout: time.Hour,
		Servers: []ServerConfig{{Address: "cp-1:6443"}, {Address: "cp-2:6443"}}}
	require.NoError(t, m.Disk().WriteFile(path, []byte(text(config))))
	m.StartProcess("proxy", func(p *hardware.Process) { main(p, nil) })
	f.client = m.StartProcess("client", func(*hardware.Process) {})
	f.runUntil(t, 2*time.Second)
}

func TestNginxSkipsADeadServerForTenSeconds(t *testing.T) {
	s := newFixture(t)
	s.useLocalProxy(t, RunNginx, NginxConfigPath, (*Config).NginxText)
	s.datacenter.Machine("cp-1").PowerOff()
	var slow []int
	for second := 2; second < 28; second += 2 {
		a := s.request()
		s.runUntil(t, time.Duration(second+2)*time.Second)
		require.Equal(t, "cp-2", a.serverName)
		if a.took.Round(100*time.Millisecond) == time.Second {
			slow = append(slow, second)
		}
	}
	require.Equal(t, []int{2, 14, 26}, slow)
}

func TestK3sClosesConnectionsAMinuteAfterItsServerWentSilent(t *testing.T) {
	s := newFixture(t)
	s.useLocalProxy(t, RunK3sBalancer, K3sServerListPath, (*Config).K3sText)
	patient := hardware.NewTransport(s.client, hardware.TransportConfig{ReadIdleTimeout: time.Hour})
	first, second := s.startRequest(patient), s.request()
	s.runUntil(t, 3*time.Second)
	require.Equal(t, first.serverName, second.serverName, "all connections go to one server")
	s.datacenter.Machine(first.serverName).PowerOff()
	stuck, fresh := s.startRequest(patient), s.request()
	s.runUntil(t, 70*time.Second)
	require.NotEqual(t, first.serverName, fresh.serverName)
	require.Equal(t, 10*time.Second, fresh.took.Round(time.Second))
	require.Error(t, stuck.err)
	require.InDelta(t, 57.5, stuck.took.Seconds(), 2.5)
}

func TestConfigRoundTrip(t *testing.T) {
	want := &Config{Port: 6443, ConnectTimeout: 5 * time.Second, IdleTimeout: 35 * time.Second,
		CheckTimeout: 10 * time.Second,
		Retries:      1, Redispatch: true, CheckPath: "/readyz", CheckInterval: 1500 * time.Millisecond, UnhealthyThreshold: 4, HealthyThreshold: 1,
		Servers: []ServerConfig{{Name: "cp-1", Address: "10.0.0.11:6443"}}}
	parser := newHAProxyParser(func(what, _ string) { t.Error(what) }, anyHostResolves)
	require.NoError(t, parser.parseFile(HAProxyConfigPath, want.HAProxyText()))
	got, err := parser.frontends()
	require.NoError(t, err)
	require.Len(t, got, 1)
	require.Equal(t, &healthCheck{interval: 1500 * time.Millisecond, fall: 4, rise: 1, usesTLS: true}, got[0].Servers[0].check)
	got[0].CheckInterval, got[0].UnhealthyThreshold, got[0].HealthyThreshold = want.CheckInterval, 4, 1 // parsed per server
	require.Equal(t, want.HAProxyText(), got[0].HAProxyText())
}

func TestEachHAProxyDirectiveIsAcceptedRefusedOrReported(t *testing.T) {
	for line, want := range map[string]string{
		"log global":                                "",
		"maxconn 4000":                              "",
		"maxconn 1":                                 `"maxconn 1" in HAProxy's configuration has no effect`,
		"tcp-request connection reject":             "has no effect",
		"server a 10.0.0.1:1 send-proxy":            `"send-proxy" in HAProxy's configuration has no effect`,
		"server a 10.0.0.1:1 inter 0":               "invalid value 0",
		"server a 10.0.0.1:1 junk":                  "unknown keyword 'junk'",
		"junk":                                      "parsing [haproxy.cfg:2] : unknown keyword 'junk' in 'listen' section",
		`log-format "%ci %b"`:                       "",
		`log-format "%ci #%ft %b" # it's a comment`: "",
		`log-format %ci\ \#%ft\ %b`:                 "",
		"global\ntune.ssl.default-dh-param 2048;":   "",
		`log-format %ci\ %b`:                        "",
		"log-format %ci %b":                         "'log-format' cannot handle unexpected argument '%b'",
		"log stdout format raw local0 info":         "",
		"log /dev/log banana":                       "unknown log facility 'banana'",
		"log /dev/log local0 info err debug":        "cannot handle unexpected argument 'debug'",
		"errorfile 503":                             "expects <status_code> and <file>",
		"stats junk":                                "unknown stats parameter 'junk'",
		"option tcplog yes":                         "cannot handle unexpected argument 'yes'",
		"global\nnbthread many":                     "unparsable integer value in 'many'",
		"global\ndaemon on":                         "'daemon' cannot handle unexpected argument 'on'",
		"global\nstats socket /run/s mode 660":      "",
		"option junk":                               "unknown option 'junk'",
		"timeout client soon":                       "unexpected character 's' in 'timeout client'",
	} {
		got := ""
		parser := newHAProxyParser(func(what, _ string) { got = what }, anyHostResolves)
		if err := parser.parseFile("haproxy.cfg", "listen api\n"+line); err != nil {
			got = err.Error()
		}
		require.Contains(t, got, want, line)
		require.Equal(t, want == "", got == "", "%s: %s", line, got)
	}
}

func TestNewConnectionsGoRoundRobin(t *testing.T) {
	s := newFixture(t)
	var got []string
	for i := range 4 {
		a := s.request()
		s.runUntil(t, time.Second+time.Duration(i+1)*20*time.Millisecond)
		require.NoError(t, a.err)
		got = append(got, a.serverName)
	}
	require.Equal(t, []string{"cp-1", "cp-2", "cp-1", "cp-2"}, got)
}

// It takes three consecutive failed checks to mark a server down, and two consecutive successes to mark it up.
func TestOnlyConsecutiveChecksChangeServerState(t *testing.T) {
	s := newFixture(t)
	s.checkResults = "--+--+" + "---" + "+-+-" + "++"
	left := map[string]int{} // number of check results remaining at each transition
	s.kernel.Observe(func(e sim.Event) {
		if e.Component == "haproxy" {
			left[e.Reason] = len(s.checkResults)
		}
	})
	for at := 2; s.checkResults != ""; at++ {
		s.servers[0].WakePeriodicCheckers() // otherwise checks of a healthy server would be skipped
		s.runUntil(t, time.Duration(at)*time.Second)
	}
	s.runUntil(t, 2*time.Minute)
	require.Equal(t, map[string]int{"ServerDown": 6, "ServerUp": 0}, left)
}

// As measured with HAProxy 2.6.12.
func TestOnlyTheFirstCheckAfterAStartOrReloadNeedsNoConfirmation(t *testing.T) {
	for results, wantDown := range map[string]bool{"-+++": true, "+--+": false} {
		s := newFixture(t)
		s.checkResults = results
		require.NoError(t, ReloadHAProxy(s.balancer))
		for at := 2; s.checkResults != ""; at++ {
			s.servers[0].WakePeriodicCheckers()
			s.runUntil(t, time.Duration(at)*time.Second)
		}
		require.Equal(t, wantDown, len(s.serverUpDownEvents()) > 0, results)
	}
}

func TestExistingConnectionStaysOnDownServer(t *testing.T) {
	s := newFixture(t)
	kept := hardware.NewTransport(s.client, hardware.TransportConfig{})
	first := s.startRequest(kept)
	s.runUntil(t, 2*time.Second)
	require.Equal(t, "cp-1", first.serverName)
	s.serverHealthy[0] = false
	s.runUntil(t, 20*time.Second)
	require.Contains(t, s.serverUpDownEvents()[0], "ServerDown server/apiserver/cp-1")
	again, fresh := s.startRequest(kept), s.request()
	s.runUntil(t, 21*time.Second)
	require.Equal(t, "cp-1", again.serverName, "DOWN does not touch a connection that is there")
	require.Equal(t, "cp-2", fresh.serverName)
}

func TestRedispatchIsImmediateOnRefusalAndDelayedOnTimeout(t *testing.T) {
	s := newFixture(t)
	s.servers[0].Signal(hardware.SIGKILL)
	refused := s.request()
	s.runUntil(t, 1500*time.Millisecond)
	require.Equal(t, "cp-2", refused.serverName)
	require.Less(t, refused.took, 20*time.Millisecond)

	s = newFixture(t)
	s.datacenter.Machine("cp-1").PowerOff()
	silent := s.request()
	s.runUntil(t, 10*time.Second)
	require.Equal(t, "cp-2", silent.serverName)
	require.InDelta(t, 5.0, silent.took.Seconds(), 0.05)
}

// As measured with HAProxy 2.6.12, with three retries.
func TestRetryOnTheSameServerWaitsUnlessTheConnectionTimedOut(t *testing.T) {
	const second = "\nserver cp-2 cp-2:6443"
	for _, c := range []struct {
		settings string
		silent   bool
		seconds  float64
	}{
		{settings: "timeout connect 5s" + second, seconds: 3},
		{settings: "timeout connect 300ms", seconds: 0.9},
		{settings: "option redispatch", seconds: 3},
		{settings: "option redispatch" + second, seconds: 0},
		{settings: "timeout connect 500ms", silent: true, seconds: 2},
	} {
		s := newFixture(t)
		text := "listen api\nbind *:6443\nserver cp-1 cp-1:6443\n" + c.settings + "\n"
		require.NoError(t, s.datacenter.Machine("lb-1").Disk().WriteFile(HAProxyConfigPath, []byte(text)))
		require.NoError(t, ReloadHAProxy(s.balancer))
		if c.silent {
			s.datacenter.Machine("cp-1").PowerOff()
		} else {
			s.servers[0].Signal(hardware.SIGKILL)
		}
		a := s.request()
		s.runUntil(t, 10*time.Second)
		require.InDelta(t, c.seconds, a.took.Seconds(), 0.05, c.settings)
	}
}

// In recordings of a real HAProxy, a server is DOWN after 4.1 to 5.3 s if it refuses connections, and after 11.4 to 11.7
// s if it does not respond. The exact time depends on when the fault occurs relative to the checks.
func TestServerIsDownAfterThreeFailedChecksAndUpAfterTwoGoodOnes(t *testing.T) {
	s := newFixture(t)
	s.runUntil(t, 10*time.Second)
	s.servers[0].Signal(hardware.SIGKILL)
	s.runUntil(t, 20*time.Second)
	require.Len(t, s.serverUpDownEvents(), 1)
	down := s.kernel.Trace().Event(1).T.Duration() - 10*time.Second
	require.True(t, down >= 4*time.Second && down <= 6*time.Second, "DOWN after %s", down)
	s.startServer(0)
	s.runUntil(t, 30*time.Second)
	require.Len(t, s.serverUpDownEvents(), 2)
	up := s.kernel.Trace().Event(2).T.Duration() - 20*time.Second
	require.True(t, up >= 2*time.Second && up <= 4100*time.Millisecond, "UP after %s", up)

	s = newFixture(t)
	s.runUntil(t, 10*time.Second)
	s.datacenter.Machine("cp-1").PowerOff()
	s.runUntil(t, 30*time.Second)
	silent := s.kernel.Trace().Event(1).T.Duration() - 10*time.Second
	require.True(t, silent >= 10*time.Second && silent <= 12100*time.Millisecond, "DOWN after %s", silent)
}

// A load balancer that skips its checks while idle detects a dead server at the same time as one that runs every check.
func TestQuiescedChecksKeepTheirSchedule(t *testing.T) {
	down := func(at time.Duration, keepAwake bool, fail func(s *fixture)) (after time.Duration, steps uint64) {
		s := newFixture(t)
		for next := 5 * time.Second; next < at; next += 5 * time.Second {
			s.runUntil(t, next)
			if keepAwake {
				s.balancer.WakePeriodicCheckers()
			}
		}
		s.runUntil(t, at)
		steps = s.kernel.Steps()
		fail(s)
		s.runUntil(t, at+time.Minute)
		require.Len(t, s.serverUpDownEvents(), 1)
		return s.kernel.Trace().Event(1).T.Duration() - at, steps
	}
	for i := range 20 {
		at := 2*time.Minute + time.Duration(i)*111*time.Millisecond
		for name, fail := range map[string]func(s *fixture){
			"refused": func(s *fixture) { s.servers[0].Signal(hardware.SIGKILL) },
			"silent":  func(s *fixture) { s.datacenter.Machine("cp-1").PowerOff() },
		} {
			left, few := down(at, false, fail)
			withoutQuiescing, many := down(at, true, fail)
			require.InDelta(t, withoutQuiescing.Seconds(), left.Seconds(), 0.01, "%s at %s", name, at)
			require.Less(t, 3*few, many)
		}
	}
}

func TestWithoutAnyServerConnectionsAreClosedAtOnce(t *testing.T) {
	s := newFixture(t)
	for _, p := range s.servers {
		p.Signal(hardware.SIGKILL)
	}
	s.runUntil(t, 20*time.Second)
	a := s.request()
	s.runUntil(t, 21*time.Second)
	require.True(t, a.done)
	require.ErrorIs(t, a.err, hardware.ErrClosed)
}

func TestIdleConnectionIsClosedAfterItsTimeout(t *testing.T) {
	s := newFixture(t)
	s.datacenter.Machine("lb-1").Disk().Remove("/none")
	kept := hardware.NewTransport(s.client, hardware.TransportConfig{ReadIdleTimeout: 24 * time.Hour})
	s.startRequest(kept)
	s.runUntil(t, 59*time.Minute)
	require.True(t, kept.Connected("lb-1:6443"))
	s.runUntil(t, 62*time.Minute)
	require.False(t, kept.Connected("lb-1:6443"))
}

func TestConnectionOfAClientThatPingsIsNeverIdle(t *testing.T) {
	s := newFixture(t)
	kept := hardware.NewTransport(s.client, hardware.TransportConfig{})
	s.startRequest(kept)
	s.runUntil(t, 3*time.Hour)
	require.True(t, kept.Connected("lb-1:6443"))
	slow := hardware.NewTransport(s.client, hardware.TransportConfig{ReadIdleTimeout: 70 * time.Minute})
	s.startRequest(slow)
	s.runUntil(t, 5*time.Hour)
	require.False(t, slow.Connected("lb-1:6443"), "its pings come too late")
	require.True(t, kept.Connected("lb-1:6443"))
}

func TestServerExitClosesClientConnections(t *testing.T) {
	s := newFixture(t)
	kept := hardware.NewTransport(s.client, hardware.TransportConfig{})
	s.startRequest(kept)
	s.runUntil(t, 2*time.Second)
	s.servers[0].Signal(hardware.SIGKILL)
	s.runUntil(t, 2100*time.Millisecond)
	require.False(t, kept.Connected("lb-1:6443"))
}
