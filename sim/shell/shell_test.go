package shell

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/coredns"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
	"ksim/sim/node/kubeproxy"
	"ksim/sim/node/systemd"
	"ksim/sim/userland/program"
)

// fakeCluster is a Cluster of bare machines that records the faults injected into it.
type fakeCluster struct {
	kernel     *sim.Kernel
	spec       *spec.ClusterSpec
	datacenter *hardware.Datacenter
	supervisor program.Supervisor
	actions    []string
	victims    map[string][]truth.FaultedMachine
}

// newSession opens a shell that may inject faults.
func (f *fakeCluster) newSession(machine string) *Session {
	s := NewSession(f, machine)
	s.Grant = &program.Grant{Capabilities: program.AllCapabilities}
	return s
}

func newFakeCluster() *fakeCluster {
	zones := []string{"a", "b", "c"}
	l := &fakeCluster{kernel: sim.New(1), victims: map[string][]truth.FaultedMachine{}, spec: &spec.ClusterSpec{KubernetesVersion: "v1.36",
		Servers: append(spec.NumberedMachines("cp", 3, zones, spec.RoleControlPlane, spec.RoleEtcd),
			spec.NumberedMachines("worker", 2, zones, spec.RoleWorker)...)}}
	l.datacenter = hardware.New(l.kernel, hardware.NetworkConfig{Latency: time.Millisecond})
	for _, m := range l.spec.Machines() {
		l.datacenter.AddMachine(hardware.MachineSpec{Name: m.Name}).PowerOn()
	}
	_ = l.kernel.RunUntil(0) // boot the machines; this cannot fail because nothing else is running yet
	return l
}

func (f *fakeCluster) Kernel() *sim.Kernel                   { return f.kernel }
func (f *fakeCluster) Spec() *spec.ClusterSpec               { return f.spec }
func (f *fakeCluster) World() truth.ActualClusterState       { return f }
func (f *fakeCluster) Machine(name string) *hardware.Machine { return f.datacenter.Machine(name) }
func (f *fakeCluster) Faults() Faults                        { return f }
func (f *fakeCluster) Systemd(string) *systemd.Manager       { return nil }
func (f *fakeCluster) DNSConfig(string) *coredns.Config      { return nil }

func (f *fakeCluster) KubeProxyRules(string) *kubeproxy.RuleTable   { return nil }
func (f *fakeCluster) Capacity(string) corev1.ResourceList          { return nil }
func (f *fakeCluster) RecordKubeletConfigured(string, *api.Release) {}
func (f *fakeCluster) Registry() *containerd.ImageRegistry          { return &containerd.ImageRegistry{} }
func (f *fakeCluster) Containerd(string) *containerd.Runtime        { return nil }
func (f *fakeCluster) Supervisor() *program.Supervisor              { return &f.supervisor }
func (f *fakeCluster) Client(*hardware.Process, controlplane.ClientConfig) api.Client {
	panic("no API here")
}
func (f *fakeCluster) ChangeCounters() *truth.ChangeCounters       { return &truth.ChangeCounters{} }
func (f *fakeCluster) Objects(*api.Resource) []api.Object          { return nil }
func (f *fakeCluster) PublishedObjects(*api.Resource) []api.Object { return nil }
func (f *fakeCluster) Machines() []truth.Machine                   { return nil }
func (f *fakeCluster) ObjectChangesSince(*api.Resource, uint64) ([]truth.ObjectChange, uint64, bool) {
	return nil, 0, false
}
func (f *fakeCluster) MachineFaults(string) hardware.Faults { return nil }
func (f *fakeCluster) MachineFaultGeneration(string) uint64 { return 0 }

func (f *fakeCluster) InspectMachine(string) truth.Machine  { return truth.Machine{} }
func (f *fakeCluster) ActingLeaders(string) []string        { return nil }
func (f *fakeCluster) LastNodeHeartbeat(string) sim.Time    { return 0 }
func (f *fakeCluster) Kubelets() []truth.Kubelet            { return nil }
func (f *fakeCluster) APIReady() []truth.APIServerReadiness { return nil }
func (f *fakeCluster) APIBlockage() truth.APIBlockage       { return truth.APIBlockage{} }
func (f *fakeCluster) NodesReachingAPIEndpoint() []string   { return nil }
func (f *fakeCluster) EtcdReplacementCause() sim.EventID    { return 0 }
func (f *fakeCluster) LeaseHolder(component string) string {
	return map[string]string{"kube-scheduler": "cp-3"}[component]
}
func (f *fakeCluster) Etcd() truth.Etcd {
	return truth.Etcd{Leader: "cp-2", Members: []truth.EtcdMember{{Name: "cp-1", Machine: "cp-1", Up: true},
		{Name: "cp-2", Machine: "cp-2", Up: true}, {Name: "cp-3", Machine: "cp-3"}}}
}

