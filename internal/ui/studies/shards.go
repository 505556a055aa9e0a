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

// ShardedExecution distributes the runs of a command across several machines. Each machine runs one shard and writes the results
// as JSON lines. ksim merge then repeats the command, using those results instead of simulating.
type ShardedExecution struct {
	Shard       string // "i/n"; "" to do all runs on this machine
	ResultsFile string // the file for the shard's results; "" for standard output
	JobPodCount int    // number of pods in a Job that runs all shards; 0 for no Job
	Image       string // container image for the Job's pods

	knownResults *shardResults // results of runs that do not need to be simulated
	merging      bool
	index, count int // this is shard i of n; n is 0 without sharding

	mu       sync.Mutex
	out      io.Writer // where a shard writes its results
	writeErr error     // the first error from writing a result
}

// maxShards is the largest allowed number of shards. A heuristic: more than any command has runs.
const maxShards = 10000

// errSkipReport ends a command successfully before its report, because its output is a shard's results or a Job
// manifest.
var errSkipReport = cli.ExitStatus(cli.ExitOK)

// commandWithoutShardFlags returns the command line without the sharding flags.
func commandWithoutShardFlags(c *cobra.Command) []string {
	flags := slices.DeleteFunc(cli.ChangedFlags(c), func(flag string) bool {
		name, _, _ := strings.Cut(flag[2:], "=")
		return slices.Contains([]string{"shard", "results", "kubernetes-job", "image"}, name)
	})
	return slices.Concat(strings.Fields(c.CommandPath())[1:], flags, c.Flags().Args())
}

// prepare sets up sharding for the runs. files are the files that the command reads. With --kubernetes-job, it prints
// the Job instead and returns errSkipReport.
func (o *ShardedExecution) prepare(s *cli.Streams, files []string) error {
	if o.ResultsFile != "" && o.Shard == "" {
		return errors.New("--results: requires --shard")
	}
	if o.Image != "" && o.JobPodCount == 0 {
		return errors.New("--image: requires --kubernetes-job")
	}
	if o.JobPodCount > maxShards {
		return fmt.Errorf("--kubernetes-job: %d, want at most %d pods", o.JobPodCount, maxShards)
	}
	if o.JobPodCount > 0 {
		if err := o.writeJob(s, files); err != nil {
			return err
		}
		return errSkipReport
	}
	o.knownResults, o.merging = s.Command.Context().Value(shardResultsContextKey{}).(*shardResults)
	if o.Shard == "" && !o.merging {
		o.knownResults = newShardResults()
		return nil
	}
	_, _ = fmt.Sscanf(o.Shard, "%d/%d", &o.index, &o.count)
	if !o.merging && (fmt.Sprintf("%d/%d", o.index, o.count) != o.Shard || o.count < max(o.index, 1) || o.count > maxShards || o.index < 0) {
		return fmt.Errorf("--shard: %q, want i/n, such as 1/4 to 4/4", o.Shard)
	}
	if slices.Contains(files, "/dev/stdin") {
		return errors.New("--shard: want files, not standard input: ksim merge reads them again")
	}
	h := &shardHeader{KsimVersion: session.Version(), Command: commandWithoutShardFlags(s.Command), FileHashes: map[string]string{}}
	for _, file := range files {
		// hash the decompressed contents, because a Job's pods get gzipped files
		from, err := cli.ReadFile(file, "a file that the command reads")
		if err != nil {
			return err
		}
		h.FileHashes[file] = fmt.Sprintf("%x", sha256.Sum256(from.Data))
	}
	if o.merging {
		h.Command = o.knownResults.Command // ksim merge may use a different output format
		return o.knownResults.checkHeader(h, "ksim merge")
	}
	return o.openOutput(s, h)
}

// runSharded returns the result of each run. names are the commands that reproduce the runs. A shard executes only its own
// runs and then returns errSkipReport, unless needed says that every shard needs all results to continue.
func runSharded[T any](w *cli.Executor, o *ShardedExecution, names []string, needed bool, simulate func(i int) (T, error)) ([]T, error) {
	found := make([]T, len(names))
	var wanted []int
	for i, name := range names {
		if result, known := o.knownResults.runs[name]; known {
			err := json.Unmarshal(result, &found[i])
			if err != nil {
				return nil, fmt.Errorf("the result of %s cannot be read: %v", name, err)
			}
		} else if needed || o.count == 0 || i%o.count == o.index%o.count { // a Job's pods are numbered from 0, so shard 0 equals shard n
			wanted = append(wanted, i)
		}
	}
	if o.merging && len(wanted) > 0 {
		w.PrintNote("%d of %d runs are not in the results; running them now", len(wanted), len(names))
	}
	if err := w.ForEachParallel(len(wanted), "runs", func(k int) (err error) {
		i := wanted[k]
		if !o.writeLine(nil) { // writing has failed, so further runs would be wasted
			return nil
		}
		if found[i], err = simulate(i); err != nil {
			return fmt.Errorf("%s: %w", names[i], err)
		}
		o.writeLine(map[string]any{"run": names[i], "result": found[i]})
		return nil
	}); err != nil {
		return nil, cli.InternalError(err)
	}
	if o.writeErr != nil {
		return nil, fmt.Errorf("--shard: %s: %s", cmp.Or(o.ResultsFile, "standard output"), files.ErrorTextWithoutPath(o.writeErr))
	}
	if o.count > 0 && !needed {
		return nil, errSkipReport
	}
	return found, nil
}

