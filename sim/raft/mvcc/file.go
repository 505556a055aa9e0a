package mvcc

import (
	"cmp"
	"math/bits"
	"slices"
)

// dbFileModel tracks page usage in the database file. It mimics how bbolt lays out etcd's writes (bbolt v1.4 node.go,
// freelist; etcd server/storage/backend, v3.6). Versions are stored in revision order in the leaves of a tree. Writing
// to a leaf copies it, and the old copy is freed after the next commit. A file is therefore larger than its content:
// leaves that grow one version at a time split when full and stay half empty, and a large value is copied along with
// its neighbors until a new leaf is started. It leaves out a second level of branch pages and the location of the pages
// that a compaction frees.
type dbFileModel struct {
	lastLeafElementSizes []int32 // sizes of the elements in the last leaf
	leafDirty            bool    // the last leaf has uncommitted versions
	dirty                bool    // there are uncommitted changes
	lastLeafPages        pageRun // the pages of the last leaf
	branchPages          pageRun // the branch page, once there are several leaves
	rootPages            pageRun
	fullLeafPages        int64     // number of pages in all leaves except the last
	freePages            []pageRun // free page runs, sorted by position
	pendingFreePages     []pageRun // pages replaced by the last commit, to be freed by the next
	totalPages           int64     // file size in pages; it shrinks only through defragmentation
}

// pageRun is a range of consecutive pages.
type pageRun struct{ first, pages int64 }

// Constants from bbolt (internal/common/page.go, bucket.go): the sizes of a page, a page header and an element header,
// and the minimum number of elements in a leaf. etcd sets the leaf fill to 90% (backend/batch_tx.go), and its keys are
// 17 bytes for a version and 18 for a tombstone (mvcc/revision.go).
const (
	filePageSize        = 4 << 10
	leafHeaderSize      = 16
	elementHeaderSize   = 16
	minLeafElements     = 2
	leafFillBytes       = filePageSize * 9 / 10
	revisionKeySize     = 17
	maxInlineBucketSize = filePageSize / 4 // a smaller bucket is stored inline in the root page
	// compactionBatch is the number of versions that a compaction deletes per commit
	// (--experimental-compaction-batch-limit).
	compactionBatch = 1000
)

// newFileModel returns an empty file: two meta pages, one free page, the root and the root's previous copy.
func newFileModel() dbFileModel {
	return dbFileModel{freePages: []pageRun{{2, 1}}, rootPages: pageRun{3, 1}, pendingFreePages: []pageRun{{4, 1}}, totalPages: 5}
}

func (f *dbFileModel) clone() dbFileModel {
	c := *f
	c.lastLeafElementSizes = slices.Clone(f.lastLeafElementSizes)
	c.freePages = slices.Clone(f.freePages)
	c.pendingFreePages = slices.Clone(f.pendingFreePages)
	return c
}

func pagesFor(size int64) int64 { return (size + filePageSize - 1) / filePageSize }

// add records a new version of a key, which takes size bytes in a leaf page. The next commit writes it.
func (f *dbFileModel) add(size int64) {
	f.lastLeafElementSizes = append(f.lastLeafElementSizes, int32(size))
	f.leafDirty, f.dirty = true, true
}

// commit writes any uncommitted changes.
func (f *dbFileModel) commit() {
	if !f.dirty {
		return
	}
	f.releasePendingPages()
	if f.leafDirty {
		f.writeLeaf()
	}
	f.freeAfterNextCommit(f.rootPages)
	f.rootPages = f.allocate(1)
	f.leafDirty, f.dirty = false, false
}

func (f *dbFileModel) writeLeaf() {
	f.freeAfterNextCommit(f.lastLeafPages)
	size := int64(leafHeaderSize)
	for _, n := range f.lastLeafElementSizes {
		size += int64(n)
	}
	rest := f.lastLeafElementSizes
	for len(rest) > 2*minLeafElements && size >= filePageSize {
		n, full := splitLeaf(rest)
		f.fullLeafPages += f.allocate(pagesFor(full)).pages
		rest, size = rest[n:], size-full+leafHeaderSize
	}
	f.lastLeafElementSizes = append(f.lastLeafElementSizes[:0], rest...)
	f.lastLeafPages = pageRun{}
	if f.fullLeafPages > 0 || size > maxInlineBucketSize {
		f.lastLeafPages = f.allocate(pagesFor(size))
	}
	if f.fullLeafPages > 0 {
		f.freeAfterNextCommit(f.branchPages)
		f.branchPages = f.allocate(1)
	}
}

// splitLeaf returns the number of elements, and their size, that go into the first part when an oversized leaf is
// split.
func splitLeaf(elements []int32) (n int, size int64) {
	size = leafHeaderSize
	for n < len(elements)-minLeafElements-1 && (n < minLeafElements || size+int64(elements[n]) <= leafFillBytes) {
		size += int64(elements[n])
		n++
	}
	return n, size
}

func (f *dbFileModel) freeAfterNextCommit(r pageRun) {
	if r.pages > 0 {
		f.pendingFreePages = append(f.pendingFreePages, r)
	}
}

// allocate returns the first free run of the given number of pages, growing the file if there is none.
func (f *dbFileModel) allocate(pages int64) pageRun {
	for i, r := range f.freePages {
		if r.pages < pages {
			continue
		}
		f.freePages[i] = pageRun{r.first + pages, r.pages - pages}
		if r.pages == pages {
			f.freePages = slices.Delete(f.freePages, i, i+1)
		}
		return pageRun{r.first, pages}
	}
	f.totalPages += pages
	return pageRun{f.totalPages - pages, pages}
}