func (f *fakeCluster) record(format string, args ...any) error {
	f.actions = append(f.actions, fmt.Sprintf(format, args...))
	return nil
}

func (f *fakeCluster) Crash(m string) error {
	if m == "worker-2" {
		return fmt.Errorf("worker-2 is off")
	}
	f.datacenter.Machine(m).PowerOff()
	return f.record("crash %s", m)
}
func (f *fakeCluster) PowerOn(m string) error { return f.record("start %s", m) }
func (f *fakeCluster) Reboot(m string, away time.Duration) error {
	return f.record("reboot %s %s", m, away)
}
func (f *fakeCluster) FinishReboots()                                             { _ = f.record("return") }
func (f *fakeCluster) LastFaultEndTime() sim.Time                                 { return 0 }
func (f *fakeCluster) FaultedMachinesByTarget() map[string][]truth.FaultedMachine { return f.victims }
func (f *fakeCluster) Kill(c, m string) error                                     { return f.record("kill %s %s", c, m) }
func (f *fakeCluster) KillPod(ns, name string) error                              { return f.record("kill pod %s/%s", ns, name) }
func (f *fakeCluster) Pause(c, m string, d time.Duration) error {
	return f.record("pause %q %s %s", c, m, d)
}
func (f *fakeCluster) Isolate(m string) error { return f.record("isolate %s", m) }
func (f *fakeCluster) SlowLink(a, b string, d, j time.Duration) error {
	return f.record("slow %s %s %s %s", a, b, d, j)
}
func (f *fakeCluster) DropLink(a, b string, perMillion int64) error {
	return f.record("drop %s %s %d", a, b, perMillion)
}
func (f *fakeCluster) Inject(m string, fault hardware.FaultInjection) error {
	fault.Apply(f.datacenter.Machine(m))
	return f.record("%s %s%s", fault.Reason, m, f.diskState(m))
}

// diskState describes the faults of a machine's disk.
func (f *fakeCluster) diskState(machine string) (state string) {
	for _, fault := range f.datacenter.Machine(machine).Faults() {
		switch fault.Kind {
		case hardware.FaultSlowDisk:
			state += " " + fault.Delay.String()
		case hardware.FaultDiskFull:
			state += " full"
		}
	}
	return state
}

func (f *fakeCluster) LoseDisk(m string) error                   { return f.record("lose-disk %s", m) }
func (f *fakeCluster) SkewClock(m string, d time.Duration) error { return f.record("skew %s %s", m, d) }
func (f *fakeCluster) Heal(machines []string) error              { return f.record("heal %v", machines) }
func (f *fakeCluster) Partition(a, b []string, oneWay, reject bool) error {
	return f.record("partition %v %v %t %t", a, b, oneWay, reject)
}

// runScript runs a script to completion in session s and returns its result.
func (f *fakeCluster) runScript(t *testing.T, s *Session, text string) Result {
	t.Helper()
	done := s.Run(text)
	require.NoError(t, f.kernel.RunUntil(f.kernel.Now().Add(time.Hour)))
	require.True(t, done.Done(), "the script has not ended: %s", text)
	var result Result
	done.Then(f.kernel.Root(), func(r Result, _ error) { result = r })
	require.NoError(t, f.kernel.RunUntil(f.kernel.Now()))
	return result
}

