package studies

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	template "github.com/DataDog/datadog-agent/pkg/template/text"

	"github.com/spf13/cobra"

	"ksim/internal/host/files"
	"ksim/internal/live/session"
	"ksim/internal/report/printable"
	"ksim/internal/ui/cli"
)

// Shards spreads the runs of a command over several machines. Each plays a shard, and writes the results as JSON lines.
// ksim merge runs the command once more, with these results in place of the runs.
type Shards struct {
	Shard         string // i/n; "": this machine plays all
	Results       string // the file of the shard's results; "": standard output
	KubernetesJob int    // in how many pods a Job plays all shards; 0: none is wanted
	Image         string // of these pods

	known  *results // of runs that need not be played
	merges bool
	i, n   int // the shard; n = 0: all

	lock sync.Mutex
	out  io.Writer // where a shard writes its results
	lost error     // why one could not be written
}

// maxShards is how many shards there may be. chosen: more than any command has runs for.
const maxShards = 10000

// studied returns what was typed, without the flags of Shards.
func studied(c *cobra.Command) []string {
	flags := slices.DeleteFunc(cli.Given(c), func(flag string) bool {
		name, _, _ := strings.Cut(flag[2:], "=")
		return slices.Contains([]string{"shard", "results", "kubernetes-job", "image"}, name)
	})
	return slices.Concat(strings.Fields(c.CommandPath())[1:], flags, c.Flags().Args())
}

// begin prepares to play, or prints a Job that does it all. files are those that the command reads.
func (o *Shards) begin(s *cli.Streams, files []string) {
	cli.Refuse(o.Results != "" && o.Shard == "", "--results: want --shard, too")
	cli.Refuse(o.Image != "" && o.KubernetesJob == 0, "--image: want --kubernetes-job, too")
	cli.Refuse(o.KubernetesJob > maxShards, "--kubernetes-job: %d, want at most %d pods", o.KubernetesJob, maxShards)
	if o.KubernetesJob > 0 {
		o.writeJob(s, files)
		cli.Exit(cli.ExitOK, "")
	}
	if o.known, o.merges = s.Command.Context().Value(merged{}).(*results); o.Shard == "" && !o.merges {
		o.known = newResults()
		return
	}
	_, _ = fmt.Sscanf(o.Shard, "%d/%d", &o.i, &o.n)
	cli.Refuse(!o.merges && (fmt.Sprintf("%d/%d", o.i, o.n) != o.Shard || o.n < max(o.i, 1) || o.n > maxShards || o.i < 0),
		"--shard: %q, want i/n, as 1/4 to 4/4", o.Shard)
	cli.Refuse(slices.Contains(files, "/dev/stdin"),
		"--shard: want files, not standard input: ksim merge reads them again")
	h := &header{Ksim: session.Version(), Command: studied(s.Command), Files: map[string]string{}}
	for _, file := range files {
		from := cli.ReadFile(file, "a file that the command reads") // unpacked: in the pods of a Job it is packed
		h.Files[file] = fmt.Sprintf("%x", sha256.Sum256(from.Data))
	}
	if o.merges {
		h.Command = o.known.Command // the format may differ
		o.known.belongs(h, "ksim merge")
	} else {
		o.open(s, h)
	}
}