// writeLine writes a line of a shard's results, unless line is nil, and reports whether all writes so far succeeded.
// Each result is written as soon as its run ends, so an interruption loses only the runs in progress.
func (o *ShardedExecution) writeLine(line any) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.count > 0 && line != nil && o.writeErr == nil {
		o.writeErr = cli.WriteDocuments(o.out, "jsonl", []any{line})
	}
	return o.writeErr == nil
}

// shardResultsContextKey is the context key for the shard results that MergeShardResults passes to a command.
type shardResultsContextKey struct{}

// MergeShardResults repeats the shards' command, using their results instead of simulating. A non-empty output overrides their
// output format.
func MergeShardResults(root *cobra.Command, files []string, output string) error {
	all := newShardResults()
	for _, name := range files {
		from, err := cli.ReadFile(name, "a file that --shard has written")
		if err != nil {
			return err
		}
		if _, err := all.read(name, from.Data); err != nil {
			return err
		}
	}
	if all.shardHeader == nil {
		return fmt.Errorf("%s: no results", strings.Join(files, ", "))
	}
	args := slices.Clone(all.Command)
	c, _, err := root.Find(args)
	if err != nil || c.Flags().Lookup("shard") == nil {
		return fmt.Errorf("%s: no results of a command that has --shard: %s",
			files[0], formatCommand(args))
	}
	if output != "" {
		args = append(args, "--output="+output)
	}
	root.SetArgs(args)
	return root.ExecuteContext(context.WithValue(context.Background(), shardResultsContextKey{}, all))
}

// formatCommand formats arguments as a shell-quoted ksim command line.
func formatCommand(args []string) string {
	text := "ksim"
	for _, arg := range args {
		text += " " + printable.ShellQuote(arg)
	}
	return text
}

// formatRunCommand returns the "ksim run" command that reproduces a run.
func formatRunCommand(words, set []string) string {
	text := formatCommand(append([]string{"run"}, words...))
	for _, setting := range set {
		name, value, _ := strings.Cut(setting, "=")
		text += " --set " + name + "=" + printable.ShellQuote(value)
	}
	return text
}

// shardHeader is the first line of a shard's results. It identifies the command that produced them.
type shardHeader struct {
	KsimVersion string            `json:"ksim"` // the ksim version
	Command     []string          `json:"command"`
	FileHashes  map[string]string `json:"files,omitempty"` // SHA-256 of each file that the command reads
}

// shardResults holds the results that shards have written, keyed by the command that reproduces each run.
type shardResults struct {
	*shardHeader // nil until a header has been read
	runs         map[string]json.RawMessage
}

func newShardResults() *shardResults { return &shardResults{runs: map[string]json.RawMessage{}} }

// checkHeader returns an error unless h describes the same ksim version, command and files as the results so far.
func (r *shardResults) checkHeader(h *shardHeader, where string) error {
	r.shardHeader = cmp.Or(r.shardHeader, h)
	if h.KsimVersion != r.KsimVersion {
		return fmt.Errorf("%s: some results were written by ksim %s, and others by ksim %s", where, r.KsimVersion, h.KsimVersion)
	}
	if !slices.Equal(h.Command, r.Command) {
		return fmt.Errorf("%s: the results come from two different commands: %s, and %s", where,
			formatCommand(r.Command), formatCommand(h.Command))
	}
	if !maps.Equal(h.FileHashes, r.FileHashes) {
		return fmt.Errorf("%s: the files that the command reads have changed since: %s", where,
			strings.Join(slices.Sorted(maps.Keys(h.FileHashes)), ", "))
	}
	return nil
}

