// Package kubectl reads the objects of a live cluster through the user's kubectl. It runs only kubectl get, with a fixed
// list of kinds that does not include Secrets. Save keeps a dump in the user's cache directory for a week.
//
// Start reading at Dump.
package kubectl

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"ksim/internal/host/files"
	"ksim/internal/scenario/dump"
)

// requiredKinds lists the kinds without which the cluster cannot be simulated. optionalKinds lists the other kinds that affect the outcome
// of a failure.
var (
	requiredKinds = []string{"nodes", "pods"}
	optionalKinds = []string{"deployments", "replicasets", "statefulsets", "daemonsets", "replicationcontrollers", "jobs", "cronjobs",
		"services", "poddisruptionbudgets", "horizontalpodautoscalers", "namespaces", "persistentvolumeclaims", "persistentvolumes",
		"storageclasses", "csidrivers", "csinodes", "priorityclasses", "runtimeclasses", "resourcequotas", "limitranges",
		"mutatingwebhookconfigurations", "validatingwebhookconfigurations"}
)

// systemConfigMaps lists the only ConfigMaps that are read. They show the control plane's settings and whether the cluster autoscaler runs.
// Other ConfigMaps may hold credentials, and the simulation does not need their content.
var systemConfigMaps = []string{"kubeadm-config", "cluster-autoscaler-status"}

// Dump returns the objects of the cluster with the given kubeconfig context, in a format that dump.Read accepts. Comments in the dump name
// the kinds that the user may not list. kubectl's non-error messages, such as a login prompt, are forwarded to messages immediately.
func Dump(context string, messages io.Writer) ([]byte, error) {
	if _, err := exec.LookPath("kubectl"); err != nil {
		return nil, errors.New("kubectl is not on the PATH; install it, or name a file with its output with -f")
	}
	r := &dumpCollector{context: context, messages: messages}
	// One call sees all kinds at nearly the same moment, but it fails if any of them is unavailable.
	if err := r.get(strings.Join(slices.Concat(requiredKinds, optionalKinds), ","), "--all-namespaces"); err != nil {
		if err := r.getEachKind(); err != nil {
			return nil, err
		}
	}
	r.getAdmissionPolicies()
	r.getOldRevisions()
	configMaps := slices.Concat([]string{"configmaps"}, systemConfigMaps, []string{"--namespace", "kube-system", "--ignore-not-found"})
	if err := r.get(configMaps...); err != nil {
		r.header += dump.UnreadKindComment("the ConfigMap kubeadm-config")
	}
	return bytes.Join(slices.Insert(r.outputs, 0, []byte(r.header)), []byte("\n---\n")), nil
}

// dumpCollector collects the output of several calls of kubectl.
type dumpCollector struct {
	context string
	header  string // YAML comments for the top of the dump that list what could not be read
	outputs [][]byte

	messages       io.Writer
	forwardedLines []string // lines already written to messages, kept to suppress duplicates
}

// These patterns match kubectl's errors for a kind that the user may not list, and for a kind that the cluster does not have.
var (
	forbiddenPattern       = regexp.MustCompile(`(?i)forbidden`)
	unknownResourcePattern = regexp.MustCompile(`doesn't have a resource type|could not find the requested resource`)
)

// kubectlErrorPattern matches the start of a kubectl error message (pkg/cmd/util/helpers.go, v0.34). klogErrorLinePattern matches the klog
// lines that precede it, one for each failed attempt.
var (
	kubectlErrorPattern  = regexp.MustCompile(`^(error:|Error (from server|in configuration)|Unable to connect|The connection to the server)`)
	klogErrorLinePattern = regexp.MustCompile(`^E\d{4} `)
)

// getEachKind lists the kinds one by one. Optional kinds may be forbidden or absent.
func (c *dumpCollector) getEachKind() error {
	for _, kind := range slices.Concat(requiredKinds, optionalKinds) {
		err := c.get(kind, "--all-namespaces")
		if err == nil {
			continue
		}
		unavailable := forbiddenPattern.MatchString(err.Error()) || unknownResourcePattern.MatchString(err.Error())
		if !unavailable || slices.Contains(requiredKinds, kind) {
			return fmt.Errorf("kubectl get %s: %w", kind, err)
		}
		c.header += dump.UnreadKindComment(kind)
	}
	return nil
}

// getAdmissionPolicies fetches the admission policies, so that the report can say that they are not applied. Each kind gets a call of its
// own, because older releases lack it.
func (c *dumpCollector) getAdmissionPolicies() {
	for _, kind := range []string{"validatingadmissionpolicies", "mutatingadmissionpolicies"} {
		if err := c.get(kind); err != nil && !unknownResourcePattern.MatchString(err.Error()) {
			c.header += dump.UnreadKindComment(kind)
		}
	}
}

