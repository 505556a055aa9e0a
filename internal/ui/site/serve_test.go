package site

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"
)

func requestPage(host, path string) *httptest.ResponseRecorder {
	pages := map[string][]byte{"index.html": []byte("home"), "docs/index.html": []byte("docs")}
	request := httptest.NewRequest(http.MethodGet, "http://"+host+path, nil)
	response := httptest.NewRecorder()
	requireLocalHost(newSiteHandler(pages)).ServeHTTP(response, request)
	return response
}

func TestTheSiteIsServedOnlyUnderLocalNames(t *testing.T) {
	for _, host := range []string{"127.0.0.1:8080", "localhost:8080", "[::1]:8080", "localhost"} {
		assert.Equal(t, http.StatusOK, requestPage(host, "/").Code, host)
	}
	for _, host := range []string{"example.org:8080", "localhost.example.org", "127.0.0.1.example.org"} {
		assert.Equal(t, http.StatusForbidden, requestPage(host, "/").Code, host)
	}
}

func TestRedirectsStayOnTheSite(t *testing.T) {
	for _, path := range []string{"/docs", "//example.org/../docs", "//example.org/%2e%2e/docs", `/\example.org/../docs`} {
		assert.Equal(t, "/docs/", requestPage("localhost", path).Header().Get("Location"), path)
	}
	assert.Equal(t, "/", requestPage("localhost", "//example.org/..").Header().Get("Location"))
}
