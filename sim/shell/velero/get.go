package velero

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/duration"
)

// backupOrRestore is a backup or a restore.
type backupOrRestore interface{ common() *operation }

// findByName returns the named record, or the API server's error.
func findByName[T backupOrRestore](kind, name string, all []T) (found T, err error) {
	i := slices.IndexFunc(all, func(r T) bool { return r.common().name == name })
	if i < 0 {
		return found, apierrors.NewNotFound(groupResource(kind), name)
	}
	return all[i], nil
}

// selectRecords returns the records with the given names or, without names, all that match the selector.
func selectRecords[T backupOrRestore](kind string, names []string, selector *selectorFlag, all []T) ([]T, error) {
	var selected []T
	for _, name := range names {
		r, err := findByName(kind, name, all)
		if err != nil {
			return nil, err
		}
		selected = append(selected, r)
	}
	if len(names) == 0 {
		selected = slices.DeleteFunc(slices.Clone(all), func(r T) bool { return !selector.matches(r.common().labels) })
		slices.SortFunc(selected, func(a, b T) int { return cmp.Compare(a.common().name, b.common().name) })
	}
	return selected, nil
}

// parseSelection parses the flags of a command that takes names or a selector, and then connects to the API server.
func (v *invocation) parseSelection() (*selectorFlag, error) {
	selector := &selectorFlag{}
	v.flags.VarP(selector, "selector", "l", "only those with these labels")
	if err := v.parseFlags(); err != nil {
		return nil, err
	}
	return selector, v.connect()
}

func (v *invocation) selectBackups() ([]*backup, error) {
	selector, err := v.parseSelection()
	if err != nil {
		return nil, err
	}
	return selectRecords("Backup", v.args, selector, v.store.backups)
}

func (v *invocation) selectRestores() ([]*restore, error) {
	selector, err := v.parseSelection()
	if err != nil {
		return nil, err
	}
	return selectRecords("Restore", v.args, selector, v.store.restoresOf(v.clusterID))
}

// printTable prints rows of tab-separated cells under a header, or nothing if there are no rows.
func (v *invocation) printTable(header string, rows []string) {
	if len(rows) > 0 {
		w := tabwriter.NewWriter(v.Stdout, 6, 4, 3, ' ', 0)
		fmt.Fprintf(w, "%s\n%s\n", header, strings.Join(rows, "\n"))
		_ = w.Flush() // the shell handles a broken pipe
	}
}

func formatTime(t time.Time, ifZero string) string {
	if t.IsZero() {
		return ifZero
	}
	return t.String()
}

func (v *invocation) getBackups() error {
	backups, err := v.selectBackups()
	var rows []string
	for _, b := range backups {
		left := b.expiration().Sub(v.Env.Machine.Clock().Now())
		expires := duration.ShortHumanDuration(left)
		if left < 0 {
			expires = duration.ShortHumanDuration(-left) + " ago"
		}
		rows = append(rows, fmt.Sprintf("%s\t%s\t%d\t%d\t%s\t%s\t%s\t%s", b.name, b.phase, b.errors.count(), b.warnings.count(),
			formatTime(b.started, "<nil>"), expires, storageLocation, &b.filter.selector))
	}
	v.printTable("NAME\tSTATUS\tERRORS\tWARNINGS\tCREATED\tEXPIRES\tSTORAGE LOCATION\tSELECTOR", rows)
	return err
}

func (v *invocation) getRestores() error {
	restores, err := v.selectRestores()
	var rows []string
	for _, r := range restores {
		rows = append(rows, fmt.Sprintf("%s\t%s\t%s\t%s\t%s\t%d\t%d\t%s\t%s", r.name, r.backupName, r.phase, formatTime(r.started, "<nil>"),
			formatTime(r.completed, "<nil>"), r.errors.count(), r.warnings.count(), r.created, &r.filter.selector))
	}
	v.printTable("NAME\tBACKUP\tSTATUS\tSTARTED\tCOMPLETED\tERRORS\tWARNINGS\tCREATED\tSELECTOR", rows)
	return err
}

