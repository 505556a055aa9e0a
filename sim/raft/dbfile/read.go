package dbfile

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
)

// IsDatabase reports whether a file starts with bbolt's magic number.
func IsDatabase(file io.ReaderAt) bool {
	var b [4]byte
	n, _ := file.ReadAt(b[:], pageHeaderSize) // a short read means that the file is not a database
	return n == len(b) && binary.LittleEndian.Uint32(b[:]) == bboltMagicNumber
}

// KeyVersion is one version of a key, or its deletion.
type KeyVersion struct {
	Key, Value []byte
	Revision   int64
	Deleted    bool
}

// Read calls fn for each key version in a file, oldest first, and stops at the first error from fn. The file is a saved
// snapshot or a copy of member/snap/db, which has no trailing hash. Read returns an error if the file is truncated or
// damaged.
func Read(file io.ReaderAt, size int64, fn func(KeyVersion) error) error {
	pages, err := newPageReader(file, size)
	if err != nil {
		return err
	}
	if err := checkHash(file, size); err != nil {
		return err
	}
	var before []byte
	return pages.walkBucket("key", func(r btreeEntry) error {
		deleted := len(r.key) == revisionSize+1 && r.key[revisionSize] == tombstoneMarker
		if len(r.key) != revisionSize && !deleted || bytes.Compare(r.key, before) <= 0 {
			return damagedError("its revisions are out of order")
		}
		before = r.key
		if len(r.value) == 0 { // etcdutl snapshot restore --bump-revision writes an empty record
			return nil
		}
		revision := int64(binary.BigEndian.Uint64(r.key))
		var stored mvccpb.KeyValue
		if err := proto.Unmarshal(r.value, &stored); err != nil || len(stored.Key) == 0 {
			return damagedError("revision %d cannot be read", revision)
		}
		return fn(KeyVersion{Key: stored.Key, Value: stored.Value, Revision: revision, Deleted: deleted})
	})
}

// AuthEnabled reports whether a file comes from a cluster in which "etcdctl auth enable" was in effect
// (server/storage/schema/auth.go, v3.6). It returns an error if the file is damaged.
func AuthEnabled(file io.ReaderAt, size int64) (bool, error) {
	pages, err := newPageReader(file, size)
	if err != nil {
		return false, err
	}
	enabled := false
	err = pages.walkBucket("auth", func(r btreeEntry) error {
		if string(r.key) == "authEnabled" {
			enabled = bytes.Equal(r.value, []byte{1})
		}
		return nil
	})
	if errors.Is(err, errNoBucket) {
		return false, nil
	}
	return enabled, err
}

// checkHash verifies the file's trailing hash, if it has one (client/v3/snapshot/v3_snapshot.go hasChecksum).
func checkHash(file io.ReaderAt, size int64) error {
	const sector = 512 // every page size is a multiple of this
	switch rest := size % sector; rest {
	case 0:
		return nil
	case sha256.Size:
	default:
		return fmt.Errorf("the etcd snapshot is cut off or damaged: it ends with %d bytes that are no page and no hash",
			rest)
	}
	found, saved := sha256.New(), make([]byte, sha256.Size)
	if _, err := io.Copy(found, io.NewSectionReader(file, 0, size-sha256.Size)); err != nil {
		return err
	}
	if n, err := file.ReadAt(saved, size-sha256.Size); n < len(saved) {
		return err
	}
	if !bytes.Equal(found.Sum(nil), saved) {
		return damagedError("its content does not match the SHA-256 at its end")
	}
	return nil
}
