package scenarios_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
	"ksim/sim/cluster/spec"
)

// machinesOf lists a cluster's machines with their zones, excluding the administrator's machine.
func machinesOf(s *spec.ClusterSpec) string {
	var words []string
	for _, m := range s.Machines() {
		if !m.HasRole(spec.RoleAdmin) {
			words = append(words, strings.TrimSuffix(m.Name+"/"+m.Zone, "/"))
		}
	}
	return strings.Join(words, " ")
}

func TestNamedTopologiesHaveTheirMachines(t *testing.T) {
	for name, want := range map[string]string{
		"single":                      "cp-1 worker-1 worker-2 worker-3",
		"stacked-2":                   "cp-1/a cp-2/b worker-1/a worker-2/b worker-3/c lb-1/a",
		"stacked-5":                   "cp-1/a cp-2/b cp-3/c cp-4/a cp-5/b worker-1/a worker-2/b worker-3/c lb-1/a",
		"external-2+3":                "cp-1/a cp-2/b etcd-1/a etcd-2/b etcd-3/c worker-1/a worker-2/b worker-3/c lb-1/a",
		"two-locations":               "cp-1/a cp-2/b cp-3/a worker-1/a worker-2/b worker-3/a worker-4/b lb-1/a",
		"two-locations-and-a-witness": "cp-1/a cp-2/b cp-3/witness worker-1/a worker-2/b worker-3/a worker-4/b lb-1/a",
		"all-in-one-3":                "cp-1/a cp-2/b cp-3/c",
		"all-in-one-3-two-balancers":  "cp-1/a cp-2/b cp-3/c lb-1/a lb-2/b",
		"two-locations-two-balancers": "cp-1/a cp-2/b cp-3/a worker-1/a worker-2/b worker-3/a worker-4/b lb-1/a lb-2/b",
	} {
		topology, err := scenario.NamedTopology(name)
		require.NoError(t, err)
		require.Equal(t, want, machinesOf(topology.Spec), name)
	}
	_, err := scenario.NamedTopology("stacked-8")
	require.ErrorContains(t, err, `no topology "stacked-8" (did you mean "stacked-2", "stacked-3", `)
}

// A topology can be named in the file, where sibling fields override it, or with --set, where it replaces the
// scenario's machines except for its workers. The saved scenario spells out all fields and describes the same cluster.
func TestScenariosTakeTheirMachinesFromATopology(t *testing.T) {
	for _, test := range []struct{ cluster, set, want string }{
		{"{topology: stacked-3, zones: [x], workers: 1}", "", "cp-1/x cp-2/x cp-3/x worker-1/x lb-1/x"},
		{"{topology: single, workers: 1}", "", "cp-1 worker-1"},
		{"{controlPlanes: 5, workers: 1, loadBalancer: false}", "topology=two-locations",
			"cp-1/a cp-2/b cp-3/a worker-1/a lb-1/a"},
		{"{topology: external, etcd: 5, workers: 1}", "topology=single", "cp-1 worker-1"},
		{"{workers: 1}", "topology=stacked-2 controlPlanes=3", "cp-1/a cp-2/b cp-3/c worker-1/a lb-1/a"},
		{"{workers: 1}", "topology={controlPlanes:[{name:m}],zones:[x]}", "m/x worker-1/x"},
		{"{topology: '${of}'}", "of={topology:single,workers:1}", "cp-1 worker-1"},
		{"{topology: '${of}'}", "of={topology:stacked-2,workers:1}", "cp-1/a cp-2/b worker-1/a lb-1/a"},
		{"{topology: '${of}', zones: '${zones}'}", "zones=[x,y]", "cp-1/x cp-2/y worker-1/x worker-2/y worker-3/x lb-1/x"},
		{"{topology: two-locations-and-a-witness, workers: 1, zones: [x, y]}", "",
			"cp-1/x cp-2/y cp-3/witness worker-1/x lb-1/x"},
	} {
		text := "ksim: 1\nname: t\nparams: {of: stacked-2, zones: [a, b, c]}\ncluster: " + test.cluster + "\n"
		s, err := scenario.Parse(scenario.Source{Name: "t.yaml", Data: []byte(text)}, parseScenarioParams(t, test.set)...)
		require.NoError(t, err, test)
		require.Equal(t, test.want, machinesOf(s.Spec), "%v", test)
		saved, err := source.MarshalYAMLFile(s.SubstitutedYAML())
		require.NoError(t, err)
		again, err := scenario.Parse(scenario.Source{Name: "saved.yaml", Data: saved})
		require.NoError(t, err, "%s", saved)
		require.Equal(t, s.Spec, again.Spec, "%s", saved)
	}
}

func TestTopologyErrorsIncludeLineAndColumn(t *testing.T) {
	for text, want := range map[string]string{
		"title: T\n":              "t.yaml:1:1: missing the cluster: section",
		"titel: T\ncluster: {}\n": `t.yaml:1:1: unknown key "titel" (did you mean "title"?)`,
		"cluster:\n  topology: stacked-3\n  etcd: 3\n": "t.yaml:3:9: etcd: topology stacked runs etcd on its control plane",
		"cluster: {}\npolicy: {write: }\n":             "t.yaml:2:10: no limit is set; want one such as policy:",
		"params: {n: 5}\ncluster: {}\n":                "t.yaml:1:10: params: n has no effect",
		"cluster: {}\npolicy: {app: {}}\n":             "t.yaml:2:15: no limit",
		"cluster: {topology: stackd-3}\n":              `t.yaml:1:21: topology: "stackd-3" (did you mean "stacked-3"?)`,
	} {
		_, err := scenario.ParseTopology(scenario.Source{Name: "t.yaml", Data: []byte(text)})
		require.ErrorContains(t, err, want, fmt.Sprint(text))
	}
}
