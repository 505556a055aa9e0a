package dbfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"maps"
	"slices"
)

// The bbolt file format (internal/common/page.go and meta.go, v1.4). A file is a sequence of pages. The first two each
// hold a copy of the file header, which points to the root of a B+tree. That tree has one record per bucket, which
// points to the root of the bucket's own tree. A tree node occupies one or more consecutive pages: a pageHeader, one
// element per record, and then the keys and values.

// pageHeader is at the start of each node and of each copy of the file header.
type pageHeader struct {
	ID       uint64
	Type     uint16
	Count    uint16 // number of elements
	Overflow uint32 // number of additional pages that belong to this node
}

// fileHeader is bbolt's meta structure.
type fileHeader struct {
	Magic, Version, PageSize, Flags uint32
	Root, Sequence                  uint64
	Freelist                        uint64
	PageCount                       uint64 // number of pages, used or free; the file may be longer
	Transaction                     uint64
	Checksum                        uint64 // FNV-1a hash of the preceding fields
}

// leafElement and branchElement locate a record within a node. Offset is relative to the start of the element.
type (
	leafElement   struct{ Flags, Offset, KeySize, ValueSize uint32 }
	branchElement struct {
		Offset, KeySize uint32
		Child           uint64
	}
)

const (
	bboltMagicNumber = 0xED0CDAED
	formatVersion    = 2
	pageSize         = 4096 // page size of the files that this package writes

	pageHeaderSize, fileHeaderSize = 16, 64
	pageElementSize                = 16
	bucketHeaderSize               = 16 // size of a bucket header: its root page and sequence number

	branchPage, leafPage, headerPage, freelistPage = 0x01, 0x02, 0x04, 0x10
	bucketLeafFlag                                 = 0x01 // marks a leaf element that holds a bucket
)

// btreeEntry is an entry in a node: a key and value in a leaf, or a child and its first key in a branch.
type btreeEntry struct {
	key, value []byte
	flags      uint32
	child      uint64
}

func (e *btreeEntry) size() int { return pageElementSize + len(e.key) + len(e.value) }

// appendLittleEndian appends the little-endian encoding of a fixed-size struct to b.
func appendLittleEndian(b []byte, value any) []byte {
	b, _ = binary.Append(b, binary.LittleEndian, value) // cannot fail: all fields have a fixed size
	return b
}

// decodeLittleEndian decodes a little-endian, fixed-size struct. It returns the zero value if b is too short.
func decodeLittleEndian[T any](b []byte) (value T) {
	_, _ = binary.Decode(b, binary.LittleEndian, &value) // on error, value stays zero
	return value
}

func (h fileHeader) checksum() uint64 {
	sum := fnv.New64a()
	_, _ = sum.Write(appendLittleEndian(nil, h)[:fileHeaderSize-8]) // writing to a hash cannot fail
	return sum.Sum64()
}

// writePages returns a bbolt file that contains the given buckets. It sorts their records in place.
func writePages(buckets map[string][]btreeEntry) []byte {
	const freelist = 2 // the freelist page follows the two headers and is empty
	w := &pageWriter{make([]byte, freelist*pageSize)}
	w.writeNode(freelistPage, nil)
	var roots []btreeEntry
	for _, name := range slices.Sorted(maps.Keys(buckets)) {
		records := buckets[name]
		slices.SortFunc(records, func(a, b btreeEntry) int { return bytes.Compare(a.key, b.key) })
		root := [2]uint64{w.writeTree(leafPage, records)}
		roots = append(roots, btreeEntry{key: []byte(name), value: appendLittleEndian(nil, root), flags: bucketLeafFlag})
	}
	header := fileHeader{Magic: bboltMagicNumber, Version: formatVersion, PageSize: pageSize, Freelist: freelist}
	header.Root = w.writeTree(leafPage, roots)
	header.PageCount = w.nextPageID()
	for id := range uint64(2) {
		header.Transaction = id + 1
		header.Checksum = header.checksum()
		copy(w.file[id*pageSize:], appendLittleEndian(appendLittleEndian(nil, pageHeader{ID: id, Type: headerPage}), header))
	}
	return w.file
}

