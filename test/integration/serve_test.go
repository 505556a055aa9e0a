package integration_test

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/internal/live/serve"
	"ksim/internal/live/session"
	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
	"ksim/sim/controlplane"
	"ksim/simtest"
)

func TestRealPortMirrorsSimulatedPort(t *testing.T) {
	c := simtest.Start(t, simtest.Options{Scenario: "playground", Speed: simtest.OnDemand})
	direct, balanced := clientForKubeconfigContext(t, c.Kubeconfig, "cp-2"), clientForKubeconfigContext(t, c.Kubeconfig, "ksim")
	watch, err := direct.openResponseStream(t.Context(), "GET", configMapsPath+"?watch=true", "")
	require.NoError(t, err)

	c.Run("ssh cp-2 systemctl stop kubelet && fault kill kube-apiserver@cp-2 && sleep 10")
	_, err = io.ReadAll(watch)
	assert.Error(t, err, "a reset, or an early end if a write of the client has met the reset first")
	_, err = direct.do(t.Context(), "GET", "/readyz", "")
	assert.ErrorIs(t, err, syscall.ECONNREFUSED)
	assert.Equal(t, "ok", balanced.mustDo(t, "GET", "/readyz", ""), "the balancer has two more servers")

	c.Run("ssh cp-2 systemctl start kubelet; sleep 60")
	assert.Equal(t, "ok", direct.mustDo(t, "GET", "/readyz", ""), "the same port is open again")
}

func TestARealClientThatWatchesACustomResourceCountsAsItsOperator(t *testing.T) {
	c := simtest.Start(t, simtest.Options{Speed: simtest.OnDemand, Strict: true})
	definition, err := os.ReadFile("testdata/chart/crds/widgets.yaml")
	require.NoError(t, err)
	c.Run("kubectl apply -f - <<END\n" + string(definition) + "END\nsleep 1")
	operator := clientForKubeconfigContext(t, c.Kubeconfig, "ksim")
	watch, err := operator.openResponseStream(t.Context(), "GET", "/apis/example.com/v1/widgets?watch=true", "")
	require.NoError(t, err)
	defer watch.Close()
	const widget = `{"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "one"}}`
	assert.NotContains(t, c.Run("echo '"+widget+"' | kubectl create -f - 2>&1"), "no operator runs")
}

func TestPortThatAnotherProgramHasTakenGivesOneWarning(t *testing.T) {
	l := newServedSession(t)
	direct := clientForKubeconfigContext(t, l.ClientConfig.Kubeconfig, "cp-2")
	run := func(command string) {
		l.session.TypeCommand(command)
		l.advance(time.Minute)
		l.DeliverClientMessages()
	}
	run("ssh cp-2 systemctl stop kubelet && fault kill kube-apiserver@cp-2")
	other, err := net.Listen("tcp", strings.TrimPrefix(direct.url, "https://"))
	require.NoError(t, err)
	defer other.Close()
	run("ssh cp-2 systemctl start kubelet")
	l.DeliverClientMessages()
	messages := l.session.TakeMessages()
	require.Len(t, messages, 1)
	assert.Contains(t, messages[0], other.Addr().String())

	require.NoError(t, other.Close())
	l.DeliverClientMessages()
	l.serveDuringClientCall(func() { assert.Equal(t, "ok", direct.mustDo(t, "GET", "/readyz", "")) })
}

// kubectl shows the body of a failed discovery request only if it is plain text. The cp-1 context exists even without a
// load balancer.
func TestAnExpiredServerCertificateIsExplainedInPlainText(t *testing.T) {
	c := simtest.Start(t, simtest.Options{Scenario: "expired-certificates@7m10s", Speed: simtest.OnDemand})
	_, err := clientForKubeconfigContext(t, c.Kubeconfig, "cp-1").do(t.Context(), "GET", "/api", "")
	assert.Regexp(t, `^502 Bad Gateway: [^{]*certificate has expired`, err)
}

