package incident

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"
	"github.com/goccy/go-yaml"
)

// seededChooser makes the random choices for one candidate. Each choice is a hash of the seed and of what is chosen, so a new choice or
// a new cause changes as few existing incidents as possible.
type seededChooser struct {
	seed    uint64
	attempt int
}

func (c seededChooser) hashFor(what string) uint64 {
	return xxhash.Sum64String(fmt.Sprintf("%d %d %s", c.seed, c.attempt, what))
}

// pick returns one of the values.
func pick[T any](d seededChooser, what string, values []T) T {
	return values[d.hashFor(what)%uint64(len(values))]
}

// shuffled returns the names in a random order. The order of two names does not depend on the others.
func (c seededChooser) shuffled(what string, names []string) []string {
	return slices.SortedFunc(slices.Values(names), func(a, b string) int {
		return cmp.Compare(c.hashFor(what+" "+a), c.hashFor(what+" "+b))
	})
}

// The kinds of cluster in which incidents happen.
const (
	singleControlPlaneCluster = "single"   // one control plane node
	stackedEtcdCluster        = "stacked"  // three control plane nodes, each with an etcd member, and a load balancer
	externalEtcdCluster       = "external" // two control plane nodes, three etcd machines and a load balancer
)

func clusterKinds() []string {
	return []string{singleControlPlaneCluster, stackedEtcdCluster, externalEtcdCluster}
}

// reservedClusterKeys returns the keys of the cluster section that a cause must not set.
func reservedClusterKeys() []string {
	return []string{"install", "topology", "controlPlanes", "etcd", "workers", "addons", "dump", "nodes", "from"}
}

// loadBalancerName is the name that ksim gives to the machine of the default load balancer.
const loadBalancerName = "lb-1"

// machineNaming is one way to name machines. Each field is a format for the machine's number.
type machineNaming struct{ controlPlane, etcd, worker string }

func machineNamings() []machineNaming {
	return []machineNaming{
		{"cp-%d", "etcd-%d", "worker-%d"},
		{"control%02d", "etcd%02d", "node%02d"},
		{"k8s-cp%d", "k8s-etcd%d", "k8s-node%d"},
		{"master%d", "store%d", "host%d"},
		{"ctl-%d", "kv-%d", "compute-%d"},
	}
}

// databaseKind is a kind of database on which an application depends.
type databaseKind struct {
	suffix           string // appended to the application's name to name the StatefulSet
	product, version string // the name and tag of the container image
	port             int
	dataPath         string
	passwordKey      string // the environment variable that holds the password
}

func databaseKinds() []databaseKind {
	return []databaseKind{
		{"db", "postgres", "17", 5432, "/var/lib/postgresql/data", "POSTGRES_PASSWORD"},
		{"store", "redis", "7.4", 6379, "/data", "REDIS_PASSWORD"},
		{"sql", "mysql", "8.4", 3306, "/var/lib/mysql", "MYSQL_ROOT_PASSWORD"},
	}
}

// variables holds the values of ${name} in the files of causes and complaints.
type variables map[string]string

// healthyCluster is the healthy cluster of an incident, with its application.
type healthyCluster struct {
	chooser                       seededChooser
	kind                          string
	controlPlanes, etcds, workers []string // in a stacked cluster, etcds has the control plane nodes
	variables                     variables
}

func newHealthyCluster(d seededChooser, kind string) *healthyCluster {
	naming := pick(d, "machine names", machineNamings())
	w := &healthyCluster{chooser: d, kind: kind, workers: numberedNames(naming.worker, pick(d, "workers", []int{3, 4}))}
	switch kind {
	case singleControlPlaneCluster:
		w.controlPlanes = numberedNames(naming.controlPlane, 1)
		w.etcds = w.controlPlanes
	case stackedEtcdCluster:
		w.controlPlanes = numberedNames(naming.controlPlane, 3)
		w.etcds = w.controlPlanes
	case externalEtcdCluster:
		w.controlPlanes = numberedNames(naming.controlPlane, 2)
		w.etcds = numberedNames(naming.etcd, 3)
	}
	app := pick(d, "application", []string{"shop", "tickets", "wiki", "booking", "portal", "billing", "forum", "catalog", "survey"})
	database := pick(d, "backend", databaseKinds())
	w.variables = variables{
		"namespace":          pick(d, "namespace", []string{"production", "prod", "apps", "live", "team-blue", "customer", "public"}),
		"app":                app,
		"image":              "registry.example.com/" + app + ":" + pick(d, "version", []string{"1.4.2", "2.7.0", "3.1.5"}),
		"replicas":           strconv.Itoa(len(w.workers)),
		"backend":            app + "-" + database.suffix,
		"backendProduct":     database.product,
		"backendImage":       database.product + ":" + database.version,
		"backendPort":        strconv.Itoa(database.port),
		"backendDataPath":    database.dataPath,
		"backendPasswordKey": database.passwordKey,
		"backendPassword":    fmt.Sprintf("pw%012x", d.hashFor("password")>>16),
		"workers":            strings.Join(w.workers, " "),
		"controlPlanes":      strings.Join(w.controlPlanes, " "),
		"etcds":              strings.Join(w.etcds, " "),
		"machines":           strings.Join(w.machines(), " "),
		"workerList":         celList(w.workers),
		"controlPlaneList":   celList(w.controlPlanes),
		"etcdCount":          strconv.Itoa(len(w.etcds)),
	}
	if kind != singleControlPlaneCluster {
		w.variables["loadBalancer"] = loadBalancerName
	}
	return w
}

