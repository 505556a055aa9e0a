package fetch

import (
	"net/url"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/sim/cluster/packages"
	"ksim/sim/hardware"
)

func TestReleaseURLsServeExpectedFiles(t *testing.T) {
	for address, want := range map[string]string{
		"https://dl.k8s.io/release/v1.36.0/bin/linux/amd64/kube-apiserver": "302 ",
		"https://dl.k8s.io/v1.36.0/bin/linux/amd64/kubelet":                "302 ",
		"https://cdn.dl.k8s.io/release/v1.36.2/bin/linux/amd64/kube-proxy": "200 kube-proxy Kubernetes v1.36.2",
		"https://cdn.dl.k8s.io/release/stable.txt":                         "200 v1.38.0",
		"https://cdn.dl.k8s.io/release/stable-1.31.txt":                    "200 v1.31.0",
		"https://storage.googleapis.com/kubernetes-release/release/v1.13.0/bin/linux/amd64/kube-scheduler": "200 " +
			"kube-scheduler Kubernetes v1.13.0",
		"https://storage.googleapis.com/etcd/v3.4.3/etcd-v3.4.3-linux-amd64.tar.gz":                  "200 3",
		"https://github.com/etcd-io/etcd/releases/download/v3.6.8/etcd-v3.6.8-linux-amd64.tar.gz":    "302 ",
		"https://github.com/etcd-io/etcd/releases/download/v3.6.8/etcd-v3.6.7-linux-amd64.tar.gz":    "404 Not Found",
		"https://github.com/etcd-io/etcd/releases/download/v4.0.0/etcd-v4.0.0-linux-amd64.tar.gz":    "404 Not Found",
		"https://cdn.dl.k8s.io/release/v1.36.0/bin/linux/amd64/kube-dns":                             "404 " + noSuchKeyErrorXML,
		"https://cdn.dl.k8s.io/release/v1.36/bin/linux/amd64/kubelet":                                "404 " + noSuchKeyErrorXML,
		"https://dl.k8s.io/release/v1.99.0/bin/linux/amd64/kubelet":                                  "404 " + noSuchKeyErrorXML,
		"https://raw.githubusercontent.com/flannel-io/flannel/master/Documentation/kube-flannel.yml": "nobody",
	} {
		parsed, err := url.Parse(address)
		require.NoError(t, err)
		a, known := fetchReleaseURL(parsed)
		assert.Equal(t, want, describeResponse(a, known), address)
	}
}

func describeResponse(a internetResponse, known bool) string {
	status := map[int]string{200: "200 ", 302: "302 ", 404: "404 "}[a.status]
	switch file := a.content.(type) {
	case *packages.Binary:
		return status + file.Name + " " + file.Version()
	case *archive:
		return status + string(rune('0'+len(file.members)))
	case hardware.FileBytes:
		if !known {
			return "nobody"
		}
		if a.location != "" {
			return status
		}
		return status + string(file)
	}
	return "?"
}
