package main

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/yaml"
)

const (
	recordingFile   = dataDir + "testdata/starts.txt"
	recordingHeader = `# What the real v1.34 programs do when their command line in kubeadm's manifest is changed.
# The columns are the program, the change and the result.
# !NAME removes a flag; any other word replaces the flag of the same name or is appended.
# To add a case, append its first two columns and run tools/realflags. It records the cases that have no result.
`
	// manifestRowLabel, in the second column, marks the row whose last column is the program's unchanged command line.
	manifestRowLabel = "manifest"
	advertiseAddress = "192.0.2.1"
)

// startupLogPatterns maps each program to a pattern for a line that it logs once it has accepted its flags and files.
var startupLogPatterns = map[string]*regexp.Regexp{
	"kube-apiserver":          regexp.MustCompile(`Serving securely`),
	"kube-controller-manager": regexp.MustCompile(`Caches are synced" controller="(deployment|endpoint)`),
	"kube-scheduler":          regexp.MustCompile(`acquired lease|Caches are synced`),
}

var klogHeader = regexp.MustCompile(`^[IWEF]\d{4} [\d:.]+ +\d+ \S+\] `)

// recorder starts real programs on the files that kubeadm has written below root.
type recorder struct {
	root         string
	manifestArgs map[string][]string // each program's arguments in its static pod manifest
}

func record() error {
	r, err := newRecorder()
	if err != nil {
		return err
	}
	defer os.RemoveAll(r.root)
	rows, err := r.readCases()
	if err != nil {
		return err
	}
	etcd := r.etcdCommand()
	if err := etcd.Start(); err != nil {
		return err
	}
	defer stop(etcd)
	serving := false
	for i, row := range rows {
		if row[2] != "" {
			continue
		}
		// The kube-apiserver cases sort first and are done, so the port is free to start an API server for the other components.
		if row[0] != "kube-apiserver" && !serving {
			server, err := r.serveAPI()
			if err != nil {
				return err
			}
			defer stop(server)
			serving = true
		}
		if rows[i][2], err = r.runCase(row[0], row[1], i); err != nil {
			return err
		}
		fmt.Println(strings.Join(rows[i][:], "\t"))
	}
	text := recordingHeader
	for _, row := range rows {
		text += strings.Join(row[:], "\t") + "\n"
	}
	return os.WriteFile(recordingFile, []byte(text), 0o644)
}

// newRecorder sets up the loopback interface and /run, and has kubeadm write its files to a temporary directory. It fails outside
// private network and mount namespaces, which keep the programs from reaching other machines or leaving files behind.
func newRecorder() (*recorder, error) {
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	ownMounts, _ := os.Readlink("/proc/self/ns/mnt")
	parentMounts, _ := os.Readlink(fmt.Sprintf("/proc/%d/ns/mnt", os.Getppid()))
	if ownMounts == parentMounts || slices.ContainsFunc(interfaces, func(i net.Interface) bool { return i.Flags&net.FlagUp != 0 }) {
		return nil, errors.New("run this command with unshare -n -m")
	}
	root, err := os.MkdirTemp("", "realflags")
	if err != nil {
		return nil, err
	}
	commands := []string{"ip link set lo up", "ip address add " + advertiseAddress + "/32 dev lo", "mount -t tmpfs tmpfs /run"}
	for _, phase := range []string{"certs all", "kubeconfig all", "control-plane all --pod-network-cidr 10.244.0.0/16"} {
		commands = append(commands, "kubeadm init phase "+phase+" --rootfs "+root+
			" --kubernetes-version v1.34.3 --apiserver-advertise-address "+advertiseAddress)
	}
	for _, command := range commands {
		words := strings.Fields(command)
		if out, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
			return nil, fmt.Errorf("%s: %w: %s", command, err, out)
		}
	}
	r := &recorder{root: root, manifestArgs: map[string][]string{}}
	for program := range startupLogPatterns { // any order: each manifest is read independently
		var pod struct {
			Spec struct{ Containers []struct{ Command []string } }
		}
		data, err := os.ReadFile(root + "/etc/kubernetes/manifests/" + program + ".yaml")
		if err != nil {
			return nil, err
		}
		if err := yaml.Unmarshal(data, &pod); err != nil {
			return nil, err
		}
		r.manifestArgs[program] = pod.Spec.Containers[0].Command[1:]
	}
	return r, nil
}