func TestConnectionToPoweredOffMachineHangs(t *testing.T) {
	t.Parallel()
	thorough.SkipUnlessFullSuite(t)
	l := newServedSession(t)
	l.session.TypeCommand("fault crash cp-2")
	l.advance(time.Second)
	direct := clientForKubeconfigContext(t, l.ClientConfig.Kubeconfig, "cp-2")
	var err error
	l.serveDuringClientCall(func() {
		_, err = direct.do(t.Context(), "GET", "/readyz", "")
	})
	assert.ErrorIs(t, err, syscall.ECONNRESET)
	assert.Greater(t, l.session.Now(), 2*time.Minute, "nothing comes until the simulated kernel gives the dial up")
}

func TestClientWithoutCredentialsIsRefused(t *testing.T) {
	c := simtest.Start(t, simtest.Options{Scenario: "playground", Speed: simtest.OnDemand})
	browser := clientForKubeconfigContext(t, c.Kubeconfig, "ksim")
	assert.True(t, strings.HasPrefix(browser.url, "https://127.0.0.1:"))
	browser.transport.TLSClientConfig.Certificates = nil
	_, err := browser.do(t.Context(), "POST", configMapsPath, configMap("intruder", ""))
	assert.Error(t, err)
	browser.url = strings.Replace(browser.url, "https", "http", 1)
	_, err = browser.do(t.Context(), "POST", configMapsPath, configMap("intruder", ""))
	assert.Error(t, err)
	assert.NotContains(t, c.Run("kubectl get configmaps"), "intruder")
}

func TestTokenAloneConnectsOnlyIfThesePortsIssuedIt(t *testing.T) {
	start := func() (cluster *simtest.Cluster, requested, fromSecret string) {
		cluster = simtest.Start(t, simtest.Options{Scenario: "playground", Speed: simtest.OnDemand})
		admin := clientForKubeconfigContext(t, cluster.Kubeconfig, "ksim")
		admin.mustDo(t, "POST", "/api/v1/namespaces/default/secrets", `{"type": "kubernetes.io/service-account-token",
			"metadata": {"name": "token", "annotations": {"kubernetes.io/service-account.name": "default"}}}`)
		cluster.Run("kubectl create rolebinding view --clusterrole view --serviceaccount default:default; sleep 5")
		var secret corev1.Secret
		require.NoError(t, json.Unmarshal([]byte(admin.mustDo(t, "GET", "/api/v1/namespaces/default/secrets/token", "")), &secret))
		var request authenticationv1.TokenRequest
		response := admin.mustDo(t, "POST", "/api/v1/namespaces/default/serviceaccounts/default/token", "{}")
		require.NoError(t, json.Unmarshal([]byte(response), &request))
		return cluster, request.Status.Token, string(secret.Data["token"])
	}
	cluster, requested, fromSecret := start()
	get := func(token, path string) error {
		c := clientForKubeconfigContext(t, cluster.Kubeconfig, "ksim")
		c.transport.TLSClientConfig.Certificates = nil
		c.token = token
		_, err := c.do(t.Context(), "GET", path, "")
		return err
	}
	for _, token := range []string{requested, fromSecret} {
		assert.NoError(t, get(token, configMapsPath))
		assert.ErrorContains(t, get(token, "/api/v1/nodes"), "system:serviceaccount:default:default")
	}

	_, _, ofSameSeed := start()
	require.True(t, controlplane.SameToken(fromSecret, ofSameSeed), "the simulation cannot tell them apart")
	unsealed := cluster.Run("kubectl get secret token -o jsonpath={.data.token} | base64 -d")
	for _, token := range []string{ofSameSeed, unsealed, "admin"} {
		assert.ErrorContains(t, get(token, configMapsPath), "ksim needs the client certificate")
	}
}

// servedSession is a session with open ports whose time advances only when the test asks for it.
type servedSession struct {
	*serve.Server
	session *session.Session
}

