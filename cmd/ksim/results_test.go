package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	batchv1 "k8s.io/api/batch/v1"
	"sigs.k8s.io/yaml"

	"ksim/internal/report/printable"
	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
)

// studyInputs are the files of the studies in this file.
var studyInputs = map[string]string{
	"small.yaml": "cluster: {topology: single, workers: 1}\n",
	"nodes.yaml": `
{apiVersion: v1, kind: Node, metadata: {name: a}, status: {allocatable: {cpu: '2', memory: 4Gi, pods: '9'}}}
---
{apiVersion: v1, kind: Node, metadata: {name: b}, status: {allocatable: {cpu: '2', memory: 4Gi, pods: '9'}}}
`,
	"web.yaml": `
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: nginx}]}}
`,
	"budget.yaml": `
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web}
spec: {minAvailable: 2, selector: {matchLabels: {app: web}}}
`,
	"large.yaml": `
ksim: 1
name: large
duration: 80s
cluster: {topology: single, workers: 12}
steps: [{at: 5s, run: 'for n in $(seq 10); do fault crash worker-$n; done'}]
`,
	"mine.yaml": `
ksim: 1
name: mine
duration: 100s
cluster: {topology: single, workers: 2}
manifests: [web.yaml]
traffic: [{name: writes, api: write}]
steps:
  - {at: 10s, run: fault crash worker-1}
  - {at: 20s, run: "printf 'not UTF-8: \\377'"}
expect:
  - {name: noticed, eventually: 'nodes["worker-1"].ready == "Unknown"'}
  - {name: never holds, eventually: 'nodes["worker-2"].ready == "Unknown"'}
`,
}

func enterStudyFolder(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range studyInputs { // any order: the files are independent
		require.NoError(t, os.WriteFile(name, []byte(text), 0o644))
	}
}

// studyOutput is what a command has printed, without wall times.
type studyOutput struct {
	status         int
	stdout, stderr string
}

var wallTimePattern = regexp.MustCompile(` in [\d.]+ s(, [\d,]+x real time)?\n`)

func runStudy(t *testing.T, args ...string) studyOutput {
	t.Helper()
	var stdout, stderr bytes.Buffer
	s := bufferedStreams()
	s.Out, s.Err = &stdout, &stderr
	status := Main(args, s)
	require.LessOrEqual(t, status, cli.ExitFailed, "%v: %s", args, &stderr)
	return studyOutput{status, wallTimePattern.ReplaceAllString(stdout.String(), "\n"), stderr.String()}
}

func TestShardsShareTheWorkAndGiveTheOutputOfOneProcess(t *testing.T) {
	for _, c := range []struct {
		command   string
		formats   []string
		laterRuns bool             // some runs depend on results
		skip      func(*testing.T) // skips a slow case; nil for a fast one
	}{
		{command: "whatif -f nodes.yaml -f web.yaml -f budget.yaml --for 2m", formats: []string{"-o table", "-o json"}},
		{command: "run mine.yaml --runs 3", formats: []string{"-o text", "-o json", "-o jsonl"}},
		{command: "run mine.yaml web.yaml", formats: []string{"-o text", "--color always", "-o yaml", "-o film"}},
		{command: "check mine.yaml election --seeds 1", formats: []string{"-o text", "-o json"}},
		{command: "run mine.yaml --set node-monitor-grace-period=20s --runs 2", formats: []string{"-o text", "-o json"}, laterRuns: true},
		{command: "topology compare small.yaml", formats: []string{"-o json"}, laterRuns: true},
		{command: "run large.yaml --runs 2", formats: []string{"-o text", "-o json"}, skip: thorough.SkipUnlessFullSuite},
		{command: "run node-failure --set tolerationSeconds=60", formats: []string{"-o text"}, laterRuns: true, skip: thorough.SkipUnlessAll},
		{command: "sweep mine.yaml --set disk.fsync=1ms,50ms", formats: []string{"-o text", "-o json"}, skip: thorough.SkipUnlessFullSuite},
		{command: "whatif -f nodes.yaml -f web.yaml --change budget.yaml", formats: []string{"-o json"}, laterRuns: true,
			skip: thorough.SkipUnlessFullSuite},
		{command: "whatif -f nodes.yaml -f web.yaml --maintenance", formats: []string{"-o json"}, laterRuns: true,
			skip: thorough.SkipUnlessFullSuite},
		{command: "topology compare small.yaml --failures 1 --budget 0s --every", formats: []string{"-o json"}, laterRuns: true,
			skip: thorough.SkipUnlessAll},
	} {
		t.Run(c.command, func(t *testing.T) {
			if c.skip != nil {
				c.skip(t)
			}
			enterStudyFolder(t)
			run := func(flags string) studyOutput { return runStudy(t, strings.Fields(c.command+" "+flags)...) }
			for shard := 1; shard <= 2; shard++ {
				folder := fmt.Sprint("shard-", shard)
				output := run(fmt.Sprintf("--shard %d/2 --results %s", shard, folder))
				assert.Equal(t, studyOutput{cli.ExitOK, "", output.stderr}, output)
				assert.NotContains(t, output.stderr, "made 0 runs")
				require.NoError(t, os.CopyFS("all", os.DirFS(folder)), "CopyFS fails if both shards have made the same run")
			}
			if c.laterRuns {
				run("--results all")
			}
			for _, format := range c.formats { // Standard error would say if a run had to be made.
				assert.Equal(t, run(format), run(format+" --results all"), format)
			}
		})
	}
}

