package scenario

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A small file can exhaust any computer through exponentially expanding parameters, deep nesting or nested loops. Each
// such file must be rejected during parsing, before it consumes much time or memory.
func TestResourceExhaustingFilesAreRejected(t *testing.T) {
	many := func(n int, s string) string { return strings.Repeat(s, n) }
	step := "steps: [{at: 1s, run: '%s'}]"
	loops := "true"
	for i := range 10 {
		loops = fmt.Sprintf("[0,0,0,0,0,0,0,0,0,0].all(x%d, %s)", i, loops)
	}
	for name, c := range map[string]struct{ text, want string }{ // any order: each test case is independent
		"parameters": {"params: {x: " + many(300_000, "a") + "}\ntitle: '" + many(100_000, "${x}") + "'", "too large"},
		"of parameters": {"params: {a: aaaaaaaaaaaaaaaaaaaa, b: '" + many(1000, "${a}") + "', c: '" + many(1000, "${b}") +
			"', d: '" + many(1000, "${c}") + "'}", "too large"},
		"parentheses": {fmt.Sprintf(step, many(300_000, "(")), "nested more than 1000 levels"},
		"commands":    {fmt.Sprintf(step, many(100_000, "if ")), "nested more than 1000 levels"},
		"pipes":       {fmt.Sprintf(step, many(100_000, "a|")), "nested more than 1000 levels"},
		"brackets":    {"expect: [{name: x, finally: '" + many(20_000, "(") + "'}]", "recursion limit"},
		"loops":       {"expect: [{name: x, finally: '" + loops + "'}]", "takes too long to evaluate"},
		"growth": {"expect: [{name: x, finally: '[[1]]" + many(12, ".map(x,x+x+x+x+x+x+x+x)") + "[0].size()>1'}]",
			"takes too long to evaluate"},
	} {
		_, err := Parse(Source{Name: "f.yaml", Data: []byte("ksim: 1\nname: f\n" + c.text + "\n")})
		require.ErrorContains(t, err, c.want, name)
		require.Less(t, len(err.Error()), 1000, name)
	}
}

func TestOversizedWorkloadIsRejectedWithPosition(t *testing.T) {
	const (
		template = "template: {metadata: {labels: {a: b}}, spec: {containers: [{name: c, image: nginx}]}}"
		replicas = "{replicas: 999999999, selector: {matchLabels: {a: b}}, " + template + "}"
		job      = "template: {spec: {restartPolicy: Never, containers: [{name: c, image: busybox}]}}"
	)
	parse := func(apiVersion, kind, spec string) error {
		text := fmt.Sprintf("ksim: 1\nname: f\nmanifests:\n  - |\n    "+
			"{apiVersion: %s, kind: %s, metadata: {name: w}, spec: %s}\n", apiVersion, kind, spec)
		_, err := Parse(Source{Name: "f.yaml", Data: []byte(text)})
		return err
	}
	for _, c := range []struct{ apiVersion, kind, spec string }{
		{"apps/v1", "Deployment", replicas},
		{"apps/v1", "ReplicaSet", replicas},
		{"apps/v1", "StatefulSet", replicas},
		{"v1", "ReplicationController", "{replicas: 999999999, " + template + "}"},
		{"batch/v1", "Job", "{parallelism: 999999999, " + job + "}"},
		{"batch/v1", "CronJob", "{schedule: '@daily', jobTemplate: {spec: {parallelism: 999999999, " + job + "}}}"},
	} {
		err := parse(c.apiVersion, c.kind, c.spec)
		require.ErrorContains(t, err, "f.yaml:5:", c.kind)
		require.ErrorContains(t, err, "ksim simulates at most 150000 pods", c.kind)
	}
	require.NoError(t, parse("batch/v1", "Job", "{parallelism: 999999999, completions: 3, "+job+"}"))
	require.NoError(t, parse("batch/v1", "Job", "{completions: 999999999, "+job+"}"))
}

func TestLoadBalancerTimersBeyondHAProxysLimitAreRejected(t *testing.T) {
	parse := func(settings string) error {
		_, err := Parse(Source{Name: "f.yaml", Data: []byte("ksim: 1\nname: f\ncluster: {loadBalancer: {" + settings + "}}\n")})
		return err
	}
	require.NoError(t, parse("inter: 596h, timeout: 596h"))
	require.ErrorContains(t, parse("inter: 597h"), "inter: 597h, want 596h or less")
	require.ErrorContains(t, parse("timeout: 597h"), "timeout: 597h, want 596h or less")
}