// getOldRevisions fetches the ControllerRevision with the old pod template of each StatefulSet whose rollout stops at a partition. The
// simulation does not need the cluster's many other revisions.
func (c *dumpCollector) getOldRevisions() {
	for _, output := range c.outputs {
		var list struct{ Items []rolloutState }
		if json.Unmarshal(output, &list) != nil {
			continue // dump.Read reports the malformed output later
		}
		for _, set := range list.Items {
			old := set.Status.CurrentRevision
			if set.Spec.UpdateStrategy.RollingUpdate.Partition == 0 || old == "" || old == set.Status.UpdateRevision {
				continue
			}
			if err := c.get("controllerrevisions/"+old, "--namespace", set.Metadata.Namespace); err != nil {
				c.header += dump.UnreadKindComment("the ControllerRevision " + old)
			}
		}
	}
}

// rolloutState holds the fields of a StatefulSet that getOldRevisions reads.
type rolloutState struct {
	Metadata struct{ Namespace string }
	Spec     struct {
		UpdateStrategy struct {
			RollingUpdate struct{ Partition int }
		}
	}
	Status struct{ CurrentRevision, UpdateRevision string }
}

// get runs kubectl get and keeps its output. If kubectl fails, the error is kubectl's own.
func (c *dumpCollector) get(args ...string) error {
	command := exec.Command("kubectl", slices.Concat([]string{"get"}, args, []string{"--context", c.context, "-o", "json"})...)
	var stdout bytes.Buffer
	command.Stdout = &stdout
	stderr, err := command.StderrPipe()
	if err != nil {
		return err
	}
	if err := command.Start(); err != nil {
		return err
	}
	errorText := c.forwardStderr(stderr)
	if err := command.Wait(); err != nil {
		return errors.New(cmp.Or(errorText, err.Error()))
	}
	output := stdout.Bytes()
	if !slices.ContainsFunc(c.outputs, func(earlier []byte) bool { return bytes.Equal(earlier, output) }) {
		c.outputs = append(c.outputs, output)
	}
	return nil
}

// forwardStderr reads kubectl's stderr until EOF, and forwards the lines before kubectl's error message to c.messages. It returns the
// error message, which may span several lines, or the last line if there is none.
func (c *dumpCollector) forwardStderr(stderr io.Reader) string {
	var errorText, lastLine string
	inAttempt := false
	lines := bufio.NewReader(stderr)
	for {
		line, err := lines.ReadString('\n')
		// klog indents the continuation lines of a log entry.
		inAttempt = klogErrorLinePattern.MatchString(line) || inAttempt && strings.TrimLeft(line, " \t") != line
		switch {
		case errorText != "" || kubectlErrorPattern.MatchString(line):
			errorText += line
		case line != "" && !inAttempt && !slices.Contains(c.forwardedLines, line):
			c.forwardedLines = append(c.forwardedLines, line)
			fmt.Fprintln(c.messages, "kubectl:", strings.TrimRight(line, "\r\n"))
		}
		lastLine = cmp.Or(strings.TrimSpace(line), lastLine)
		if err != nil {
			return cmp.Or(strings.TrimSpace(errorText), lastLine)
		}
	}
}

// dumpRetention is how long Save keeps a dump. It is arbitrary.
const dumpRetention = 7 * 24 * time.Hour

var unsafeInFileNames = regexp.MustCompile(`[^A-Za-z0-9]+`)

// Save writes the result of Dump to the user's cache directory, where only that user can read it, and returns its path.
// The name depends on the content, so a command that names the file always sees the same cluster. Old dumps are removed.
func Save(context string, text []byte) (string, error) {
	dir, err := privateDirectory()
	if err != nil {
		return "", err
	}
	entries, _ := os.ReadDir(dir) // old dumps that cannot be removed do no harm
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil && time.Since(info.ModTime()) > dumpRetention {
			_ = os.Remove(filepath.Join(dir, entry.Name()))
		}
	}
	// The context of an EKS cluster is an ARN, which ends with its name.
	name := strings.Trim(unsafeInFileNames.ReplaceAllString(context[strings.LastIndex(context, "/")+1:], "-"), "-")
	sum := sha256.Sum256(text)
	path := filepath.Join(dir, fmt.Sprintf("%.40s-%x.yaml", cmp.Or(name, "cluster"), sum[:4]))
	return path, files.Replace(path, text)
}

// privateDirectory returns the directory for dumps, or a new temporary one if the user has no cache directory.
func privateDirectory() (string, error) {
	if cache, err := os.UserCacheDir(); err == nil {
		dir := filepath.Join(cache, "ksim", "clusters")
		if os.MkdirAll(dir, 0o700) == nil {
			return dir, nil
		}
	}
	return os.MkdirTemp("", "ksim-cluster-")
}
