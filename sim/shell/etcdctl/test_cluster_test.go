package etcdctl_test

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/packages"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
	"ksim/sim/raft"
	"ksim/sim/raft/logline"
	"ksim/sim/shell"
	"ksim/sim/shell/admin"
	"ksim/sim/userland/program"
)

// testCluster reproduces the setup of the recordings: etcd members with TLS on different ports of one machine.
type testCluster struct {
	admin.Cluster // nil; testCluster implements only the methods that etcdctl needs
	t             *testing.T
	kernel        *sim.Kernel
	machine       *hardware.Machine
	members       map[int]*hardware.Process
	session       *shell.Session
	supervisor    program.Supervisor
	release       string
	controlPlanes int // the number of control plane machines that Spec reports
}

const workDir = "/root/truth"

func newTestCluster(t *testing.T) *testCluster {
	k := sim.New(1)
	t.Cleanup(k.Close)
	dc := hardware.New(k, hardware.NetworkConfig{})
	r := &testCluster{t: t, kernel: k, machine: dc.AddMachine(hardware.MachineSpec{Name: "vm", FsyncLatency: time.Millisecond}),
		members: map[int]*hardware.Process{}, release: "v1.36"}
	r.machine.PowerOn()
	r.sleep(time.Minute)
	ca := hardware.Certificate{Subject: "ca", Key: "ca", IsCA: true}
	other := hardware.Certificate{Subject: "other", Key: "other", IsCA: true}
	for name, c := range map[string]hardware.Certificate{"ca": ca.Sign(ca), "other-ca": other.Sign(other),
		"server":      ca.Sign(hardware.Certificate{Subject: "server", Key: "server", AltNames: []string{"localhost", "127.0.0.1"}}),
		"client":      ca.Sign(hardware.Certificate{Subject: "client", Key: "client"}),
		"otherclient": other.Sign(hardware.Certificate{Subject: "otherclient", Key: "otherclient"})} {
		r.writeFile(name+".crt", string(c.PEM()))
		r.writeFile(name+".key", string(hardware.PrivateKeyPEM(c.Key)))
	}
	for n := 1; n <= 3; n++ {
		r.start(n, "new")
	}
	r.session = shell.NewSession(r, "vm")
	r.session.Dir = workDir
	r.mustRun("export ETCDCTL_ENDPOINTS=https://127.0.0.1:27401,https://127.0.0.1:27403,https://127.0.0.1:27405 " +
		"ETCDCTL_CACERT=" + workDir + "/ca.crt ETCDCTL_CERT=" + workDir +
		"/client.crt ETCDCTL_KEY=" + workDir + "/client.key")
	r.sleep(10 * time.Second)
	return r
}

func (c *testCluster) Kernel() *sim.Kernel             { return c.kernel }
func (c *testCluster) Supervisor() *program.Supervisor { return &c.supervisor }
func (c *testCluster) Spec() *spec.ClusterSpec {
	return &spec.ClusterSpec{KubernetesVersion: c.release, Servers: spec.NumberedMachines("cp", c.controlPlanes, nil, spec.RoleControlPlane)}
}
func (c *testCluster) Machine(name string) *hardware.Machine {
	return c.machine.Datacenter().Machine(name)
}

// useRelease installs the etcd programs of a Kubernetes release. The running members keep their version.
func (c *testCluster) useRelease(name string) {
	release, err := api.ParseRelease(name)
	require.NoError(c.t, err)
	c.release = name
	packages.InstallBinaries(c.machine, release, "etcd")
}

func (c *testCluster) sleep(d time.Duration) {
	require.NoError(c.t, c.kernel.RunUntil(c.kernel.Now().Add(d)))
}

func (c *testCluster) writeFile(name, text string) {
	require.NoError(c.t, c.machine.Disk().WriteFile(workDir+"/"+name, []byte(text)))
}

func peerURL(n int) string { return fmt.Sprintf("https://127.0.0.1:%d", 27400+2*n) }