func TestShellBehavesLikeBash(t *testing.T) {
	for _, test := range []struct {
		script, stdout, stderr string
		exit                   int
	}{
		{script: `echo a "b  c" 'd $X' # comment`, stdout: "a b  c d $X\n"},
		{script: "X=1; export Y='2 3'; echo $X-${Y}-\"$Y\" ${Z:-none}", stdout: "1-2 3-2 3 none\n"},
		{script: "false || echo no && echo yes; false && echo never", stdout: "no\nyes\n", exit: 1},
		{script: "! false; echo $?", stdout: "0\n"},
		{script: "sudo A=1 B='2 3' env | grep '^[AB]='; echo ${A:-none}", stdout: "A=1\nB=2 3\nnone\n"},
		{script: "export A=1 TZ=UTC; for o in -n -E --preserve-env=A; do sudo $o sh -c 'echo $A$TZ'; done", stdout: "UTC\n1UTC\n1UTC\n"},
		{script: "echo 'current-context: mine' > k; KUBECONFIG=k; kubectl config view | grep -c mine", stdout: "0\n", exit: 1},
		{script: "sudo -i -E true", stderr: "sudo: you may not specify both the -i and -E options\n", exit: 1},
		{script: "ssh -o BatchMode=YES -o StrictHostKeyChecking=bla cp-1 true", exit: 255,
			stderr: "command-line line 0: unsupported option \"bla\".\n"},
		{script: "ssh @cp-1 true", stderr: "usage: ssh MACHINE [COMMAND]\n", exit: 255},
		{script: "ping -c 1 ''", stderr: "ping: : Name or service not known\n", exit: 2},
		{script: "for o in -i -o -j; do iptables -A INPUT $o '' 2>/dev/null; echo $?; done", stdout: "2\n2\n2\n"},
		{script: "kubectl apply --validate= -f /dev/null", exit: 1,
			stderr: "error: invalid - validate option \"\"; must be one of: strict (or true), warn, ignore (or false)\n"},
		{script: "kubectl version --profile=bla", stderr: "error: unknown profile 'bla'\n", exit: 1},
		{script: "echo one \\\n  two", stdout: "one two\n"},
		{script: "echo hello > f; echo again >> f; cat f | wc -l; cat ~/f", stdout: "2\nhello\nagain\n"},
		{script: "cat <<EOF > g\na $HOME\nb\nEOF\ngrep b g; grep -c . g; grep -q x g || echo none", stdout: "b\n2\nnone\n"},
		{script: "echo $(echo inner | tail -1) x", stdout: "inner x\n"},
		{script: "nonsense x", stderr: "bash: nonsense: command not found\n", exit: 127},
		{script: "cat missing", stderr: "cat: missing: No such file or directory\n", exit: 1},
		{script: "echo a; exit 3; echo b", stdout: "a\n", exit: 3},
		{script: "cat nope 2>/dev/null || echo gone", stdout: "gone\n"},
		{script: "ls nope 2>&1 | head -n 1", stdout: "ls: cannot access 'nope': No such file or directory\n"},
		{script: "echo x > /etc/a.conf; cp /etc/a.conf b; mv b c; ls; rm c; cat c", stdout: "c\n",
			stderr: "cat: c: No such file or directory\n", exit: 1},
		{script: "for i in a b; do echo $i; done | tail -1", stdout: "b\n"},
		{script: "for i in 1 2 3; do if [ $i = 2 ]; then continue; fi; echo $i; done", stdout: "1\n3\n"},
		{script: "until [ -f x ]; do sleep 1; date +%S; touch x; done; if ! test -f x; then echo no; else echo yes; fi",
			stdout: "01\nyes\n"},
		{script: "while true; do X=1; done", exit: 1,
			stderr: "bash: ended after more than 300000 steps within a second; add a sleep to the loop\n"},
		{script: "cd /nowhere; cd /etc; pwd; hostname; cd -; pwd", stdout: "/etc\nadmin\n/root\n",
			stderr: "bash: cd: /nowhere: No such file or directory\n"},
		{script: "mkdir -p d/e; touch d/a d/b; mv d/* d/e 2>/dev/null; ls d/e; rm -r d/*; ls d; echo d/*", stdout: "a\nb\nd/*\n"},
		{script: "echo hi | tee /nope/x; echo $?; touch a /nope/x; cp a /nope/x; mv a /nope/x; ls /nope", exit: 2,
			stdout: "hi\n1\n",
			stderr: "tee: /nope/x: No such file or directory\ntouch: cannot touch '/nope/x': No such file or directory\n" +
				"cp: cannot create regular file '/nope/x': No such file or directory\n" +
				"mv: cannot move 'a' to '/nope/x': No such file or directory\n" +
				"ls: cannot access '/nope': No such file or directory\n"},
		{script: "echo hi | tee /dev/stderr", stdout: "hi\n", stderr: "hi\n"},
		{script: "echo x > /no/such/dir", stderr: "bash: /no/such/dir: No such file or directory\n", exit: 1},
		{script: "(X=1; cd /); echo $X; pwd; printf '%s=%d\\n' a 1 b 2", stdout: "\n/root\na=1\nb=2\n"},
		{script: "timeout 5 sleep 10; echo $?; date +%S; timeout 5 echo in time", stdout: "124\n05\nin time\n"},
		{script: "echo a b | xargs -n1 echo -; echo 'echo $X' > s; X=1 bash s", stdout: "- a\n- b\n1\n"},
		{script: "$ echo one\n# echo comment\n$ echo two", stdout: "one\ntwo\n"},
		{script: "# X=1 echo root\n# drain the worker\n", stdout: "root\n"},
		{script: "timeout 5 sleep infinity; date +%S; timeout inf echo in time", stdout: "05\nin time\n"},
		{script: "touch a; rm -rf / a; ls; rm -r // ..", exit: 1,
			stderr: "rm: it is dangerous to operate recursively on '/'\n" +
				"rm: use --no-preserve-root to override this failsafe\n" +
				"rm: it is dangerous to operate recursively on '//' (same as '/')\n" +
				"rm: use --no-preserve-root to override this failsafe\n" +
				"rm: refusing to remove '.' or '..' directory: skipping '..'\n"},
		{script: "touch a; rm -r --no-preserve-root /; ls"},
		{script: "nano x", exit: 1, stderr: "Too many errors from stdin\n" +
			"ksim opens an editor only for a typed line with just vi, nano or kubectl edit\n"},
		{script: "echo 'a", stderr: "bash: 1:6: reached EOF without closing quote `'`\n", exit: 2},
		{script: "date -u +%T; sleep 1m30s; date +%T", stdout: "00:00:00\n00:01:30\n"},
	} {
		l := newFakeCluster()
		got := l.runScript(t, l.newSession("admin"), test.script)
		assert.Equal(t, Result{test.exit, test.stdout, test.stderr}, got, test.script)
	}
}

