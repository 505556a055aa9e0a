// Package batch lets a command keep the results of its simulation runs in a folder, and divide the runs among several
// processes, called shards. It implements the flags --results, --shard and --kubernetes-job.
//
// The folder has one file per finished run, named by a hash of the build, the input and the run. Processes never talk to
// each other and take no locks: a file is either complete or absent, and a run always has the same result. Starting and
// retrying the processes is left to a batch system, such as a Kubernetes Job or GNU parallel.
//
// A shard passes all runs that are known in advance to SimulateShardRuns, which simulates those assigned to that shard. The shard
// then exits without a report. A process that is not a shard calls LoadOrSimulate, which simulates the runs that have no stored
// result. Start reading at Options.Start.
package batch

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"

	"ksim/internal/report/story"
	"ksim/internal/ui/cli"
)

// Options holds the flags that concern result folders.
type Options struct {
	ResultFolder string // "" to keep no results
	Shard        string // "I/N"; "" to execute all runs
	JobShards    int    // if not 0, print a Job with this many shards, and run nothing
	Image        string // the container image of the Job
	PVCName      string // the name of the Job's PersistentVolumeClaim; "" for the default
}

// StoresResults reports whether the options ask for stored results, either in this process or in the Kubernetes Job that it prints.
func (o *Options) StoresResults() bool {
	return o.ResultFolder != "" || o.Shard != "" || o.JobShards > 0
}

// PrintsReport reports whether the command ends with its report. A shard does not, nor does a command that prints a Job.
func (o *Options) PrintsReport() bool { return o.Shard == "" && o.JobShards == 0 }

// maxShards is the largest allowed number of shards. A heuristic: no command has that many runs.
const maxShards = 10000

// ErrNoReport ends a command successfully before its report, because it is a shard or has printed a Job.
var ErrNoReport = cli.ExitStatus(cli.ExitOK)

// Start checks the options and returns the batch for a command's runs. With --kubernetes-job, it prints the Job and
// returns ErrNoReport. Only then does it call listInputs, for the files that the runs need.
func (o *Options) Start(work *cli.Executor, listInputs func() []string) (*Batch, error) {
	switch {
	case o.JobShards > 0:
		if err := o.printJob(work.Streams, listInputs()); err != nil {
			return nil, err
		}
		return nil, ErrNoReport
	case o.Image != "":
		return nil, errors.New("--image: requires --kubernetes-job")
	case o.PVCName != "":
		return nil, errors.New("--claim: requires --kubernetes-job")
	}
	b := New(work, nil)
	if o.Shard != "" {
		var err error
		if b.shard, b.shards, err = parseShard(o.Shard); err != nil {
			return nil, err
		}
	}
	if o.ResultFolder == "" {
		if o.Shard != "" {
			return nil, errors.New("--shard: requires --results, the folder in which the shard keeps its runs")
		}
		return b, nil
	}
	build, err := currentBuildID()
	if err != nil {
		return nil, cli.InternalError(fmt.Errorf("--results: the program cannot be identified: %w", err))
	}
	if b.folder, err = openFolderStore(o.ResultFolder, build); err != nil {
		return nil, err
	}
	b.store = b.folder
	work.SetAbortNote(b.describeKeptRuns)
	if other := b.folder.mismatchedBuild(); other != "" {
		work.PrintNote("warning: the results in %s cannot be used: they were made by %s, and this is %s", o.ResultFolder, other, build)
	}
	return b, nil
}

// parseShard parses "I/N" and returns a shard number from 1 to N. The indexes of a Kubernetes Job start at 0, so 0 is accepted and means
// shard N.
func parseShard(text string) (shard, shards int, err error) {
	before, after, _ := strings.Cut(text, "/")
	shard, shardErr := strconv.Atoi(before)
	shards, shardsErr := strconv.Atoi(after)
	if shardErr != nil || shardsErr != nil || shard < 0 || shards < max(shard, 1) || shards > maxShards {
		return 0, 0, fmt.Errorf("--shard: %q, want I/N, such as 1/4 to 4/4, with at most %d shards", text, maxShards)
	}
	if shard == 0 {
		shard = shards
	}
	return shard, shards, nil
}

