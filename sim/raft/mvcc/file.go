package mvcc

import (
	"cmp"
	"math/bits"
	"slices"
)

// file counts the pages of the database file. Models how bbolt lays out what etcd writes (bbolt v1.4 node.go, freelist;
// etcd server/storage/backend, v3.6): versions lie in the order of their revisions in the leaves of a tree; who writes
// to a leaf copies it, and the old copy is free after the next commit. So a file is larger than its content: leaves
// that grow one version at a time are split when they are full and stay half empty, and a large value is copied with
// its neighbours until its leaf is left behind. Leaves out: a second level of branches, and where the pages lie that
// a compaction frees.
type file struct {
	leaf    []int32 // what the versions in the last leaf take
	grown   bool    // it has versions that are not committed yet
	open    bool    // something is not committed yet
	at      run     // of the last leaf
	branch  run     // above the leaves, once there are several
	root    run
	leaves  int64 // pages of the leaves before the last one
	free    []run // in order
	pending []run // what the last commit has replaced
	end     int64 // pages of the file: it never shrinks by itself
}

// run is pages that follow one another.
type run struct{ first, pages int64 }

// bbolt's numbers (internal/common/page.go, bucket.go): the sizes of a page, its header and the header of an element,
// and how many elements a leaf has at least. etcd has leaves filled to nine tenths (backend/batch_tx.go), and names a
// version by 17 bytes, a tombstone by 18 (mvcc/revision.go).
const (
	filePage      = 4 << 10
	leafHeader    = 16
	elementHeader = 16
	minElements   = 2
	leafFill      = filePage * 9 / 10
	revisionKey   = 17
	maxInline     = filePage / 4 // a smaller bucket lies within the root
	// compactionBatch is after how many versions a compaction commits (--experimental-compaction-batch-limit).
	compactionBatch = 1000
)

// newFile returns an empty one: two pages that say where the root is, a free one, the root and its last copy.
func newFile() file {
	return file{free: []run{{2, 1}}, root: run{3, 1}, pending: []run{{4, 1}}, end: 5}
}

func (f *file) clone() file {
	c := *f
	c.leaf, c.free, c.pending = slices.Clone(f.leaf), slices.Clone(f.free), slices.Clone(f.pending)
	return c
}

func pagesFor(size int64) int64 { return (size + filePage - 1) / filePage }

// add takes in a version that the next commit writes, by what it takes of a leaf.
func (f *file) add(size int64) {
	f.leaf = append(f.leaf, int32(size))
	f.grown, f.open = true, true
}

// commit writes what is not written yet, if there is something.
func (f *file) commit() {
	if !f.open {
		return
	}
	f.release()
	if f.grown {
		f.writeLeaf()
	}
	f.drop(f.root)
	f.root = f.take(1)
	f.grown, f.open = false, false
}

func (f *file) writeLeaf() {
	f.drop(f.at)
	size := int64(leafHeader)
	for _, n := range f.leaf {
		size += int64(n)
	}
	rest := f.leaf
	for len(rest) > 2*minElements && size >= filePage {
		n, full := firstLeaf(rest)
		f.leaves += f.take(pagesFor(full)).pages
		rest, size = rest[n:], size-full+leafHeader
	}
	f.leaf = append(f.leaf[:0], rest...)
	f.at = run{}
	if f.leaves > 0 || size > maxInline {
		f.at = f.take(pagesFor(size))
	}
	if f.leaves > 0 {
		f.drop(f.branch)
		f.branch = f.take(1)
	}
}

// firstLeaf returns how many of the elements of a leaf that is too large go to the first of its parts, and its size.
func firstLeaf(elements []int32) (n int, size int64) {
	size = leafHeader
	for n < len(elements)-minElements-1 && (n < minElements || size+int64(elements[n]) <= leafFill) {
		size += int64(elements[n])
		n++
	}
	return n, size
}

func (f *file) drop(r run) {
	if r.pages > 0 {
		f.pending = append(f.pending, r)
	}
}

// take returns the first free run that is long enough, or makes the file longer.
func (f *file) take(pages int64) run {
	for i, r := range f.free {
		if r.pages < pages {
			continue
		}
		f.free[i] = run{r.first + pages, r.pages - pages}
		if r.pages == pages {
			f.free = slices.Delete(f.free, i, i+1)
		}
		return run{r.first, pages}
	}
	f.end += pages
	return run{f.end - pages, pages}
}