func TestFaultsReachTheirTargets(t *testing.T) {
	for script, acts := range map[string][]string{ // any order: the test cases are independent
		"fault crash worker-1":                              {"crash worker-1"},
		"fault crash zone/c":                                {"crash cp-3"},
		"fault crash role/worker":                           {"crash worker-1"},
		"fault start role/control-plane":                    {"start cp-1", "start cp-2", "start cp-3"},
		"fault reboot worker-1":                             {"reboot worker-1 1m30s"},
		"fault reboot worker-1 --for 10s":                   {"reboot worker-1 10s"},
		"fault kill etcd@etcd/leader":                       {"kill etcd cp-2"},
		"fault kill pod/web-1 -n shop":                      {"kill pod shop/web-1"},
		"fault kill kubelet@worker-1 kube-proxy@worker-1":   {"kill kubelet worker-1", "kill kube-proxy worker-1"},
		"fault pause cp-1 --for 60s":                        {`pause "" cp-1 1m0s`},
		"fault pause kubelet@worker-1 --for 1m":             {`pause "kubelet" worker-1 1m0s`},
		"fault isolate holder/kube-scheduler":               {"isolate cp-3"},
		"fault partition cp-1,cp-2 role/worker --one-way":   {"partition [cp-1 cp-2] [worker-1 worker-2] true false"},
		"fault partition cp-1 cp-2 --reject":                {"partition [cp-1] [cp-2] false true"},
		"fault slow-link cp-1 worker-1 200ms --jitter 50ms": {"slow cp-1 worker-1 200ms 50ms"},
		"fault drop-link cp-1 worker-1 20%":                 {"drop cp-1 worker-1 200000"},
		"fault slow-disk etcd/followers 500ms":              {"DiskSlowed cp-1 500ms"},
		"fault full-disk cp-1; fault lose-disk cp-1":        {"DiskFull cp-1 full", "lose-disk cp-1"},
		"fault skew-clock worker-1 -30s":                    {"skew worker-1 -30s"},
		"fault heal":                                        {"heal []"},
		"fault heal worker-1 worker-2":                      {"heal [worker-1 worker-2]"},
	} {
		l := newFakeCluster()
		require.Empty(t, CheckScript(script, l.spec), script)
		l.runScript(t, l.newSession("admin"), script)
		assert.Equal(t, acts, l.actions, script)
	}
}

