package images

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestImagesAreKnownByTheirRepository(t *testing.T) {
	for reference, want := range map[string]string{ // any order: each test case is independent
		"nginx": "nginx", "docker.io/library/nginx:1.29@sha256:aa": "nginx", "mirror.local:5000/nginx": "nginx",
		"public.ecr.aws/docker/library/redis:8": "redis", "registry.k8s.io/coredns/coredns:v1.12.0": "*/coredns",
		"bitnami/nginx": "", "quay.io/somebody/etcd:v3": "", "shop:1.4": "",
	} {
		name := ""
		if i := Find(reference, nil); i.Profile != nil {
			name = i.Name
		}
		assert.Equal(t, want, name, reference)
	}
	assert.Equal(t, []int{9376}, Find("registry.k8s.io/e2e-test-images/agnhost:2.53", []string{"serve-hostname"}).TCPPorts)
}

func TestImagesHaveExpectedPrograms(t *testing.T) {
	for _, row := range []struct {
		image, program string
		utility, has   bool
	}{
		{"registry.k8s.io/kube-scheduler:v1.36.0", "kube-scheduler", false, true},
		{"registry.k8s.io/kube-scheduler:v1.36.0", "/usr/local/bin/kube-scheduler", false, true},
		{"registry.k8s.io/kube-scheduler:v1.36.0", "/usr/bin/kube-scheduler", false, false},
		{"mirror.local/kube-scheduler:v1.36.0", "kube-apiserver", false, false},
		{"registry.k8s.io/kube-apiserver:v1.36.0", "sh", true, false},
		{"registry.k8s.io/etcd:3.6.6-0", "sh", true, true},
		{"registry.k8s.io/etcd:3.6.6-0", "etdc", false, false},
		{"nginx:1.29", "ngnix", false, false},
		{"nginx:1.29", "/bin/bash", true, true},
		{"nginx:1.29", "wget", false, false},
		{"nginx:1.29-alpine", "/bin/bash", true, false},
		{"nginx:1.29-alpine", "wget", false, true},
		{"busybox", "curl", false, false},
	} {
		assert.Equal(t, row.has, Find(row.image, nil).HasProgram(row.program, row.utility), "%s in %s", row.program, row.image)
	}
}

func TestEveryPageOfTheTableHasAText(t *testing.T) {
	for name, e := range knownImages { // any order: each table entry is checked independently
		for _, page := range []string{e.IndexPage, e.NotFoundPage} {
			if page != "" && page != "netexec" { // the netexec page is generated in code
				assert.NotEmpty(t, EmbeddedText(page), "%s of %s", page, name)
			}
		}
	}
}
