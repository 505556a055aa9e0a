// Package internet has the manifests that guides tell people to install from a URL. They are written for ksim: each has
// the objects, names and resources that the guide relies on, and is no copy of the published file.
package internet

import (
	"embed"
	"regexp"
	"strings"
)

//go:embed *.yaml
var files embed.FS

// places are the URLs of the manifests.
var places = [...]struct{ file, url string }{
	{"metrics-server.yaml",
		`github\.com/kubernetes-sigs/metrics-server/releases/(latest/download|download/v0\.[0-9.]+)/components\.yaml`},
	{"php-apache.yaml", `((k8s|kubernetes)\.io|raw\.githubusercontent\.com/kubernetes/website/main/content/en)` +
		`/examples/application/php-apache\.yaml`},
}

// Manifest returns the manifest at a URL; ok is false if ksim has none.
func Manifest(url string) (text []byte, ok bool) {
	for _, place := range places {
		if strings.HasPrefix(url, "http") && regexp.MustCompile(`^https?://(`+place.url+`)$`).MatchString(url) {
			text, err := files.ReadFile(place.file)
			return text, err == nil
		}
	}
	return nil, false
}

// metricsServerURL is one of the URLs of the metrics server's manifest.
const metricsServerURL = "https://github.com/kubernetes-sigs/metrics-server/releases/latest/download/components.yaml"

// Instead returns advice for a URL that ksim does not have, "" if there is none.
func Instead(url string) string {
	if strings.Contains(url, "metrics-server") {
		return ", but it has a metrics server at " + metricsServerURL
	}
	return ""
}