// readCases returns the sorted rows of the recording: program, change and result. Each flag in a manifest needs two cases, one
// that removes it and one that gives it an invalid value. Missing cases are added with an empty result.
func (r *recorder) readCases() ([][3]string, error) {
	data, err := os.ReadFile(recordingFile)
	if err != nil {
		return nil, err
	}
	var rows [][3]string
	for line := range strings.Lines(string(data)) {
		if !strings.HasPrefix(line, "#") {
			var row [3]string
			copy(row[:], strings.Split(strings.TrimSpace(line), "\t"))
			if row[1] != manifestRowLabel { // rows about manifests are regenerated below from kubeadm's current manifests
				rows = append(rows, row)
			}
		}
	}
	for program, args := range r.manifestArgs { // any order: the rows are sorted below
		rows = append(rows, [3]string{program, manifestRowLabel, strings.Join(args, " ")})
		for _, arg := range args {
			rows = append(rows, [3]string{program, "!" + flagName(arg)}, [3]string{program, "--" + flagName(arg) + "=ba%na"})
		}
	}
	slices.SortStableFunc(rows, func(a, b [3]string) int { return slices.Compare(a[:2], b[:2]) })
	return slices.CompactFunc(rows, func(a, b [3]string) bool { return slices.Equal(a[:2], b[:2]) }), nil
}

func flagName(arg string) string {
	name, _, _ := strings.Cut(strings.TrimLeft(arg, "-!"), "=")
	return name
}

// command returns the command in a program's manifest with a change applied. recordingHeader describes the syntax of a change.
func (r *recorder) command(program, change string) *exec.Cmd {
	args := slices.Clone(r.manifestArgs[program])
	for word := range strings.FieldsSeq(change) {
		args = slices.DeleteFunc(args, func(arg string) bool { return flagName(arg) == flagName(word) })
		if !strings.HasPrefix(word, "!") {
			args = append(args, word)
		}
	}
	for i, arg := range args {
		args[i] = strings.ReplaceAll(arg, "/etc/kubernetes", r.root+"/etc/kubernetes")
	}
	cmd := exec.Command(program, args...)
	cmd.Dir = r.root
	return cmd
}

func stop(cmd *exec.Cmd) {
	_ = cmd.Process.Kill() // ignore the error: the process may have exited already
	_ = cmd.Wait()
}

func (r *recorder) etcdCommand() *exec.Cmd {
	const url = "https://127.0.0.1:2379"
	pki := r.root + "/etc/kubernetes/pki/etcd/"
	return exec.Command("etcd", "--data-dir="+r.root+"/etcd", "--unsafe-no-fsync", "--listen-peer-urls=http://127.0.0.1:2380",
		"--listen-client-urls="+url, "--advertise-client-urls="+url, "--cert-file="+pki+"server.crt", "--key-file="+pki+"server.key",
		"--client-cert-auth", "--trusted-ca-file="+pki+"ca.crt")
}

// serveAPI starts an API server for the other components.
func (r *recorder) serveAPI() (*exec.Cmd, error) {
	server := r.command("kube-apiserver", "--authorization-mode=AlwaysAllow")
	if err := server.Start(); err != nil {
		return nil, err
	}
	for range 60 {
		time.Sleep(2 * time.Second)
		if exec.Command("kubectl", "--kubeconfig="+r.root+"/etc/kubernetes/admin.conf", "--cache-dir="+r.root+"/cache",
			"get", "--raw=/readyz").Run() == nil {
			return server, nil
		}
	}
	stop(server)
	return nil, errors.New("the API server did not become ready")
}

// runCase starts a program with a changed command line and returns the result: "starts", "hangs" if it has not started after a
// minute, or its exit status and last error line. number must be unique to the case.
func (r *recorder) runCase(program, change string, number int) (string, error) {
	if program != "kube-apiserver" { // use a new Lease, because the previous case's process was killed and still holds its own
		change += fmt.Sprintf(" --leader-elect-resource-name=case-%d", number)
	}
	if program == "kube-controller-manager" {
		change += " --flex-volume-plugin-dir=/etc/kubernetes/flex"
	}
	cmd := r.command(program, change)
	output, err := cmd.StderrPipe()
	if err != nil {
		return "", err
	}
	if err := cmd.Start(); err != nil {
		return "", err
	}
	kill := func() { _ = cmd.Process.Kill() } // ignore the error: the process may have exited already
	defer time.AfterFunc(time.Minute, kill).Stop()
	last, started := "", false
	for lines := bufio.NewScanner(output); lines.Scan(); {
		line := lines.Text()
		switch {
		case startupLogPatterns[program].MatchString(line) && !started:
			started = true
			time.AfterFunc(100*time.Millisecond, kill) // wait briefly: the program may still fail right after this line
		case strings.HasPrefix(last, "panic: "), klogHeader.MatchString(line) && (line[0] == 'I' || line[0] == 'W'):
		case strings.TrimSpace(line) != "":
			last = klogHeader.ReplaceAllString(line, "")
		}
	}
	_ = cmd.Wait() // the status is read below
	switch status := cmd.ProcessState.ExitCode(); {
	case status >= 0:
		return fmt.Sprintf("exits %d: %s", status, strings.ReplaceAll(last, r.root, "")), nil
	case started:
		return "starts", nil
	}
	return "hangs", nil
}