// start starts member n with the given --initial-cluster-state. A joining member lists all members that it expects to
// find.
func (c *testCluster) start(n int, state string) {
	var cluster []string
	for i := 1; i <= max(3, n); i++ {
		cluster = append(cluster, fmt.Sprintf("etcd-%d=%s", i, peerURL(i)))
	}
	c.startMemberWithFlags(n, state, strings.Join(cluster, ","), "etcd-"+strconv.Itoa(n))
}

func (c *testCluster) startMemberWithFlags(n int, state, cluster, data string) {
	client := fmt.Sprintf("https://127.0.0.1:%d", 27399+2*n)
	argv := []string{"--ksim-version=3.6.16", "--name=etcd-" + strconv.Itoa(n), "--data-dir=" + workDir + "/" + data,
		"--listen-client-urls=" + client, "--advertise-client-urls=" + client, "--listen-peer-urls=" + peerURL(n),
		"--initial-advertise-peer-urls=" + peerURL(n), "--initial-cluster=" + cluster, "--initial-cluster-state=" + state,
		"--initial-cluster-token=a2", // with this token, the member IDs sort like the recorded ones
		"--cert-file=" + workDir + "/server.crt", "--key-file=" + workDir + "/server.key", "--peer-auto-tls",
		"--trusted-ca-file=" + workDir + "/ca.crt", "--client-cert-auth"}
	c.members[n] = c.machine.StartProcess("etcd", func(p *hardware.Process) { raft.MainWithLogSink(p, argv, c.memberLogSink(n)) })
}

// memberLogSink returns a logger that writes member n's log to a file, as the recording script did.
func (c *testCluster) memberLogSink(n int) func(*logline.Line) {
	name := fmt.Sprintf("%s/etcd-%d.log", workDir, n)
	before, _ := c.machine.Disk().ReadFile(name)
	lines := []fmt.Stringer{bytes.NewBuffer(before)}
	return func(line *logline.Line) {
		lines = append(lines, line)
		written := lines
		_ = c.machine.Disk().Write(name, &hardware.LazyFileText{Generate: func() []byte { // cannot fail: the disk is not full
			text := written[0].String()
			for _, l := range written[1:] {
				text += l.String() + "\n"
			}
			// the recorded members ran in workDir and logged relative paths
			return []byte(strings.ReplaceAll(text, workDir+"/", ""))
		}})
	}
}

// startSmallQuotaMember replaces all members with one that has no TLS and a 1 MB quota, for the recordings of a full
// database.
func (c *testCluster) startSmallQuotaMember() {
	for n := range c.members {
		c.kill(n)
	}
	c.startMemberWithoutTLS("small", 27421, "--quota-backend-bytes=1000000")
	c.mustRun("unset ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY")
}

// startMemberWithoutTLS starts a member without TLS and makes it the only endpoint.
func (c *testCluster) startMemberWithoutTLS(name string, port int, more ...string) {
	client, peer := fmt.Sprintf("http://127.0.0.1:%d", port), fmt.Sprintf("http://127.0.0.1:%d", port+1)
	argv := append([]string{"--ksim-version=3.6.16", "--name=" + name, "--data-dir=" + workDir + "/" + name,
		"--listen-client-urls=" + client, "--advertise-client-urls=" + client, "--listen-peer-urls=" + peer,
		"--initial-advertise-peer-urls=" + peer, "--initial-cluster=" + name + "=" + peer}, more...)
	c.machine.StartProcess("etcd", func(p *hardware.Process) { raft.Main(p, argv) })
	c.mustRun("export ETCDCTL_ENDPOINTS=" + client)
	c.sleep(3 * time.Second)
}

func (c *testCluster) kill(n int) { c.members[n].Signal(hardware.SIGKILL) }

func (c *testCluster) etcdServer(n int) *raft.Server {
	s, _ := c.members[n].ObservableState().(*raft.Server)
	return s
}

// makeLeader moves leadership to member n.
func (c *testCluster) makeLeader(n int) {
	c.mustRun(fmt.Sprintf("etcdctl move-leader %x || true", c.etcdServer(n).MemberID()))
	c.sleep(time.Second)
}

func (c *testCluster) removeUnstartedMembers() {
	for range 2 {
		c.runCommand("etcdctl member remove $(etcdctl member list | grep unstarted | head -1 | cut -d, -f1)")
	}
}

