package conformance

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"ksim/simtest"
)

// request is a recorded HTTP request.
type request struct {
	Method      string `json:"m"`
	Path        string
	Body        json.RawMessage
	ContentType string `json:"ct"`
	Accept      string
	Compared    bool `json:"cmp"` // the response was recorded; other requests only prepare or clean up
	// Edit holds the path of a field and its new value. The body is then the stored object with this one change.
	Edit []any
}

// removed is the value of an edit that removes the field.
const removed = "<removed>"

// response is a status code and a decoded body. The body of a watch is {"events": [...]}.
type response struct {
	Code int
	Body map[string]any
}

// apiServer is a simulated API server that is reached as real clients reach it.
type apiServer struct {
	t       *testing.T
	cluster *simtest.Cluster
	url     string
	client  *http.Client
}

// scenarioWithoutControllers describes a cluster in which nothing acts on objects, as during the recordings.
const scenarioWithoutControllers = `ksim: 1
name: conformance
cluster: {kubernetes: %s, install: systemd, topology: single, workers: 0}
steps:
- {at: 0s, run: ssh cp-1 systemctl stop kube-controller-manager kube-scheduler}
`

func startAPIServer(t *testing.T, version string) *apiServer {
	file := filepath.Join(t.TempDir(), "conformance.yaml")
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, scenarioWithoutControllers, version), 0o600))
	cluster := simtest.Start(t, simtest.Options{Scenario: file, Speed: simtest.OnDemand})
	cluster.Run("sleep 2")

	var config kubeconfig
	text, err := os.ReadFile(cluster.Kubeconfig)
	require.NoError(t, err)
	require.NoError(t, yaml.Unmarshal(text, &config))
	certificate, err := tls.X509KeyPair(config.Users[0].User.Certificate, config.Users[0].User.Key)
	require.NoError(t, err)
	trusted := x509.NewCertPool()
	require.True(t, trusted.AppendCertsFromPEM(config.Clusters[0].Cluster.Authority))
	client := &http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: trusted, Certificates: []tls.Certificate{certificate}}}}
	t.Cleanup(client.CloseIdleConnections)
	return &apiServer{t: t, cluster: cluster, url: config.Clusters[0].Cluster.Server, client: client}
}

// kubeconfig holds what a client needs of a kubeconfig file.
type kubeconfig struct {
	Clusters []struct {
		Cluster struct {
			Server    string
			Authority []byte `json:"certificate-authority-data"`
		}
	}
	Users []struct {
		User struct {
			Certificate []byte `json:"client-certificate-data"`
			Key         []byte `json:"client-key-data"`
		}
	}
}

// replay returns the compared responses of each case. As during the recordings, the valid objects are created first, and lists and
// watches run before anything else is stored.
func (s *apiServer) replay(cases []testCase) [][]response {
	responses := make([][]response, len(cases))
	replayIf := func(selected func(family string) bool) {
		for i, c := range cases {
			if selected(c.Family) {
				responses[i] = s.replayCase(c)
			}
		}
	}
	isSetup := func(family string) bool { return family == "boot" || family == "seed" }
	isRead := func(family string) bool { return family == "list" || family == "watch" }
	replayIf(isSetup)
	s.cluster.Run("sleep 2")
	replayIf(isRead)
	replayIf(func(family string) bool { return !isSetup(family) && !isRead(family) })
	return responses
}

func (s *apiServer) replayCase(c testCase) []response {
	var responses []response
	for _, r := range c.Requests {
		if r.Edit != nil {
			path, _, _ := strings.Cut(r.Path, "?")
			stored := s.send(request{Method: http.MethodGet, Path: path}, false).Body
			var err error
			r.Body, err = json.Marshal(withField(stored, r.Edit[0].([]any), r.Edit[1]))
			require.NoError(s.t, err)
		}
		got := s.send(r, c.Family == "watch")
		if r.Compared {
			responses = append(responses, got)
		}
	}
	return responses
}

func (s *apiServer) send(r request, watch bool) response {
	httpRequest, err := http.NewRequestWithContext(s.t.Context(), r.Method, s.url+r.Path, bytes.NewReader(r.Body))
	require.NoError(s.t, err)
	httpRequest.Header.Set("User-Agent", "twin") // the field manager in the recordings
	httpRequest.Header.Set("Accept", cmp.Or(r.Accept, "application/json"))
	if r.Body != nil {
		httpRequest.Header.Set("Content-Type", cmp.Or(r.ContentType, "application/json"))
	}
	httpResponse, err := s.client.Do(httpRequest)
	require.NoError(s.t, err)
	defer httpResponse.Body.Close()
	got := response{Code: httpResponse.StatusCode}
	if watch && got.Code == http.StatusOK {
		s.cluster.Run("sleep 2") // the watches time out after a second
		got.Body = map[string]any{"events": s.readEvents(httpResponse.Body)}
		return got
	}
	text, err := io.ReadAll(httpResponse.Body)
	require.NoError(s.t, err)
	if json.Unmarshal(text, &got.Body) != nil {
		got.Body = map[string]any{"text": string(text)}
	}
	return got
}

// readEvents returns the events of a watch, except for periodic bookmarks.
func (s *apiServer) readEvents(body io.Reader) []any {
	events := []any{}
	for decoder := json.NewDecoder(body); decoder.More(); {
		var event map[string]any
		require.NoError(s.t, decoder.Decode(&event))
		if event["type"] != "BOOKMARK" || strings.Contains(fmt.Sprint(event), "annotations") {
			events = append(events, event)
		}
	}
	return events
}

// withField sets or removes the field at a path of keys and indexes, and returns the changed value. Nothing changes if the field's
// parent does not exist.
func withField(parent any, path []any, value any) any {
	last := len(path) == 1
	switch parent := parent.(type) {
	case map[string]any:
		key, _ := path[0].(string)
		child, exists := parent[key]
		switch {
		case last && value == removed:
			delete(parent, key)
		case last:
			parent[key] = value
		case exists:
			parent[key] = withField(child, path[1:], value)
		}
	case []any:
		i := int(path[0].(float64))
		switch {
		case i >= len(parent):
		case last && value == removed:
			return slices.Delete(parent, i, i+1)
		case last:
			parent[i] = value
		default:
			parent[i] = withField(parent[i], path[1:], value)
		}
	}
	return parent
}
