package dump

import (
	"bytes"
	"path"
	"regexp"
	"slices"
)

// fileHeaderPrefix starts the line that precedes each file in a FileConcatenator's text. The file's name follows it.
const fileHeaderPrefix = "--- # Source: "

// FileConcatenator concatenates the files of a directory or archive into one text that can be read as a File. It handles the
// output of "kubectl cluster-info dump --output-directory", must-gather and support bundles.
type FileConcatenator struct{ text bytes.Buffer }

// clusterStatePattern matches content that only a dump of a real cluster has: Nodes, and pods with an IP address.
var clusterStatePattern = regexp.MustCompile(
	`(?m)["']?kind["']?\s*:\s*["']?Node(List)?["']?\s*([,}]|$)|["']?podIP["']?\s*:\s*["']?\d`)

// uidPattern matches the uid field, which only objects stored by an API server have.
var uidPattern = regexp.MustCompile(`(?m)^\s*["']?uid["']?\s*:`)

// DescribesRunningCluster reports whether data describes the state of a cluster: it contains Nodes or running pods, or is an
// etcd snapshot.
func DescribesRunningCluster(data []byte) bool {
	return IsSnapshot(data) || clusterStatePattern.Match(data)
}

// IsFromAPIServer reports whether the objects in data were read from an API server, as opposed to being handwritten
// manifests.
func IsFromAPIServer(data []byte) bool {
	return DescribesRunningCluster(data) || uidPattern.Match(data)
}

// AcceptsFileName reports whether a file name has an extension that may hold Kubernetes objects.
func (f *FileConcatenator) AcceptsFileName(name string) bool {
	return slices.Contains([]string{".yaml", ".yml", ".json"}, path.Ext(name))
}

// Add appends a file to the folder's text, unless the file contains no objects from an API server.
func (f *FileConcatenator) Add(name string, data []byte) {
	if !IsFromAPIServer(data) {
		return
	}
	f.text.WriteString(fileHeaderPrefix + name + "\n")
	f.text.Write(data)
	f.text.WriteString("\n")
}

// Text returns the concatenated files. It is empty if no file contained objects.
func (f *FileConcatenator) Text() []byte { return f.text.Bytes() }

var (
	logsBeginMarker = []byte("\n==== START logs for container ")
	logsEndMarker   = []byte("\n==== END logs for container ")
)

// withoutLogs blanks out the container logs and the trailer that "kubectl cluster-info dump" prints around the objects.
// Line numbers are preserved.
func withoutLogs(data []byte) []byte {
	if at := bytes.LastIndex(data, []byte("\nCluster info dumped to ")); at >= 0 {
		data = data[:at+1]
	}
	if !bytes.Contains(data, logsBeginMarker) {
		return data
	}
	var text []byte
	for {
		begin := bytes.Index(data, logsBeginMarker)
		if begin < 0 {
			return append(text, data...)
		}
		text, data = append(text, data[:begin]...), data[begin:]
		end := len(data)
		if last := bytes.Index(data, logsEndMarker); last >= 0 {
			end = last + 1
			if line := bytes.IndexByte(data[end:], '\n'); line >= 0 {
				end += line
			}
		}
		text = append(text, bytes.Repeat([]byte("\n"), bytes.Count(data[:end], []byte("\n")))...)
		data = data[end:]
	}
}
