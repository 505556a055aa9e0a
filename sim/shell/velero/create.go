package velero

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// defaultTTL is the default of the server's --default-backup-ttl.
const defaultTTL = 30 * 24 * time.Hour

func (v *invocation) createBackup() error {
	b := &backup{}
	wait := v.addCreateFlags(&b.operation)
	v.flags.DurationVar(&b.ttl, "ttl", 0, "how long the backup is kept (default 720h)")
	location := v.flags.String("storage-location", storageLocation, "where the backup is stored")
	var moveData, fileSystemBackup optionalBool
	b.snapshotVolumes.addFlag(v.flags, "snapshot-volumes", "only false is modelled")
	moveData.addFlag(v.flags, "snapshot-move-data", "only false is modelled")
	fileSystemBackup.addFlag(v.flags, "default-volumes-to-fs-backup", "only false is modelled")
	if err := v.parseFlags(); err != nil {
		return err
	}
	switch {
	case b.snapshotVolumes.value:
		return volumeDataError("--snapshot-volumes", "volume snapshots")
	case moveData.value:
		return volumeDataError("--snapshot-move-data", "volume snapshots")
	case fileSystemBackup.value:
		return volumeDataError("--default-volumes-to-fs-backup", "file system backups")
	case len(v.args) == 0:
		return errors.New("a backup name is required, unless you are creating based on a schedule")
	}
	if err := errors.Join(v.requireArgs(0, 1), b.filter.validateNamespaces()); err != nil {
		return err
	}
	if err := v.connect(); err != nil {
		return err
	}
	if *location != storageLocation {
		return apierrors.NewNotFound(groupResource("BackupStorageLocation"), *location)
	}
	b.name = v.args[0]
	if err := checkNewName("Backup", b.name, v.store.backups); err != nil {
		return err
	}
	if b.ttl == 0 {
		b.ttl = defaultTTL
	}
	b.labels["velero.io/storage-location"] = storageLocation
	b.validationErrors = b.filter.validate()
	if err := v.submit("Backup", &b.operation, func(s *server) error { return newBackupper(s, b).run() }); err != nil {
		return err
	}
	v.store.backups = append(v.store.backups, b)
	v.reportSubmitted("Backup", &b.operation, *wait)
	return nil
}

func (v *invocation) createRestore() error {
	r := &restore{namespaceMappings: map[string]string{}}
	wait := v.addCreateFlags(&r.operation)
	v.flags.StringVar(&r.backupName, "from-backup", "", "the backup to restore")
	v.flags.StringVar(&r.existingResourcePolicy, "existing-resource-policy", "", "what to do with objects that exist: none or update")
	mappings := v.flags.StringSlice("namespace-mappings", nil, "restore into other namespaces: src1:dst1,src2:dst2")
	r.preserveNodePorts.addFlag(v.flags, "preserve-nodeports", "keep the node ports of Services")
	if err := v.parseFlags(); err != nil {
		return err
	}
	for _, mapping := range *mappings {
		from, to, ok := strings.Cut(mapping, ":")
		if !ok || to == "" {
			return fmt.Errorf("invalid argument %q for \"--namespace-mappings\" flag: error parsing %q", strings.Join(*mappings, ","), mapping)
		}
		r.namespaceMappings[from] = to
	}
	switch {
	case len(v.args) > 1:
		return v.requireArgs(0, 1)
	case r.backupName == "":
		return errors.New("either a backup or schedule must be specified, but not both")
	case !slices.Contains([]string{"", policyNone, policyUpdate}, r.existingResourcePolicy):
		return errors.New("existing-resource-policy has invalid value, it accepts only none, update as value")
	}
	if err := v.connect(); err != nil {
		return err
	}
	b, err := findByName("Backup", r.backupName, v.store.backups)
	if err != nil {
		return err
	}
	r.clusterID = v.clusterID
	r.name = r.backupName + "-" + v.now().Format("20060102150405")
	if len(v.args) == 1 {
		r.name = v.args[0]
	}
	if err := checkNewName("Restore", r.name, v.store.restoresOf(v.clusterID)); err != nil {
		return err
	}
	r.validate(b)
	if err := v.submit("Restore", &r.operation, func(s *server) error { return newRestorer(s, r, b).run() }); err != nil {
		return err
	}
	v.store.restores = append(v.store.restores, r)
	v.reportSubmitted("Restore", &r.operation, *wait)
	return nil
}

// addCreateFlags defines the flags that backups and restores share, and returns the value of --wait.
func (v *invocation) addCreateFlags(o *operation) (wait *bool) {
	o.filter.addFlags(v.flags)
	v.flags.StringToStringVar(&o.labels, "labels", map[string]string{}, "labels to apply")
	return v.flags.BoolP("wait", "w", false, "wait for the operation to complete")
}

func groupResource(kind string) schema.GroupResource {
	return schema.GroupResource{Group: "velero.io", Resource: strings.ToLower(kind) + "s"}
}

// checkNewName returns the API server's error if a Backup or Restore cannot be created with this name.
func checkNewName[T backupOrRestore](kind, name string, existing []T) error {
	if problems := validation.IsDNS1123Subdomain(name); len(problems) > 0 {
		return apierrors.NewInvalid(schema.GroupKind{Group: "velero.io", Kind: kind}, name,
			field.ErrorList{field.Invalid(field.NewPath("metadata", "name"), name, problems[0])})
	}
	if _, err := findByName(kind, name, existing); err == nil {
		return apierrors.NewAlreadyExists(groupResource(kind), name)
	}
	return nil
}

// reportSubmitted confirms a request and, if wait is true, blocks until it has ended. The exit status is 0 whatever
// the phase, as with the real command.
func (v *invocation) reportSubmitted(kind string, o *operation, wait bool) {
	noun := strings.ToLower(kind)
	v.Printf("%s request %q submitted successfully.\n", kind, o.name)
	if !wait {
		v.Printf("Run `velero %s describe %s` or `velero %[1]s logs %[2]s` for more details.\n", noun, o.name)
		return
	}
	v.Printf("Waiting for %s to complete. You may safely press ctrl-c to stop waiting - your %[1]s will continue in the "+
		"background.\n", noun)
	for o.phase == phaseInProgress {
		v.proc.Sleep(time.Second)
		v.Printf(".")
	}
	v.Printf("\n%s completed with status: %s. You may check for more information using the commands `velero %s describe %s` and "+
		"`velero %[3]s logs %[4]s`.\n", kind, o.phase, noun, o.name)
}
