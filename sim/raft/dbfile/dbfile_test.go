package dbfile

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"ksim/sim"
	"ksim/sim/raft"
	"ksim/sim/raft/mvcc"
)

// newTestDatabase returns a database with the given number of keys, whose values range from empty to several pages.
func newTestDatabase(keys int) *raft.Database {
	return raft.NewDatabase(sim.New(1), "3.6.5", func(yield func(string, []byte) bool) {
		for i := 0; i < keys && yield(fmt.Sprint("/key/", i), bytes.Repeat([]byte{byte(i)}, i*i*37%9000)); i++ {
		}
	})
}

func readKeyVersions(file []byte) (all []KeyVersion, err error) {
	err = Read(bytes.NewReader(file), int64(len(file)), func(c KeyVersion) error {
		all = append(all, c)
		return nil
	})
	return all, err
}

func openWithBbolt(t *testing.T, file []byte, pageSize int) *bbolt.DB {
	path := filepath.Join(t.TempDir(), "db")
	require.NoError(t, os.WriteFile(path, file, 0o600))
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true, NoGrowSync: true, PageSize: pageSize})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	return db
}

func requireValidDB(t *testing.T, db *bbolt.DB, keys int) {
	require.NoError(t, db.View(func(tx *bbolt.Tx) error {
		for err := range tx.Check() {
			t.Error(err)
		}
		require.Equal(t, keys, tx.Bucket([]byte("key")).Stats().KeyN)
		require.Equal(t, "3.6.0", string(tx.Bucket([]byte("meta")).Get([]byte("storageVersion"))))
		return nil
	}))
}

func TestBboltCanCheckAndModifyWrittenFiles(t *testing.T) {
	for _, keys := range []int{0, 1, 9, 500} { // 500 keys need two levels of branch pages
		file := Write(newTestDatabase(keys), nil)
		require.Equal(t, file, Write(newTestDatabase(keys), nil))
		pages, hash := file[:len(file)-sha256.Size], file[len(file)-sha256.Size:]
		require.Equal(t, sha256.Sum256(pages), [sha256.Size]byte(hash))
		db := openWithBbolt(t, pages, 0)
		requireValidDB(t, db, keys)
		require.NoError(t, db.Update(func(tx *bbolt.Tx) error { // delete most keys, as a compaction does
			for i := range keys {
				if i%7 != 0 {
					require.NoError(t, tx.Bucket([]byte("key")).Delete(revisionKey(int64(i+2), 0)))
				}
			}
			return nil
		}))
		requireValidDB(t, db, (keys+6)/7)
	}
}

func TestReadsFilesWrittenByBbolt(t *testing.T) {
	// a bucket with one key is stored inline
	for _, size := range []struct{ page, keys int }{{4096, 1}, {4096, 400}, {16384, 400}} {
		want, err := readKeyVersions(Write(newTestDatabase(size.keys), nil))
		require.NoError(t, err)
		require.Len(t, want, size.keys)
		db := openWithBbolt(t, nil, size.page)
		for part := range slices.Chunk(want, 150) { // several transactions leave free pages and two different headers
			require.NoError(t, db.Update(func(tx *bbolt.Tx) error {
				bucket, err := tx.CreateBucketIfNotExists([]byte("key"))
				require.NoError(t, err)
				for _, c := range part {
					value, err := proto.Marshal(&mvccpb.KeyValue{Key: c.Key, Value: c.Value})
					require.NoError(t, err)
					require.NoError(t, bucket.Put(revisionKey(c.Revision, 0), value))
				}
				return nil
			}))
		}
		file, err := os.ReadFile(db.Path())
		require.NoError(t, err)
		require.True(t, IsDatabase(bytes.NewReader(file)))
		found, err := readKeyVersions(file)
		require.NoError(t, err)
		require.Equal(t, want, found)
	}
}

