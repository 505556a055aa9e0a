package integration_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"ksim/simtest"
)

// apiClient returns an HTTP client that uses the certificate in the cluster's kubeconfig, and the API server's URL.
func apiClient(t *testing.T, c *simtest.Cluster) (*http.Client, string) {
	t.Helper()
	text, err := os.ReadFile(c.Kubeconfig)
	require.NoError(t, err)
	var config struct {
		Clusters []struct{ Cluster struct{ Server string } }
		Users    []struct {
			User struct {
				Certificate []byte `json:"client-certificate-data"`
				Key         []byte `json:"client-key-data"`
			}
		}
	}
	require.NoError(t, yaml.Unmarshal(text, &config))
	pair, err := tls.X509KeyPair(config.Users[0].User.Certificate, config.Users[0].User.Key)
	require.NoError(t, err)
	transport := &http.Transport{ForceAttemptHTTP2: true,
		TLSClientConfig: &tls.Config{Certificates: []tls.Certificate{pair}, InsecureSkipVerify: true}}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}, config.Clusters[0].Cluster.Server
}

// TestAPIResponsesMatchRealServer sends the requests in testdata/api.txt in order, and compares the responses with the
// expectations in that file.
func TestAPIResponsesMatchRealServer(t *testing.T) {
	c := simtest.Start(t, simtest.Options{Speed: simtest.OnDemand})
	client, server := apiClient(t, c)
	text, err := os.ReadFile("testdata/api.txt")
	require.NoError(t, err)
	var asked string
	var answer func() string
	found := strings.NewReplacer()
	for line := range strings.Lines(string(text)) {
		switch word, rest, _ := strings.Cut(strings.TrimSpace(line), " "); word {
		case "", "#":
		case "$":
			c.Run(rest)
		case "=":
			assert.Regexp(t, "(?s)"+rest, answer(), asked)
			if m := regexp.MustCompile("(?s)" + rest).FindStringSubmatch(answer()); len(m) > 1 {
				found = strings.NewReplacer("FOUND", m[1])
			}
		case "!":
			assert.NotRegexp(t, rest, answer(), asked)
		default:
			asked = line
			answer = sendRequest(t, client, word, server+found.Replace(rest))
		}
	}
}

// sendRequest sends a request written as "URL | Header: value | body" and waits for the response headers. The returned
// function waits for the body, and returns the status, selected headers and the body as one string.
func sendRequest(t *testing.T, client *http.Client, method, request string) func() string {
	t.Helper()
	parts := strings.Split(request, " | ")
	header, body := http.Header{}, ""
	for _, part := range parts[1:] {
		if m := regexp.MustCompile(`^([A-Z][\w-]+): (.*)`).FindStringSubmatch(part); m != nil {
			header.Add(m[1], m[2])
		} else {
			body = part
		}
	}
	r, err := http.NewRequest(method, parts[0], strings.NewReader(body))
	require.NoError(t, err)
	r.Header = header
	resp, err := client.Do(r)
	require.NoError(t, err, request)
	return sync.OnceValue(func() string {
		defer resp.Body.Close()
		data, err := io.ReadAll(resp.Body)
		require.NoError(t, err, request)
		return fmt.Sprintf("%d %s %s %s\n%s", resp.StatusCode, resp.Header.Get("Content-Type"), resp.Header["Warning"],
			resp.Header["Retry-After"], data)
	})
}