// read adds the results in a file, and returns how many bytes it used. It ignores an incomplete last line, which an
// interrupted shard may leave.
func (r *shardResults) read(name string, text []byte) (int, error) {
	text = text[:bytes.LastIndexByte(text, '\n')+1]
	number := 0
	for line := range bytes.Lines(text) {
		number++
		where := fmt.Sprintf("%s:%d:1", name, number)
		var row struct {
			shardHeader
			Run    string
			Result json.RawMessage
		}
		if err := json.Unmarshal(line, &row); err == nil && row.Command != nil {
			if err := r.checkHeader(&row.shardHeader, where); err != nil {
				return 0, err
			}
			continue
		}
		if row.Run == "" || row.Result == nil || r.shardHeader == nil {
			return 0, fmt.Errorf("%s: not a result, want lines that --shard has written", where)
		}
		if r.runs[row.Run] != nil && !bytes.Equal(r.runs[row.Run], row.Result) {
			return 0, fmt.Errorf("%s: conflicting results for the same run: %s", where, row.Run)
		}
		r.runs[row.Run] = row.Result
	}
	return len(text), nil
}

// openOutput starts a shard's output. If the --results file already has results, it resumes after them.
func (o *ShardedExecution) openOutput(s *cli.Streams, h *shardHeader) error {
	o.out, o.knownResults = cli.RawWriter(s.Out, s.OutIsTerminal), newShardResults()
	if o.ResultsFile != "" {
		text, err := files.Read(o.ResultsFile, files.MaxFileSize)
		if err == nil && !bytes.HasPrefix([]byte(`{"ksim":`), text[:min(len(text), 8)]) {
			err = errors.New("it is not empty, and has no results")
		}
		var file *os.File
		if err == nil || errors.Is(err, fs.ErrNotExist) {
			file, err = os.OpenFile(o.ResultsFile, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
		}
		if err != nil {
			return fmt.Errorf("--results: %s: %s", o.ResultsFile, files.ErrorTextWithoutPath(err))
		}
		o.out = file
		complete, err := o.knownResults.read(o.ResultsFile, text)
		if err != nil {
			return err
		}
		if err := file.Truncate(int64(complete)); err != nil {
			return err
		}
	}
	if o.knownResults.shardHeader == nil {
		o.writeLine(h)
	}
	return o.knownResults.checkHeader(h, "--results: "+o.ResultsFile)
}

// jobTemplate defines an Indexed Job in which each pod runs one shard, and a ConfigMap with the files that the command
// reads.
//
//go:embed job.yaml
var jobTemplate string

// maxConfigMapBytes is the largest ConfigMap that API validation accepts.
const maxConfigMapBytes = 1 << 20

// inputFile is an input file of the command, gzipped and base64-encoded. ksim can read gzipped files directly.
type inputFile struct{ Path, Packed string }

// writeJob prints the manifest of a Job that runs all shards.
func (o *ShardedExecution) writeJob(s *cli.Streams, files []string) error {
	size := 0
	var packed []inputFile
	for _, file := range files {
		if !filepath.IsLocal(file) {
			return fmt.Errorf("--kubernetes-job: %s: want a file in this folder or below it", file)
		}
		from, err := cli.ReadFile(file, "a file that the command reads")
		if err != nil {
			return err
		}
		var small bytes.Buffer
		writer := gzip.NewWriter(&small)
		_, _ = writer.Write(from.Data) // writing to a bytes.Buffer cannot fail
		_ = writer.Close()
		size += small.Len()
		packed = append(packed, inputFile{filepath.ToSlash(filepath.Clean(file)),
			base64.StdEncoding.EncodeToString(small.Bytes())})
	}
	if size > maxConfigMapBytes {
		return fmt.Errorf("--kubernetes-job: the files have %d KiB when packed; a ConfigMap holds at most %d. "+
			"Run the shards with --shard where the files are", size>>10, maxConfigMapBytes>>10)
	}
	job := template.Must(template.New("job").Parse(jobTemplate))
	return job.Execute(cli.RawWriter(s.Out, s.OutIsTerminal), map[string]any{"Files": packed, "Pods": o.JobPodCount,
		"Image": cmp.Or(o.Image, "ksim"), "Args": jobArgs(commandWithoutShardFlags(s.Command), o.JobPodCount)})
}

// jobArgs returns the command line of each pod. It escapes "$", so that the kubelet expands only
// $(JOB_COMPLETION_INDEX), which counts from 0.
func jobArgs(command []string, pods int) []string {
	var args []string
	for _, arg := range command {
		args = append(args, strings.ReplaceAll(arg, "$", "$$"))
	}
	return append(args, fmt.Sprintf("--shard=$(JOB_COMPLETION_INDEX)/%d", pods))
}