// playAll returns what each run has shown. The runs are named by the commands that show them. A shard leaves out those
// of others, and then ends the command, unless all need them to know what comes next.
func playAll[T any](w *cli.Work, o *Shards, names []string, needed bool, play func(i int) (T, error)) []T {
	found := make([]T, len(names))
	var wanted []int
	for i, name := range names {
		if result, known := o.known.runs[name]; known {
			err := json.Unmarshal(result, &found[i])
			cli.Refuse(err != nil, "the result of %s cannot be read: %v", name, err)
		} else if needed || o.n == 0 || i%o.n == o.i%o.n { // the pods of a Job are counted from 0
			wanted = append(wanted, i)
		}
	}
	if o.merges && len(wanted) > 0 {
		w.Note("%d of %d runs are not in the results; they are played now", len(wanted), len(names))
	}
	cli.Must(w.Each(len(wanted), "runs", func(k int) (err error) {
		i := wanted[k]
		if !o.writes(nil) { // more runs are of no use
			return nil
		}
		if found[i], err = play(i); err != nil {
			return fmt.Errorf("%s: %w", names[i], err)
		}
		o.writes(map[string]any{"run": names[i], "result": found[i]})
		return nil
	}))
	cli.Refuse(o.lost != nil, "--shard: %s: %s", cmp.Or(o.Results, "standard output"), files.Reason(o.lost))
	if o.n > 0 && !needed {
		cli.Exit(cli.ExitOK, "")
	}
	return found
}

// writes writes a line of a shard's results, if there is one, and reports whether all lines could be written. Each is
// written when its run has ended, so that an interruption costs no more than the runs that go on.
func (o *Shards) writes(line any) bool {
	o.lock.Lock()
	defer o.lock.Unlock()
	if o.n > 0 && line != nil && o.lost == nil {
		o.lost = cli.Checked(func() { cli.WriteDocuments(o.out, "jsonl", []any{line}) })
	}
	return o.lost == nil
}

// merged is the key of the results in the context of a command that Merge runs.
type merged struct{}

// Merge runs the command of the shards once more, with their results in place of its runs. An output that is not ""
// replaces their format.
func Merge(root *cobra.Command, files []string, output string) {
	all := newResults()
	for _, name := range files {
		from := cli.ReadFile(name, "a file that --shard has written")
		all.read(name, from.Data)
	}
	cli.Refuse(all.header == nil, "%s: no results", strings.Join(files, ", "))
	args := slices.Clone(all.Command)
	c, _, err := root.Find(args)
	cli.Refuse(err != nil || c.Flags().Lookup("shard") == nil, "%s: no results of a command that has --shard: %s",
		files[0], typed(args))
	if output != "" {
		args = append(args, "--output="+output)
	}
	root.SetArgs(args)
	cli.Check(root.ExecuteContext(context.WithValue(context.Background(), merged{}, all)))
}

// typed is a command as one types it.
func typed(args []string) string {
	text := "ksim"
	for _, arg := range args {
		text += " " + printable.Quoted(arg)
	}
	return text
}

// runOf is the command that shows a run.
func runOf(words, set []string) string {
	text := typed(append([]string{"run"}, words...))
	for _, setting := range set {
		name, value, _ := strings.Cut(setting, "=")
		text += " --set " + name + "=" + printable.Quoted(value)
	}
	return text
}

// header is the first line of a shard's results: what they are results of.
type header struct {
	Ksim    string            `json:"ksim"` // the version
	Command []string          `json:"command"`
	Files   map[string]string `json:"files,omitempty"` // that the command reads, with their SHA-256
}

// results are what shards have written: for each run, named by the command that shows it, what was measured.
type results struct {
	*header // nil: there is none
	runs    map[string]json.RawMessage
}

func newResults() *results { return &results{runs: map[string]json.RawMessage{}} }

// belongs makes sure that other results are those of the same command, with the same files.
func (r *results) belongs(h *header, where string) {
	r.header = cmp.Or(r.header, h)
	cli.Refuse(h.Ksim != r.Ksim, "%s: ksim %s has written results, and ksim %s others", where, r.Ksim, h.Ksim)
	cli.Refuse(!slices.Equal(h.Command, r.Command), "%s: there are results of two commands: %s, and %s", where,
		typed(r.Command), typed(h.Command))
	cli.Refuse(!maps.Equal(h.Files, r.Files), "%s: the files that the command reads have changed since: %s", where,
		strings.Join(slices.Sorted(maps.Keys(h.Files)), ", "))
}

