package hardware

import "fmt"

// IsBinary reports whether content is that of a file whose bytes are not simulated, such as an etcd snapshot or a program. Such a file
// can be copied, measured and compared, but reading it yields nothing.
func IsBinary(content FileContent) bool {
	switch content.(type) {
	case nil, FileBytes, *LazyFileText, *LargeFile:
		return false
	}
	return content.Size() > 0
}

// Fingerprint returns a text that stands for content in checksums and comparisons. It is the same for copies of a file, and differs
// after a change. Content that has no method Fingerprint is identified by its type and value.
func Fingerprint(content FileContent) string {
	if data, ok := FileBytesOf(content); ok {
		return string(data)
	}
	switch c := content.(type) {
	case interface{ Fingerprint() string }:
		return c.Fingerprint()
	case *LargeFile:
		return fmt.Sprint(c.Extents)
	}
	return fmt.Sprintf("%T %v", content, content)
}

// ReadText is like ReadFile, but for a caller that only looks whether the file holds a certain text. It returns "" for a file that is
// missing or binary, without a notice.
func (d *Disk) ReadText(path string) string {
	content, _ := d.Read(path) // nil if there is no such file
	text, _ := FileBytesOf(content)
	return string(text)
}