func newServedSession(t *testing.T) *servedSession {
	t.Helper()
	return serveScenario(t, "playground")
}

func serveScenario(t *testing.T, word string) *servedSession {
	t.Helper()
	driver := &cli.SessionOptions{}
	in, err := driver.LoadForRealClients(word, true)
	require.NoError(t, err)
	f, err := driver.Open(in)
	require.NoError(t, err)
	t.Cleanup(f.Close)
	server, err := serve.Listen(f, "")
	require.NoError(t, err)
	t.Cleanup(server.Close)
	return &servedSession{server, f}
}

func (s *servedSession) serveDuringClientCall(client func()) {
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		defer stop()
		client()
	}()
	s.Run(ctx, 0, nil)
}

func (s *servedSession) advance(d time.Duration) {
	s.session.Advance(s.session.Now()+d, func() bool { return false })
}

const webScalePath = "/apis/apps/v1/namespaces/default/deployments/web/scale"

func TestASavedSessionReplaysClientsToTheSameEvents(t *testing.T) {
	// any order: the subtests are independent
	for name, size := range map[string]int{"in the file": 1, "beside it": 600_000} {
		t.Run(name, func(t *testing.T) {
			if size > 1 {
				thorough.SkipUnlessFullSuite(t)
			}
			l := newServedSession(t)
			c := clientForKubeconfigContext(t, l.ClientConfig.Kubeconfig, "ksim")
			l.serveDuringClientCall(func() {
				c.mustDo(t, "POST", configMapsPath, configMap("odd", "${name} $$ \u00e4 "+strings.Repeat("x", size)))
				_, _ = c.do(t.Context(), "POST", configMapsPath, "\xff\x00 is no text")
			})
			l.session.TypeCommand("fault crash worker-1")
			l.advance(time.Second)
			l.serveDuringClientCall(func() { c.mustDo(t, "PATCH", webScalePath, `{"spec": {"replicas": 5}}`) })
			l.advance(time.Minute)

			file := filepath.Join(t.TempDir(), "session.yaml")
			require.NoError(t, l.session.SaveOverwriting(file))
			saved, err := (&cli.LoadOptions{}).LoadOne(file)
			require.NoError(t, err)
			require.Equal(t, l.session.ReceivedClientMessages(), saved.ClientMessages)
			replayed, err := story.Simulate(saved.Scenario, saved.DefaultSeed(), runner.Options{})
			require.NoError(t, err)
			assert.Equal(t, l.session.Digest(), replayed.Result.Digest)
		})
	}
}

func TestClientWriteIsTracedAndCanBeUndone(t *testing.T) {
	l := newServedSession(t)
	c := clientForKubeconfigContext(t, l.ClientConfig.Kubeconfig, "ksim")
	var watch io.ReadCloser
	l.serveDuringClientCall(func() {
		c.mustDo(t, "PATCH", webScalePath, `{"spec": {"replicas": 4}}`)
		c.mustDo(t, "POST", configMapsPath, configMap("same-act", ""))
		watch, _ = c.openResponseStream(t.Context(), "GET", configMapsPath+"?watch=true", "")
	})
	l.advance(10 * time.Second)
	pods := l.session.Report().Pods
	why, err := l.session.Why(pods[len(pods)-1].Name, l.session.Now(), false, story.Style{Width: 200})
	require.NoError(t, err)
	assert.Contains(t, why, "▶ tester: patch deployment/default/web (scale)")

	assert.Equal(t, "tester: patch deployment/default/web (scale)", l.session.Undo())
	l.serveDuringClientCall(func() {
		_, err := io.ReadAll(watch)
		assert.Error(t, err)
		assert.Contains(t, c.mustDo(t, "GET", webScalePath, ""), `"spec":{"replicas":3}`)
		assert.NotContains(t, c.mustDo(t, "GET", configMapsPath, ""), "same-act")
	})
	assert.Len(t, l.session.ConnectedClients().OpenConnections(), 1, "the connection of the other try is closed in this one, too")
	assert.True(t, l.session.Redo(), "clients that come back do not end the way back")
}