func TestJUnitReportIsTheSameFromAResultFolder(t *testing.T) {
	enterStudyFolder(t)
	var reports []string
	for range 2 {
		runStudy(t, "run", "mine.yaml", "--runs", "2", "--results", "runs", "--junit", "report.xml")
		report, err := os.ReadFile("report.xml")
		require.NoError(t, err)
		reports = append(reports, string(report))
	}
	assert.Equal(t, reports[0], reports[1])
}

func TestSeriesWithARunThatCannotBeSavedIsReportedAsPartial(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // so that no later run has begun when the second one ends
	enterStudyFolder(t)
	command := strings.Fields("run mine.yaml --until 1s --results runs")
	runStudy(t, append(command, "--seed", "2")...)
	saved, err := filepath.Glob("runs/*")
	require.NoError(t, err)
	require.Len(t, saved, 1)
	require.NoError(t, os.Remove(saved[0]))
	require.NoError(t, os.Mkdir(saved[0], 0o755))

	printed := runKsim(t, cli.ExitInternal, append(command, "--runs", "4", "--junit", "report.xml")...)
	assert.Contains(t, printed, "after 2 of 4 runs; this is a partial result")
	assert.Contains(t, printed, "the result of this run is not saved: ksim run mine.yaml --seed 2")
	assert.NotContains(t, printed, "ksim failed")
	report, err := os.ReadFile("report.xml")
	require.NoError(t, err)
	assert.Contains(t, string(report), "interrupted after 2 of 4 runs")

	printed = runKsim(t, cli.ExitInternal, append(command, "web.yaml", "--seed", "2", "-o", "jsonl")...)
	assert.Contains(t, printed, `"reason":"interrupted because results could not be saved"`)
}

// blockResults replaces the result files that contain text with folders, so that those runs cannot be saved again.
func blockResults(t *testing.T, text string) {
	t.Helper()
	saved, err := filepath.Glob("runs/*")
	require.NoError(t, err)
	blocked := 0
	for _, file := range saved {
		data, err := os.ReadFile(file)
		require.NoError(t, err)
		if strings.Contains(string(data), text) {
			require.NoError(t, os.Remove(file))
			require.NoError(t, os.Mkdir(file, 0o755))
			blocked++
		}
	}
	require.NotZero(t, blocked)
}

func TestRunWhoseComparisonIsMissingIsReportedAsPartial(t *testing.T) {
	enterStudyFolder(t)
	command := strings.Fields("run mine.yaml --until 1s --set node-monitor-grace-period=45s --results runs")
	assert.NotContains(t, runStudy(t, append(command, "-o", "json")...).stdout, "interrupted")
	blockResults(t, "without")
	assert.Contains(t, runKsim(t, cli.ExitInternal, append(command, "-o", "json")...), `"interrupted": true`)
	assert.Contains(t, runKsim(t, cli.ExitInternal, command...), "before the comparison with the unchanged scenario")
}

func TestCheckStopsWhenAResultCannotBeSaved(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // so that the second scenario has not begun when the first one ends
	enterStudyFolder(t)
	runStudy(t, "check", "election", "--seeds", "1", "--results", "runs", "--shard", "1/1")
	blockResults(t, "election")
	assert.Contains(t, runKsim(t, cli.ExitInternal, "check", "election", "lost-worker", "--seeds", "1", "--results", "runs"), "is not saved")
	saved, err := filepath.Glob("runs/*")
	require.NoError(t, err)
	assert.Len(t, saved, 1)
}

