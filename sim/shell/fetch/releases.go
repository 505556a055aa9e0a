package fetch

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"ksim/sim/api"
	"ksim/sim/cluster/packages"
	"ksim/sim/hardware"
	"ksim/sim/shell/internet"
)

// Models the download sites for releases: dl.k8s.io and storage.googleapis.com/kubernetes-release
// (kubernetes.io/releases/download), and etcd's release page and its mirror (etcd v3.6 scripts/install). Leaves out:
// other architectures, images, signatures.

// internetResponse is an internet server's response to a GET.
type internetResponse struct {
	status   int // the HTTP status, such as 200, 302 or 404
	content  hardware.FileContent
	location string // the redirect target, if any
}

const (
	kubernetesBinaryURLPattern  = `^/(?:release/)?(v[0-9.]+)/bin/linux/amd64/([a-z-]+)(\.sha256|)$`
	stableVersionURLPattern     = `^/(?:release/)?stable(-1(\.[0-9]+)?)?\.txt$`
	kubernetesTarballURLPattern = `^/(?:release/)?(v[0-9.]+)/kubernetes-(server|node|client)` +
		`-linux-amd64\.tar\.gz$`
	etcdReleaseURLPattern = `^/(?:(?:etcd-io|coreos)/etcd/releases/download|etcd)/` +
		`v([0-9.]+)/etcd-v([0-9.]+)-linux-amd64\.tar\.gz$`
)

const noSuchKeyErrorXML = "<?xml version='1.0' encoding='UTF-8'?><Error><Code>NoSuchKey</Code><Message>The specified key " +
	"does not exist.</Message></Error>"

// fetchReleaseURL returns the response of the internet server for a URL. It returns false if the host does not exist in
// the simulation.
func fetchReleaseURL(address *url.URL) (internetResponse, bool) {
	if manifest, known := internet.Manifest(address.String()); known {
		return internetResponse{200, hardware.FileBytes(manifest), ""}, true
	}
	none := internetResponse{404, hardware.FileBytes(noSuchKeyErrorXML), ""}
	path := address.Path
	var found hardware.FileContent
	switch address.Hostname() {
	case "dl.k8s.io":
		found = kubernetesReleaseFile(path)
		if found != nil {
			if !strings.HasPrefix(path, "/release/") {
				path = "/release" + path
			}
			to := "https://cdn.dl.k8s.io" + path
			return internetResponse{302, hardware.FileBytes("<a href=\"" + to + "\">Found</a>.\n\n"), to}, true
		}
	case "cdn.dl.k8s.io":
		found = kubernetesReleaseFile(path)
	case "pkgs.k8s.io":
		none = internetResponse{403, hardware.FileBytes("Access Denied"), ""}
		for minor := api.OldestMinor; minor <= api.NewestMinor; minor++ {
			if r := packages.Repository(minor); r.Exists() && strings.HasSuffix(r.URL()+"/Release.key", ".io"+path) {
				found = hardware.FileBytes(packages.RepositorySigningKey)
			}
		}
	case "storage.googleapis.com":
		if release, ok := strings.CutPrefix(path, "/kubernetes-release"); ok {
			found = kubernetesReleaseFile(release)
		} else {
			found = etcdArchive(path)
		}
	case "github.com":
		none.content = hardware.FileBytes("Not Found")
		if etcdArchive(path) != nil {
			return internetResponse{302, hardware.FileBytes(nil), "https://release-assets.githubusercontent.com" + path}, true
		}
	case "release-assets.githubusercontent.com":
		found = etcdArchive(path)
	default:
		return none, false
	}
	if found == nil {
		return none, true
	}
	return internetResponse{200, found, ""}, true
}

// kubernetesReleaseFile returns the Kubernetes release file at a URL path, or nil if there is none.
func kubernetesReleaseFile(path string) hardware.FileContent {
	if match := regexp.MustCompile(stableVersionURLPattern).FindStringSubmatch(path); match != nil {
		release, err := api.ParseRelease(fmt.Sprintf("v1.%d", api.NewestMinor))
		if match[2] != "" {
			release, err = api.ParseRelease("1" + match[2])
		}
		if err != nil {
			return nil
		}
		return hardware.FileBytes(release.Version())
	}
	if match := regexp.MustCompile(kubernetesTarballURLPattern).FindStringSubmatch(path); match != nil {
		release, err := api.ParseRelease(match[1])
		if err != nil {
			return nil
		}
		names := map[string][]string{"server": packages.DownloadablePrograms(), "node": {"kubeadm", "kube-proxy", "kubectl", "kubelet"},
			"client": {"kubectl"}}[match[2]]
		a := &archive{}
		for _, name := range names {
			a.members = append(a.members, archiveMember{"kubernetes/" + match[2] + "/bin/" + name,
				&packages.Binary{Name: name, Release: release}, hardware.ExecutableMode})
		}
		return a
	}
	match := regexp.MustCompile(kubernetesBinaryURLPattern).FindStringSubmatch(path)
	if match == nil || strings.Count(match[1], ".") != 2 || !slices.Contains(packages.DownloadablePrograms(), match[2]) {
		return nil
	}
	release, err := api.ParseRelease(match[1])
	if err != nil {
		return nil
	}
	binary := &packages.Binary{Name: match[2], Release: release}
	if match[3] != "" {
		return hardware.FileBytes(sha256Digest(binary))
	}
	return binary
}

// etcdArchive returns the etcd release archive at a URL path, or nil if there is none.
func etcdArchive(path string) hardware.FileContent {
	match := regexp.MustCompile(etcdReleaseURLPattern).FindStringSubmatch(path)
	if match == nil || match[1] != match[2] || strings.Count(match[1], ".") != 2 ||
		!slices.Contains(packages.KnownEtcdMinorVersions(), match[1][:strings.LastIndex(match[1], ".")]) {
		return nil
	}
	a, dir := &archive{}, "etcd-v"+match[1]+"-linux-amd64/"
	names := []string{"etcd", "etcdctl"}
	if match[1] >= "3.5" { // string comparison works because all minor versions have one digit
		names = append(names, "etcdutl")
	}
	for _, name := range names {
		a.members = append(a.members, archiveMember{dir + name, &packages.Binary{Name: name, EtcdVersion: match[1]}, hardware.ExecutableMode})
	}
	a.members = append(a.members, archiveMember{dir + "README.md", hardware.FileBytes("# etcd\n"), hardware.DefaultFileMode})
	return a
}

// sha256Digest returns the published SHA-256 sum of a binary, in hexadecimal.
func sha256Digest(binary *packages.Binary) string {
	sum := sha256.Sum256([]byte(binary.Fingerprint()))
	return hex.EncodeToString(sum[:])
}