func TestFileContainsOnlyUncompactedVersions(t *testing.T) {
	store := mvcc.New()
	for _, keys := range []string{"ab", "a", "c", "-c", "d", "d", "ab", "-a"} { // these create revisions 2 to 9
		txn := store.Write()
		if keys[0] == '-' {
			txn.DeleteRange([]byte(keys[1:]), nil)
		} else {
			for _, key := range []byte(keys) {
				txn.Put([]byte{key}, []byte("x"), 0)
			}
		}
		txn.End()
	}
	require.NoError(t, store.Compact(7))
	all, err := readKeyVersions(writePages(map[string][]btreeEntry{"key": keyBucketRecords(store.Snapshot(), bytes.Clone)}))
	require.NoError(t, err)
	var found []string
	for _, c := range all {
		found = append(found, fmt.Sprintf("%s@%d %s %t", c.Key, c.Revision, c.Value, c.Deleted))
	}
	require.Equal(t, []string{"b@2 x false", "a@3 x false", "d@7 x false", "a@8 x false", "b@8 x false", "a@9  true"},
		found)
}

func TestErrorsDescribeTheDamage(t *testing.T) {
	whole := Write(newTestDatabase(40), nil)
	bare := whole[:len(whole)-sha256.Size]
	changed := func(file []byte, at int, b ...byte) []byte {
		file = slices.Clone(file)
		copy(file[at:], b)
		return file
	}
	branch := 0
	for decodeLittleEndian[pageHeader](bare[branch*pageSize:]).Type != branchPage {
		branch++
	}
	garbled := btreeEntry{key: revisionKey(2, 0), value: []byte{0x0a, 5, 'a'}}
	child := branch*pageSize + pageHeaderSize + 8
	for want, file := range map[string][]byte{
		"cut off: the file has 10 of its":   whole[:10*pageSize+5],
		"ends with 31 bytes":                whole[:len(whole)-1],
		"does not match the SHA-256":        changed(whole, 20*pageSize+999, 0xff),
		"no valid header":                   changed(changed(bare, 40, 0xff), pageSize+40, 0xff),
		"refers to page 65535":              changed(bare, child, 0xff, 0xff),
		"deeper than in any real tree":      changed(bare, child, byte(branch)),
		"out of order":                      changed(bare, child, bare[child+pageElementSize]),
		`it has no bucket "key"`:            writePages(map[string][]btreeEntry{"other": nil}),
		"revision 2 cannot be read":         writePages(map[string][]btreeEntry{"key": {garbled}}),
		"lies outside its place":            changed(bare, len(bare)-pageSize+pageHeaderSize+8, 0xff, 0xff),
		"uses some pages more than once":    fileWithSharedLeaf(),
		fmt.Sprint(branch, " has a wrong "): changed(bare, branch*pageSize+12, 0xff, 0xff, 0xff, 0xff),
	} {
		_, err := readKeyVersions(file)
		require.ErrorContains(t, err, want)
	}
}

// fileWithSharedLeaf returns a file whose branch page refers to the same empty leaf 100 times.
func fileWithSharedLeaf() []byte {
	file := writePages(map[string][]btreeEntry{"a": nil, "key": nil}) // the buckets' leaves are pages 3 and 4
	w := &pageWriter{slices.Clone(file[:4*pageSize])}
	w.writeNode(branchPage, slices.Repeat([]btreeEntry{{child: 3}}, 100))
	return append(w.file, file[5*pageSize:]...)
}

func TestRandomDamageNeverPanics(t *testing.T) {
	whole := Write(newTestDatabase(12), nil)
	random, refused := rand.New(rand.NewPCG(1, 2)), 0
	for range 2000 {
		file := slices.Clone(whole[:len(whole)-sha256.Size])
		for range 3 {
			file[random.IntN(len(file)/pageSize)*pageSize+random.IntN(80)] = byte(random.Uint32())
		}
		if _, err := readKeyVersions(file); err != nil {
			refused++
		}
	}
	require.Greater(t, refused, 200)
}