func TestRunThatIsStoppedEarlySaysThatExpectationsAreOpen(t *testing.T) {
	enterStudyFolder(t)
	assert.Contains(t, runStudy(t, "run", "mine.yaml", "--until", "1s").stdout, "only so far: 2 of 2 expectations are still open")
}

func TestResultIsNotUsedAfterAnInputHasChanged(t *testing.T) {
	for _, c := range []struct{ command, file, old, new string }{
		{"run mine.yaml --until 1s", "web.yaml", "replicas: 2", "replicas: 1"},
		{"run lose --set topology=small.yaml --until 1s", "small.yaml", "workers: 1", "workers: 2"},
		{"whatif -f nodes.yaml --lose node/a --for 10s", "nodes.yaml", "4Gi", "8Gi"},
	} {
		enterStudyFolder(t)
		command := strings.Fields(c.command + " --results runs --shard 1/1")
		runStudy(t, command...)
		assert.Contains(t, runStudy(t, command...).stderr, "made 0 runs", c.command)
		require.NoError(t, os.WriteFile(c.file, []byte(strings.ReplaceAll(studyInputs[c.file], c.old, c.new)), 0o644))
		assert.Contains(t, runStudy(t, command...).stderr, "found 0 in runs", c.command)
	}
}

func TestResultIsNotUsedForOtherCommandsInALaterArgument(t *testing.T) {
	enterStudyFolder(t)
	for _, command := range []string{"true", "false"} {
		printed := runStudy(t, "run", "nodes.yaml", "web.yaml?do=0:01 "+command, "--until", "2s", "--results", "runs", "--shard", "1/1")
		assert.Contains(t, printed.stderr, "found 0 in runs", command)
	}
}

func TestFilmIsTheSameFromAResultFolder(t *testing.T) {
	enterStudyFolder(t)
	fresh := runStudy(t, "run", "node-failure", "-o", "film", "--results", "runs")
	assert.Equal(t, fresh.stdout, runStudy(t, "run", "node-failure", "-o", "film", "--results", "runs").stdout)
}

func TestAdviceForAnUnfinishedFailureNamesWhatEndedTheRun(t *testing.T) {
	enterStudyFolder(t)
	// With fewer than 55% of the nodes lost, evictions go on.
	require.NoError(t, os.WriteFile("large.yaml", []byte(strings.Replace(studyInputs["large.yaml"], "workers: 12", "workers: 24", 1)), 0o644))
	assert.Regexp(t, `longer\s+with\s+--until`, runStudy(t, "run", "large.yaml", "--until", "70s").stdout)
	assert.Regexp(t, `longer\s+with\s+--set\s+duration`, runStudy(t, "run", "large.yaml").stdout)
}

func TestJobListsTheFilesOfAllVariants(t *testing.T) {
	enterStudyFolder(t)
	const varied = "ksim: 1\nname: varied\nduration: 1s\nvary: {file: [web, budget]}\nmanifests: ['${file}.yaml']\n"
	require.NoError(t, os.WriteFile("varied.yaml", []byte(varied), 0o644))
	for _, command := range []string{"run varied.yaml --runs 2", "run varied.yaml --seed 1", "run varied.yaml --seed 2", "check varied.yaml"} {
		printed := runStudy(t, strings.Fields(command+" --kubernetes-job 2 --image example.org/ksim:v1")...)
		assert.Contains(t, printed.stderr, "with the same paths: budget.yaml varied.yaml web.yaml\n", command)
	}
}