func TestForecastSurvivesReadsButNotWrites(t *testing.T) {
	l := newServedSession(t)
	c, f := clientForKubeconfigContext(t, l.ClientConfig.Kubeconfig, "ksim"), l.session
	for f.ForecastLookahead() == 0 {
		f.PrecomputeWhileIdle(f.Now(), func() bool { return f.ForecastLookahead() > 0 })
	}
	assert.Nil(t, f.Forecast(), "the future is exact")
	l.serveDuringClientCall(func() { c.mustDo(t, "GET", webScalePath, "") })
	assert.NotNil(t, f.Forecast())
	assert.Equal(t, f.Now(), f.Report().Duration, "the present is not drawn from a forecast")
	l.serveDuringClientCall(func() { c.mustDo(t, "PATCH", webScalePath, `{"spec": {"replicas": 4}}`) })
	f.PrecomputeWhileIdle(f.Now(), func() bool { return true })
	assert.Nil(t, f.Forecast())
}

func TestAtSpeedZeroTimePassesOnlyForClientsThatWait(t *testing.T) {
	l := newServedSession(t)
	c := clientForKubeconfigContext(t, l.ClientConfig.Kubeconfig, "ksim")
	l.serveDuringClientCall(func() { _, _ = c.openResponseStream(t.Context(), "GET", "/api/v1/nodes?watch=true", "") })
	assert.Less(t, l.session.Now(), 100*time.Millisecond)
	forAnswer, forChange := l.session.ConnectedClients().AnyWaiting(0)
	assert.False(t, forAnswer || forChange, "an informer only listens")

	l.session.TypeCommand("sleep 5; kubectl create configmap awaited")
	l.CallerDrivesTypedCommands = true
	l.serveDuringClientCall(func() {
		watch, err := c.openResponseStream(t.Context(), "GET", configMapsPath+"?watch=true&fieldSelector=metadata.name=awaited", "")
		if assert.NoError(t, err) {
			_, _ = watch.Read(make([]byte, 1))
			watch.Close()
		}
	})
	assert.Greater(t, l.session.Now(), 5*time.Second)
}

func TestAtSpeedZeroAStreamingListIsAnsweredToItsEnd(t *testing.T) {
	l := newServedSession(t)
	c := clientForKubeconfigContext(t, l.ClientConfig.Kubeconfig, "ksim")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for range 5 { // The events sometimes arrive together with the header.
		l.serveDuringClientCall(func() {
			const path = "/api/v1/pods?watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true"
			list, err := c.openResponseStream(ctx, "GET", path, "")
			if !assert.NoError(t, err) {
				return
			}
			defer list.Close()
			var event struct{ Type string }
			for decoder := json.NewDecoder(list); err == nil && event.Type != "BOOKMARK"; {
				err = decoder.Decode(&event)
			}
			assert.NoError(t, err)
		})
	}
	forAnswer, _ := l.session.ConnectedClients().AnyWaiting(0)
	assert.False(t, forAnswer, "after the list, an informer only listens")
}

// saveSessionWithOpenWatch saves a session that ends while a client waits for a change of the ConfigMap "saved".
func saveSessionWithOpenWatch(t *testing.T) (file string) {
	l := newServedSession(t)
	c := clientForKubeconfigContext(t, l.ClientConfig.Kubeconfig, "ksim")
	l.serveDuringClientCall(func() {
		c.mustDo(t, "POST", configMapsPath, configMap("saved", ""))
		_, err := c.openResponseStream(t.Context(), "GET", configMapsPath+"?watch=true&fieldSelector=metadata.name=saved", "")
		assert.NoError(t, err)
	})
	l.advance(time.Minute)
	file = filepath.Join(t.TempDir(), "session.yaml")
	require.NoError(t, l.session.SaveOverwriting(file))
	return file
}