// Each fault verb must have a distinct effect, so that a new verb cannot silently fall through to the behavior of
// another.
func TestFaultVerbsHaveDistinctEffects(t *testing.T) {
	verbByAction := map[string]string{} // maps each recorded action to the verb that caused it
	for _, v := range faultKinds {
		targets := "cp-1"
		switch {
		case v.targetsProcesses():
			targets = "etcd@cp-1"
		case v.targetSyntax == targetMachinePair, v.targetSyntax == targetTwoMachineGroups:
			targets = "cp-1 cp-2"
		}
		words := append([]string{"fault", v.name, targets}, v.exampleArgs()...)
		l := newFakeCluster()
		require.NoError(t, l.Machine("cp-1").Disk().WriteFile("/var/lib/etcd/member/snap/db", nil))
		result := l.runScript(t, l.newSession("admin"), strings.Join(words, " "))
		require.Empty(t, result.Stderr, v.name)
		require.NotEmpty(t, l.actions, v.name)
		act := strings.Join(l.actions, "; ")
		require.Empty(t, verbByAction[act], "%s does the same as %s", v.name, verbByAction[act])
		verbByAction[act] = v.name
	}
}

func TestFaultReportsErrors(t *testing.T) {
	for script, want := range map[string]string{ // any order: the test cases are independent
		"fault crash worker-2":                         "fault crash: worker-2 is off\n",
		"fault isolate holder/kube-controller-manager": "fault isolate: no instance of kube-controller-manager currently holds the Lease\n",
		"fault partition cp-1,cp-2 cp-2":               "fault partition: cp-2 is in both groups\n",
		"fault crash $X":                               "fault crash: no target; usage: fault crash TARGET...\n",
		"fault pause cp-1":                             "fault pause: --for is missing or negative; usage: fault pause COMPONENT@TARGET|TARGET --for 60s\n",
		"fault kill worker-1":                          "fault kill: \"worker-1\": fault kill takes COMPONENT@TARGET or pod/NAME; to power a machine off: fault crash\n",
	} {
		l := newFakeCluster()
		got := l.runScript(t, l.newSession("admin"), script)
		assert.Equal(t, want, got.Stderr, script)
		assert.NotZero(t, got.ExitStatus, script)
	}
}

func TestProgramsThatAreNotModelledAreRefusedByName(t *testing.T) {
	for _, script := range []string{"perl -e 1", "minikube ip", "ssh-keygen -f id"} {
		l := newFakeCluster()
		got := l.runScript(t, l.newSession("admin"), script)
		name, _, _ := strings.Cut(script, " ")
		assert.Regexp(t, "^"+name+": .* not modelled by ksim", got.Stderr)
		assert.Equal(t, 1, got.ExitStatus, script)
	}
}

func TestScriptEndsWithItsMachine(t *testing.T) {
	l := newFakeCluster()
	session := l.newSession("cp-1")
	got := l.runScript(t, session, "echo before; fault crash cp-1; echo after")
	assert.Equal(t, Result{255, "before\n", "Connection to cp-1 closed by remote host.\n"}, got)
	got = l.runScript(t, session, "echo x")
	assert.Equal(t, Result{ExitStatus: 255, Stderr: "ssh: connect to host cp-1 port 22: No route to host\n"}, got)
	got = l.runScript(t, session, "fault start cp-1")
	assert.Equal(t, Result{}, got, "faults are not typed on the machine")
}

func TestSSHIsRefusedDuringBoot(t *testing.T) {
	l := newFakeCluster()
	l.datacenter.AddMachine(hardware.MachineSpec{Name: "slow", MinBootTime: time.Minute, MaxBootTime: time.Minute}).PowerOn()
	const refused = "ssh: connect to host slow port 22: Connection refused\n"
	assert.Equal(t, Result{0, "slow\n", refused + refused}, l.runScript(t, l.newSession("admin"),
		"ssh slow hostname; scp slow:/etc/x .; sleep 60; ssh slow hostname"))
	l.datacenter.Machine("slow").PowerOff()
	l.datacenter.Machine("slow").PowerOn()
	assert.Equal(t, Result{255, "", refused}, l.runScript(t, l.newSession("slow"), "hostname"))
}

