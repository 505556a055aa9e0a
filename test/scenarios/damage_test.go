package scenarios_test

import (
	"fmt"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ksim"
	"ksim/internal/knowndiff"
	"ksim/internal/thorough"
)

// The tests in this file damage one installed file or one flag at a time, reboot the machine, and compare what an
// administrator then sees with an undamaged cluster. ksim must do one of three things: behave differently, give a notice, or
// have the damage listed in testdata/damage/harmless.txt with the reason why a real cluster does not notice it either.

// damagedMachine is a kind of machine, given by an example.
type damagedMachine struct {
	kind    string
	cluster string // the scenario's cluster section
	machine string
	only    string // a regular expression for the files that the kinds above do not have; "" means all files
}

const (
	singleCluster   = "{topology: single, workers: 1}"
	externalCluster = "{install: systemd, topology: external, controlPlanes: 1, etcd: 1, workers: 1}"
)

var damagedMachines = []damagedMachine{
	{kind: "control-plane", cluster: singleCluster, machine: "cp-1"},
	{kind: "worker", cluster: singleCluster, machine: "worker-1"},
	{kind: "admin", cluster: singleCluster, machine: "admin"},
	{kind: "systemd-control-plane", cluster: externalCluster, machine: "cp-1", only: "kube|etcd"},
	{kind: "systemd-etcd", cluster: externalCluster, machine: "etcd-1", only: "etcd"},
	{kind: "systemd-worker", cluster: externalCluster, machine: "worker-1", only: "kubelet"},
	{kind: "haproxy", cluster: "{controlPlanes: 2, workers: 1}", machine: "lb-1", only: "haproxy"},
	{kind: "keepalived", cluster: "{controlPlanes: 3, workers: 1, loadBalancer: {kind: keepalived}}", machine: "cp-1", only: "keepalived"},
	{kind: "kube-vip", cluster: "{controlPlanes: 3, workers: 1, loadBalancer: {kind: kube-vip}}", machine: "cp-1", only: "kube-vip"},
	{kind: "nginx", cluster: "{controlPlanes: 3, workers: 1, loadBalancer: {kind: per-node}}", machine: "worker-1", only: "nginx"},
}

// administratorChecks are commands that use the files which no running program needs. Each one prints something stable
// about one of them. MACHINE stands for the damaged machine.
var administratorChecks = []string{
	"kubectl get nodes",
	"kubectl get nodes -o jsonpath='{..machineID} {..osImage} {..podCIDR} {..taints[*].key} {..labels} {..addresses}'",
	"kubectl run probe --image=nginx && kubectl wait --for=condition=Ready pod/probe --timeout=30s && kubectl exec probe -- true",
	"kubectl auth can-i create pods --as nobody",
	"kubectl get pod probe -o jsonpath={.spec.serviceAccountName}",
	"kubectl --kubeconfig /dev/null -s https://cp-1:6443 --insecure-skip-tls-verify --token $(kubectl create token default) auth can-i get /api",
	"kubectl create service clusterip probe --tcp 80 -o jsonpath={.spec.clusterIP} | cut -d. -f1,2",
	"ssh MACHINE kubectl get namespace default -o name",
	"ssh MACHINE 'for f in admin super-admin; do kubectl --kubeconfig /etc/kubernetes/$f.conf get namespace default -o name; done'",
	"ssh MACHINE 'cd /etc/kubernetes/pki/etcd && for c in healthcheck-client server; do " +
		"etcdctl --endpoints https://cp-1:2379 --cacert ca.crt --cert $c.crt --key $c.key get none; echo $?; done'",
	"ssh MACHINE 'cd /etc/etcd && etcdctl --endpoints https://etcd-1:2379 --cacert ca.crt --cert etcd-server.crt --key etcd-server.key get none'",
	"ssh MACHINE apt-cache madison kubeadm | wc -l",
	"ssh MACHINE dpkg -l | wc -l",
	"ssh MACHINE apt-get update | wc -l",
	"ssh MACHINE kubeadm certs renew all | grep -c -v 'be renewed'",
}

// damageOutcome is what an administrator sees some minutes after a damaged machine has booted.
type damageOutcome struct {
	running []string // the programs that run without restarting
	checks  []string // the output and exit status of each of administratorChecks
	logs    string   // the end of each container's log
	notices []ksim.Notice
}

func (m damagedMachine) start(t *testing.T) *ksim.Cluster {
	t.Helper()
	s, err := ksim.Parse([]byte("ksim: 1\nname: damage\ncluster: " + m.cluster))
	require.NoError(t, err)
	c, err := ksim.Start(s, ksim.Options{})
	require.NoError(t, err)
	return c
}