// writeCorruptFiles creates the damaged files that the recording script derived from snap.db.
func (c *testCluster) writeCorruptFiles() {
	disk := c.machine.Disk()
	disk.MakeDir(workDir + "/rest-empty")
	content, err := disk.Read(workDir + "/snap.db")
	require.NoError(c.t, err)
	saved := content.(*raft.Database)
	require.NoError(c.t, disk.Write(workDir+"/bad.db", saved.DamagedCopy()))
	require.NoError(c.t, disk.Write(workDir+"/short.db", saved.WithoutHash()))
	require.NoError(c.t, disk.Write(workDir+"/copied.db", saved.WithoutHash()))
	c.writeFile("garbage.db", strings.Repeat("x", 3000))
	c.writeFile("big.txt", strings.Repeat("x", 200000))
}

func (c *testCluster) mustRun(command string) {
	stdout, stderr, exit := c.runCommand(command)
	require.Zero(c.t, exit, "%s\n%s%s", command, stdout, stderr)
}

var (
	backgroundWatchCommandPattern = regexp.MustCompile(`^\((timeout .*) & sleep 1; (.*); wait\)$`)
	killMemberCommandPattern      = regexp.MustCompile(`kill -9 (?:\$\(cat etcd-\d.pid\) ?)+(; )?`)
	pidFilePattern                = regexp.MustCompile(`etcd-(\d).pid`)
	startMemberCommandPattern     = regexp.MustCompile(`bash m.sh start (\d) (\w+) (\S+?)( \S+)?; `)
	awkCommandPattern             = regexp.MustCompile(`\$\(etcdctl endpoint status \| awk [^)]*"(true|false)"\{print \$(\d)(;exit)?\}'\)`)
)

// runCommand runs a recorded command line, emulating the parts that the simulated shell cannot run.
func (c *testCluster) runCommand(command string) (stdout, stderr string, exit int) {
	for _, m := range pidFilePattern.FindAllStringSubmatch(killMemberCommandPattern.FindString(command), -1) {
		n, _ := strconv.Atoi(m[1])
		c.kill(n)
	}
	command = killMemberCommandPattern.ReplaceAllString(command, "")
	command = strings.TrimPrefix(command, `head -c 200000 /dev/zero | tr '\0' x > big.txt; `)
	if m := startMemberCommandPattern.FindStringSubmatch(command); m != nil {
		n, _ := strconv.Atoi(m[1])
		data := strings.TrimSpace(m[4])
		if data == "" {
			data = "etcd-" + m[1]
		}
		c.startMemberWithFlags(n, m[2], m[3], data)
		command = startMemberCommandPattern.ReplaceAllString(command, "")
	}
	command = awkCommandPattern.ReplaceAllStringFunc(command, func(text string) string {
		m := awkCommandPattern.FindStringSubmatch(text)
		for n := 1; n <= 3; n++ {
			if s := c.etcdServer(n); s != nil && fmt.Sprint(s.Role() == "leader") == m[1] {
				return map[string]string{"1": fmt.Sprintf("https://127.0.0.1:%d", 27399+2*n),
					"2": fmt.Sprintf("%x", s.MemberID())}[m[2]]
			}
		}
		return text
	})
	if m := backgroundWatchCommandPattern.FindStringSubmatch(command); m != nil {
		watch := shell.NewSession(c, "vm")
		watch.Environment = c.session.Environment.Clone()
		a, b := watch.Run(m[1]), c.session.Run("sleep 1; "+m[2])
		first, second := c.await(b), c.await(a)
		return first.Stdout + second.Stdout, first.Stderr + second.Stderr, 0
	}
	result := c.await(c.session.Run(command))
	return result.Stdout, result.Stderr, result.ExitStatus
}

func (c *testCluster) await(f *sim.Future[shell.Result]) shell.Result {
	var done *shell.Result
	f.Then(c.kernel.Root(), func(result shell.Result, _ error) { done = &result })
	for end := c.kernel.Now().Add(time.Minute); done == nil; {
		_, err := c.kernel.Step()
		require.NoError(c.t, err)
		require.Less(c.t, c.kernel.Now(), end, "the command hangs")
	}
	return *done
}
