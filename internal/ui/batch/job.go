package batch

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/validation"

	"ksim/internal/report/printable"
	"ksim/internal/ui/cli"
)

const (
	// DefaultPVCName is the name of the Job's PersistentVolumeClaim, unless --claim is given.
	DefaultPVCName = "ksim"
	// defaultJobFolder is the Job's result folder, unless --results is given.
	defaultJobFolder = "results"
	// jobDirectory is where the Job's pods mount the volume. It is also their working directory, so relative paths work as they do on the
	// user's machine.
	jobDirectory = "/data"
	// imageUserID is the UID under which the released container image runs.
	imageUserID int64 = 65532
	// retriesPerShard is how often a failed shard is started again. A heuristic: enough for a few lost nodes.
	retriesPerShard int32 = 3
)

// printJob prints the manifest of a Job that runs all shards of the command, and says what to do with it.
func (o *Options) printJob(s *cli.Streams, inputs []string) error {
	claim := cmp.Or(o.PVCName, DefaultPVCName)
	folder := cmp.Or(o.ResultFolder, defaultJobFolder)
	switch {
	case o.JobShards > maxShards:
		return fmt.Errorf("--kubernetes-job: %d, want at most %d shards", o.JobShards, maxShards)
	case o.Shard != "":
		return errors.New("--shard: not with --kubernetes-job, which runs all shards")
	case o.Image == "":
		return errors.New("--kubernetes-job: requires --image, the address of this version's image in your registry; " +
			"docs/many-runs.md says how to push it there")
	case strings.ContainsAny(o.Image, " \t\n"):
		return fmt.Errorf("--image: %q, want an address such as registry.example.org/ksim:v1.2.0", o.Image)
	case len(validation.IsDNS1123Subdomain(claim)) > 0:
		return fmt.Errorf("--claim: %q, want the name of a PersistentVolumeClaim", claim)
	case !filepath.IsLocal(folder):
		return fmt.Errorf("--results: %s: with --kubernetes-job, want a relative path without .., because it is on the volume", folder)
	}
	if err := checkIsNotAFile(folder); err != nil {
		return err
	}
	inputs = slices.Compact(slices.Sorted(slices.Values(inputs)))
	for _, input := range inputs {
		if !filepath.IsLocal(input) {
			return fmt.Errorf("--kubernetes-job: %s cannot be on the Job's volume; want a file in this folder or below it, "+
				"named by a relative path", input)
		}
	}
	for _, arg := range s.Command.Flags().Args() {
		if strings.HasPrefix(arg, "-") {
			return fmt.Errorf("--kubernetes-job: the Job would take %s for a flag; want ./%[1]s", arg)
		}
	}
	command := commandWithoutBatchFlags(s.Command)
	args := slices.Concat(command, []string{"--results=" + filepath.ToSlash(folder)})
	job := newJob(args, int32(o.JobShards), o.Image, claim)
	if err := cli.WriteDocuments(cli.RawWriter(s.Out, s.OutIsTerminal), "yaml", []*batchv1.Job{job}); err != nil {
		return err
	}
	s.PrintNote("The Job needs the PersistentVolumeClaim %s, which all its pods can write to.", claim)
	if len(inputs) > 0 {
		s.PrintNote("First copy these to that volume, with the same paths: %s", quoteAll(inputs))
	}
	s.PrintNote("Start the Job with kubectl replace --force. If an earlier one has the same name, kubectl apply would run nothing.")
	s.PrintNote("When the Job has ended, copy %s from the volume to this folder, and run:\n  ksim %s", folder, quoteAll(append(command, "--results", folder)))
	return nil
}

func quoteAll(words []string) string {
	var quoted []string
	for _, word := range words {
		quoted = append(quoted, printable.ShellQuote(word))
	}
	return strings.Join(quoted, " ")
}