// run runs a command that must succeed on the machine, and returns its output.
func (m damagedMachine) run(t *testing.T, c *ksim.Cluster, command string) string {
	t.Helper()
	out, err := c.Exec("ssh " + m.machine + " '" + strings.ReplaceAll(command, "'", `'\''`) + "'")
	require.NoError(t, err)
	require.Zero(t, out.ExitCode, "%s: %s", command, out.Stderr)
	return out.Stdout
}

// processes returns the process ID and program name of each process on the machine.
func (m damagedMachine) processes(t *testing.T, c *ksim.Cluster) (all []string) {
	t.Helper()
	out, err := c.Exec("ssh " + m.machine + " ps aux | tail -n +2") // no output if the machine is unreachable
	require.NoError(t, err)
	for line := range strings.Lines(out.Stdout) {
		columns := strings.Fields(line)
		all = append(all, columns[1]+" "+path.Base(columns[10]))
	}
	return all
}

// volatileOutput matches the ages in kubectl's tables.
var volatileOutput = regexp.MustCompile(`\b(\d+[smh])+ +`)

// outcomeOf runs a script that does damage on the machine, reboots it and returns what follows.
func (m damagedMachine) outcomeOf(t *testing.T, damage string) damageOutcome {
	t.Helper()
	c := m.start(t)
	defer c.Close()
	m.run(t, c, damage)
	m.run(t, c, "sync")
	_, err := c.Exec("fault reboot " + m.machine + " --for 1s")
	require.NoError(t, err)
	require.NoError(t, c.Advance(2*time.Minute))
	before := m.processes(t, c)
	require.NoError(t, c.Advance(40*time.Second))

	var outcome damageOutcome
	for _, process := range m.processes(t, c) {
		if slices.Contains(before, process) {
			outcome.running = append(outcome.running, strings.Fields(process)[1])
		}
	}
	slices.Sort(outcome.running)
	logs, err := c.Exec("ssh " + m.machine + " 'tail -n 5 /var/log/containers/*'")
	require.NoError(t, err)
	outcome.logs = logs.Stdout
	for _, check := range administratorChecks {
		out, err := c.Exec(strings.ReplaceAll(check, "MACHINE", m.machine))
		require.NoError(t, err)
		outcome.checks = append(outcome.checks, fmt.Sprint(out.ExitCode, " ", volatileOutput.ReplaceAllString(out.Stdout, "")))
	}
	outcome.notices, err = c.Unmodeled()
	require.NoError(t, err)
	return outcome
}

// damageTrial compares damages to one kind of machine with an undamaged one.
type damageTrial struct {
	damagedMachine
	harmless  []string // regular expressions from harmless.txt
	once      sync.Once
	undamaged damageOutcome
}

func (m damagedMachine) newTrial(t *testing.T) *damageTrial {
	return &damageTrial{damagedMachine: m, harmless: knowndiff.Read(t, "testdata/damage/harmless.txt")}
}

// check does the damage and fails the test if ksim ignores it silently. name identifies the damage in harmless.txt.
func (d *damageTrial) check(t *testing.T, name, damage string) damageOutcome {
	t.Helper()
	d.once.Do(func() { d.undamaged = d.outcomeOf(t, "true") })
	require.Empty(t, d.undamaged.notices, "an undamaged cluster has notices")
	got := d.outcomeOf(t, damage)
	ignored := len(got.notices) == 0 && slices.Equal(got.running, d.undamaged.running) && slices.Equal(got.checks, d.undamaged.checks)
	name = d.kind + " " + name
	listed := slices.ContainsFunc(d.harmless, func(pattern string) bool { return regexp.MustCompile("^(" + pattern + ")$").MatchString(name) })
	if ignored && !listed {
		t.Errorf("no effect and no notice: %s", name)
	}
	return got
}

// installedFiles returns the files of the machine that the kind covers, except for devices and logs.
func (m damagedMachine) installedFiles(t *testing.T, c *ksim.Cluster) []string {
	t.Helper()
	skipped, only := regexp.MustCompile(`^/(dev|proc|sys|run|var/log)/`), regexp.MustCompile(m.only)
	return slices.DeleteFunc(strings.Fields(m.run(t, c, "find / -type f")), func(file string) bool {
		return skipped.MatchString(file) || !only.MatchString(file)
	})
}

func TestEveryDamagedFileHasAnEffectOrANotice(t *testing.T) {
	t.Parallel()
	recorded := knowndiff.Read(t, "testdata/damage/real.tsv")
	for _, m := range damagedMachines {
		t.Run(m.kind, func(t *testing.T) {
			t.Parallel()
			c, trial := m.start(t), m.newTrial(t)
			defer c.Close()
			for _, file := range m.installedFiles(t, c) {
				for damage, command := range map[string]string{"removed": "rm ", "emptied": ": > ", "junk": "echo junk > "} {
					t.Run(file[1:]+" "+damage, func(t *testing.T) {
						thorough.SkipUnlessSampledWithCI(40, 4, t)
						t.Parallel()
						got := trial.check(t, file+" "+damage, command+file)
						if m.kind == "control-plane" {
							requireRecordedExits(t, recorded, file, damage, got)
						}
					})
				}
			}
		})
	}
}

