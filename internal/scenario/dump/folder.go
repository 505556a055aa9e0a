package dump

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

// fileHeaderPrefix starts the line that precedes each file in a FileConcatenator's text. The file's name follows it.
const fileHeaderPrefix = "--- # file in a folder: "

// FileConcatenator concatenates the files of a directory or archive into one text that can be read as a File. It handles the
// output of "kubectl cluster-info dump --output-directory", must-gather and support bundles.
type FileConcatenator struct{ text bytes.Buffer }

// kubernetesKeyPattern matches content that Kubernetes objects have. The items of a support bundle's lists may lack their kind.
var kubernetesKeyPattern = regexp.MustCompile(`(?m)apiVersion["']?\s*:|^["']?kind["']?\s*:|^\s*["']?uid["']?\s*:|podIP["']?\s*:`)

// MayHaveObjects reports whether a text contains a key that is typical of Kubernetes objects, such as apiVersion or uid.
func MayHaveObjects(data []byte) bool { return kubernetesKeyPattern.Match(data) }

// AcceptsFileName reports whether a file in a directory or archive should be read. Its name must end in .yaml, .yml or .json, optionally
// followed by .gz. Emacs lock files, such as .#web.yaml, are rejected.
func AcceptsFileName(name string) bool {
	name = strings.TrimSuffix(strings.ToLower(path.Base(name)), ".gz")
	return slices.Contains([]string{".yaml", ".yml", ".json"}, path.Ext(name)) && !strings.HasPrefix(name, ".#")
}

// Add appends a file to the concatenated text. If the file has no Kubernetes objects, only its name is recorded. If it is
// neither valid YAML nor JSON, it is also marked as unreadable, because it may have had objects before it was damaged. So is a
// file that has only an error message of kubectl or the API server.
func (f *FileConcatenator) Add(name string, data []byte) {
	data = bytes.TrimPrefix(data, []byte("\ufeff"))
	switch message := errorInsteadOfObjects(data); {
	case message != "":
		f.AddUnreadable(name, "kubectl could not list it: "+message)
	case isArrayOfObjects(data):
		f.AddUnreadFile(name)
	case MayHaveObjects(data):
		f.text.WriteString(FileHeader(name))
		f.text.Write(data)
		f.text.WriteString("\n")
	case isGarbled(name, data):
		f.AddUnreadable(name, "it is neither valid YAML nor JSON")
	default:
		f.text.WriteString(FileHeader(name))
	}
}

// errorInsteadOfObjects returns the message in a file that has only the error of a request for a list, or "".
func errorInsteadOfObjects(data []byte) string {
	// A heuristic: enough for one message and the log lines that kubectl prints before it.
	const maxErrorBytes = 16 << 10
	// A Status has one apiVersion, so a second one belongs to an object.
	if len(data) > maxErrorBytes || len(apiVersionPattern.FindAll(data, 2)) > 1 {
		return ""
	}
	var status metav1.Status
	isStatus := bytes.Contains(data, []byte(metav1.StatusFailure)) && yaml.Unmarshal(data, &status) == nil && status.Kind == "Status"
	if isStatus && status.Status == metav1.StatusFailure {
		if status.Reason == metav1.StatusReasonNotFound {
			return ""
		}
		return cmp.Or(status.Message, "the API server reported a failure")
	}
	if MayHaveObjects(data) {
		return ""
	}
	return findKubectlError(data, warningsAndErrorPattern.Match(data))
}

// warningsAndErrorPattern matches a text that has only warnings of kubectl, and then one error.
var warningsAndErrorPattern = regexp.MustCompile(`^\s*(Warning: .*\n)*error: .*\s*$`)

// maxSyntaxCheckBytes is the size of the largest file whose syntax isGarbled checks. A heuristic: parsing this much YAML takes a fraction
// of a second.
const maxSyntaxCheckBytes = 1 << 20

