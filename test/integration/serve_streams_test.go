package integration_test

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/net/websocket"

	"ksim/simtest"
)

// interactiveProcess is a running real program whose input and output a test controls.
type interactiveProcess struct {
	t       *testing.T
	command *exec.Cmd
	stdin   io.WriteCloser
	output  *bufio.Reader // combined stdout and stderr
}

func startInteractive(t *testing.T, c *simtest.Cluster, args ...string) *interactiveProcess {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	d := &interactiveProcess{t: t, command: exec.CommandContext(ctx, args[0], args[1:]...)}
	d.command.Env = append(os.Environ(), c.Env...)
	d.stdin, _ = d.command.StdinPipe()
	out, _ := d.command.StdoutPipe()
	d.command.Stderr, d.output = d.command.Stdout, bufio.NewReader(out)
	require.NoError(t, d.command.Start())
	t.Cleanup(func() {
		cancel()
		_ = d.command.Wait()
	})
	return d
}

// sendAndExpect writes keys to the program and reads until the output matches pattern. It returns the submatches.
func (p *interactiveProcess) sendAndExpect(keys, pattern string) []string {
	p.t.Helper()
	_, _ = io.WriteString(p.stdin, keys)
	wanted, text := regexp.MustCompile(pattern), ""
	for !wanted.MatchString(text) {
		next, _, err := p.output.ReadRune()
		require.NoError(p.t, err, "%q is not in %q", pattern, text)
		text += string(next)
	}
	return wanted.FindStringSubmatch(text)
}

// exitStatus waits for the program to exit and returns its exit status.
func (p *interactiveProcess) exitStatus() int {
	_, _ = io.Copy(io.Discard, p.output)
	_ = p.command.Wait()
	return p.command.ProcessState.ExitCode()
}

// newStreamingTestCluster starts a cluster whose time advances only on demand, so a test hangs if a stream fails to report that
// its client is waiting.
func newStreamingTestCluster(t *testing.T, kubectl string) *simtest.Cluster {
	return simtest.Start(t, simtest.Options{Scenario: "testdata/streams.yaml", Speed: simtest.OnDemand,
		Set: versionSettingForKubectl(kubectl)})
}

// The Python and JavaScript clients use plain WebSockets, without tunneled SPDY.
func TestWatchesLogsAndForwardedPortsOverAPlainWebSocket(t *testing.T) {
	c := clientForKubeconfigContext(t, newStreamingTestCluster(t, "").Kubeconfig, "ksim")
	open := func(path string, protocols ...string) (socket *websocket.Conn, next func() string) {
		url := strings.Replace(c.url, "https", "wss", 1) + "/api/v1/namespaces/default/" + path
		config, err := websocket.NewConfig(url, c.url)
		require.NoError(t, err)
		config.TlsConfig, config.Protocol = c.transport.TLSClientConfig, protocols
		socket, err = websocket.DialConfig(config)
		require.NoError(t, err)
		require.NoError(t, socket.SetDeadline(time.Now().Add(time.Minute)))
		return socket, func() (message string) {
			if err := websocket.Message.Receive(socket, &message); err != nil {
				return err.Error()
			}
			return message
		}
	}
	_, next := open("pods?watch=true&fieldSelector=metadata.name=web&timeoutSeconds=1")
	assert.Regexp(t, `^\{"type":"ADDED".*"name":"web"`, next())
	assert.Equal(t, "EOF", next())

	_, next = open("pods/tick/log?limitBytes=6", "binary.k8s.io")
	assert.Equal(t, []string{"", "tick 1", "EOF"}, []string{next(), next(), next()})

	socket, next := open("pods/web/portforward?ports=80,81", "v4.channel.k8s.io")
	assert.Equal(t, []string{"\x00P\x00", "\x01P\x00", "\x02Q\x00", "\x03Q\x00"},
		[]string{next(), next(), next(), next()})
	assert.Regexp(t, "^\x03error forwarding port 81 .*refused", next())
	require.NoError(t, websocket.Message.Send(socket, []byte("\x00GET / HTTP/1.0\r\n\r\n")))
	assert.Regexp(t, "(?s)^\x00HTTP/1.1 200 OK.*nginx", next())
	assert.Equal(t, "EOF", next())
}

func TestKubectlStreamingCommandsWork(t *testing.T) {
	for _, kubectl := range findProgramsOnPath(t, "kubectl") {
		for _, webSockets := range []string{"true", "false"} {
			t.Run(kubectl+",websockets="+webSockets, func(t *testing.T) {
				c := newStreamingTestCluster(t, kubectl)
				c.Env = append(c.Env, "KUBECTL_REMOTE_COMMAND_WEBSOCKETS="+webSockets,
					"KUBECTL_PORT_FORWARD_WEBSOCKETS="+webSockets)
				t.Run("exec", func(t *testing.T) { checkExec(t, c, kubectl) })
				t.Run("terminal", func(t *testing.T) { checkExecWithTTY(t, c, kubectl) })
				t.Run("port-forward", func(t *testing.T) { checkPortForward(t, c, kubectl) })
			})
		}
	}
}

func checkExec(t *testing.T, c *simtest.Cluster, kubectl string) {
	d := startInteractive(t, c, kubectl, "exec", "-i", "web", "--", "sh", "-c", "read a; echo got $a; cat >&2; sleep 60; exit 3")
	d.sendAndExpect("one\n", "got one\n")
	d.sendAndExpect("two\n", "")
	require.NoError(t, d.stdin.Close())
	d.sendAndExpect("", "two\n")
	assert.Equal(t, 3, d.exitStatus())
	startInteractive(t, c, kubectl, "exec", "web", "--", "nope").sendAndExpect("", `"nope": executable file not found`)

	data, file := bytes.Repeat([]byte("\x00\xff\r\n."), 40_000), filepath.Join(t.TempDir(), "data")
	require.NoError(t, os.WriteFile(file, data, 0o600))
	runRealProgram(t, c, kubectl, "cp", file, "web:/tmp")
	runRealProgram(t, c, kubectl, "cp", "web:/tmp/data", file+".back")
	back, _ := os.ReadFile(file + ".back")
	assert.True(t, bytes.Equal(data, back), "the file has changed on its way")
}