// pageWriter appends nodes to a file.
type pageWriter struct{ file []byte }

func (w *pageWriter) nextPageID() uint64 { return uint64(len(w.file) / pageSize) }

// writeTree writes one level of a tree and all levels above it, and returns the root's page ID.
func (w *pageWriter) writeTree(level uint16, records []btreeEntry) uint64 {
	const minRecords = 2 // bbolt requires at least this many records in a non-root node
	var children []btreeEntry
	first, size := 0, pageHeaderSize
	for i := range records {
		if size+records[i].size() > pageSize && i-first >= minRecords && len(records)-i >= minRecords {
			children = append(children, btreeEntry{key: records[first].key, child: w.writeNode(level, records[first:i])})
			first, size = i, pageHeaderSize
		}
		size += records[i].size()
	}
	last := w.writeNode(level, records[first:])
	if children == nil {
		return last
	}
	return w.writeTree(branchPage, append(children, btreeEntry{key: records[first].key, child: last}))
}

// writeNode writes a node and returns its page ID.
func (w *pageWriter) writeNode(level uint16, records []btreeEntry) uint64 {
	id, size := w.nextPageID(), pageHeaderSize
	for i := range records {
		size += records[i].size()
	}
	pages := (size + pageSize - 1) / pageSize
	w.file = appendLittleEndian(w.file, pageHeader{id, level, uint16(len(records)), uint32(pages - 1)})
	offset := len(records) * pageElementSize
	for _, r := range records {
		if level == branchPage {
			w.file = appendLittleEndian(w.file, branchElement{uint32(offset), uint32(len(r.key)), r.child})
		} else {
			w.file = appendLittleEndian(w.file, leafElement{r.flags, uint32(offset), uint32(len(r.key)), uint32(len(r.value))})
		}
		offset += len(r.key) + len(r.value) - pageElementSize
	}
	for _, r := range records {
		w.file = append(append(w.file, r.key...), r.value...)
	}
	w.file = append(w.file, make([]byte, pages*pageSize-size)...)
	return id
}

// Sanity limits for files being read. They are set far above anything etcd writes; its values are at most 1.5 MiB by
// default.
const (
	minPageSize, maxPageSize = 1 << 10, 1 << 16
	maxNodeSize              = 64 << 20
	maxTreeDepth             = 32
)

// pageReader reads the trees of an untrusted bbolt file.
type pageReader struct {
	file              io.ReaderAt
	header            fileHeader
	maxRemainingPages uint64 // pages that may still be read; in a valid file each page belongs to one node
}

// newPageReader reads the newer of the file's two valid headers. A power loss may have damaged one of them.
func newPageReader(file io.ReaderAt, size int64) (*pageReader, error) {
	r := &pageReader{file: file}
	for at := int64(0); at <= maxPageSize; at = max(2*at, minPageSize) {
		b := make([]byte, fileHeaderSize)
		if _, err := file.ReadAt(b, at+pageHeaderSize); err != nil {
			break
		}
		h := decodeLittleEndian[fileHeader](b)
		valid := h.Magic == bboltMagicNumber && h.Version == formatVersion && h.Checksum == h.checksum() &&
			h.PageSize >= minPageSize && h.PageSize <= maxPageSize && (at == 0 || at == int64(h.PageSize))
		if valid && (r.header.Magic == 0 || h.PageSize == r.header.PageSize && h.Transaction > r.header.Transaction) {
			r.header = h
		}
	}
	if r.header.Magic == 0 {
		return nil, damagedError("it has no valid header")
	}
	if has := uint64(size) / uint64(r.header.PageSize); has < r.header.PageCount {
		return nil, fmt.Errorf("the etcd snapshot is cut off: the file has %d of its %d pages", has, r.header.PageCount)
	}
	r.maxRemainingPages = r.header.PageCount
	return r, nil
}

