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

// The format of bbolt (internal/common/page.go and meta.go, v1.4). A file is a row of pages. The first two each have a
// copy of the header, which names the root of a B+tree. That tree has a record for each bucket, which names the root of
// the bucket's own tree. A node of a tree takes one page or several in a row: a pageHeader, an element for each record,
// and then the keys and values.

// pageHeader begins each node, and each copy of the file's header.
type pageHeader struct {
	ID       uint64
	Type     uint16
	Count    uint16 // of elements
	Overflow uint32 // how many pages follow that belong to this one
}

// fileHeader is what bbolt calls meta.
type fileHeader struct {
	Magic, Version, PageSize, Flags uint32
	Root, Sequence                  uint64
	Freelist                        uint64
	Pages                           uint64 // that are in use or free; the file may be longer
	Transaction                     uint64
	Checksum                        uint64 // FNV-1a of the fields before it
}

// leafElement and branchElement say where a record is. Offset counts from the element's own beginning.
type (
	leafElement   struct{ Flags, Offset, KeySize, ValueSize uint32 }
	branchElement struct {
		Offset, KeySize uint32
		Child           uint64
	}
)

const (
	magic         = 0xED0CDAED
	formatVersion = 2
	pageSize      = 4096 // of files that are written

	pageHeaderSize, fileHeaderSize = 16, 64
	elementSize                    = 16
	bucketSize                     = 16 // the root of a bucket and its sequence

	branchPage, leafPage, headerPage, freelistPage = 0x01, 0x02, 0x04, 0x10
	isBucket                                       = 0x01 // a flag of leaves' elements
)

// record is an entry of a node: a key with a value in a leaf, the first key of a child in a branch.
type record struct {
	key, value []byte
	flags      uint32
	child      uint64
}

func (r *record) size() int { return elementSize + len(r.key) + len(r.value) }

// encode appends a struct of numbers.
func encode(b []byte, value any) []byte {
	b, _ = binary.Append(b, binary.LittleEndian, value) // cannot fail: the sizes of all fields are fixed
	return b
}

// decode reads a struct of numbers. It is zero if the bytes are too few.
func decode[T any](b []byte) (value T) {
	_, _ = binary.Decode(b, binary.LittleEndian, &value) // an error leaves it as it is
	return value
}

func (h fileHeader) checksum() uint64 {
	sum := fnv.New64a()
	_, _ = sum.Write(encode(nil, h)[:fileHeaderSize-8]) // cannot fail: a hash
	return sum.Sum64()
}

// writePages returns a file with these buckets. It sorts their records.
func writePages(buckets map[string][]record) []byte {
	const freelist = 2 // the page after the headers; no page is free
	w := &pageWriter{make([]byte, freelist*pageSize)}
	w.node(freelistPage, nil)
	var roots []record
	for _, name := range slices.Sorted(maps.Keys(buckets)) {
		records := buckets[name]
		slices.SortFunc(records, func(a, b record) int { return bytes.Compare(a.key, b.key) })
		root := [2]uint64{w.tree(leafPage, records)}
		roots = append(roots, record{key: []byte(name), value: encode(nil, root), flags: isBucket})
	}
	header := fileHeader{Magic: magic, Version: formatVersion, PageSize: pageSize, Freelist: freelist}
	header.Root = w.tree(leafPage, roots)
	header.Pages = w.next()
	for id := range uint64(2) {
		header.Transaction = id + 1
		header.Checksum = header.checksum()
		copy(w.file[id*pageSize:], encode(encode(nil, pageHeader{ID: id, Type: headerPage}), header))
	}
	return w.file
}

// pageWriter appends nodes to a file.
type pageWriter struct{ file []byte }

func (w *pageWriter) next() uint64 { return uint64(len(w.file) / pageSize) }

// tree writes one level of a tree and the levels above it, and returns the root.
func (w *pageWriter) tree(level uint16, records []record) uint64 {
	const fewest = 2 // records of a node that is not a root: bbolt relies on that
	var children []record
	first, size := 0, pageHeaderSize
	for i := range records {
		if size+records[i].size() > pageSize && i-first >= fewest && len(records)-i >= fewest {
			children = append(children, record{key: records[first].key, child: w.node(level, records[first:i])})
			first, size = i, pageHeaderSize
		}
		size += records[i].size()
	}
	last := w.node(level, records[first:])
	if children == nil {
		return last
	}
	return w.tree(branchPage, append(children, record{key: records[first].key, child: last}))
}

// node writes a node, and returns its page.
func (w *pageWriter) node(level uint16, records []record) uint64 {
	id, size := w.next(), pageHeaderSize
	for i := range records {
		size += records[i].size()
	}
	pages := (size + pageSize - 1) / pageSize
	w.file = encode(w.file, pageHeader{id, level, uint16(len(records)), uint32(pages - 1)})
	offset := len(records) * elementSize
	for _, r := range records {
		if level == branchPage {
			w.file = encode(w.file, branchElement{uint32(offset), uint32(len(r.key)), r.child})
		} else {
			w.file = encode(w.file, leafElement{r.flags, uint32(offset), uint32(len(r.key)), uint32(len(r.value))})
		}
		offset += len(r.key) + len(r.value) - elementSize
	}
	for _, r := range records {
		w.file = append(append(w.file, r.key...), r.value...)
	}
	w.file = append(w.file, make([]byte, pages*pageSize-size)...)
	return id
}