func TestSSHSessionLastsUntilExit(t *testing.T) {
	l := newFakeCluster()
	session := l.newSession("admin")
	assert.Equal(t, Result{3, "cp-1 none\nadmin\n", ""},
		l.runScript(t, session, "X=1; ssh cp-1 'echo $(hostname) ${X:-none}'; hostname; ssh cp-2 exit 3"))
	got := l.runScript(t, session, "ssh root@cp-1\nhostname; echo x > /etc/there\nssh cp-2\nhostname")
	assert.Equal(t, "cp-1\ncp-2\n", got.Stdout)
	machine, _ := session.CurrentMachineAndDir()
	assert.Equal(t, "cp-2", machine)
	got = l.runScript(t, session, "exit\ncat /etc/there\nexit\nhostname; ls /etc")
	assert.Equal(t, Result{0, "x\nadmin\n", "logout\nConnection to cp-2 closed.\nlogout\nConnection to cp-1 closed.\n"}, got)
	l.runScript(t, session, "ssh cp-1")
	l.datacenter.Machine("cp-1").PowerOff()
	got = l.runScript(t, session, "hostname; echo meant for cp-1\nhostname")
	assert.Equal(t, Result{0, "admin\n", "Connection to cp-1 closed by remote host.\n" +
		"Not run, because the connection is closed: echo meant for cp-1\n"}, got)
	got = l.runScript(t, session, "ssh cp-1; ssh nowhere")
	assert.Equal(t, Result{255, "", "ssh: connect to host cp-1 port 22: No route to host\n" +
		"ssh: Could not resolve hostname nowhere: Name or service not known\n"}, got)
}

func TestNestedShellsLastUntilExit(t *testing.T) {
	for typed, closedMessage := range map[string]string{ // any order: the test cases are independent
		"bash": "exit\n", "sudo -i": "logout\n", "sudo -s": "exit\n", "su": "exit\n", "su -": "logout\n",
		"sudo su - root": "logout\n", "ssh -t cp-1 sudo -i": "logout\nConnection to cp-1 closed.\n",
	} {
		l := newFakeCluster()
		session := l.newSession("admin")
		assert.Equal(t, Result{0, "inner\n", ""}, l.runScript(t, session, "X=outer; "+typed+"\nX=inner; echo $X"), typed)
		assert.True(t, session.HasNestedShell(), typed)
		assert.Equal(t, Result{3, "", closedMessage}, l.runScript(t, session, "exit 3"), typed)
		assert.False(t, session.HasNestedShell(), typed)
		assert.Equal(t, "outer admin\n", l.runScript(t, session, "echo $X $(hostname)").Stdout, typed)
	}
}

func TestShellsRunScriptsFromStdin(t *testing.T) {
	const noTerminal = "Pseudo-terminal will not be allocated because stdin is not a terminal.\n"
	for _, test := range []struct {
		script, stdout, stderr string
		exit                   int
	}{
		{script: "ssh cp-1 <<EOF\nhostname\nX=1\necho \\$X\nEOF\nhostname", stdout: "cp-1\n1\nadmin\n", stderr: noTerminal},
		{script: "echo hostname | ssh -T cp-1; hostname", stdout: "cp-1\nadmin\n"},
		{script: "echo 'hostname; echo $1' > s; ssh cp-1 'bash -s' < s; ssh cp-1 bash -s -- one < s; bash < s",
			stdout: "cp-1\n\ncp-1\none\nadmin\n\n"},
		{script: "ssh cp-1 -- hostname; ssh cp-1 < /dev/null; bash < /dev/null; hostname", stdout: "cp-1\nadmin\n",
			stderr: noTerminal},
		{script: "printf 'read x\\nhello\\necho $x\\nif true\\nthen echo yes; fi\\nexit 4\\necho no\\n' | bash", exit: 4,
			stdout: "hello\nyes\n"},
		{script: "printf 'echo one\\n# hostname\\necho (\\necho two\\n' | bash 2>/dev/null", stdout: "one\n", exit: 2},
	} {
		l := newFakeCluster()
		got := l.runScript(t, l.newSession("admin"), test.script)
		assert.Equal(t, Result{test.exit, test.stdout, test.stderr}, got, test.script)
	}
}