func TestServingARecordingSaysHowToStartAfterIt(t *testing.T) {
	file := saveSessionWithOpenWatch(t)
	suffix := regexp.MustCompile(`@\S+`).FindString(strings.Join(serveScenario(t, file).session.TakeMessages(), " "))
	require.NotEmpty(t, suffix)
	l := serveScenario(t, file+suffix)
	assert.Empty(t, l.session.TakeMessages())
	c := clientForKubeconfigContext(t, l.ClientConfig.Kubeconfig, "ksim")
	l.serveDuringClientCall(func() { c.mustDo(t, "GET", configMapsPath+"/saved", "") })
}

func TestAtSpeedZeroNoTimePassesForRecordedClients(t *testing.T) {
	l := serveScenario(t, saveSessionWithOpenWatch(t)+"@30s")
	ctx, stop := context.WithCancel(t.Context())
	l.Run(ctx, 0, stop)
	assert.Equal(t, 30*time.Second, l.session.Now())
}

func TestUserKubeconfigIsNotOverwritten(t *testing.T) {
	l, folder := newServedSession(t), t.TempDir()
	for range 2 {
		again, err := serve.Listen(l.session, folder)
		require.NoError(t, err, "ksim replaces its own files")
		if runtime.GOOS != "windows" { // It has no advisory locks.
			_, err = serve.Listen(l.session, folder)
			assert.ErrorContains(t, err, "is in use by another ksim")
		}
		again.Close()
	}
	for _, name := range []string{"etcd/ca.crt", "etcd/client.crt", "etcd/client.key"} {
		assert.FileExists(t, filepath.Join(folder, name))
	}
	own := filepath.Join(folder, "kubeconfig")
	generated, err := os.ReadFile(own)
	require.NoError(t, err)
	extended := strings.Replace(string(generated), "contexts:\n", "contexts:\n- {name: dev, context: {cluster: ksim, user: ksim-admin}}\n", 1)
	require.NoError(t, os.WriteFile(own, []byte(extended), 0o600))
	_, err = serve.Listen(l.session, folder)
	assert.ErrorContains(t, err, "has been edited")
	require.NoError(t, os.WriteFile(own, []byte("users: [{name: me}]"), 0o600))
	_, err = serve.Listen(l.session, folder)
	assert.ErrorContains(t, err, "is not from ksim")
	kept, err := os.ReadFile(own)
	require.NoError(t, err)
	assert.Equal(t, "users: [{name: me}]", string(kept))
	require.NoError(t, os.Remove(own))
	_, err = serve.Listen(l.session, folder)
	assert.ErrorContains(t, err, "ca.crt would be overwritten")
}

func TestWatchFromAnAbandonedFutureExpires(t *testing.T) {
	l := newServedSession(t)
	c := clientForKubeconfigContext(t, l.ClientConfig.Kubeconfig, "ksim")
	watchFrom := func(response string) error {
		var object metav1.PartialObjectMetadata
		require.NoError(t, json.Unmarshal([]byte(response), &object))
		watch, err := c.openResponseStream(t.Context(), "GET", configMapsPath+"?watch=true&resourceVersion="+object.ResourceVersion, "")
		if err == nil {
			_ = watch.Close()
		}
		return err
	}
	nextPage := func() string {
		var list metav1.PartialObjectMetadataList
		assert.NoError(t, json.Unmarshal([]byte(c.mustDo(t, "GET", "/api/v1/nodes?limit=1", "")), &list))
		return "/api/v1/nodes?limit=1&continue=" + list.Continue
	}
	var ghost, oldPage string
	l.serveDuringClientCall(func() {
		ghost = c.mustDo(t, "POST", configMapsPath, configMap("ghost", ""))
		assert.NoError(t, watchFrom(ghost))
		oldPage = nextPage()
	})
	l.advance(time.Minute)
	l.DeliverClientMessages()
	l.session.Undo()
	l.DeliverClientMessages()
	c.transport.CloseIdleConnections()
	l.advance(10 * time.Second) // the new future has reached the revision of the ghost, but not the end of the old one
	l.serveDuringClientCall(func() {
		for _, path := range []string{configMapsPath + "?watch&", "/api/v1/watch/namespaces/default/configmaps?"} {
			_, err := c.do(t.Context(), "GET", path+"timeoutSeconds=1&resourceVersion=2&fieldSelector=metadata.name=ghost", "")
			assert.ErrorContains(t, err, "the simulation was rewound", path)
		}
		assert.ErrorContains(t, watchFrom(ghost), "410 Gone")
		assert.NoError(t, watchFrom(c.mustDo(t, "GET", configMapsPath, "")))
		_, err := c.do(t.Context(), "GET", oldPage, "")
		assert.ErrorContains(t, err, "410 Gone")
		c.mustDo(t, "GET", nextPage(), "")
	})
}