// requireRecordedExits checks that each program which the damage stops from starting in life is stopped in ksim, too.
func requireRecordedExits(t *testing.T, recorded []string, file, damage string, got damageOutcome) {
	t.Helper()
	var starts, exits []string
	for _, line := range recorded {
		columns := strings.Split(line, "\t")
		if columns[1] != file || columns[2] != damage {
			continue
		}
		if len(exits) > 0 && strings.Contains(line, "Error starting controllers") {
			continue // without an API server, the controller manager never leads and so never starts its controllers
		}
		if columns[3] == "exits" {
			exits = append(exits, columns[0])
			// The programs are recorded in the order in which they need each other, so only the first one gets as far as in life.
			// With a damaged ca.crt the kubelet starts no pod, and it replaces a missing kubeconfig by an empty file.
			if len(exits) == 1 && len(starts) == 0 && strings.HasPrefix(file, "/etc/kubernetes/pki/") && file != "/etc/kubernetes/pki/ca.crt" {
				require.Contains(t, got.logs, recordedErrorText(columns[4]))
			}
		} else {
			starts = append(starts, columns[0])
		}
	}
	for _, program := range exits {
		require.NotContains(t, got.running, program, "the real program does not start")
	}
	if len(exits) == 0 { // otherwise a program may fail because another one does
		require.Subset(t, got.running, starts, "the real programs start\n%s", got.logs)
	}
}

// recordedErrorText returns the innermost cause in a recorded last line.
func recordedErrorText(line string) string {
	parts := regexp.MustCompile(`: | err="`).Split(line, -1)
	return strings.TrimSuffix(parts[len(parts)-1], `"`)
}

// flagPattern matches a flag with its value in a manifest, a unit or a file of variables.
var flagPattern = regexp.MustCompile(`(--[a-z][a-z0-9-]*)=([^\s"]*)`)

func TestEveryChangedFlagHasAnEffectOrANotice(t *testing.T) {
	t.Parallel()
	holdsFlags := regexp.MustCompile(`^/etc/kubernetes/manifests/|\.service$|\.service\.d/|\.env$|^/etc/default/`)
	for _, m := range damagedMachines {
		t.Run(m.kind, func(t *testing.T) {
			t.Parallel()
			c, trial := m.start(t), m.newTrial(t)
			defer c.Close()
			for _, file := range m.installedFiles(t, c) {
				if !holdsFlags.MatchString(file) || strings.Contains(file, ".wants/") {
					continue
				}
				text := m.run(t, c, "cat "+file)
				for _, flag := range flagPattern.FindAllStringSubmatch(text, -1) {
					for damage, changed := range withChangedFlag(text, flag[1], flag[2]) {
						name := path.Base(file) + " " + flag[1] + " " + damage
						t.Run(name, func(t *testing.T) {
							thorough.SkipUnlessSampledWithCI(40, 4, t)
							t.Parallel()
							trial.check(t, name, "cat > "+file+" <<'END'\n"+changed+"END")
						})
					}
				}
			}
		})
	}
}

// withChangedFlag returns the text of a file with a flag made invalid, left out and given another valid value, by the name
// of the damage.
func withChangedFlag(text, name, value string) map[string]string {
	flag := name + "=" + value
	without := regexp.MustCompile(`(?m)^ *- ` + regexp.QuoteMeta(flag) + `\n|` + regexp.QuoteMeta(flag))
	return map[string]string{
		"invalid": strings.Replace(text, flag, name+"=ba%na", 1),
		"missing": without.ReplaceAllLiteralString(text, ""),
		"other":   strings.Replace(text, flag, name+"="+otherValue(value), 1),
	}
}

var portPattern = regexp.MustCompile(`:(\d{4,5})\b`)

// otherValue returns a different value of the same type.
func otherValue(value string) string {
	if b, err := strconv.ParseBool(value); err == nil && len(value) > 1 {
		return strconv.FormatBool(!b)
	}
	if n, err := strconv.Atoi(value); err == nil {
		return strconv.Itoa(n + 1)
	}
	if d, err := time.ParseDuration(value); err == nil {
		return (2 * d).String()
	}
	if _, err := netip.ParsePrefix(value); err == nil {
		return "172.20.0.0/16"
	}
	if _, err := netip.ParseAddr(value); err == nil {
		return "10.0.0.99"
	}
	if portPattern.MatchString(value) {
		return portPattern.ReplaceAllString(value, ":12345")
	}
	if list := strings.Split(value, ","); len(list) > 1 {
		return list[0]
	}
	return value + "-other"
}