// isGarbled reports whether a file is neither a sequence of JSON values nor YAML. The metadata that macOS adds to
// archives does not count.
func isGarbled(name string, data []byte) bool {
	if strings.HasPrefix(path.Base(name), "._") || len(data) > maxSyntaxCheckBytes {
		return false
	}
	values := json.NewDecoder(bytes.NewReader(data))
	var err error
	for err == nil {
		err = values.Decode(new(json.RawMessage))
	}
	if errors.Is(err, io.EOF) {
		return false
	}
	_, err = yaml.YAMLToJSON(data)
	return err != nil
}

// FileHeader returns the line that precedes a file in the text that a FileConcatenator produces.
func FileHeader(name string) string {
	return fileHeaderPrefix + strings.NewReplacer("\n", " ", "\r", " ").Replace(name) + "\n"
}

// IsConcatenatedFiles reports whether data is the text that a FileConcatenator has produced from a folder or archive.
func IsConcatenatedFiles(data []byte) bool { return bytes.HasPrefix(data, []byte(fileHeaderPrefix)) }

// SplitConcatenatedFiles splits the text of a FileConcatenator into its files. Their names are relative to the folder or archive.
func SplitConcatenatedFiles(data []byte) []File {
	var files []File
	for len(data) > 0 {
		end := len(data)
		if next := bytes.Index(data, []byte("\n"+fileHeaderPrefix)); next >= 0 {
			end = next + 1
		}
		header, content, _ := bytes.Cut(data[:end], []byte("\n"))
		files = append(files, File{Name: strings.TrimPrefix(string(header), fileHeaderPrefix), Data: content})
		data = data[end:]
	}
	return files
}

// WhyUnreadable returns why a file of a folder could not be read, or "" if it could.
func WhyUnreadable(data []byte) string {
	why, isUnreadable := bytes.CutPrefix(data, []byte(unreadablePrefix))
	if !isUnreadable {
		return ""
	}
	return string(bytes.TrimSpace(why))
}

// Text returns the concatenated files. It is empty if there are none.
func (f *FileConcatenator) Text() []byte { return f.text.Bytes() }

var (
	logsBeginMarker    = []byte("\n==== START logs for container ")
	clusterInfoTrailer = []byte("\nCluster info dumped to ")
	logsEndMarker      = []byte("==== END logs for container ") // a log need not end with a newline
)

// IsClusterInfoDump reports whether data is the output of "kubectl cluster-info dump", which has other text among the objects.
func IsClusterInfoDump(data []byte) bool {
	return bytes.Contains(data, logsBeginMarker) || bytes.Contains(data, clusterInfoTrailer)
}

// withoutLogs blanks out the container logs that "kubectl cluster-info dump" prints among the objects. A log without an END
// line stays, because it may hide objects. Line numbers are preserved.
func withoutLogs(data []byte) []byte {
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
		log := data
		if next := bytes.Index(data[1:], logsBeginMarker); next >= 0 {
			log = data[:next+1]
		}
		end := bytes.Index(log, logsEndMarker)
		if end < 0 {
			text, data = append(text, log...), data[len(log):]
			continue
		}
		end = endOfLine(data, end)
		text = append(text, bytes.Repeat([]byte("\n"), bytes.Count(data[:end], []byte("\n")))...)
		data = data[end:]
	}
}

// withoutTrailers blanks out the "Cluster info dumped to" line that ends the output of "kubectl cluster-info dump". It drops the
// text after that line unless it contains further objects or files.
func withoutTrailers(data []byte) []byte {
	if !bytes.Contains(data, clusterInfoTrailer) {
		return data
	}
	var text []byte
	for {
		at := bytes.Index(data, clusterInfoTrailer)
		if at < 0 {
			return append(text, data...)
		}
		text, data = append(text, data[:at+1]...), data[endOfLine(data, at+1):]
		if !MayHaveObjects(data) && !bytes.Contains(data, []byte(fileHeaderPrefix)) {
			return text
		}
	}
}

// endOfLine returns the offset of the first newline at or after the given offset, or len(data) if there is none.
func endOfLine(data []byte, from int) int {
	if at := bytes.IndexByte(data[from:], '\n'); at >= 0 {
		return from + at
	}
	return len(data)
}
