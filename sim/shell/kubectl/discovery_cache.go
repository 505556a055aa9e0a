package kubectl

import (
	"encoding/json"
	"errors"
	"net/url"
	"strings"

	"ksim/sim/api"
	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// Models the visible effects of kubectl's discovery and its cache (client-go discovery/cached, v0.36): discovery
// against a server that has never been reached is attempted five times, and each failure is logged. Leaves out: cache
// expiry.

const discoveryTries = 5

// discoveryCacheFile returns the path of the discovery cache file for the current server.
func (k *kubectl) discoveryCacheFile() string {
	host := k.server
	if u, err := url.Parse(k.server); err == nil {
		host = u.Host
	}
	dir := k.stringFlag("cache-dir")
	if dir == "" {
		dir = program.HomeDir + "/.kube/cache"
	}
	return k.Env.PathOnMachine(dir) + "/discovery/" + strings.ReplaceAll(host, ":", "_") + "/servergroups.json"
}

// simulateDiscovery simulates discovery after the first request: it writes the cache, or logs the failures if the server
// refused the connection. Only commands that look up resource types use discovery.
func (k *kubectl) simulateDiscovery(err error) {
	if k.discoveryDone || !k.usesDiscovery {
		return
	}
	k.discoveryDone = true
	disk, file := k.Env.Machine.Disk(), k.discoveryCacheFile()
	switch known := disk.Exists(file); {
	case known:
	case err == nil:
		k.writeDiscoveryCache(k.serverRelease())
	case errors.Is(err, hardware.ErrRefused) && k.clientRelease().Kubectl.LogsDiscoveryErrors:
		_, why, _ := strings.Cut(err.Error(), "\": ")
		message := "couldn't get current server API group list: Get \"" + k.server + "/api?timeout=32s\": " + why
		if k.clientRelease().StructuredUnhandledErrors {
			message = "\"Unhandled Error\" err=\"" + strings.ReplaceAll(message, "\"", "\\\"") + "\""
		}
		for range discoveryTries {
			k.klog("E", "memcache.go:265", message)
		}
	}
}

// groupList is the content of the discovery cache file. It stores the server's release instead of the resource types that the server
// serves.
type groupList struct {
	Kind       string   `json:"kind"`
	APIVersion string   `json:"apiVersion"`
	Release    string   `json:"release"`
	Groups     []string `json:"groups"`
}

// writeDiscoveryCache stores the server's release in the discovery cache. Write errors are ignored.
func (k *kubectl) writeDiscoveryCache(release *api.Release) {
	list := groupList{Kind: "APIGroupList", APIVersion: "v1", Release: release.Version(), Groups: []string{}}
	_ = k.Env.Machine.Disk().WriteFile(k.discoveryCacheFile(), append(mustMarshal(list), '\n'))
}

// releaseFromDiscoveryCache returns the server release in the discovery cache, or nil if there is no cache.
func (k *kubectl) releaseFromDiscoveryCache() *api.Release {
	text, err := k.Env.Machine.Disk().ReadFile(k.discoveryCacheFile())
	var list groupList
	if err != nil || json.Unmarshal(text, &list) != nil {
		return nil
	}
	release, err := api.ParseRelease(list.Release)
	if err != nil {
		return nil
	}
	return release
}

// setServerRelease records the release of the responding server, and updates the cache if the minor version has
// changed.
func (k *kubectl) setServerRelease(release *api.Release) {
	if before := k.releaseFromDiscoveryCache(); before != nil && before.Minor != release.Minor {
		k.writeDiscoveryCache(release)
	}
	k.memoizedServerRelease = release
}