// RunIdentity identifies a run. With one build of ksim, runs with equal identities must have equal results.
type RunIdentity struct {
	Name        string // a human-readable name; usually the command that reproduces the run
	InputDigest string // the Digest of everything that affects the result and is not part of Name
}

// Store keeps the JSON of results. Its methods may be called concurrently.
type Store interface {
	// Load returns nil if there is no result, and an error if there is one that cannot be trusted.
	Load(run RunIdentity) ([]byte, error)
	Save(run RunIdentity, result []byte) error
}

// Batch executes the simulation runs of one command. Only Save may be called concurrently.
type Batch struct {
	*cli.Executor
	store  Store        // nil if no results are kept
	folder *folderStore // the same object as store if results are kept in a folder; otherwise nil

	shard, shards int // this process is number shard out of shards; both are 0 if it is not a shard
	// shardByRun maps each run to its shard. Runs are assigned round robin in the order in which the command lists them, which is the same in
	// all shards.
	shardByRun map[RunIdentity]int

	hasNotedChangedInput bool // the user has been told that a stored result cannot be reused because its input changed

	loadedRunCount, savedRunCount atomic.Int64          // how many results were found in the store, and how many were added to it
	saveError                     atomic.Pointer[error] // the first error of Store.Save or checkWritable
}

// New returns a batch that simulates every run whose result is not in the store. store may be nil.
func New(work *cli.Executor, store Store) *Batch {
	return &Batch{Executor: work, store: store, shardByRun: map[RunIdentity]int{}}
}

// KeepsResults reports whether the results of runs are stored for reuse. If not, callers need not compute RunIdentity.InputDigest.
func (b *Batch) KeepsResults() bool { return b.store != nil }

// IsShard reports whether --shard was given. If so, the command must simulate only the runs assigned to this shard, and
// then return the result of EndShard.
func (b *Batch) IsShard() bool { return b.shards > 0 }

// StopGracefully is like cli.Executor.StopGracefully, but does nothing in a shard, because a shard prints no report.
func (b *Batch) StopGracefully() (release func()) {
	if b.IsShard() {
		return func() {}
	}
	return b.Executor.StopGracefully()
}

// assignToShard assigns a run to a shard, round robin, unless the run is already assigned. It reports whether the run was newly
// assigned to this process.
func (b *Batch) assignToShard(run RunIdentity) bool {
	if _, known := b.shardByRun[run]; known {
		return false
	}
	b.shardByRun[run] = len(b.shardByRun)%b.shards + 1
	return b.owns(run)
}

func (b *Batch) owns(run RunIdentity) bool { return !b.IsShard() || b.shardByRun[run] == b.shard }

// describeKeptRuns returns a message for a command that ends early, saying how many finished runs are saved in the result folder.
func (b *Batch) describeKeptRuns() string {
	kept := int(b.savedRunCount.Load() + b.loadedRunCount.Load())
	if kept == 0 {
		return "no run has finished, so nothing was added to " + b.folder.path
	}
	return story.InflectForCount(kept, "{n} finished {run is|runs are} kept in ") + b.folder.path + "; the same command continues from there"
}

// EndShard prints how many runs the shard has simulated and what the user should do next, and returns ErrNoReport.
func (b *Batch) EndShard() error {
	b.PrintNote("shard %d/%d: made %s and found %d in %s; all shards together have %d", b.shard, b.shards,
		story.FormatCountWithNoun(int(b.savedRunCount.Load()), "run"), b.loadedRunCount.Load(), b.folder.path, len(b.shardByRun))
	b.PrintNote("When the results of all shards are in one folder, the same command without --shard prints the report and writes any other files.")
	return ErrNoReport
}

// PrintSummary prints how many runs were simulated and how many were found in the folder. It prints nothing if all were
// found, or in a shard. If the runs were stopped, it says how to continue.
func (b *Batch) PrintSummary() {
	if b.folder != nil && b.StopReason() != nil {
		b.PrintNote("%s", b.describeKeptRuns())
		return
	}
	if made := int(b.savedRunCount.Load()); made > 0 && b.folder != nil && !b.IsShard() {
		b.PrintNote("made %s and found %d in %s", story.FormatCountWithNoun(made, "run"), b.loadedRunCount.Load(), b.folder.path)
	}
}
