package program

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"

	"ksim/sim"
	"ksim/sim/hardware"
)

// Some files, such as etcd snapshots, are stored as Go values with a size rather than as bytes. Such content travels through a pipe
// as a short reference, which becomes the content again when it is written to a file.

const contentReferencePrefix = "\x00ksim file content "

// referencedContents holds what has been sent through pipes. A reference contains an index into it.
type referencedContents struct{ all []hardware.FileContent }

func referencedContentsOf(k *sim.Kernel) *referencedContents {
	type key struct{}
	return k.Singleton(key{}, func() any { return &referencedContents{} }).(*referencedContents)
}

// EncodeContent returns the bytes that stand for a file's content in a pipe.
func EncodeContent(k *sim.Kernel, content hardware.FileContent) []byte {
	if data, ok := hardware.FileBytesOf(content); ok {
		return data
	}
	table := referencedContentsOf(k)
	table.all = append(table.all, content)
	return fmt.Appendf(nil, "%s%d", contentReferencePrefix, len(table.all)-1)
}

// DecodeContent is the inverse of EncodeContent. A truncated or extended reference is treated as ordinary bytes.
func DecodeContent(k *sim.Kernel, data []byte) hardware.FileContent {
	if number, ok := bytes.CutPrefix(data, []byte(contentReferencePrefix)); ok {
		all := referencedContentsOf(k).all
		if i, err := strconv.Atoi(string(number)); err == nil && i >= 0 && i < len(all) {
			return all[i]
		}
	}
	return hardware.FileBytes(data)
}

// WriteContent writes the content of a file of any kind to standard output.
func (c *Call) WriteContent(content hardware.FileContent) {
	if large, ok := content.(*hardware.LargeFile); ok {
		for _, extent := range large.Extents {
			if _, err := c.WriteExtent(c.Stdout, extent); err != nil {
				break // the shell reports a closed output or a full disk
			}
		}
		return
	}
	_, _ = c.Stdout.Write(EncodeContent(c.Proc.Kernel(), content)) // the shell handles a broken pipe
}

// ReadContent reads all of standard input as the content of a file of any kind.
func (c *Call) ReadContent() hardware.FileContent {
	k, all := c.Proc.Kernel(), c.ReadExtents(c.Stdin)
	hasFiller := slices.ContainsFunc(all.Extents, func(e hardware.Extent) bool { return e.Length > int64(len(e.Pattern)) })
	if hasFiller && all.Size() > hardware.MaxExpandedExtentBytes {
		return all
	}
	return DecodeContent(k, all.Text(k, 0, all.Size()))
}
