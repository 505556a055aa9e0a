package mvcc

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// The expected sizes were reported by etcd 3.4.23 after the same sequence of etcdctl commands. A 2.5% tolerance is
// allowed, because etcd's commits depend on timing.
func TestFileSizeMatchesEtcd(t *testing.T) {
	s := New()
	put := func(key string, size int) {
		txn := s.Write()
		txn.Put([]byte(key), make([]byte, size), 0)
		txn.End()
		s.Commit()
	}
	check := func(what string, size, inUse int64) {
		t.Helper()
		require.InEpsilon(t, size, s.Size(), 1./40, "size, %s", what)
		require.InEpsilon(t, inUse, s.SizeInUse(), 1./40, "in use, %s", what)
	}
	lease := func(i int) { put(fmt.Sprint("/registry/leases/kube-node-lease/worker-", i), 600) }
	check("empty", 20480, 16384)
	for i := range 250 {
		lease(i % 5)
	}
	check("renewals", 372736, 364544)
	for i := range 28 {
		put(fmt.Sprint("/registry/configmaps/default/big-", i), 49200)
		lease(1)
		lease(1)
		switch i + 1 {
		case 6:
			check("6 large", 839680, 745472)
		case 12:
			check("12 large", 1155072, 1077248)
		case 24:
			check("24 large", 1822720, 1740800)
		}
	}
	s.MarkDirty() // simulate the write caused by the alarm
	s.Commit()
	check("28 large", 2027520, 1900544)
	s.Defragment()
	check("defragmented", 1769472, 1765376)
	for i := range 140 {
		lease(2)
		switch i + 1 {
		case 40:
			check("40 more", 1875968, 1830912)
		case 140:
			check("140 more", 1978368, 1978368)
		}
	}
}

// The file size also matches etcd's for values much larger than a page, each of which is copied along with the
// preceding ones.
func TestLargeValuesAreCopied(t *testing.T) {
	s := New()
	for _, measured := range [...][2]int64{{221184, 217088}, {622592, 618496}, {1224704, 1019904}} {
		txn := s.Write()
		txn.Put([]byte("k"), make([]byte, 200000), 0)
		txn.End()
		s.Commit()
		require.Equal(t, measured, [...]int64{s.Size(), s.SizeInUse()})
	}
	s.MarkDirty()
	s.Commit()
	require.Equal(t, [...]int64{1224704, 618496}, [...]int64{s.Size(), s.SizeInUse()})
}

func TestCompactionFreesPages(t *testing.T) {
	s := New()
	put := func(key string) {
		txn := s.Write()
		txn.Put([]byte("/registry/leases/kube-node-lease/"+key), make([]byte, 600), 0)
		txn.End()
		s.Commit()
	}
	for i := range 102 {
		put(fmt.Sprintf("pod-%04d", 2*i))
		put(fmt.Sprint("worker-", i%5))
	}
	require.InEpsilon(t, 303104, s.SizeInUse(), 1./40)
	require.NoError(t, s.Compact(s.Revision()))
	put("pod-0000")
	require.InEpsilon(t, 172032, s.SizeInUse(), 1./10)
	require.InEpsilon(t, 430080, s.Size(), 1./10)
	s.Defragment()
	require.InEpsilon(t, 102400, s.SizeInUse(), 1./10)
}