// releasePendingPages frees the pages replaced by the last commit and merges adjacent runs.
func (f *dbFileModel) releasePendingPages() {
	for _, r := range f.pendingFreePages {
		i := 0
		for i < len(f.freePages) && f.freePages[i].first < r.first {
			i++
		}
		if i < len(f.freePages) && r.first+r.pages == f.freePages[i].first {
			r.pages += f.freePages[i].pages
			f.freePages = slices.Delete(f.freePages, i, i+1)
		}
		if i > 0 && f.freePages[i-1].first+f.freePages[i-1].pages == r.first {
			f.freePages[i-1].pages += r.pages
		} else {
			f.freePages = slices.Insert(f.freePages, i, r)
		}
	}
	f.pendingFreePages = f.pendingFreePages[:0]
}

// pagesInUse returns the number of pages that are not free.
func (f *dbFileModel) pagesInUse() int64 {
	n := f.totalPages
	for _, r := range f.freePages {
		n -= r.pages
	}
	return n
}

// compact updates the page counts after a compaction. held and left are the total size of all versions before and after
// it, and gone is the number of versions removed. Leaves keep their fill ratio because neighbors are merged, and each
// is rewritten before its old copy is freed. The location of the freed pages is unknown, so they are counted as one run
// at the end of the file.
func (f *dbFileModel) compact(left, held int64, gone int) {
	f.dirty = true // a compaction always writes its progress marker
	defer f.commit()
	if gone == 0 || held <= 0 {
		return
	}
	f.releasePendingPages()
	kept := f.fullLeafPages * left / held
	copied := kept
	if gone > compactionBatch {
		copied = kept * compactionBatch / int64(gone)
	}
	f.allocate(copied)
	unused := f.totalPages - f.pagesInUse() + copied + f.fullLeafPages - kept
	f.fullLeafPages = kept
	f.rootPages = pageRun{2, 1}
	f.branchPages = pageRun{3, min(kept, 1)}
	f.lastLeafPages.first = 4
	f.freePages = append(f.freePages[:0], pageRun{f.totalPages - unused, unused})
}

// sizeTracker tracks the size of the database file and its contents.
type sizeTracker struct {
	file         dbFileModel
	versionBytes int64 // sum of leafBytesPerVersion over all versions
}

func (t *sizeTracker) clone() sizeTracker { return sizeTracker{t.file.clone(), t.versionBytes} }

func (t *sizeTracker) add(kv *KeyValue) {
	size := leafElementSize(kv)
	t.file.add(size)
	t.versionBytes += leafBytesPerVersion(size)
}

// leafElementSize returns the number of bytes that a version occupies in a leaf (api/mvccpb/kv.proto, v3.6).
func leafElementSize(kv *KeyValue) int64 {
	size := elementHeaderSize + revisionKeySize + bytesFieldSize(int64(len(kv.Key)))
	if kv.Version == 0 { // a tombstone stores only the key, under a revision with a marker byte
		return size + 1
	}
	size += varintFieldSize(kv.CreateRevision) + varintFieldSize(kv.ModRevision) + varintFieldSize(kv.Version)
	if value := int64(len(kv.Value)) + int64(kv.unstoredValueBytes); value > 0 {
		size += bytesFieldSize(value)
	}
	if kv.Lease != 0 {
		size += varintFieldSize(kv.Lease)
	}
	return size
}

// varintFieldSize and bytesFieldSize return the encoded size of a protobuf field, including its tag.
func varintFieldSize(n int64) int64   { return 1 + int64(bits.Len64(uint64(n)|1)+6)/7 }
func bytesFieldSize(size int64) int64 { return varintFieldSize(size) + size }

// leafBytesPerVersion returns the file space attributable to a version of the given size, assuming that its neighbors are the
// same size.
func leafBytesPerVersion(size int64) int64 {
	n := min((leafFillBytes-leafHeaderSize)/size, (filePageSize-leafHeaderSize-1)/size-minLeafElements)
	n = max(n, minLeafElements)
	return pagesFor(leafHeaderSize+n*size) * filePageSize / n
}

// Size returns the size of the database file in bytes.
func (s *Store) Size() int64 { return s.size.file.totalPages * filePageSize }

// SizeInUse returns the number of bytes of the database file that are in use.
func (s *Store) SizeInUse() int64 { return s.size.file.pagesInUse() * filePageSize }

// MarkDirty records a change to something other than keys, such as an alarm, so that the next commit has something to
// write.
func (s *Store) MarkDirty() { s.size.file.dirty = true }

// Commit writes the changes since the last commit to the file. Size does not reflect them until then.
func (s *Store) Commit() { s.size.file.commit() }

// Defragment rewrites the file without its unused space.
func (s *Store) Defragment() { s.size.file = s.history.defragmentedFile() }

// DefragmentedSize returns the size in bytes that the file would have after Defragment.
func (s *Store) DefragmentedSize() int64 {
	return s.history.defragmentedFile().totalPages * filePageSize
}

// defragmentedFile returns a new file that contains all versions in full leaves.
func (h *history) defragmentedFile() dbFileModel {
	var all []*KeyValue
	h.rangeAt(keyRange{}, 0).each(func(kv *KeyValue) bool {
		all = append(all, kv)
		return true
	})
	h.each(0, func(c *keyChange) {
		if h.storesPrev(c) {
			all = append(all, c.prev)
		}
		if c.isDelete() {
			all = append(all, c.kv)
		}
	})
	slices.SortStableFunc(all, func(a, b *KeyValue) int { return cmp.Compare(a.ModRevision, b.ModRevision) })
	f := newFileModel()
	for _, kv := range all {
		f.add(leafElementSize(kv))
	}
	f.commit()
	f.releasePendingPages()
	return f
}
