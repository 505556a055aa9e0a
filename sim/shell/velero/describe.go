package velero

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
)

const none = "<none>"

// describer writes the aligned text of velero describe (pkg/cmd/util/output, v1.17).
type describer struct{ *tabwriter.Writer }

func (d describer) printf(format string, args ...any) { fmt.Fprintf(d, format, args...) }

// describeEach prints a description of each record, with empty lines between them.
func describeEach[T backupOrRestore](v *invocation, records []T, describe func(describer, T)) {
	for i, r := range records {
		if i > 0 {
			v.Printf("\n\n")
		}
		d := describer{tabwriter.NewWriter(v.Stdout, 0, 8, 2, ' ', 0)}
		describe(d, r)
		_ = d.Flush() // the shell handles a broken pipe
	}
}

func (v *invocation) describeBackups() error {
	details := v.flags.Bool("details", false, "list the backed-up objects")
	backups, err := v.selectBackups()
	describeEach(v, backups, func(d describer, b *backup) { d.backup(b, *details) })
	return err
}

func (v *invocation) describeRestores() error {
	details := v.flags.Bool("details", false, "list the restored objects")
	restores, err := v.selectRestores()
	describeEach(v, restores, func(d describer, r *restore) { d.restore(r, *details) })
	return err
}

func (d describer) backup(b *backup, details bool) {
	annotations := map[string]string{"velero.io/resource-timeout": resourceTimeout.String()}
	if b.release != nil {
		annotations["velero.io/source-cluster-k8s-gitversion"] = b.release.Version()
		annotations["velero.io/source-cluster-k8s-major-version"] = "1"
		annotations["velero.io/source-cluster-k8s-minor-version"] = strconv.Itoa(b.release.Minor)
	}
	d.heading(&b.operation, annotations, "`velero backup logs "+b.name+"`")
	d.validationErrors(&b.operation)
	d.printf("\n")
	d.warningsAndErrors(&b.operation)
	d.filter(&b.filter, "*")
	d.selectors(&b.filter)
	d.printf("\nStorage Location:\t%s\n\n", storageLocation)
	d.printf("Velero-Native Snapshot PVs:\t%s\n", b.snapshotVolumes.describe("false", "true", "auto"))
	d.printf("File System Backup (Default):\tfalse\nSnapshot Move Data:\tfalse\nData Mover:\tvelero\n\nTTL:\t%s\n\n", b.ttl)
	d.printf("CSISnapshotTimeout:\t10m0s\nItemOperationTimeout:\t4h0m0s\n\nHooks:\t<none>\n\nBackup Format Version:\t1.1.0\n")
	d.times(&b.operation)
	d.printf("\nExpiration:\t%s\n\n", b.expiration())
	if d.progress(&b.operation, "backed up") {
		d.printf("\n")
	}
	if details {
		d.resourceList(&b.operation, "backup")
		d.printf("\n")
	}
	d.printf("Backup Volumes:\n\tVelero-Native Snapshots: <none included>\n\n\tCSI Snapshots: <none included>\n\n" +
		"\tPod Volume Backups: <none included>\n\nHooksAttempted:\t0\nHooksFailed:\t0\n")
}

func (d describer) restore(r *restore, details bool) {
	d.heading(&r.operation, nil, "'velero restore logs "+r.name+"'")
	d.progress(&r.operation, "restored")
	d.times(&r.operation)
	d.validationErrors(&r.operation)
	d.warningsAndErrors(&r.operation)
	d.printf("\nBackup:\t%s\n", r.backupName)
	d.filter(&r.filter, "all namespaces found in the backup")
	d.printf("\n")
	d.pairs("Namespace mappings", r.namespaceMappings)
	d.selectors(&r.filter)
	d.printf("\nRestore PVs:\tauto\n\nCSI Snapshot Restores: <none included>\n\n")
	d.printf("Existing Resource Policy: \t%s\nItemOperationTimeout:\t4h0m0s\n\n", cmp.Or(r.existingResourcePolicy, none))
	d.printf("Preserve Service NodePorts:\t%s\n\n", r.preserveNodePorts.describe("false", "true", "auto"))
	d.printf("Uploader config:\n\n\nHooksAttempted: \t0\nHooksFailed: \t0\n")
	if details {
		d.printf("\n")
		d.resourceList(&r.operation, "restore")
	}
}