func TestPublishedRootCAVerifiesTheRealPort(t *testing.T) {
	cluster := simtest.Start(t, simtest.Options{Scenario: "playground", Speed: simtest.OnDemand})
	c := clientForKubeconfigContext(t, cluster.Kubeconfig, "ksim")
	var published corev1.ConfigMap
	require.NoError(t, json.Unmarshal([]byte(c.mustDo(t, "GET", configMapsPath+"/kube-root-ca.crt", "")), &published))

	other := clientForKubeconfigContext(t, cluster.Kubeconfig, "ksim")
	other.transport.TLSClientConfig.RootCAs = x509.NewCertPool()
	require.True(t, other.transport.TLSClientConfig.RootCAs.AppendCertsFromPEM([]byte(published.Data["ca.crt"])))
	assert.Equal(t, "ok", other.mustDo(t, "GET", "/readyz", ""))
}

func TestWebhookOnTheHostGivesAWarning(t *testing.T) {
	cluster := simtest.Start(t, simtest.Options{Scenario: "playground", Speed: simtest.OnDemand})
	c := clientForKubeconfigContext(t, cluster.Kubeconfig, "ksim")
	warningsFor := func(host string) string {
		response, err := (&http.Client{Transport: c.transport}).Post(
			c.url+"/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations", "application/json",
			strings.NewReader(`{"metadata": {"name": "`+host+`"}, "webhooks": [{"name": "check.example.com", "sideEffects": "None",
				"admissionReviewVersions": ["v1"], "clientConfig": {"url": "https://`+host+`:9443/check"}}]}`))
		require.NoError(t, err)
		defer response.Body.Close()
		require.Equal(t, http.StatusCreated, response.StatusCode)
		return strings.Join(response.Header["Warning"], "\n")
	}
	assert.Contains(t, warningsFor("127.0.0.1"), "does not call webhooks on your computer")
	assert.NotContains(t, warningsFor("hook.example.com"), "your computer")
}

func TestRecordingOfClientsIsAPrivateFile(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("files have no permission bits")
	}
	l := newServedSession(t)
	c := clientForKubeconfigContext(t, l.ClientConfig.Kubeconfig, "ksim")
	l.serveDuringClientCall(func() { c.mustDo(t, "POST", configMapsPath, configMap("password", "")) })
	folder := t.TempDir()
	existing, fresh := filepath.Join(folder, "existing.yaml"), filepath.Join(folder, "fresh.yaml")
	require.NoError(t, os.WriteFile(existing, nil, 0o644))
	require.NoError(t, l.session.SaveOverwriting(existing))
	_, err := l.session.SaveAs(fresh)
	require.NoError(t, err)
	for _, file := range []string{existing, fresh} {
		info, err := os.Stat(file)
		require.NoError(t, err)
		assert.Equal(t, os.FileMode(0o600), info.Mode().Perm(), file)
	}
}

