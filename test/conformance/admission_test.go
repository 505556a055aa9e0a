package conformance

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The name is generated before the validating admission plugins run (apiserver pkg/registry/generic/registry/store.go Create, v0.34).
func TestQuotaRefusalShowsTheGeneratedName(t *testing.T) {
	const namespace = "/api/v1/namespaces/default"
	s := startAPIServer(t, "v1.34.3")
	send := func(r Request) Response {
		got, err := s.Send(r)
		require.NoError(t, err)
		return got
	}
	post := func(resource, body string) Response {
		return send(Request{Method: http.MethodPost, Path: namespace + "/" + resource, Body: []byte(body)})
	}
	post("serviceaccounts", `{"metadata": {"name": "default"}}`) // it may exist already
	require.Equal(t, http.StatusCreated, post("resourcequotas", `{"metadata": {"name": "q"}, "spec": {"hard": {"pods": "0"}}}`).Code)
	counted := send(Request{Method: http.MethodPatch, Path: namespace + "/resourcequotas/q/status",
		ContentType: "application/merge-patch+json", Body: []byte(`{"status": {"hard": {"pods": "0"}, "used": {"pods": "0"}}}`)})
	require.Equal(t, http.StatusOK, counted.Code)
	s.Wait()

	refused := post("pods", `{"metadata": {"generateName": "g-"}, "spec": {"containers": [{"name": "c", "image": "nginx"}]}}`)
	assert.Regexp(t, `^pods "g-[a-z0-9]{5}" is forbidden: exceeded quota`, refused.Body["message"])
}