// heading prints the metadata and the phase.
func (d describer) heading(o *operation, annotations map[string]string, logsCommand string) {
	d.printf("Name:\t%s\nNamespace:\t%s\n", o.name, installNamespace)
	d.pairs("Labels", o.labels)
	d.pairs("Annotations", annotations)
	d.printf("\nPhase:\t%s", o.phase)
	if o.phase == phaseFailed || o.phase == phasePartiallyFailed {
		d.printf(" (run %s for more information)", logsCommand)
	}
	d.printf("\n")
}

func (d describer) pairs(title string, values map[string]string) {
	var lines []string
	for _, key := range slices.Sorted(maps.Keys(values)) {
		lines = append(lines, key+"="+values[key])
	}
	d.list("", title, lines)
}

func (d describer) list(indent, title string, lines []string) {
	d.printf("%s%s:\t%s\n", indent, title, cmp.Or(strings.Join(lines, "\n\t"+indent), indent+none))
}

func (d describer) validationErrors(o *operation) {
	if len(o.validationErrors) > 0 {
		d.printf("\n")
		d.list("", "Validation errors", o.validationErrors)
	}
}

func (d describer) warningsAndErrors(o *operation) {
	d.results("Warnings", &o.warnings)
	d.results("Errors", &o.errors)
}

func (d describer) results(title string, r *messagesByScope) {
	if r.count() == 0 {
		return
	}
	d.printf("\n%s:\n", title)
	d.list("\t", "Velero", r.velero)
	d.list("\t", "Cluster", r.cluster)
	if len(r.namespaces) == 0 {
		d.printf("\tNamespaces: <none>\n")
		return
	}
	d.printf("\tNamespaces:\n")
	for _, namespace := range slices.Sorted(maps.Keys(r.namespaces)) {
		d.list("\t\t", namespace, r.namespaces[namespace])
	}
}

func (d describer) filter(f *filter, allNamespaces string) {
	included := joinOrDefault(f.namespaces.includes, "*")
	if included == "*" {
		included = allNamespaces
	}
	d.printf("\nNamespaces:\n\tIncluded:\t%s\n\tExcluded:\t%s\n", included, joinOrDefault(f.namespaces.excludes, none))
	d.printf("\nResources:\n\tIncluded:\t%s\n\tExcluded:\t%s\n\tCluster-scoped:\t%s\n", joinOrDefault(f.resources.includes, "*"),
		joinOrDefault(f.resources.excludes, none), f.clusterResources.describe("excluded", "included", "auto"))
}

func (d describer) selectors(f *filter) {
	d.printf("\nLabel selector:\t%s\n\nOr label selector:\t<none>\n", &f.selector)
}

func (d describer) times(o *operation) {
	d.printf("\nStarted:\t%s\nCompleted:\t%s\n", formatTime(o.started, "<n/a>"), formatTime(o.completed, "<n/a>"))
}

// progress prints the numbers of items, and reports whether there were any.
func (d describer) progress(o *operation, participle string) bool {
	switch {
	case o.totalItems == 0:
		return false
	case o.phase == phaseInProgress:
		d.printf("Estimated total items to be %s:\t%d\nItems %[1]s so far:\t%[3]d\n", participle, o.totalItems, o.doneItems)
	default:
		d.printf("Total items to be %s:\t%d\nItems %[1]s:\t%[3]d\n", participle, o.totalItems, o.doneItems)
	}
	return true
}

func (d describer) resourceList(o *operation, noun string) {
	if o.phase != phaseCompleted && o.phase != phasePartiallyFailed {
		d.printf("Resource List:\t<%s resource list not found>\n", noun)
		return
	}
	d.printf("Resource List:\n")
	for _, kind := range slices.Sorted(maps.Keys(o.resourceList)) {
		d.printf("\t%s:\n\t\t- %s\n", kind, strings.Join(slices.Sorted(slices.Values(o.resourceList[kind])), "\n\t\t- "))
	}
}