func damagedError(format string, args ...any) error {
	return fmt.Errorf("the etcd snapshot is damaged: "+format, args...)
}

var errNoBucket = errors.New("the file is a bbolt database, but not an etcd snapshot: it has no bucket")

// walkBucket calls fn for each record in a bucket, in key order.
func (r *pageReader) walkBucket(name string, fn func(btreeEntry) error) error {
	var bucket []byte
	err := r.walkTree(r.header.Root, 0, func(found btreeEntry) error {
		if found.flags&bucketLeafFlag != 0 && string(found.key) == name {
			bucket = found.value
		}
		return nil
	})
	switch {
	case err != nil:
		return err
	case len(bucket) < bucketHeaderSize:
		return fmt.Errorf("%w %q", errNoBucket, name)
	case decodeLittleEndian[uint64](bucket) != 0:
		return r.walkTree(decodeLittleEndian[uint64](bucket), 0, fn)
	}
	_, err = visitNode(bucket[bucketHeaderSize:], r.header.Root, fn) // a small bucket is stored inline in its own record
	return err
}

// walkTree calls fn for each record in the leaves under a node.
func (r *pageReader) walkTree(id uint64, depth int, fn func(btreeEntry) error) error {
	if depth > maxTreeDepth {
		return damagedError("page %d lies deeper than in any real tree", id)
	}
	node, err := r.readNode(id)
	if err != nil {
		return err
	}
	children, err := visitNode(node, id, fn)
	for i := 0; err == nil && i < len(children); i++ {
		err = r.walkTree(children[i], depth+1, fn)
	}
	return err
}

// readNode reads the pages of a node.
func (r *pageReader) readNode(id uint64) ([]byte, error) {
	size := uint64(r.header.PageSize)
	if id >= r.header.PageCount {
		return nil, damagedError("it refers to page %d, and has %d pages", id, r.header.PageCount)
	}
	node := make([]byte, size)
	if _, err := r.file.ReadAt(node, int64(id*size)); err != nil {
		return nil, err
	}
	h := decodeLittleEndian[pageHeader](node)
	pages := uint64(h.Overflow) + 1
	switch {
	case h.ID != id, id+pages > r.header.PageCount, pages*size > maxNodeSize:
		return nil, damagedError("page %d has a wrong header", id)
	case pages > r.maxRemainingPages:
		return nil, damagedError("it uses some pages more than once")
	}
	r.maxRemainingPages -= pages
	node = append(node, make([]byte, (pages-1)*size)...)
	if pages > 1 {
		if _, err := r.file.ReadAt(node[size:], int64((id+1)*size)); err != nil {
			return nil, err
		}
	}
	return node, nil
}

// visitNode calls fn for each record if the node is a leaf, and returns its children if it is a branch.
func visitNode(node []byte, id uint64, fn func(btreeEntry) error) (children []uint64, err error) {
	h := decodeLittleEndian[pageHeader](node)
	// the lowest offset at which the next key may start, since records must not overlap
	free := uint64(pageHeaderSize + int(h.Count)*pageElementSize)
	if h.Type != branchPage && h.Type != leafPage || free > uint64(len(node)) {
		return nil, damagedError("page %d has a wrong header", id)
	}
	for i := range uint64(h.Count) {
		at := pageHeaderSize + i*pageElementSize
		if h.Type == branchPage {
			children = append(children, decodeLittleEndian[branchElement](node[at:]).Child)
			continue
		}
		e := decodeLittleEndian[leafElement](node[at:])
		key := at + uint64(e.Offset)
		value := key + uint64(e.KeySize)
		end := value + uint64(e.ValueSize)
		if key < free || end > uint64(len(node)) {
			return nil, damagedError("a record of page %d lies outside its place", id)
		}
		free = end
		if err := fn(btreeEntry{key: node[key:value], value: node[value:end], flags: e.Flags}); err != nil {
			return nil, err
		}
	}
	return children, nil
}