func TestJobListsTheFilesThatItsArgumentsNeed(t *testing.T) {
	builtin := func(pattern string) string {
		names, err := filepath.Glob("../../scenarios/" + pattern)
		require.NoError(t, err)
		data, err := os.ReadFile(names[0])
		require.NoError(t, err)
		return string(data)
	}
	cause := strings.ReplaceAll(builtin("causes/workers-left-cordoned.yaml"), "workers-left-cordoned", "cause")
	complaint := builtin("complaints/*.yaml")
	enterStudyFolder(t)
	require.NoError(t, os.Mkdir("causes", 0o755))
	require.NoError(t, os.Mkdir("complaints", 0o755))
	require.NoError(t, os.Mkdir("ours", 0o755))
	for name, text := range map[string]string{
		"param.yaml":           "ksim: 1\nname: param\nduration: 1s\nparams: {file: web}\nmanifests: ['${file}.yaml']\n",
		"causes/cause.yaml":    cause,
		"complaints/slow.yaml": complaint,
		"ours/cause.yaml":      regexp.MustCompile(`(?m)^cause: .*`).ReplaceAllString(cause, "cause: ours"),
		"exam.yaml": "ksim: 1\nexam: test\nsecret: 8f7a6d5c4b3a29108f7a6d5c4b3a2910\nminutes: 30\ncauses: causes\n" +
			"drills: [{drill: random, points: 5}]\n",
	} {
		require.NoError(t, os.WriteFile(name, []byte(text), 0o644))
	}
	for command, files := range map[string]string{
		"run param.yaml --set file=budget": "budget.yaml param.yaml web.yaml",
		"check causes/cause.yaml":          "causes/cause.yaml " + printable.ShellQuote(filepath.Join("complaints", "slow.yaml")),
		"check exam.yaml":                  "causes exam.yaml",
		"run incident?seed=1&causes=ours":  "ours",
	} {
		printed := runStudy(t, strings.Fields(command+" --kubernetes-job 2 --image example.org/ksim:v1")...)
		assert.Contains(t, printed.stderr, "with the same paths: "+files+"\n", command)
	}
}

func TestShardNeedsNoFolderForAReportThatItDoesNotWrite(t *testing.T) {
	enterStudyFolder(t)
	printed := runStudy(t, strings.Fields("run mine.yaml --until 1s --junit elsewhere/report.xml --results runs --shard 1/1")...)
	assert.Equal(t, cli.ExitOK, printed.status)
}

func TestJobCommandMakesAllRuns(t *testing.T) {
	enterStudyFolder(t)
	command := []string{"whatif", "-f", "nodes.yaml", "--for", "2m", "--require", "api == 0"}
	printed := runStudy(t, append(command, "--kubernetes-job", "3", "--image", "example.org/ksim:v1")...)
	assert.Contains(t, printed.stderr, "with the same paths: nodes.yaml\n")
	var job batchv1.Job
	require.NoError(t, yaml.UnmarshalStrict([]byte(printed.stdout), &job))
	require.NotNil(t, job.Spec.BackoffLimitPerIndex)
	pod := job.Spec.Template.Spec
	require.Equal(t, "ksim", pod.Volumes[0].PersistentVolumeClaim.ClaimName)
	require.Equal(t, pod.Containers[0].VolumeMounts[0].MountPath, pod.Containers[0].WorkingDir)

	volume := t.TempDir() // has only the files that ksim has listed
	require.NoError(t, os.WriteFile(filepath.Join(volume, "nodes.yaml"), []byte(studyInputs["nodes.yaml"]), 0o644))
	t.Chdir(volume)
	for index := range *job.Spec.Completions {
		var args []string
		for _, arg := range pod.Containers[0].Args {
			args = append(args, strings.ReplaceAll(arg, "$(JOB_COMPLETION_INDEX)", fmt.Sprint(index)))
		}
		assert.Equal(t, cli.ExitOK, runStudy(t, args...).status)
	}
	assert.Equal(t, runStudy(t, command...), runStudy(t, append(command, "--results", "results")...))
}

func TestMistakesWithResultFoldersAreExplained(t *testing.T) {
	enterStudyFolder(t)
	for command, want := range map[string]string{ // any order: the cases are independent
		"merge 1.jsonl -o json":                                         "--results FOLDER",
		"run mine.yaml --shard 1/2":                                     "requires --results",
		"run mine.yaml --shard 3/2 --results runs":                      `"3/2", want I/N`,
		"run mine.yaml --results web.yaml":                              "web.yaml is a file; want a folder",
		"run web.yaml --results mine.yaml --kubernetes-job 2 --image x": "mine.yaml is a file; want a folder",
		"run mine.yaml --image x":                                       "requires --kubernetes-job",
		"run mine.yaml --kubernetes-job 2":                              "requires --image",
		"run mine.yaml --kubernetes-job 2 --image x --shard 1/2":        "runs all shards",
		"run mine.yaml --kubernetes-job 2 --image x --results ..":       "want a relative path",
		"run mine.yaml --experiment shell --results runs":               "cannot be combined with --results",
		"whatif --filename=":                                            "--filename: the value is empty",
		"run mine.yaml --results=":                                      "--results: the value is empty",
		"run mine.yaml --results runs --shard=":                         "--shard: the value is empty",
		"whatif --context production --results runs":                    "--context: not with --results",
	} {
		assert.Contains(t, runKsim(t, cli.ExitUsage, strings.Fields(command)...), want, command)
	}
}