func checkExecWithTTY(t *testing.T, c *simtest.Cluster, kubectl string) {
	if _, err := exec.LookPath("script"); err != nil || runtime.GOOS != "linux" {
		t.Skip("notice: util-linux's script is not on the PATH, so terminals are not tried")
	}
	d := startInteractive(t, c, "script", "-qec", kubectl+" exec -it web -- bash", "/dev/null")
	d.sendAndExpect("", "root@web:/# ")
	d.sendAndExpect("cd /tmp; echo hx\x7fi\r", "\r\nhi\r\nroot@web:/tmp# ")
	d.sendAndExpect("echo $((1+1)); sleep 100000\r", "\r\n2\r\n")
	d.sendAndExpect("\x03", `\^C\r\n.*# `)
	d.sendAndExpect("echo $?; wc -l\ra\rb\r\x04", `130\r\n(?s:.*)2\r\n.*# `)
	d.sendAndExpect("false\r\x04", "exit code 1")
	assert.Equal(t, 1, d.exitStatus())

	d = startInteractive(t, c, "script", "-qec", kubectl+" run -it --restart Never t --image busybox", "/dev/null")
	d.sendAndExpect("", "try pressing enter")
	d.sendAndExpect("echo I am $HOSTNAME\r", "I am t\r\n/ # ")
	d.sendAndExpect("exit 2\r", "terminated")
	assert.Equal(t, 2, d.exitStatus())
}

func checkPortForward(t *testing.T, c *simtest.Cluster, kubectl string) {
	forward := func(pod, port string) (*interactiveProcess, string) {
		d := startInteractive(t, c, kubectl, "port-forward", pod, ":"+port)
		return d, "http://" + d.sendAndExpect("", `from (127.0.0.1:\d+) `)[1]
	}
	get := func(url string) string {
		answer, err := http.Get(url)
		if err != nil {
			return "no answer"
		}
		defer answer.Body.Close()
		body, _ := io.ReadAll(answer.Body)
		return answer.Status + "\n" + string(body)
	}
	_, url := forward("web", "80")
	assert.Regexp(t, "(?s)^200 .*Welcome to nginx", get(url))
	assert.Regexp(t, "^404 ", get(url+"/missing"))
	_, url = forward("mine", "80")
	assert.Contains(t, get(url), "ksim does not know what example.com/mine answers")
	for _, wrong := range [][3]string{{"web", "81", "connection refused"}, {"redis", "6379", "ksim does not run redis"}} {
		d, url := forward(wrong[0], wrong[1])
		assert.Equal(t, "no answer", get(url))
		d.sendAndExpect("", wrong[2])
	}
}

func TestStreamsDependOnKubeletButNotEtcd(t *testing.T) {
	kubectl := findProgramsOnPath(t, "kubectl")[0]
	c := newStreamingTestCluster(t, kubectl)
	c.Run("wait 3s")
	assert.Equal(t, 2, strings.Count(runRealProgram(t, c, kubectl, "logs", "tick", "--tail", "2"), "tick "))
	assert.Contains(t, runRealProgram(t, c, kubectl, "get", "--raw", "/api/v1/namespaces/default/pods/web:80/proxy/"), "nginx")
	open := func() (log, shell *interactiveProcess) {
		log, shell = startInteractive(t, c, kubectl, "logs", "-f", "tick"), startInteractive(t, c, kubectl, "exec", "-i", "web", "--", "sh")
		log.sendAndExpect("", "tick 1\n")
		shell.sendAndExpect("echo here\n", "here\n")
		return log, shell
	}

	log, shell := open()
	c.Run("fault pause etcd@cp-1 --for 6s; wait 5s") // open streams do not depend on etcd
	shell.sendAndExpect("echo still here\n", "still here\n")
	c.Run("ssh worker-1 systemctl restart kubelet; wait 30s")
	log.sendAndExpect("", "tick 8\n")
	assert.NotZero(t, log.exitStatus())
	assert.NotZero(t, shell.exitStatus())

	c.Run("fault crash worker-1")
	startInteractive(t, c, kubectl, "exec", "web", "--", "true").sendAndExpect("", "error dialing backend")
}

func TestStreamsDependOnTheContainerRuntime(t *testing.T) {
	kubectl := findProgramsOnPath(t, "kubectl")[0]
	c := newStreamingTestCluster(t, kubectl)
	shell := startInteractive(t, c, kubectl, "exec", "-i", "web", "--", "sh")
	shell.sendAndExpect("echo here\n", "here\n")

	c.Run("ssh worker-1 systemctl stop containerd; wait 1s")
	startInteractive(t, c, kubectl, "exec", "web", "--", "true").sendAndExpect("", "containerd.sock")
	assert.NotZero(t, shell.exitStatus())
	assert.Contains(t, runRealProgram(t, c, kubectl, "logs", "tick"), "unable to retrieve container logs for containerd://")
}

func TestImpersonationNamesAUID(t *testing.T) {
	kubectl := findProgramsOnPath(t, "kubectl")[0]
	out := runRealProgram(t, newStreamingTestCluster(t, kubectl), kubectl, "auth", "whoami", "--as=ann", "--as-uid=7")
	assert.Regexp(t, `Username +ann\nUID +7\n`, out)
}