func TestSystemInfoCommandsDescribeMachine(t *testing.T) {
	l := newFakeCluster()
	certificate := hardware.Certificate{Subject: "kube-apiserver", Issuer: "kubernetes",
		NotAfter: time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)}
	require.NoError(t, l.datacenter.Machine("cp-1").Disk().WriteFile("/root/a.crt", certificate.PEM()))
	l.datacenter.Machine("cp-1").StartProcess("etcd", func(p *hardware.Process) {
		_, err := p.Listen(2379, func(*hardware.Conn) {})
		require.NoError(t, err)
	})
	session := l.newSession("cp-1")
	session.Interactive = true
	for _, test := range [][2]string{
		{"openssl x509 -enddate -subject -noout -in a.crt", "notAfter=Jan  1 00:00:00 2027 GMT\nsubject=CN = kube-apiserver\n"},
		{"cat a.crt | openssl x509 -noout -checkend 86400", "Certificate will not expire\n"},
		{"ps aux | grep etcd | awk '{print $2, $11}'", "301 etcd\n"},
		{"ps -ef | grep etcd | awk '{print $2, $8}'", "301 etcd\n"},
		{"ss -tlnp | tail -1 | awk '{print $4, $6}'", "*:2379 users:((\"etcd\",pid=301,fd=3))\n"},
		{"ls -a", ".\n..\na.crt\n"},
		{"uptime -p", "up 6 hours\n"},
		{"history 2", "    7  uptime -p\n    8  history 2\n"},
		{"clear", "\x1b[H\x1b[2J\x1b[3J"},
	} {
		assert.Equal(t, test[1], l.runScript(t, session, test[0]).Stdout, test[0])
	}
}

func TestCompletionSuggestsSubcommandsFlagsAndTargets(t *testing.T) {
	l := newFakeCluster()
	session := l.newSession("admin")
	l.runScript(t, session, "touch a.yaml")
	for line, want := range map[string][]string{ // any order: the test cases are independent
		"kubectl roll": {"rollout"}, "kubectl rollout sta": {"status"}, "kubectl create dep": {"deployment"},
		"kubectl config use": {"use-context"}, "kubectl set im": {"image"}, "kubectl auth can": {"can-i"},
		"kubectl -n shop rollout status d": {"deployment", "daemonset"}, "kubectl create secret g": {"generic"},
		"kubectl get deploy": {"deployments"}, "kubectl get pods --watch-": {"--watch-only"},
		"kubectl apply -f a":            {"a.yaml"},
		"kubectl scale --replicas 3 st": {"statefulset"}, "kubectl taint n": {"node"}, "kubectl top n": {"node"},
		"fault slow-l": {"slow-link"}, "fault partition cp-1,cp-2 cp-": {"cp-1", "cp-2", "cp-3"},
		"fault partition cp-1,worker-": {"cp-1,worker-1", "cp-1,worker-2"}, "fault reboot cp-1 --": {"--for"},
		"fault crash zone/": {"zone/a", "zone/b", "zone/c"}, "fault kill p": {"pod/"},
		"ssh cp-1 hostn": {"hostname", "hostnamectl"},
		"etcdctl mem":    {"member"}, "etcdctl --endpoints x member rem": {"remove"},
		"etcdctl snapshot save --cace": {"--cacert"},
		"ssh cp-1; hostn":              {"hostname", "hostnamectl"}, "ssh work": {"worker-1", "worker-2"},
	} {
		_, words := session.Complete(line)
		assert.Equal(t, want, words, line)
	}
}

func TestInterruptStopsScriptAndKeepsSession(t *testing.T) {
	l := newFakeCluster()
	session := l.newSession("admin")
	done := session.Run("cd /etc; echo before; sleep infinity; echo after")
	require.NoError(t, l.kernel.RunUntil(sim.Time(time.Minute)))
	session.Interrupt()
	var got Result
	done.Then(l.kernel.Root(), func(r Result, _ error) { got = r })
	require.NoError(t, l.kernel.RunUntil(l.kernel.Now()))
	assert.Equal(t, Result{130, "before\n", ""}, got)
	assert.Equal(t, "130 /etc\n", l.runScript(t, session, "echo $? $(pwd)").Stdout)
}

func TestEveryCommandAndFaultVerbHasHelp(t *testing.T) {
	for _, v := range faultKinds {
		assert.Contains(t, v.usage, "fault "+v.name)
		assert.NotEmpty(t, v.help)
	}
	for _, c := range commands() {
		assert.NotEmpty(t, c.Usage, c.Name)
		assert.NotEmpty(t, c.Help, c.Name)
	}
}