// No single backlog reaches the limit, but all of them together do.
func TestBacklogOfAllSlowWatchersIsLimited(t *testing.T) {
	t.Parallel()
	thorough.SkipUnlessFullSuite(t)
	const watchers, changes, size = 4, 40, 500_000
	l := newServedSession(t)
	l.MaxUnsentBytes = changes * size
	writer := clientForKubeconfigContext(t, l.ClientConfig.Kubeconfig, "ksim")
	l.serveDuringClientCall(func() {
		var watches []io.ReadCloser
		for range watchers {
			c := clientForKubeconfigContext(t, l.ClientConfig.Kubeconfig, "ksim")
			watch, err := c.openResponseStream(t.Context(), "GET", configMapsPath+"?watch=true&fieldSelector=metadata.name=large", "")
			assert.NoError(t, err)
			watches = append(watches, watch)
		}
		writer.mustDo(t, "POST", configMapsPath, configMap("large", ""))
		for i := range changes {
			writer.mustDo(t, "PUT", configMapsPath+"/large", configMap("large", strconv.Itoa(i)+strings.Repeat("x", size)))
		}
		aborted := 0
		for _, watch := range watches {
			if _, err := io.CopyN(io.Discard, watch, changes*size); err != nil {
				aborted++
			}
		}
		assert.Positive(t, aborted)
		assert.Less(t, aborted, watchers, "only as many as needed")
	})
}

// client-go sends no propagation policy unless it is told to. kubectl always sends one.
func TestJobDeletedWithoutAPolicyLeavesItsPods(t *testing.T) {
	cluster := simtest.Start(t, simtest.Options{Scenario: "playground", Speed: simtest.OnDemand})
	cluster.Run("for name in raw usual; do kubectl create job $name --image busybox -- sleep 7200; done; sleep 10")
	clientForKubeconfigContext(t, cluster.Kubeconfig, "ksim").mustDo(t, "DELETE", "/apis/batch/v1/namespaces/default/jobs/raw", "")
	cluster.Run("kubectl delete job usual; sleep 60")
	assert.NotContains(t, cluster.Run("kubectl get jobs -o name"), "job.batch")
	pods := cluster.Run("kubectl get pods -o name")
	assert.Contains(t, pods, "pod/raw-")
	assert.NotContains(t, pods, "pod/usual-")
}

func TestEveryWriteOfAClientIsJournaledAndEndsAPausedForecast(t *testing.T) {
	l := newServedSession(t)
	c, f := clientForKubeconfigContext(t, l.ClientConfig.Kubeconfig, "ksim"), l.session
	l.serveDuringClientCall(func() { c.mustDo(t, "POST", configMapsPath, configMap("first", "")) })
	journalWrites := 0
	f.KeepJournal(func() { journalWrites++ })
	finishForecast := func() {
		for !f.PrecomputeWhileIdle(f.Now(), func() bool { return false }) {
			continue
		}
	}
	finishForecast()

	l.serveDuringClientCall(func() { c.mustDo(t, "PATCH", webScalePath, `{"spec": {"replicas": 4}}`) })
	require.Len(t, f.ConnectedClients().UserActions, 1, "both writes belong to one action")
	f.UpdateJournal()
	assert.Positive(t, journalWrites)
	finishForecast()
	assert.Nil(t, f.Forecast(), "the future is exact again")
}

func TestTimelineSaysWhichRequestsOfAClientFailed(t *testing.T) {
	l := newServedSession(t)
	c := clientForKubeconfigContext(t, l.ClientConfig.Kubeconfig, "ksim")
	l.serveDuringClientCall(func() {
		for _, name := range []string{"a", "a", "b", "b", "c"} {
			_, _ = c.do(t.Context(), "POST", configMapsPath, configMap(name, "")) // some are meant to fail
		}
	})
	var lines []string
	for _, entry := range story.BuildTimeline(l.session.Report()) {
		for _, line := range entry.Lines {
			lines = append(lines, line.Text)
		}
	}
	assert.Contains(t, strings.Join(lines, "\n"), `and create configmap/default/a
that failed: configmaps "a" already exists
and create configmap/default/b
and 2 more changes, of which 1 failed`)
}
