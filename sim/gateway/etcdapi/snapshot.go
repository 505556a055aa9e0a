package etcdapi

import (
	"bytes"
	"crypto/sha256"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"k8s.io/apimachinery/pkg/runtime"

	"ksim/sim/api"
	"ksim/sim/raft"
	"ksim/sim/raft/dbfile"
)

// Models the storage versions of API objects in snapshots that real clients save
// (pkg/kubeapiserver/default_storage_factory_builder.go, v1.20 to v1.36). Leaves out: Ingresses before v1.19,
// CustomResourceDefinitions before v1.16, and the managedFields of objects that no real client has written or applied.

// snapshotChunkSize is the number of bytes per snapshot message, as in etcd's v3rpc.snapshotSendBufferSize.
const snapshotChunkSize = 32 << 10

// sendSnapshot streams the database file in chunks, followed by its SHA-256.
func (c *grpcCall) sendSnapshot(m *raft.SnapshotResponse) {
	version := ""
	if c.member.MinorVersionAtLeast(6) {
		version = m.Content.Version()
	}
	file := dbfile.Write(m.Content, converterToReadableVersion(c.release))
	remaining := len(file) - sha256.Size
	for chunk := range slices.Chunk(file[:remaining], snapshotChunkSize) {
		remaining -= len(chunk)
		c.send(&pb.SnapshotResponse{RemainingBytes: uint64(remaining), Blob: chunk, Version: version})
	}
	c.send(&pb.SnapshotResponse{Blob: file[len(file)-sha256.Size:], Version: version})
}

// converterToReadableVersion returns a function that converts a stored object to an API version that a real API server of
// the given release can read. ksim stores each kind in a single version, which may be newer than the release. The
// preceding beta version has the same protobuf fields, so only the envelope changes.
func converterToReadableVersion(release *api.Release) func(value []byte) []byte {
	older := map[runtime.TypeMeta]string{}
	for _, r := range release.Resources() {
		stored := r.GVK.GroupVersion().String()
		known := release.DisplayAPIVersion(r)
		if r == api.EndpointSlices { // the two EndpointSlice versions differ only in field names
			known = release.ServedVersionsOf(r)[0]
		}
		if known != stored {
			older[runtime.TypeMeta{APIVersion: stored, Kind: r.GVK.Kind}] = known
		}
	}
	return func(value []byte) []byte {
		const magic = "k8s\x00"
		var envelope runtime.Unknown
		rest, isObject := bytes.CutPrefix(value, []byte(magic))
		if len(older) == 0 || !isObject || envelope.Unmarshal(rest) != nil || older[envelope.TypeMeta] == "" {
			return value
		}
		envelope.APIVersion = older[envelope.TypeMeta]
		rest, _ = envelope.Marshal() // cannot fail: the envelope contains only strings and bytes
		return append([]byte(magic), rest...)
	}
}
