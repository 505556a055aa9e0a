package program

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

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

// DecodeContent is the inverse of EncodeContent. A reference that is mixed with other data is treated as ordinary bytes, with a notice.
func DecodeContent(k *sim.Kernel, data []byte) hardware.FileContent {
	if number, ok := bytes.CutPrefix(data, []byte(contentReferencePrefix)); ok {
		all := referencedContentsOf(k).all
		if i, err := strconv.Atoi(string(number)); err == nil && i >= 0 && i < len(all) {
			return all[i]
		}
	}
	ReportIfContentReference(k, string(data))
	return hardware.FileBytes(data)
}

// ReportIfContentReference gives a notice if text contains the reference to a binary file. Call it for data that is used as bytes.
func ReportIfContentReference(k *sim.Kernel, text string) {
	if strings.Contains(text, contentReferencePrefix) {
		k.ReportUnmodeled("", "a binary file, such as an etcd snapshot, was passed on as a short placeholder",
			"a real program reads its bytes")
	}
}

// takeBinaryContent blocks until the pipe has data. If that is a binary file (see hardware.IsBinary), it reads the pipe to its end and
// returns the file. Otherwise it reads nothing.
func (p *Pipe) takeBinaryContent(proc *sim.Proc) (content hardware.FileContent, ok bool) {
	if p == nil {
		return nil, false
	}
	for len(p.unread) == 0 && len(p.extents) == 0 && !p.writeClosed {
		p.fill(proc)
	}
	if !bytes.HasPrefix(p.unread, []byte(contentReferencePrefix)) {
		return nil, false
	}
	return DecodeContent(proc.Kernel(), []byte(p.ReadAllToForward(proc))), true
}

// ReadBinaryInput returns the content of the named file if it is binary (see hardware.IsBinary). "-" means standard input, which is
// awaited. For any other input, ok is false and nothing is read.
func (c *Call) ReadBinaryInput(name string) (content hardware.FileContent, ok bool) {
	if name == "-" || name == "/dev/stdin" {
		return c.Stdin.takeBinaryContent(c.Proc)
	}
	content, _ = c.Env.Machine.Disk().Read(c.Env.PathOnMachine(name)) // nil if there is no such file
	return content, hardware.IsBinary(content)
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