// commandWithoutBatchFlags returns the arguments of the command line, except for the flags of Options.
func commandWithoutBatchFlags(c *cobra.Command) []string {
	flags := slices.DeleteFunc(cli.ChangedFlags(c), func(flag string) bool {
		name, _, _ := strings.Cut(flag, "=")
		return slices.Contains([]string{"--results", "--shard", "--kubernetes-job", "--image", "--claim"}, name)
	})
	return slices.Concat(strings.Fields(c.CommandPath())[1:], c.Flags().Args(), flags)
}

// newJob returns an Indexed Job whose pods each run one shard of a command. Its name contains a hash of the arguments,
// because the pod template of an existing Job cannot be changed.
func newJob(args []string, shards int32, image, claim string) *batchv1.Job {
	name := "ksim-" + Digest(append([]string{fmt.Sprint(shards), image, claim}, args...)...)[:8]
	return &batchv1.Job{
		APIVersion: "batch/v1", Kind: "Job",
		Name: name,
		Spec: batchv1.JobSpec{
			CompletionMode:       new(batchv1.IndexedCompletion),
			Completions:          &shards,
			Parallelism:          &shards,
			BackoffLimitPerIndex: new(retriesPerShard),
			PodFailurePolicy: &batchv1.PodFailurePolicy{Rules: []batchv1.PodFailurePolicyRule{
				{ // Preemptions and drains do not count against the backoff limit.
					Action: batchv1.PodFailurePolicyActionIgnore,
					OnPodConditions: []batchv1.PodFailurePolicyOnPodConditionsPattern{
						{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue},
					},
				},
				{ // Do not retry after missing or invalid input: the shard would fail again.
					Action: batchv1.PodFailurePolicyActionFailIndex,
					OnExitCodes: &batchv1.PodFailurePolicyOnExitCodesRequirement{
						Operator: batchv1.PodFailurePolicyOnExitCodesOpIn,
						Values:   []int32{cli.ExitUsage},
					},
				},
			}},
			Template: corev1.PodTemplateSpec{Spec: newPodSpec(shardArgs(args, shards), image, claim)},
		},
	}
}

// shardArgs returns the arguments of each pod. It escapes "$", so that the kubelet expands only the pod's index.
func shardArgs(args []string, shards int32) []string {
	var escaped []string
	for _, arg := range args {
		escaped = append(escaped, strings.ReplaceAll(arg, "$", "$$"))
	}
	return append(escaped, fmt.Sprintf("--shard=$(JOB_COMPLETION_INDEX)/%d", shards))
}

// newPodSpec returns a pod that meets the Pod Security Standard "restricted".
func newPodSpec(args []string, image, claim string) corev1.PodSpec {
	// Go uses as many cores as the limit allows. Without one, a pod would start a run on each core of its node.
	resources := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("2"), corev1.ResourceMemory: resource.MustParse("2Gi")}
	return corev1.PodSpec{
		RestartPolicy:                corev1.RestartPolicyNever,
		AutomountServiceAccountToken: new(false),
		SecurityContext: &corev1.PodSecurityContext{
			RunAsNonRoot:   new(true),
			RunAsUser:      new(imageUserID),
			RunAsGroup:     new(imageUserID),
			FSGroup:        new(imageUserID),
			SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
		},
		Containers: []corev1.Container{{
			Name:         "ksim",
			Image:        image,
			Command:      []string{"/ksim"},
			Args:         args,
			WorkingDir:   jobDirectory,
			VolumeMounts: []corev1.VolumeMount{{Name: "data", MountPath: jobDirectory}},
			Resources:    corev1.ResourceRequirements{Requests: resources, Limits: resources},
			SecurityContext: &corev1.SecurityContext{
				AllowPrivilegeEscalation: new(false),
				ReadOnlyRootFilesystem:   new(true),
				Capabilities:             &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
			},
		}},
		Volumes: []corev1.Volume{{
			Name:                  "data",
			PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim},
		}},
	}
}
