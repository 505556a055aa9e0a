package dump

import (
	"bytes"
	"path"
	"regexp"
	"slices"
)

// fileBegins is the line before each file of a Folder, with the file's name.
const fileBegins = "--- # Source: "

// Folder joins the files of a folder or an archive to one text that can be read as a File: what kubectl cluster-info
// dump --output-directory, a must-gather or a support bundle leaves behind.
type Folder struct{ text bytes.Buffer }

// ofCluster matches what only files of a real cluster have: Nodes, and pods with an address.
var ofCluster = regexp.MustCompile(
	`(?m)["']?kind["']?\s*:\s*["']?Node(List)?["']?\s*([,}]|$)|["']?podIP["']?\s*:\s*["']?\d`)

// stored matches what only an object that an API server has stored has.
var stored = regexp.MustCompile(`(?m)^\s*["']?uid["']?\s*:`)

// IsState reports whether a file holds the state of a cluster: its nodes, where its pods run, or all of its etcd.
func IsState(data []byte) bool { return IsSnapshot(data) || ofCluster.Match(data) }

// IsStored reports whether an API server has printed the objects of a file. Others are manifests.
func IsStored(data []byte) bool { return IsState(data) || stored.Match(data) }

// Wants reports whether a file of this name can hold objects.
func (f *Folder) Wants(name string) bool {
	return slices.Contains([]string{".yaml", ".yml", ".json"}, path.Ext(name))
}

// Add adds a file, unless it holds no objects of a cluster.
func (f *Folder) Add(name string, data []byte) {
	if !IsStored(data) {
		return
	}
	f.text.WriteString(fileBegins + name + "\n")
	f.text.Write(data)
	f.text.WriteString("\n")
}

// Text returns all files; it is empty if none holds objects.
func (f *Folder) Text() []byte { return f.text.Bytes() }

var (
	logsBegin = []byte("\n==== START logs for container ")
	logsEnd   = []byte("\n==== END logs for container ")
)

// withoutLogs empties the lines that kubectl cluster-info dump prints between the objects, and after them.
func withoutLogs(data []byte) []byte {
	if at := bytes.LastIndex(data, []byte("\nCluster info dumped to ")); at >= 0 {
		data = data[:at+1]
	}
	if !bytes.Contains(data, logsBegin) {
		return data
	}
	var text []byte
	for {
		begin := bytes.Index(data, logsBegin)
		if begin < 0 {
			return append(text, data...)
		}
		text, data = append(text, data[:begin]...), data[begin:]
		end := len(data)
		if last := bytes.Index(data, logsEnd); last >= 0 {
			end = last + 1
			if line := bytes.IndexByte(data[end:], '\n'); line >= 0 {
				end += line
			}
		}
		text = append(text, bytes.Repeat([]byte("\n"), bytes.Count(data[:end], []byte("\n")))...)
		data = data[end:]
	}
}
