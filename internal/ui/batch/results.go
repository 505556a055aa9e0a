package batch

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"

	"ksim/internal/ui/cli"
)

// Digest returns a hash of a list of texts, for RunIdentity.InputDigest.
func Digest(parts ...string) string {
	hash := sha256.New()
	for _, part := range parts {
		fmt.Fprintf(hash, "%d:", len(part))
		_, _ = io.WriteString(hash, part) // Writing to a hash cannot fail.
	}
	return fmt.Sprintf("%x", hash.Sum(nil))
}

// LoadOrSimulate returns the result of each run. It calls simulate, in parallel, for the runs that are not in the store, and saves
// each result as soon as it has it. A result must survive encoding/json. simulate must return nil for a run that
// was stopped before its end. what names the runs in the progress line.
//
// A shard may call LoadOrSimulate for runs whose results all shards need. Every shard then simulates these runs, but only one saves them.
//
// The returned error joins the errors of simulate. The result of a run that failed or was stopped is nil.
func LoadOrSimulate[T any](b *Batch, what string, runs []RunIdentity, simulate func(i int) (*T, error)) ([]*T, error) {
	return LoadOrSimulateTrimmed(b, what, runs, simulate, func(*T) {})
}

// LoadOrSimulateTrimmed is like LoadOrSimulate, but calls trim with each result as soon as it has been loaded or saved. trim can drop what
// the caller does not need, so that many results fit in memory. It is called from several goroutines.
func LoadOrSimulateTrimmed[T any](b *Batch, what string, runs []RunIdentity, simulate func(i int) (*T, error), trim func(*T)) ([]*T, error) {
	results, missing, err := loadTrimmed(b, runs, trim)
	if err != nil {
		return results, err
	}
	return results, simulateAndSave(b, what, runs, missing, func(i int) (result *T, err error) {
		result, err = simulate(i)
		if err != nil || b.StopReason() != nil { // Discard the result after a stop: it may combine several runs, one of which was cut short.
			return nil, err
		}
		results[i] = result
		return result, nil
	}, trim)
}

// NonNilResults returns the results that are not nil.
func NonNilResults[T any](results []*T) []*T {
	finished := []*T{}
	for _, result := range results {
		if result != nil {
			finished = append(finished, result)
		}
	}
	return finished
}

// SimulateShardRuns simulates and saves those of the runs that are assigned to this shard and have no stored result. Its arguments are the
// same as those of LoadOrSimulate. All shards must call it in the same order with the same runs, so that they agree on the assignment.
func SimulateShardRuns[T any](b *Batch, what string, runs []RunIdentity, simulate func(i int) (*T, error)) error {
	missing, err := MissingShardRuns(b, runs)
	if err != nil {
		return err
	}
	return simulateAndSave(b, what, runs, missing, simulate, func(*T) {})
}

// simulateAndSave simulates the runs with the given indexes in parallel, saves each result, and then passes it to trim.
func simulateAndSave[T any](b *Batch, what string, runs []RunIdentity, indexes []int, simulate func(i int) (*T, error), trim func(*T)) error {
	err := b.ForEachParallel(len(indexes), what, func(n int) error {
		if b.HasFailedToSave() { // Results cannot be saved, so further runs would be wasted.
			return nil
		}
		i := indexes[n]
		result, err := simulate(i)
		if err != nil || result == nil {
			return err
		}
		defer trim(result)
		return b.Save(runs[i], result)
	})
	if saveError := b.saveError.Load(); saveError != nil {
		return *saveError
	}
	return err
}

// Load returns the stored results of the runs, and the indexes of the runs that have none. It simulates nothing: it is for
// a caller that schedules the missing runs itself and passes their results to Save. It returns an error if runs are
// missing and the result folder is not writable.
func Load[T any](b *Batch, runs []RunIdentity) (results []*T, missing []int, err error) {
	return loadTrimmed(b, runs, func(*T) {})
}

func loadTrimmed[T any](b *Batch, runs []RunIdentity, trim func(*T)) (results []*T, missing []int, err error) {
	results = make([]*T, len(runs))
	for i, run := range runs {
		if b.IsShard() {
			b.assignToShard(run)
		}
		if result := new(T); b.load(run, result) {
			trim(result)
			results[i] = result
		} else {
			missing = append(missing, i)
		}
	}
	return results, missing, b.checkWritable(missing)
}

// MissingShardRuns assigns the runs to shards, and returns the indexes of those that belong to this shard and have no stored
// result. It returns an error if there are such runs and the result folder is not writable.
func MissingShardRuns(b *Batch, runs []RunIdentity) (missing []int, err error) {
	for i, run := range runs {
		if b.assignToShard(run) && !b.load(run, new(json.RawMessage)) {
			missing = append(missing, i)
		}
	}
	return missing, b.checkWritable(missing)
}

// load decodes a run's stored result, and reports whether there is one. It warns about one that cannot be used.
func (b *Batch) load(run RunIdentity, result any) bool {
	if b.store == nil {
		return false
	}
	data, err := b.store.Load(run)
	if err == nil && data == nil {
		b.noteChangedInput(run)
		return false
	}
	if err == nil {
		err = json.Unmarshal(data, result)
	}
	if err != nil {
		b.PrintNote("warning: %v; making the run again: %s", err, run.Name)
		return false
	}
	if b.owns(run) {
		b.loadedRunCount.Add(1)
	}
	return true
}

// noteChangedInput tells the user, at most once, that a stored result cannot be reused because the run's input has changed. That can happen
// by accident, for example when a report is saved in a folder of manifests.
func (b *Batch) noteChangedInput(missing RunIdentity) {
	if b.folder != nil && !b.hasNotedChangedInput && b.folder.inputChangedFor(missing) {
		b.hasNotedChangedInput = true
		b.PrintNote("some results in %s were made with other files or settings, and cannot be reused", b.folder.path)
	}
}

// checkWritable returns an error if runs are missing and the folder is not writable. A folder that has all results may be read-only.
func (b *Batch) checkWritable(missing []int) error {
	if len(missing) == 0 || b.folder == nil {
		return nil
	}
	err := b.folder.checkWritable()
	if err != nil {
		b.saveError.CompareAndSwap(nil, &err)
	}
	return err
}

// HasFailedToSave reports whether a result could not be saved, or the folder was found not to be writable. The batch starts no further
// runs after that.
func (b *Batch) HasFailedToSave() bool { return b.saveError.Load() != nil }

// Save stores the result of a run that has come to its end. It does nothing if there is no store, or if the run belongs to another
// shard.
func (b *Batch) Save(run RunIdentity, result any) error {
	if b.store == nil || !b.owns(run) {
		return nil
	}
	data, err := json.Marshal(result)
	if err != nil {
		return fmt.Errorf("the result of %s: %w", run.Name, err)
	}
	if err := b.store.Save(run, data); err != nil {
		// This is not ExitUsage, because a batch system should try again: the disk may have been full only for a while.
		err = cli.StatusErrorf(cli.ExitInternal, "%v; the result of this run is not saved: %s", err, run.Name)
		b.saveError.CompareAndSwap(nil, &err)
		return err
	}
	b.savedRunCount.Add(1)
	return nil
}