// Limits of files that are read. chosen, all: far beyond what etcd writes. Its values have up to 1.5 MiB by default.
const (
	smallestPage, largestPage = 1 << 10, 1 << 16
	largestNode               = 64 << 20
	deepestTree               = 32
)

// pageReader reads the trees of a file that anybody may have written.
type pageReader struct {
	file   io.ReaderAt
	header fileHeader
	left   uint64 // how many more pages may be read: each belongs to one node
}

// openPages reads the newer one of a file's headers. A power loss may have damaged one of the two.
func openPages(file io.ReaderAt, size int64) (*pageReader, error) {
	r := &pageReader{file: file}
	for at := int64(0); at <= largestPage; at = max(2*at, smallestPage) {
		b := make([]byte, fileHeaderSize)
		if _, err := file.ReadAt(b, at+pageHeaderSize); err != nil {
			break
		}
		h := decode[fileHeader](b)
		valid := h.Magic == magic && h.Version == formatVersion && h.Checksum == h.checksum() &&
			h.PageSize >= smallestPage && h.PageSize <= largestPage && (at == 0 || at == int64(h.PageSize))
		if valid && (r.header.Magic == 0 || h.PageSize == r.header.PageSize && h.Transaction > r.header.Transaction) {
			r.header = h
		}
	}
	if r.header.Magic == 0 {
		return nil, damaged("it has no valid header")
	}
	if has := uint64(size) / uint64(r.header.PageSize); has < r.header.Pages {
		return nil, fmt.Errorf("the etcd snapshot is cut off: the file has %d of its %d pages", has, r.header.Pages)
	}
	r.left = r.header.Pages
	return r, nil
}

func damaged(format string, args ...any) error {
	return fmt.Errorf("the etcd snapshot is damaged: "+format, args...)
}

var errNoBucket = errors.New("the file is a bbolt database, but not an etcd snapshot: it has no bucket")

// bucket calls fn for each record of a bucket, in order.
func (r *pageReader) bucket(name string, fn func(record) error) error {
	var bucket []byte
	err := r.tree(r.header.Root, 0, func(found record) error {
		if found.flags&isBucket != 0 && string(found.key) == name {
			bucket = found.value
		}
		return nil
	})
	switch {
	case err != nil:
		return err
	case len(bucket) < bucketSize:
		return fmt.Errorf("%w %q", errNoBucket, name)
	case decode[uint64](bucket) != 0:
		return r.tree(decode[uint64](bucket), 0, fn)
	}
	_, err = visit(bucket[bucketSize:], r.header.Root, fn) // a small bucket has its only leaf in its record
	return err
}

// tree calls fn for each record in the leaves below a node.
func (r *pageReader) tree(id uint64, depth int, fn func(record) error) error {
	if depth > deepestTree {
		return damaged("page %d lies deeper than in any real tree", id)
	}
	node, err := r.node(id)
	if err != nil {
		return err
	}
	children, err := visit(node, id, fn)
	for i := 0; err == nil && i < len(children); i++ {
		err = r.tree(children[i], depth+1, fn)
	}
	return err
}

// node reads the pages of a node.
func (r *pageReader) node(id uint64) ([]byte, error) {
	size := uint64(r.header.PageSize)
	if id >= r.header.Pages {
		return nil, damaged("it refers to page %d, and has %d pages", id, r.header.Pages)
	}
	node := make([]byte, size)
	if _, err := r.file.ReadAt(node, int64(id*size)); err != nil {
		return nil, err
	}
	h := decode[pageHeader](node)
	pages := uint64(h.Overflow) + 1
	switch {
	case h.ID != id, id+pages > r.header.Pages, pages*size > largestNode:
		return nil, damaged("page %d has a wrong header", id)
	case pages > r.left:
		return nil, damaged("it uses some pages more than once")
	}
	r.left -= pages
	node = append(node, make([]byte, (pages-1)*size)...)
	if pages > 1 {
		if _, err := r.file.ReadAt(node[size:], int64((id+1)*size)); err != nil {
			return nil, err
		}
	}
	return node, nil
}

// visit calls fn for each record of a leaf, or returns the children of a branch.
func visit(node []byte, id uint64, fn func(record) error) (children []uint64, err error) {
	h := decode[pageHeader](node)
	free := uint64(pageHeaderSize + int(h.Count)*elementSize) // where the next key may begin: records do not overlap
	if h.Type != branchPage && h.Type != leafPage || free > uint64(len(node)) {
		return nil, damaged("page %d has a wrong header", id)
	}
	for i := range uint64(h.Count) {
		at := pageHeaderSize + i*elementSize
		if h.Type == branchPage {
			children = append(children, decode[branchElement](node[at:]).Child)
			continue
		}
		e := decode[leafElement](node[at:])
		key := at + uint64(e.Offset)
		value := key + uint64(e.KeySize)
		end := value + uint64(e.ValueSize)
		if key < free || end > uint64(len(node)) {
			return nil, damaged("a record of page %d lies outside its place", id)
		}
		free = end
		if err := fn(record{key: node[key:value], value: node[value:end], flags: e.Flags}); err != nil {
			return nil, err
		}
	}
	return children, nil
}
