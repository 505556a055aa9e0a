// Package internet provides the manifests that guides tell users to install from a URL. They are written for ksim and
// are not copies of the published files, but each has the objects, names and resources that its guide relies on.
package internet

import (
	"embed"
	"regexp"
	"strings"
)

//go:embed *.yaml
var embeddedManifests embed.FS

// manifestURLs maps each embedded manifest to a regular expression for its URLs.
var manifestURLs = [...]struct{ file, url string }{
	{"metrics-server.yaml",
		`github\.com/kubernetes-sigs/metrics-server/releases/(latest/download|download/v0\.[0-9.]+)/components\.yaml`},
	{"php-apache.yaml", `((k8s|kubernetes)\.io|raw\.githubusercontent\.com/kubernetes/website/main/content/en)` +
		`/examples/application/php-apache\.yaml`},
}

// Manifest returns the manifest at a URL; ok is false if ksim has none.
func Manifest(url string) (text []byte, ok bool) {
	for _, place := range manifestURLs {
		if strings.HasPrefix(url, "http") && regexp.MustCompile(`^https?://(`+place.url+`)$`).MatchString(url) {
			text, err := embeddedManifests.ReadFile(place.file)
			return text, err == nil
		}
	}
	return nil, false
}

// metricsServerURL is the canonical URL of the metrics-server manifest.
const metricsServerURL = "https://github.com/kubernetes-sigs/metrics-server/releases/latest/download/components.yaml"

// SuggestAlternative returns a sentence fragment that suggests a replacement for a URL that ksim does not serve, or ""
// if there is none.
func SuggestAlternative(url string) string {
	if strings.Contains(url, "metrics-server") {
		return ", but it has a metrics server at " + metricsServerURL
	}
	return ""
}
