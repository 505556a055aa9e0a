package integration_test

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/simtest"
)

// TestKubectlManagesAWorkload checks that a real kubectl can roll a Deployment out and back and drain a node, and that
// it prints the same tables as ksim's built-in kubectl.
func TestKubectlManagesAWorkload(t *testing.T) {
	for _, program := range findProgramsOnPath(t, "kubectl") {
		t.Run(program, func(t *testing.T) {
			c := simtest.Start(t, simtest.Options{Speed: 10, Set: versionSettingForKubectl(program)})
			cache := "--cache-dir=" + t.TempDir()
			kubectl := func(line string) string { return runRealProgram(t, c, program, append(strings.Fields(line), cache)...) }
			kubectl("create deployment web --image nginx:1.27 --replicas 3")
			assert.Contains(t, kubectl("rollout status deployment web"), "successfully rolled out")
			kubectl("expose deployment web --port 80")
			kubectl("set image deployment web nginx=nginx:1.28")
			kubectl("rollout status deployment web")
			kubectl("rollout undo deployment web")
			kubectl("scale deployment web --replicas 4")
			kubectl("wait deployment web --for jsonpath={.status.availableReplicas}=4")
			assert.Equal(t, "nginx:1.27", kubectl("get deployment web -o jsonpath={..image}"))
			assert.Contains(t, kubectl("describe deployment web"), "Scaled up replica set")
			assert.Contains(t, kubectl("drain worker-1 --ignore-daemonsets"), "drained")
			kubectl("rollout status deployment web")
			c.Run("sleep 10")
			ages := regexp.MustCompile(`(?m)(AGE|\b(\d+[ms])+)( +|$)`) // ages differ because time passes between the two commands
			for _, line := range []string{"get all,endpointslices -o wide", "get nodes --show-labels",
				"get pods -A --sort-by .metadata.name --chunk-size 5", "get clusterroles,priorityclasses"} {
				own, real := c.Run("kubectl "+line), kubectl(line)
				assert.Equal(t, ages.ReplaceAllString(own, ""), ages.ReplaceAllString(real, ""), line)
			}
			assert.Contains(t, kubectl("delete deployment web --cascade=foreground"), "deleted")
			assert.Contains(t, kubectl("get pods"), "No resources found")
		})
	}
}

// TestHelmInstallsUpgradesAndRollsBack installs a chart with a hook and a custom resource, then upgrades it, rolls it
// back and uninstalls it.
func TestHelmInstallsUpgradesAndRollsBack(t *testing.T) {
	for _, program := range findProgramsOnPath(t, "helm") {
		t.Run(program, func(t *testing.T) {
			c := simtest.Start(t, simtest.Options{Speed: 5})
			c.Env = append(c.Env, "HOME="+t.TempDir())
			helm := func(line string) string { return runRealProgram(t, c, program, strings.Fields(line+" -n shop")...) }
			state := func() string {
				return c.Run("kubectl get -n shop deployment/shop widget/shop -o jsonpath='{..image} {..readyReplicas} {..size}'")
			}
			assert.Contains(t, helm("install shop testdata/chart --create-namespace --wait"), "STATUS: deployed")
			assert.Equal(t, "nginx:1.27 2 2", state())
			helm("upgrade shop testdata/chart --set tag=1.28,replicas=3 --wait")
			assert.Equal(t, "nginx:1.28 3 3", state())
			helm("rollback shop 1 --wait")
			assert.Equal(t, "nginx:1.27 2 2", state())
			assert.Regexp(t, `(?s)superseded.*superseded.*deployed.*Rollback to 1`, helm("history shop"))
			helm("uninstall shop --wait")
			assert.Contains(t, c.Run("kubectl get -n shop deployments,services,widgets,secrets"), "No resources found")
		})
	}
}

// TestK9sFollowsTheCluster runs k9s in tmux, and checks that it can delete a pod and shows a failed node.
func TestK9sFollowsTheCluster(t *testing.T) {
	tmux := findProgramsOnPath(t, "tmux")[0]
	for _, program := range findProgramsOnPath(t, "k9s") {
		t.Run(program, func(t *testing.T) {
			c, home := simtest.Start(t, simtest.Options{Speed: 10}), t.TempDir()
			c.Env = append(c.Env, "HOME="+home, "K9S_CONFIG_DIR="+home, "K9S_LOGS_DIR="+home)
			offline := []byte("k9s: {skipLatestRevCheck: true}\n")
			require.NoError(t, os.WriteFile(home+"/config.yaml", offline, 0o600))
			c.Run("kubectl run web --image nginx")
			terminal := func(args ...string) string {
				return runRealProgram(t, c, tmux, append([]string{"-S", home + "/tmux"}, args...)...)
			}
			shows := func(pattern string) {
				t.Helper()
				require.EventuallyWithT(t, func(check *assert.CollectT) {
					assert.Regexp(check, pattern, terminal("capture-pane", "-p"))
				}, time.Minute, 200*time.Millisecond)
			}
			terminal("new-session", "-d", "-x", "160", "-y", "40", program, "--splashless")
			// the tmux server may already have exited with k9s
			t.Cleanup(func() { _ = exec.Command(tmux, "-S", home+"/tmux", "kill-server").Run() })
			shows(`web .* 1/1 +Running`)
			terminal("send-keys", "C-k")
			c.Run("kubectl wait pod web --for delete")
			terminal("send-keys", ":nodes", "Enter")
			shows(`worker-1 +Ready`)
			c.Run("fault crash worker-1; kubectl wait node worker-1 --for condition=Ready=Unknown --timeout 2m")
			shows(`worker-1 +NotReady`)
		})
	}
}