// release frees what the last commit has replaced, and joins neighbours.
func (f *file) release() {
	for _, r := range f.pending {
		i := 0
		for i < len(f.free) && f.free[i].first < r.first {
			i++
		}
		if i < len(f.free) && r.first+r.pages == f.free[i].first {
			r.pages += f.free[i].pages
			f.free = slices.Delete(f.free, i, i+1)
		}
		if i > 0 && f.free[i-1].first+f.free[i-1].pages == r.first {
			f.free[i-1].pages += r.pages
		} else {
			f.free = slices.Insert(f.free, i, r)
		}
	}
	f.pending = f.pending[:0]
}

// inUse returns how many pages are not free.
func (f *file) inUse() int64 {
	n := f.end
	for _, r := range f.free {
		n -= r.pages
	}
	return n
}

// compact is told that so much is left of what the leaves held, and how many versions have gone. The leaves stay as
// full as they were, since neighbours are joined; each is written anew before the old one is free. Where the free pages
// lie is not known: they are counted as if they lay together behind all that is left.
func (f *file) compact(left, held int64, gone int) {
	f.open = true // it notes how far it has come
	defer f.commit()
	if gone == 0 || held <= 0 {
		return
	}
	f.release()
	kept := f.leaves * left / held
	copied := kept
	if gone > compactionBatch {
		copied = kept * compactionBatch / int64(gone)
	}
	f.take(copied)
	unused := f.end - f.inUse() + copied + f.leaves - kept
	f.leaves = kept
	f.root, f.branch, f.at.first = run{2, 1}, run{3, min(kept, 1)}, 4
	f.free = append(f.free[:0], run{f.end - unused, unused})
}

// sizes counts what the database file holds.
type sizes struct {
	file file
	held int64 // the shares of all versions
}

func (z *sizes) clone() sizes { return sizes{z.file.clone(), z.held} }

func (z *sizes) add(kv *KeyValue) {
	size := elementSize(kv)
	z.file.add(size)
	z.held += leafShare(size)
}

// elementSize returns what a version takes of a leaf (api/mvccpb/kv.proto, v3.6).
func elementSize(kv *KeyValue) int64 {
	size := elementHeader + revisionKey + field(int64(len(kv.Key)))
	if kv.Version == 0 { // a tombstone: the key alone, under a revision with a mark
		return size + 1
	}
	size += number(kv.CreateRevision) + number(kv.ModRevision) + number(kv.Version)
	if value := int64(len(kv.Value)) + int64(kv.unstored); value > 0 {
		size += field(value)
	}
	if kv.Lease != 0 {
		size += number(kv.Lease)
	}
	return size
}

// number and field return the sizes of a number and of bytes in a protobuf message, with their tags.
func number(n int64) int64   { return 1 + int64(bits.Len64(uint64(n)|1)+6)/7 }
func field(size int64) int64 { return number(size) + size }

// leafShare returns what a version takes of the file when others like it are written before and after it.
func leafShare(size int64) int64 {
	n := min((leafFill-leafHeader)/size, (filePage-leafHeader-1)/size-minElements)
	n = max(n, minElements)
	return pagesFor(leafHeader+n*size) * filePage / n
}

// Size returns the size of the database file in bytes.
func (s *Store) Size() int64 { return s.size.file.end * filePage }

// SizeInUse returns how much of the database file is in use.
func (s *Store) SizeInUse() int64 { return s.size.file.inUse() * filePage }

// Touch notes that something besides keys has changed, an alarm for example: the next commit has something to write.
func (s *Store) Touch() { s.size.file.open = true }

// Commit writes the changes since the last commit to the file, whose size does not know of them before.
func (s *Store) Commit() { s.size.file.commit() }

// Defragment gives the unused part of the file back.
func (s *Store) Defragment() { s.size.file = s.history.written() }

// written returns a new file with all versions, in which the leaves are full.
func (h *history) written() file {
	var all []*KeyValue
	h.rangeAt(span{}, 0).each(func(kv *KeyValue) bool {
		all = append(all, kv)
		return true
	})
	h.each(0, func(c *change) {
		if c.prev != nil {
			all = append(all, c.prev)
		}
		if c.deletes() {
			all = append(all, c.kv)
		}
	})
	slices.SortStableFunc(all, func(a, b *KeyValue) int { return cmp.Compare(a.ModRevision, b.ModRevision) })
	f := newFile()
	for _, kv := range all {
		f.add(elementSize(kv))
	}
	f.commit()
	f.release()
	return f
}