// read takes in the lines of a file. A last line without its end was interrupted, and its run counts as not played.
// Returned is how much of the file counts.
func (r *results) read(name string, text []byte) int {
	text = text[:bytes.LastIndexByte(text, '\n')+1]
	number := 0
	for line := range bytes.Lines(text) {
		number++
		where := fmt.Sprintf("%s:%d:1", name, number)
		var row struct {
			header
			Run    string
			Result json.RawMessage
		}
		if err := json.Unmarshal(line, &row); err == nil && row.Command != nil {
			r.belongs(&row.header, where)
			continue
		}
		cli.Refuse(row.Run == "" || row.Result == nil || r.header == nil,
			"%s: not a result, want lines that --shard has written", where)
		cli.Refuse(r.runs[row.Run] != nil && !bytes.Equal(r.runs[row.Run], row.Result),
			"%s: another result than before for the same run: %s", where, row.Run)
		r.runs[row.Run] = row.Result
	}
	return len(text)
}

// open begins the results of a shard, or goes on at the end of its file.
func (o *Shards) open(s *cli.Streams, h *header) {
	o.out, o.known = cli.Exact(s.Out, s.OutTerm), newResults()
	if o.Results != "" {
		text, err := files.Read(o.Results, files.Most)
		if err == nil && !bytes.HasPrefix([]byte(`{"ksim":`), text[:min(len(text), 8)]) {
			err = errors.New("it is not empty, and has no results")
		}
		var file *os.File
		if err == nil || errors.Is(err, fs.ErrNotExist) {
			file, err = os.OpenFile(o.Results, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
		}
		cli.Refuse(err != nil, "--results: %s: %s", o.Results, files.Reason(err))
		o.out = file
		cli.Check(file.Truncate(int64(o.known.read(o.Results, text))))
	}
	if o.known.header == nil {
		o.writes(h)
	}
	o.known.belongs(h, "--results: "+o.Results)
}

// jobTemplate is an Indexed Job in which each pod plays a shard, and a ConfigMap with the files that the command reads.
//
//go:embed job.yaml
var jobTemplate string

// maxConfigMap is what the API takes, as validation has it.
const maxConfigMap = 1 << 20

// inputFile is a file that the command reads. ksim reads it packed, too.
type inputFile struct{ Path, Packed string }

func (o *Shards) writeJob(s *cli.Streams, files []string) {
	size := 0
	var packed []inputFile
	for _, file := range files {
		cli.Refuse(!filepath.IsLocal(file), "--kubernetes-job: %s: want a file in this folder or below it", file)
		from := cli.ReadFile(file, "a file that the command reads")
		var small bytes.Buffer
		writer := gzip.NewWriter(&small)
		_, _ = writer.Write(from.Data) // memory takes it
		_ = writer.Close()
		size += small.Len()
		packed = append(packed, inputFile{filepath.ToSlash(filepath.Clean(file)),
			base64.StdEncoding.EncodeToString(small.Bytes())})
	}
	cli.Refuse(size > maxConfigMap, "--kubernetes-job: the files have %d KiB when packed; a ConfigMap takes %d. "+
		"Run the shards with --shard where the files are", size>>10, maxConfigMap>>10)
	job := template.Must(template.New("job").Parse(jobTemplate))
	cli.Check(job.Execute(cli.Exact(s.Out, s.OutTerm), map[string]any{"Files": packed, "Pods": o.KubernetesJob,
		"Image": cmp.Or(o.Image, "ksim"), "Args": jobArgs(studied(s.Command), o.KubernetesJob)}))
}

// jobArgs returns the command line of each pod. The kubelet replaces $(JOB_COMPLETION_INDEX), which counts from 0, and
// nothing else.
func jobArgs(command []string, pods int) []string {
	var args []string
	for _, arg := range command {
		args = append(args, strings.ReplaceAll(arg, "$", "$$"))
	}
	return append(args, fmt.Sprintf("--shard=$(JOB_COMPLETION_INDEX)/%d", pods))
}