func TestInvokesCommandDistinguishesScriptsFromProse(t *testing.T) {
	for _, script := range []string{"kubectl get nodes", "# first\nA=1 /usr/bin/kubectl get pods | wc -l",
		"for i in 1 2; do sleep $i; done"} {
		assert.True(t, InvokesKnownCommand(script), script)
	}
	for _, text := range []string{"I could not do it", "I couldn't do it", "", "A=1", "<p>kubectl get nodes</p>",
		"[.ShellClassInfo]"} {
		assert.False(t, InvokesKnownCommand(text), text)
	}
}

// A script is split into the commands that a user would type. Long unterminated input must be handled quickly, because
// it may come from an untrusted source.
func TestScriptIsSplitIntoCommands(t *testing.T) {
	lines := strings.Repeat("kubectl get pods (\n", 20_000)
	heredoc := "cat <<EOF\n" + lines + "EOF"
	commands, rest := SplitCommands("true; false\n\n# a comment\nif true\nthen\n  ls\nfi\n" + heredoc +
		"\ndone\nls \\\n  -l\nfor x")
	require.Equal(t, []string{"true; false", "if true\nthen\n  ls\nfi", heredoc, "done", "ls \\\n  -l"}, commands)
	require.Equal(t, "for x", rest)
	for _, begin := range []string{"echo '", "(\n", "{ cat <<E\n"} {
		commands, rest = SplitCommands(begin + strings.Repeat("b # )\n", 30_000))
		require.Equal(t, []int{0, 180_000 + len(begin)}, []int{len(commands), len(rest)}, begin)
	}
}

// A loop body is checked once for each word of the loop, unless the loop variable may have been modified.
func TestLoopBodyIsCheckedPerWord(t *testing.T) {
	for script, wrong := range map[string]int{ // any order: the test cases are independent
		`for m in cp-1 cp-7 cp-8; do fault crash $m; sleep 1; done`:                         2,
		`for a in cp 8; do for b in 1 9; do fault crash "$a-${b}"; done; done`:              3,
		`for m in cp-7; do m=cp-1; fault crash $m; done`:                                    0,
		`for m in cp-7; do fault crash ${m%7}1; done; fault crash $m`:                       0,
		`for m in $(cat file) cp-7; do fault crash $m; done`:                                0,
		`for m in cp-7; do kubectl get nodes; done; for m in cp-1; do fault start $m; done`: 0,
	} {
		assert.Len(t, CheckScript(script, newFakeCluster().spec), wrong, script)
	}
}

func TestBracesAreExpandedBeforeTargetsAreChecked(t *testing.T) {
	spec := newFakeCluster().spec
	assert.Empty(t, CheckScript("fault crash cp-{1..2}", spec))
	assert.NotEmpty(t, CheckScript(`fault crash "cp-{1..2}"`, spec))
	issues := CheckScript("fault crash cp-{1,9} cp-2", spec)
	require.Len(t, issues, 1)
	assert.Equal(t, len("fault crash "), issues[0].Offset)
}

func TestDynamicTargetIgnoresRecoveredMachines(t *testing.T) {
	l := newFakeCluster()
	session := l.newSession("admin")
	remembered := func(verb string, victims ...truth.FaultedMachine) []string {
		l.actions = nil
		l.victims["etcd/leader"] = victims
		l.runScript(t, session, "fault "+verb+" etcd/leader")
		return l.actions
	}
	isolated := truth.FaultedMachine{Machine: "cp-1"}
	crashed := truth.FaultedMachine{Machine: "cp-3", Crashed: true}
	assert.Equal(t, []string{"lose-disk cp-2"}, remembered("lose-disk", isolated, crashed), "both have recovered")

	l.datacenter.Isolate(l.datacenter.Machine("cp-1"))
	l.datacenter.Machine("cp-3").PowerOff()
	assert.Equal(t, []string{"heal [cp-1]"}, remembered("heal", isolated, crashed))
	assert.Equal(t, []string{"start cp-3"}, remembered("start", isolated, crashed))
	assert.Equal(t, []string{"lose-disk cp-3"}, remembered("lose-disk", isolated, crashed))
	assert.Equal(t, []string{"lose-disk cp-1"}, remembered("lose-disk", isolated))
}