func (v *invocation) getLocations() error {
	if err := v.parseFlags(); err != nil {
		return err
	}
	if err := v.connect(); err != nil {
		return err
	}
	for _, name := range v.args {
		if name != storageLocation {
			return apierrors.NewNotFound(groupResource("BackupStorageLocation"), name)
		}
	}
	v.printTable("NAME\tPROVIDER\tBUCKET/PREFIX\tPHASE\tLAST VALIDATED\tACCESS MODE\tDEFAULT",
		[]string{fmt.Sprintf("%s\taws\tvelero\tAvailable\t%s\tReadWrite\ttrue", storageLocation, v.now().Truncate(time.Minute))})
	return nil
}

// getSchedules prints nothing, as Velero does if there are no schedules. ksim cannot create any.
func (v *invocation) getSchedules() error {
	if err := v.parseFlags(); err != nil {
		return err
	}
	if err := v.connect(); err != nil {
		return err
	}
	if len(v.args) > 0 {
		return apierrors.NewNotFound(groupResource("Schedule"), v.args[0])
	}
	return nil
}

func (v *invocation) backupLogs() error {
	return printLog(v, "backup", func() []*backup { return v.store.backups })
}

func (v *invocation) restoreLogs() error {
	return printLog(v, "restore", func() []*restore { return v.store.restoresOf(v.clusterID) })
}

// printLog prints the log of the named record. all returns the records, and is called only after connecting, which sets clusterID.
func printLog[T backupOrRestore](v *invocation, noun string, all func() []T) error {
	if err := v.parseFlags(); err != nil {
		return err
	}
	if err := v.requireArgs(1, 1); err != nil {
		return err
	}
	if err := v.connect(); err != nil {
		return err
	}
	r, err := findByName(noun, v.args[0], all())
	if err != nil {
		return fmt.Errorf("%s %q does not exist", noun, v.args[0])
	}
	o := r.common()
	if o.phase == phaseInProgress || o.phase == phaseFailedValidation {
		return fmt.Errorf("logs for %s %q are not available until it's finished processing, please wait until the %[1]s has a phase "+
			"of Completed or Failed and try again", noun, o.name)
	}
	v.Printf("%s\n", strings.Join(o.log, "\n"))
	return nil
}

func (v *invocation) deleteBackups() error {
	return deleteRecords(v, "backup", v.selectBackups, func(b *backup) {
		v.Printf("Request to delete backup %q submitted successfully.\nThe backup will be fully deleted after all associated data "+
			"(disk snapshots, backup files, restores) are removed.\n", b.name)
		if b.phase != phaseInProgress { // the server rejects the request for a backup in progress
			v.store.deleteBackup(b)
		}
	})
}

func (v *invocation) deleteRestores() error {
	return deleteRecords(v, "restore", v.selectRestores, func(r *restore) {
		v.Printf("Request to delete restore %q submitted successfully.\nThe restore will be fully deleted after all associated data "+
			"(restore files in object storage) are removed.\n", r.name)
		v.store.restores = slices.DeleteFunc(v.store.restores, func(other *restore) bool { return other == r })
	})
}

// deleteRecords runs a delete command: it asks for confirmation, and calls remove for each selected record.
func deleteRecords[T backupOrRestore](v *invocation, noun string, selected func() ([]T, error), remove func(T)) error {
	all := v.flags.Bool("all", false, "delete all "+noun+"s")
	confirmed := v.flags.Bool("confirm", false, "do not ask for confirmation")
	records, err := selected()
	if err != nil {
		return err
	}
	ways := slices.DeleteFunc([]bool{len(v.args) > 0, *all, v.flags.Changed("selector")}, func(given bool) bool { return !given })
	if len(ways) != 1 {
		return errors.New("you must specify exactly one of: specific " + noun + " name(s), the --all flag, or the --selector flag")
	}
	if !*confirmed && !strings.EqualFold(v.Confirm(v.proc, v.Stdout, "Are you sure you want to continue (Y/N)? "), "y") {
		return nil
	}
	if len(records) == 0 {
		v.Printf("No %ss found\n", noun)
	}
	for _, r := range records {
		remove(r)
	}
	return nil
}