func numberedNames(format string, count int) []string {
	var names []string
	for n := 1; n <= count; n++ {
		names = append(names, fmt.Sprintf(format, n))
	}
	return names
}

func celList(names []string) string { return `["` + strings.Join(names, `", "`) + `"]` }

// machines returns the names of all machines except the admin machine.
func (h *healthyCluster) machines() []string {
	names := slices.Concat(h.controlPlanes, h.workers)
	if h.kind == externalEtcdCluster {
		names = append(names, h.etcds...)
	}
	if h.kind != singleControlPlaneCluster {
		names = append(names, loadBalancerName)
	}
	return names
}

// variablesFor returns the variables for the nth cause of an incident, counting from 0. They name the machines that the cause breaks, which
// differ between causes if there are enough machines. If a role has several machines, one of them is never broken.
func (h *healthyCluster) variablesFor(c *cause, n int) variables {
	values := maps.Clone(h.variables)
	choose := func(victim, other, role string, machines []string) {
		order := h.chooser.shuffled(role, machines)
		if len(order) == 1 {
			values[victim] = order[0]
			return
		}
		values[victim] = order[n%(len(order)-1)]
		values[other] = order[len(order)-1]
	}
	choose("worker", "otherWorker", "workers", h.workers)
	// Control plane nodes and etcd members are shuffled with the same key, so that ${controlPlane} and ${etcd} name the same
	// machine in a stacked cluster.
	choose("controlPlane", "otherControlPlane", "servers", h.controlPlanes)
	choose("etcd", "otherEtcd", "servers", h.etcds)
	for _, param := range c.Vary {
		value := pick(h.chooser, c.Name+" "+param.Name, param.Values)
		values[param.Name] = values.expand(value)
	}
	return values
}

// expand substitutes the variables in a text.
func (v variables) expand(text string) string {
	for _, name := range slices.Sorted(maps.Keys(v)) {
		text = strings.ReplaceAll(text, "${"+name+"}", v[name])
	}
	return text
}

// clusterSection returns the cluster section of the incident's drill.
func (h *healthyCluster) clusterSection() yaml.MapSlice {
	entries := func(names []string) []yaml.MapSlice {
		var list []yaml.MapSlice
		for _, name := range names {
			list = append(list, yaml.MapSlice{{Key: "name", Value: name}})
		}
		return list
	}
	section := yaml.MapSlice{{Key: "addons", Value: true}, {Key: "controlPlanes", Value: entries(h.controlPlanes)}}
	if h.kind == externalEtcdCluster {
		section = append(section, yaml.MapItem{Key: "topology", Value: "external"}, yaml.MapItem{Key: "etcd", Value: entries(h.etcds)})
	}
	return append(section, yaml.MapItem{Key: "workers", Value: entries(h.workers)})
}

// describeMachines returns a phrase that lists the cluster's machines and their roles, for the task text shown to the learner.
func (h *healthyCluster) describeMachines() string {
	workers := "the workers " + joinWithAnd(h.workers)
	if h.kind == singleControlPlaneCluster {
		return fmt.Sprintf("the control plane node %s, and %s", h.controlPlanes[0], workers)
	}
	text := "the control plane nodes " + joinWithAnd(h.controlPlanes) + " behind the load balancer " + loadBalancerName
	if h.kind == externalEtcdCluster {
		text += ", etcd on " + joinWithAnd(h.etcds)
	}
	return text + ", and " + workers
}

// joinWithAnd joins two or more names, as in "a, b and c".
func joinWithAnd(names []string) string {
	last := len(names) - 1
	return strings.Join(names[:last], ", ") + " and " + names[last]
}
